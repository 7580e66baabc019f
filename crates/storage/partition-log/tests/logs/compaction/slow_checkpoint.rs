//! A log stays usable while a cleaning writes `cleaner-offset-checkpoint`.

use environment::Job as _;
use partition_log::CleaningProgress;
use records::{Batch, BatchBuilder};
use types::LeaderEpoch;

use super::ownership::{run_cleaning_step, start_cleaning};
use super::{CompactionFixture, log_with_batches};

fn append_after_a_gap(fixture: &mut CompactionFixture) {
    let (now, base) = (fixture.now, fixture.log().log_end_offset() + 5);
    let mut builder = BatchBuilder::new(base).leader_epoch(LeaderEpoch(fixture.epoch));
    builder.append(now.wall, Some(b"k"), Some(b"v"), &[]);
    let batch = Batch::parse_first(&builder.build()).unwrap();
    fixture.log().append_as_follower(&[batch], now).unwrap();
}

#[test]
fn follower_append_does_not_wait_for_cleaner_checkpoint() {
    let mut steps = 0;
    let mut counted = log_with_batches(20);
    let cleaning = start_cleaning(&mut counted);
    while matches!(
        run_cleaning_step(&mut counted, &cleaning),
        CleaningProgress::Continue(_)
    ) {
        steps += 1;
    }
    let mut fixture = log_with_batches(20);
    let cleaning = start_cleaning(&mut fixture);
    for _ in 0..steps {
        run_cleaning_step(&mut fixture, &cleaning);
    }
    append_after_a_gap(&mut fixture);
    let gate = fixture.disk.disk.flush_gate.clone();
    gate.while_flush_blocked(
        || cleaning.run().unwrap(),
        |_| {
            assert!(fixture.log().was_cleaned());
            append_after_a_gap(&mut fixture);
        },
    );
}
