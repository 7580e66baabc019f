//! A broker that cannot reach the controller misses a change of a topic's settings.

use scenarios::{Fixture, Layout, TOPIC_RESOURCE, broker_id, produce_request};
use types::Offset;

use crate::one_partition::{TOPIC, partition_files, put, start_partition_in};

const FREQUENT_CLEANUP: &str = "log.initial.task.delay.ms=100\nlog.cleaner.backoff.ms=100\n\
    log.retention.check.interval.ms=1000\n";

/// Writes a key twice to member 1, whose `limit` protects the records for 30 seconds.
fn start(policy: &str, limit: &str) -> Fixture {
    let configs = [("cleanup.policy", policy), (limit, "30000")];
    let replicas = [broker_id(1).0];
    let mut fixture =
        start_partition_in(Layout::Separate(2), FREQUENT_CLEANUP, &replicas, &configs);
    for key in ["a", "a", "b"] {
        put(&mut fixture, key, Some("1"));
    }
    fixture
}

fn log_bytes(fixture: &Fixture) -> usize {
    let files = partition_files(fixture, 1);
    let logs = files
        .iter()
        .filter(|(path, _)| path.extension().is_some_and(|it| it == "log"));
    logs.map(|(_, content)| content.len()).sum()
}

#[test]
fn cut_off_leader_does_not_delete_by_outdated_settings() {
    for (policy, limit) in [
        ("delete", "retention.ms"),
        ("compact", "min.compaction.lag.ms"),
    ] {
        for is_raised in [true, false] {
            let fixture = &mut start(policy, limit);
            let before = log_bytes(fixture);
            fixture.disconnect(0, 1);
            if is_raised {
                let changes = [(limit, Some("900000"))];
                fixture.alter_configs_through(2, (TOPIC_RESOURCE, TOPIC), &changes);
            }
            fixture.run_for_secs(60);
            fixture.heal();
            fixture.run_for_secs(30);
            assert_eq!(log_bytes(fixture) == before, is_raised, "{limit}");
        }
    }
}

#[test]
fn retention_continues_without_a_controller_while_writes_are_committed() {
    let fixture = &mut start("delete", "retention.ms");
    fixture.disconnect(0, 1);
    fixture.run_for_secs(60);
    assert_eq!(fixture.broker(1).replica_views()[0].log_start, Offset::ZERO);
    let batch = fixture.batch(Some(b"c"), Some(b"1"));
    let response = fixture.produce_to(1, &produce_request(TOPIC, 0, batch));
    assert_eq!(response.error_code, 0);
    fixture.run_for_secs(5);
    assert_eq!(fixture.broker(1).replica_views()[0].log_start, Offset(3));
}
