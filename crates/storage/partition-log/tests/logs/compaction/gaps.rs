//! A follower remembers the gaps that it copied from a compacted log.

use partition_log::LogConfig;
use records::{Batch, BatchBuilder};
use types::Offset;

use super::{CompactionFixture, config};

#[test]
fn replicated_offset_gaps_are_not_treated_as_corruption() {
    let mut fixture = CompactionFixture::new(LogConfig {
        compacted: false,
        ..config()
    });
    let now = fixture.now;
    for offset in (0..100).step_by(5) {
        let mut builder = BatchBuilder::new(Offset(offset));
        builder.append(now.wall, Some(&[1]), Some(&[b'x'; 100]), &[]);
        let batch = Batch::parse_first(&builder.build()).unwrap();
        fixture.log().append_as_follower(&[batch], now).unwrap();
    }
    fixture.flush();
    let before = fixture.records();
    fixture.log = None;
    fixture.directory = None;
    fixture.disk.disk.crash_process();
    fixture.open();
    assert!(fixture.records() == before);
}
