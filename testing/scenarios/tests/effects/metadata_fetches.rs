//! The size limits of metadata fetches.

use std::collections::BTreeSet;

use environment_sim::Crash;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::fetch_snapshot::FetchSnapshotRequest;
use scenarios::{Fixture, Layout};

#[test]
fn metadata_fetches_use_configured_max_bytes() {
    for (line, expected) in [
        ("", 1 << 20),
        ("controller.quorum.fetch.max.bytes=300\n", 300),
    ] {
        let fixture = Fixture::start_new(Layout::Combined(3), line);
        let active = fixture.active_controller();
        let fetches = fixture.observations.requests::<FetchRequest>(active);
        // The broker of a combined node fetches without a replica id.
        let sizes: BTreeSet<_> = fetches
            .iter()
            .filter(|(_, fetch)| fetch.max_wait_ms > 0)
            .map(|(_, fetch)| (fetch.replica_state.replica_id >= 0, fetch.max_bytes))
            .collect();
        assert_eq!(sizes, [(false, expected), (true, expected)].into());
    }
}

#[test]
fn snapshot_fetches_use_configured_max_bytes() {
    let properties = "controller.quorum.fetch.snapshot.max.bytes=400\n\
                      metadata.log.max.record.bytes.between.snapshots=1000\n\
                      metadata.log.segment.ms=500\n";
    let mut fixture = Fixture::start_new(Layout::Combined(3), properties);
    let lagging = if fixture.find_active_controller() == Some(2) {
        1
    } else {
        2
    };
    fixture.cluster.crash(lagging, Crash::Process);
    for number in 0..20 {
        fixture.create_topic(&format!("topic-{number}"), 1, &[]);
        fixture.run_for_ms(300);
    }
    fixture.start_node(lagging);
    fixture.run_for_ms(3000);
    let active = fixture.active_controller();
    let fetches = fixture
        .observations
        .requests::<FetchSnapshotRequest>(active);
    let sizes: BTreeSet<_> = fetches
        .iter()
        .map(|(_, fetch)| (fetch.replica_id >= 0, fetch.max_bytes))
        .collect();
    assert_eq!(sizes, [(false, 400), (true, 400)].into());
}
