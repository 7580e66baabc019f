//! Tests when flushes are due and how they advance the recovery point.

use partition_log::{FlushScope, LogConfig};
use types::Offset;

use crate::support::*;

#[test]
fn recovery_point_does_not_pass_truncation_during_flush() {
    let config = LogConfig {
        flush_messages: Some(1),
        ..small_config()
    };
    let mut fixture = Fixture::new(config);
    fill(&mut fixture, 5);
    let now = fixture.now;
    assert_eq!(fixture.log().flush_due(now.instant), Some(FlushScope::All));
    let flush = fixture.log().begin_flush(FlushScope::All).unwrap().unwrap();
    assert_eq!(fixture.log().flush_due(now.instant), None);
    assert!(
        fixture
            .log()
            .begin_flush(FlushScope::All)
            .unwrap()
            .is_none()
    );
    fixture.log().truncate_to(Offset(4), now).unwrap();
    fill(&mut fixture, 5);
    fixture.log().finish_flush(flush.up_to);
    assert_eq!(
        fixture.log().flushed_end(),
        Offset(0),
        "records appended after the truncation are not flushed"
    );
    fixture.flush();
    assert_eq!(fixture.log().flushed_end(), Offset(14));
    assert_eq!(fixture.log().flush_due(now.instant), None);
}

#[test]
fn rolled_segment_is_due_for_flush() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 5);
    let instant = fixture.now.instant;
    assert_eq!(fixture.log().flush_due(instant), None);
    fill(&mut fixture, 15);
    assert_eq!(fixture.log().flush_due(instant), Some(FlushScope::Sealed));
    let flush = fixture
        .log()
        .begin_flush(FlushScope::Sealed)
        .unwrap()
        .unwrap();
    fixture.log().finish_flush(flush.up_to);
    let base = fixture.log().active_segment_base();
    assert_eq!(fixture.log().recovery_point(), base);
}

#[test]
fn replaced_records_survive_crash_until_their_replacements_are_flushed() {
    for is_flushed in [false, true] {
        let config = partition_log::LogConfig {
            flushes_before_deletion: true,
            ..small_config()
        };
        let mut fixture = Fixture::new(config);
        fill_with_pairs(&mut fixture, 40);
        fixture.flush();
        let (start, now) = (fixture.append(9, &["snapshot"]).first_offset, fixture.now);
        fixture.log().advance_log_start(start, now).unwrap();
        assert!(fixture.log().flush_due(now.instant).is_some());
        if is_flushed {
            fixture.flush();
        }
        fixture.directory().write_checkpoints().unwrap();
        fixture.log().delete_segments_below_start(now).unwrap();
        fixture.crash_machine(&mut Rng::new(1));
        fixture.open();
        assert_eq!(fixture.values()[0].0, if is_flushed { start.0 } else { 0 });
    }
}
