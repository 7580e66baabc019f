//! The automatic throttle for reassignments.

use std::time::Duration;

use environment_sim::Crash;
use scenarios::{ConfigSource, Fixture, Layout, START_TIME_MS, TOPIC, single_record_batch};
use settings::BalancerConfig;
use types::PartitionIndex;

const BATCH_BYTES: usize = 10_000;
/// The initial size of a partition. Copying it takes 10 s at [`RATE`].
const BATCHES: usize = 100;
const RATE: &str = "100000";

fn dynamic_rate() -> ConfigSource {
    ConfigSource::AllBrokers(BalancerConfig::BYTES_PER_SECOND.into(), RATE.into())
}

/// Starts brokers 2 to 4, with a filled partition on the first `replicas` of them.
fn start(replicas: i16, properties: &str, source: &ConfigSource) -> Fixture {
    let mut fixture = Fixture::with_replicas(Layout::Separate(3), replicas, properties, source);
    write(&mut fixture, TOPIC, BATCHES);
    fixture
}

fn write(fixture: &mut Fixture, topic: &str, batches: usize) {
    let batch = single_record_batch(START_TIME_MS, &[b'.'; BATCH_BYTES]);
    for _ in 0..batches {
        assert_eq!(fixture.produce(topic, batch.clone()).error_code, 0);
    }
}

fn is_in_sync(fixture: &Fixture) -> bool {
    let image = fixture.image();
    let topics = image.topics().iter();
    let mut partitions = topics.filter_map(|topic| topic.partition(PartitionIndex(0)));
    partitions.all(|it| !it.is_reassigning() && it.in_sync.len() == it.replicas.len())
}

/// Returns the simulated seconds until all replicas are in sync, rounded. Calls `step` every
/// 100 ms.
fn seconds_until_in_sync(fixture: &mut Fixture, mut step: impl FnMut(&mut Fixture)) -> u64 {
    let start = fixture.now();
    let elapsed = |fixture: &Fixture| fixture.now().since(start);
    while !is_in_sync(fixture) {
        assert!(elapsed(fixture).as_secs() < 60, "the copy does not finish");
        fixture.run_for_ms(100);
        step(fixture);
    }
    (elapsed(fixture) + Duration::from_millis(500)).as_secs()
}

fn copy_seconds(fixture: &mut Fixture, replicas: &[i32]) -> u64 {
    fixture.reassign(TOPIC, replicas);
    seconds_until_in_sync(fixture, |_| {})
}

#[test]
fn move_rate_applies_from_every_config_source() {
    let file = ConfigSource::File(format!("{}={RATE}\n", BalancerConfig::BYTES_PER_SECOND));
    for (source, seconds) in [(ConfigSource::Unset, 0), (file, 10), (dynamic_rate(), 10)] {
        let mut fixture = start(1, "", &source);
        assert_eq!(copy_seconds(&mut fixture, &[2, 3]), seconds, "{source:?}");
    }
}

#[test]
fn copy_advances_evenly() {
    let mut fixture = start(1, "", &dynamic_rate());
    fixture.reassign(TOPIC, &[2, 3]);
    let mut sizes = vec![0];
    seconds_until_in_sync(&mut fixture, |fixture| {
        let log = fixture.cluster.log_on_disk(2, TOPIC, 0);
        sizes.push(log.expect("readable").map_or(0, |log| log.len()));
    });
    let largest_step = sizes.windows(2).map(|it| it[1] - it[0]).max();
    assert!(largest_step < Some(3 * BATCH_BYTES), "{sizes:?}");
}

#[test]
fn setting_changes_apply_to_running_copy() {
    for (key, value) in [
        (BalancerConfig::BYTES_PER_SECOND, "100000000"),
        (BalancerConfig::MODE, "off"),
    ] {
        let mut fixture = start(
            1,
            "highwater.balancer.bytes.per.second=1\n",
            &ConfigSource::Unset,
        );
        fixture.reassign(TOPIC, &[2, 3]);
        fixture.run_for_ms(5000);
        assert!(!is_in_sync(&fixture));
        fixture.apply(&ConfigSource::AllBrokers(key.into(), value.into()));
        assert!(is_in_sync(&fixture), "{key}");
    }
}

#[test]
fn copy_finishes_when_writes_exceed_rate() {
    let mut fixture = start(2, "", &dynamic_rate());
    fixture.reassign(TOPIC, &[2, 3, 4]);
    let seconds = seconds_until_in_sync(&mut fixture, |fixture| {
        let before = fixture.now();
        write(fixture, TOPIC, 3);
        let latency = fixture.now().since(before);
        assert!(latency < Duration::from_millis(50), "{latency:?}");
    });
    assert_eq!(seconds, 10);
}

#[test]
fn copies_from_one_leader_share_rate() {
    let mut fixture = start(1, "", &dynamic_rate());
    assert_eq!(copy_seconds(&mut fixture, &[2, 3, 4]), 20);
}

#[test]
fn copies_to_one_broker_share_rate() {
    let mut fixture = start(1, "", &dynamic_rate());
    fixture.first_broker += 1;
    fixture.create_topic("other", 1, &[]);
    write(&mut fixture, "other", BATCHES);
    fixture.reassign("other", &[3, 4]);
    assert_eq!(copy_seconds(&mut fixture, &[2, 4]), 20);
}

#[test]
fn replacing_dead_replica_runs_at_twice_the_rate() {
    let mut fixture = start(2, "", &dynamic_rate());
    fixture.cluster.crash(2, Crash::Process);
    fixture.run_for_ms(15_000);
    assert_eq!(copy_seconds(&mut fixture, &[2, 4]), 5);
}

#[test]
fn restarted_broker_catches_up_unthrottled_during_copy() {
    let mut fixture = start(
        2,
        "highwater.balancer.bytes.per.second=1\n",
        &ConfigSource::Unset,
    );
    fixture.create_topic("moved", 1, &[]);
    write(&mut fixture, "moved", BATCHES);
    fixture.reassign("moved", &[2, 3]);
    fixture.cluster.stop(2, Duration::from_secs(30));
    write(&mut fixture, TOPIC, BATCHES);
    fixture.start_node(2);
    fixture.run_for_ms(5000);
    let isr_size = |name| Some(fixture.find_partition(name, 0)?.in_sync.len());
    assert_eq!([TOPIC, "moved"].map(isr_size), [Some(2), Some(1)]);
}

#[test]
fn copy_slows_down_while_in_sync_follower_lags() {
    let properties = "broker.session.timeout.ms=60000\nreplica.lag.time.max.ms=30000\n";
    let mut fixture = start(1, properties, &dynamic_rate());
    fixture.create_topic("busy", 2, &[("min.insync.replicas", "2")]);
    fixture.run_for_ms(1000);
    fixture.pause(2, Duration::from_secs(6));
    fixture.begin_produce("busy", single_record_batch(START_TIME_MS, b"late"));
    let seconds = copy_seconds(&mut fixture, &[2, 4]);
    assert!((15..=20).contains(&seconds), "{seconds}");
}

#[test]
fn explicit_throttle_takes_precedence_only_if_it_has_rate() {
    for (side, replica) in [("leader", "0:2"), ("follower", "0:3")] {
        let rate = format!("{side}.replication.throttled.rate=100000000\n");
        for (properties, seconds) in [(rate.as_str(), 0), ("", 10)] {
            let mut fixture = start(1, properties, &dynamic_rate());
            let key = format!("{side}.replication.throttled.replicas");
            fixture.apply(&ConfigSource::Topic(key, replica.into()));
            assert_eq!(copy_seconds(&mut fixture, &[2, 3]), seconds, "{side}");
        }
    }
}
