//! A log stays usable while a cleaning writes `cleaner-offset-checkpoint`.

use environment::Job as _;
use partition_log::CleaningProgress;
use records::{Batch, BatchBuilder};
use types::LeaderEpoch;

use super::ownership::{begin, step};
use super::{Bench, filled_with};

fn append_after_a_gap(bench: &mut Bench) {
    let (now, base) = (bench.now, bench.log().log_end_offset() + 5);
    let mut builder = BatchBuilder::new(base).leader_epoch(LeaderEpoch(bench.epoch));
    builder.append(now.wall, Some(b"k"), Some(b"v"), &[]);
    let batch = Batch::first(&builder.build()).unwrap();
    bench.log().append_as_follower(&[batch], now).unwrap();
}

#[test]
fn a_follower_does_not_wait_for_the_cleaner_checkpoint() {
    let mut steps = 0;
    let mut counted = filled_with(20);
    let cleaning = begin(&mut counted);
    while matches!(step(&mut counted, &cleaning), CleaningProgress::Continue(_)) {
        steps += 1;
    }
    let mut bench = filled_with(20);
    let cleaning = begin(&mut bench);
    for _ in 0..steps {
        step(&mut bench, &cleaning);
    }
    append_after_a_gap(&mut bench);
    let gate = bench.disk.disk.gate.clone();
    gate.during(
        || cleaning.run().unwrap(),
        |_| {
            assert!(bench.log().was_cleaned());
            append_after_a_gap(&mut bench);
        },
    );
}
