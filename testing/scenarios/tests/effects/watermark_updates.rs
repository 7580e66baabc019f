//! When followers learn of a new high watermark.

use environment_sim::Crash;
use scenarios::{ConfigSource, Fixture, Layout};

const RACK_AWARE_SELECTOR: &str =
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n";

fn start(properties: &str) -> Fixture {
    let mut fixture =
        Fixture::with_replicas(Layout::Separate(2), 2, properties, &ConfigSource::Unset);
    assert!(fixture.write(0, 10));
    fixture.run_for_ms(1000);
    fixture
}

fn follower_high_watermark(fixture: &Fixture) -> i64 {
    let follower = fixture.cluster.broker(fixture.first_broker + 1);
    let views = follower.expect("a running broker").replica_views();
    views[0].high_watermark.0
}

#[test]
fn high_watermark_travels_with_next_records_or_after_delay() {
    let mut fixture = start("");
    // Longer than the delay in total, so the timers of earlier updates fire in between.
    for committed_before in 1..20 {
        assert!(fixture.write(0, 10));
        fixture.run_for_ms(30);
        assert_eq!(follower_high_watermark(&fixture), committed_before);
    }
    fixture.run_for_ms(100);
    assert_eq!(follower_high_watermark(&fixture), 20);
}

#[test]
fn high_watermark_is_sent_promptly_if_followers_serve_consumers() {
    let mut fixture = start(RACK_AWARE_SELECTOR);
    assert!(fixture.write(0, 10));
    fixture.run_for_ms(30);
    assert_eq!(follower_high_watermark(&fixture), 2);
}

#[test]
fn committed_record_stays_readable_if_leader_of_minimum_isr_fails() {
    let mut fixture = start("min.insync.replicas=2\n");
    assert!(fixture.write(0, 10));
    fixture.run_for_ms(30);
    fixture.cluster.crash(fixture.first_broker, Crash::Process);
    fixture.run_for_ms(5000);
    assert_eq!(follower_high_watermark(&fixture), 2);
}
