//! A follower remembers the gaps that it copied from a compacted log.

use partition_log::LogConfig;
use records::{Batch, BatchBuilder};
use types::Offset;

use super::{Bench, config};

#[test]
fn copied_gaps_are_not_corruption_after_the_policy_became_delete() {
    let mut bench = Bench::new(LogConfig {
        compacted: false,
        ..config()
    });
    let now = bench.now;
    for offset in (0..100).step_by(5) {
        let mut builder = BatchBuilder::new(Offset(offset));
        builder.append(now.wall, Some(&[1]), Some(&[b'x'; 100]), &[]);
        let batch = Batch::first(&builder.build()).unwrap();
        bench.log().append_as_follower(&[batch], now).unwrap();
    }
    bench.flush();
    let before = bench.records();
    bench.log = None;
    bench.directory = None;
    bench.disk.disk.crash_process();
    bench.open();
    assert!(bench.records() == before);
}
