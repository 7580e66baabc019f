//! Quotas, concurrency limits and the memory limit of transfers.

use std::time::Duration;

use super::*;

/// The default of each concurrency limit.
const TOPIC_COUNT: usize = 10;

/// Starts one node with [`TOPIC_COUNT`] more tiered topics, and returns their names.
fn start_with_topics(properties: &str, source: &ConfigSource) -> (Fixture, Vec<String>) {
    let mut fixture = start(properties, source);
    let topics: Vec<String> = (0..TOPIC_COUNT).map(|it| format!("t{it}")).collect();
    for topic in &topics {
        fixture.create_topic(topic, 1, &[TIERED, SMALL_SEGMENTS]);
    }
    fixture.run_for_ms(2000);
    (fixture, topics)
}

/// Slows the store down, runs `start_work`, and counts the requests that reach the store before the
/// first response has returned.
fn concurrent_requests(fixture: &mut Fixture, start_work: impl FnOnce(&mut Fixture)) -> u64 {
    let requests = |fixture: &Fixture| {
        let periodic = fixture.count_trace_lines(&["store executes list .highwater/"]);
        (fixture.count_trace_lines(&["store executes"]) - periodic) as u64
    };
    let before = requests(fixture);
    fixture.cluster.simulation.set_store_faults(StoreFaults {
        latency: (Duration::from_secs(1), Duration::from_secs(1)),
        ..StoreFaults::default()
    });
    start_work(fixture);
    time_until(fixture, |it| requests(it) > before);
    fixture.run_for_ms(800);
    requests(fixture) - before
}

/// Checks that `measure` finds exactly five concurrent requests with the limit, and more without.
#[track_caller]
fn assert_limits_concurrency(key: &str, measure: impl Fn(&ConfigSource) -> u64) {
    assert!(measure(&ConfigSource::Unset) > 5);
    for source in ConfigSource::for_broker_setting(key, "5") {
        assert_eq!(measure(&source), 5, "{source:?}");
    }
}

fn concurrent_uploads(properties: &str, source: &ConfigSource) -> u64 {
    let (mut fixture, topics) = start_with_topics(properties, source);
    concurrent_requests(&mut fixture, |fixture| {
        topics.iter().for_each(|it| write_segments(fixture, it, 2));
    })
}

#[test]
fn copier_pool_size_limits_concurrent_uploads() {
    assert_limits_concurrency("remote.log.manager.copier.thread.pool.size", |source| {
        concurrent_uploads("highwater.remote.memory.bytes=1073741824\n", source)
    });
}

#[test]
fn memory_limits_concurrent_uploads() {
    let more = "highwater.remote.memory.bytes=268435456\n";
    assert_eq!(concurrent_uploads("", &ConfigSource::Unset), 2);
    assert_eq!(concurrent_uploads(more, &ConfigSource::Unset), 4);
}

#[test]
fn expiration_pool_size_limits_concurrent_deletions() {
    assert_limits_concurrency("remote.log.manager.expiration.thread.pool.size", |source| {
        // Each partition of the catalogue deletes sequentially.
        let properties = "highwater.remote.keep.deleted.ms=0\n\
                          remote.log.manager.task.interval.ms=500\n\
                          rlmm.config.remote.log.metadata.topic.num.partitions=50\n";
        let (mut fixture, topics) = start_with_topics(properties, source);
        topics
            .iter()
            .for_each(|it| write_segments(&mut fixture, it, 2));
        time_until(&mut fixture, |it| remote_segments(it) == TOPIC_COUNT);
        fixture.run_for_ms(500);
        concurrent_requests(&mut fixture, |fixture| {
            topics.iter().for_each(|it| fixture.delete_topic(it));
        })
    });
}

#[test]
fn reader_threads_limit_concurrent_reads() {
    assert_limits_concurrency("remote.log.reader.threads", |source| {
        let (mut fixture, topics) = start_with_topics(SHORT_LOCAL_LOG, source);
        topics
            .iter()
            .for_each(|it| write_segments(&mut fixture, it, 3));
        fixture.run_for_ms(2000);
        concurrent_requests(&mut fixture, |fixture| {
            topics
                .iter()
                .for_each(|it| drop(fixture.begin_send(0, 12, &fetch_request(it, 0, 0))));
        })
    });
}

#[test]
fn copy_quota_limits_upload_rate() {
    let key = "remote.log.manager.copy.max.bytes.per.second";
    assert_effect(ConfigSource::for_broker_setting(key, "5000"), |source| {
        let mut fixture = start("", source);
        write_segments(&mut fixture, TOPIC, 9);
        time_until(&mut fixture, |it| remote_segments(it) == 8) > Duration::from_secs(10)
    });
}

#[test]
fn fetch_quota_limits_remote_read_rate() {
    let key = "remote.log.manager.fetch.max.bytes.per.second";
    assert_effect(ConfigSource::for_broker_setting(key, "2000"), |source| {
        let mut fixture = start_with_remote_records("", source);
        let read = |offset| time_until(&mut fixture, |it| fetches_records(it, TOPIC, offset));
        (0..4).map(read).sum::<Duration>() > Duration::from_secs(10)
    });
}

/// Sets a quota of all brokers. `i64::MAX` removes it.
fn set_quota(fixture: &mut Fixture, key: &str, rate: i64) {
    fixture.apply(&ConfigSource::AllBrokers(key.to_owned(), rate.to_string()));
}

#[test]
fn removing_copy_quota_speeds_up_pending_uploads() {
    let key = "remote.log.manager.copy.max.bytes.per.second";
    let mut fixture = start("", &ConfigSource::Unset);
    set_quota(&mut fixture, key, 100);
    write_segments(&mut fixture, TOPIC, 4);
    fixture.run_for_ms(3000);
    assert_eq!(remote_segments(&fixture), 0);
    set_quota(&mut fixture, key, i64::MAX);
    // At the old rate, the first segment alone takes 100 s.
    assert!(time_until(&mut fixture, |it| remote_segments(it) == 3) < Duration::from_secs(40));
}

#[test]
fn raising_fetch_quota_ends_throttling() {
    let key = "remote.log.manager.fetch.max.bytes.per.second";
    let mut fixture = start_with_remote_records("", &ConfigSource::Unset);
    set_quota(&mut fixture, key, 100);
    time_until(&mut fixture, |it| fetches_records(it, TOPIC, 0));
    assert!(!fetches_records(&mut fixture, TOPIC, 1));
    set_quota(&mut fixture, key, 100_000_000);
    assert!(time_until(&mut fixture, |it| fetches_records(it, TOPIC, 1)) < Duration::from_secs(2));
}
