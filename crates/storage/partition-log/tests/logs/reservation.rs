//! Space that growing segments reserve: other logs need it.

use crate::support::*;
use partition_log::LogConfig;

const MIB: usize = 1 << 20;

fn stage_with(bytes: usize, config: LogConfig) -> Stage {
    let mut stage = Stage::new(config);
    for _ in 0..bytes / MIB {
        stage.append(0, &[&"x".repeat(MIB)]);
    }
    stage
}

#[test]
fn a_quiet_log_releases_what_it_does_not_use() {
    let mut stage = stage_with(3 * MIB, LogConfig::default());
    assert!(stage.disk.reserved() > 0);
    stage.log().release_unused_space().unwrap();
    stage.append(0, &["it is in use"]);
    stage.log().release_unused_space().unwrap();
    assert!(stage.disk.reserved() > 0);
    stage.log().release_unused_space().unwrap();
    assert_eq!(stage.disk.reserved(), 0);
    stage.append(0, &["and goes on"]);
    assert_eq!(stage.values().len(), 5);
}

#[test]
fn what_is_not_used_is_released_with_the_memory_and_after_a_crash() {
    let mut stage = stage_with(3 * MIB, LogConfig::default());
    stage.log().release_memory().unwrap();
    assert_eq!(stage.disk.reserved(), 0);
    stage.append(0, &[&"x".repeat(MIB)]);
    assert!(stage.disk.reserved() > 0);
    stage.die();
    stage.open();
    assert_eq!(stage.disk.reserved(), 0);
    assert_eq!(stage.values().len(), 4);
}

#[test]
fn no_more_is_reserved_than_a_part_of_what_is_free() {
    let disk = MemoryDisk::default();
    disk.limit_space(Some(20 * MIB as u64));
    let mut stage = Stage::on(disk, LogConfig::default());
    for _ in 0..4 {
        stage.append(0, &[&"x".repeat(MIB)]);
        assert!(stage.disk.reserved() <= 20 * MIB as u64 / 8);
    }
    assert!(stage.disk.reserved() > 0);
}

#[test]
fn a_whole_segment_stays_reserved_where_the_topic_asks_for_it() {
    let config = LogConfig {
        preallocate: true,
        segment_bytes: 8 * MIB as u64,
        ..LogConfig::default()
    };
    let mut stage = stage_with(MIB, config);
    for _ in 0..3 {
        stage.log().release_unused_space().unwrap();
    }
    assert!(stage.disk.reserved() > 6 * MIB as u64);
}
