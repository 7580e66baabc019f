//! Earlier releases kept Kafka's voter records without following them. Their quorums keep working.

use std::path::Path;

use environment::Disk as _;
use protocol::ErrorCode;
use scenarios::{Fixture, TIMEOUT};

use super::assert_rejected;
use super::steps::{
    directory_id, remove_voter, set_kraft_version, start_dynamic, voter_ids, wait_for_leader,
};

/// Stops all nodes, and gives them the `voter-state` file of an earlier release.
fn stop_as_earlier_release(fixture: &mut Fixture) {
    fixture.run_for_ms(1_000);
    for member in 0..fixture.cluster.len() {
        fixture.cluster.stop(member, TIMEOUT);
        rewrite(
            fixture,
            member,
            "/data/__cluster_metadata-0/voter-state",
            "overrides",
            "unknown",
        );
    }
}

fn rewrite(fixture: &Fixture, member: usize, path: &str, old: &str, new: &str) {
    let (disk, path) = (fixture.disk(member), Path::new(path));
    let text = String::from_utf8(disk.read(path).expect("a file")).expect("text");
    assert!(text.contains(old), "{text}");
    (disk.write_atomically(path, text.replace(old, new).as_bytes())).expect("written");
}

fn restart_twice(fixture: &mut Fixture) {
    for _ in 0..2 {
        for member in 0..fixture.cluster.len() {
            if fixture.cluster.controller(member).is_some() {
                fixture
                    .cluster
                    .crash(member, environment_sim::Crash::Machine);
            }
        }
        fixture.start_nodes();
        wait_for_leader(fixture);
        fixture.run_for_ms(2_000);
    }
}

#[test]
fn voters_whose_disks_were_replaced_keep_voting() {
    let mut fixture = start_dynamic(1, 3, 3, "");
    stop_as_earlier_release(&mut fixture);
    for member in 0..2 {
        let new = types::Uuid::from_u128(1_000 + member as u128).to_string();
        let old = directory_id(&fixture, member).to_string();
        rewrite(&fixture, member, "/data/meta.properties", &old, &new);
    }
    restart_twice(&mut fixture);
    assert_eq!(voter_ids(&fixture), [1, 2, 3]);
}

#[test]
fn configured_voters_stay_in_effect_if_the_records_name_others() {
    for properties in ["", super::SNAPSHOTS] {
        let mut fixture = start_dynamic(2, 3, 3, properties);
        let standby = (wait_for_leader(&mut fixture) + 1) % 3;
        assert_eq!(remove_voter(&mut fixture, standby), Ok(()));
        stop_as_earlier_release(&mut fixture);
        restart_twice(&mut fixture);
        assert_eq!(voter_ids(&fixture), [1, 2, 3]);
        assert_rejected(
            remove_voter(&mut fixture, standby),
            ErrorCode::UnsupportedVersion,
            "fixed",
        );
        assert_eq!(set_kraft_version(&mut fixture, 1), Ok(()));
        restart_twice(&mut fixture);
        assert_eq!(remove_voter(&mut fixture, standby), Ok(()));
    }
}
