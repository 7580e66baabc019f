//! Tests that preallocated disk space is bounded and released for other logs.

use crate::support::*;
use partition_log::LogConfig;

const MIB: usize = 1 << 20;

fn fixture_with(bytes: usize, config: LogConfig) -> Fixture {
    let mut fixture = Fixture::new(config);
    for _ in 0..bytes / MIB {
        fixture.append(0, &[&"x".repeat(MIB)]);
    }
    fixture
}

#[test]
fn idle_log_releases_preallocated_space() {
    let mut fixture = fixture_with(3 * MIB, LogConfig::default());
    assert!(fixture.disk.reserved_bytes() > 0);
    fixture.log().release_unused_space().unwrap();
    fixture.append(0, &["it is in use"]);
    fixture.log().release_unused_space().unwrap();
    assert!(fixture.disk.reserved_bytes() > 0);
    fixture.log().release_unused_space().unwrap();
    assert_eq!(fixture.disk.reserved_bytes(), 0);
    fixture.append(0, &["and goes on"]);
    assert_eq!(fixture.values().len(), 5);
}

#[test]
fn preallocated_space_is_released_on_unload_and_after_crash() {
    let mut fixture = fixture_with(3 * MIB, LogConfig::default());
    fixture.log().release_memory().unwrap();
    assert_eq!(fixture.disk.reserved_bytes(), 0);
    fixture.append(0, &[&"x".repeat(MIB)]);
    assert!(fixture.disk.reserved_bytes() > 0);
    fixture.crash_process();
    fixture.open();
    assert_eq!(fixture.disk.reserved_bytes(), 0);
    assert_eq!(fixture.values().len(), 4);
}

#[test]
fn preallocation_is_limited_to_share_of_free_space() {
    let disk = MemoryDisk::default();
    disk.limit_space(Some(20 * MIB as u64));
    let mut fixture = Fixture::with_disk(disk, LogConfig::default());
    for _ in 0..4 {
        fixture.append(0, &[&"x".repeat(MIB)]);
        assert!(fixture.disk.reserved_bytes() <= 20 * MIB as u64 / 8);
    }
    assert!(fixture.disk.reserved_bytes() > 0);
}

#[test]
fn preallocate_setting_keeps_whole_segment_reserved() {
    let config = LogConfig {
        preallocate: true,
        segment_bytes: 8 * MIB as u64,
        ..LogConfig::default()
    };
    let mut fixture = fixture_with(MIB, config);
    for _ in 0..3 {
        fixture.log().release_unused_space().unwrap();
    }
    assert!(fixture.disk.reserved_bytes() > 6 * MIB as u64);
}

#[test]
fn releasing_space_does_not_hide_a_shortened_segment() {
    let mut fixture = fixture_with(3 * MIB, LogConfig::default());
    fixture
        .disk
        .set_content(&segment_path(0, "log"), Vec::new());
    fixture.log().release_reserved().unwrap();
    assert!(fixture.log().segment_check(0..1).finds_loss().unwrap());
}
