//! Quota precedence, rate measurement and throttle times.

use std::sync::Arc;
use std::time::Duration;

use metadata::SecurityAndQuotas;
use quota_core::{
    AddressLimits, ClientLimits, ClientName, ConnectionLimits, ConnectionQuota, Enforcement,
    MutationQuota, QuotaType, Rate, RateQuota, ReplicationQuota, ThrottledReplicas, Windows,
};
use types::{BrokerId, Instant, PartitionIndex, TopicId};

type Entity<'a> = &'a [(&'a str, Option<&'a str>)];

fn quotas(quota_type: QuotaType, set: &[(Entity<'_>, f64)]) -> SecurityAndQuotas {
    let mut quotas = SecurityAndQuotas::default();
    for (entity, value) in set {
        let entity = entity.iter();
        let entity = entity.map(|(kind, name)| (Arc::from(*kind), name.map(Arc::from)));
        let key = (entity.collect(), quota_type.key().into());
        quotas.client_quotas.insert(key, *value);
    }
    quotas
}

fn client<'a>(user: &'a str, client_id: &'a str) -> ClientName<'a> {
    ClientName { user, client_id }
}

fn at_seconds(seconds: f64) -> Instant {
    Instant(3_600_000_000_000) + Duration::from_secs_f64(seconds)
}

#[test]
fn most_specific_quota_applies() {
    let (u, c) = ("user", "client-id");
    let set: [(Entity<'_>, f64); 8] = [
        (&[(c, Some("app")), (u, Some("alice"))], 1.0),
        (&[(c, None), (u, Some("alice"))], 2.0),
        (&[(u, Some("alice"))], 3.0),
        (&[(c, Some("app")), (u, None)], 4.0),
        (&[(c, None), (u, None)], 5.0),
        (&[(u, None)], 6.0),
        (&[(c, Some("app"))], 7.0),
        (&[(c, None)], 8.0),
    ];
    let (alice, per_user, per_client) = (
        client("alice", "app"),
        client("alice", ""),
        client("", "app"),
    );
    let shared_by = [
        alice, alice, per_user, alice, alice, per_user, per_client, per_client,
    ];
    for (from, shared_by) in shared_by.into_iter().enumerate() {
        let quotas = quotas(QuotaType::Produce, &set[from..]);
        let limits = ClientLimits::from_metadata(&quotas, QuotaType::Produce);
        let found = limits.find(alice).expect("a limit");
        assert_eq!((found.rate, found.shared_by), (set[from].1, shared_by));
        assert!(ClientLimits::from_metadata(&quotas, QuotaType::Fetch).is_empty());
    }
    let quotas = quotas(QuotaType::Produce, &set);
    let limits = ClientLimits::from_metadata(&quotas, QuotaType::Produce);
    let rate = |user, client_id| limits.find(client(user, client_id)).map(|limit| limit.rate);
    assert_eq!(rate("alice", "other"), Some(2.0));
    assert_eq!(rate("bob", "app"), Some(4.0));
    assert_eq!(rate("bob", "other"), Some(5.0));
    // A request without a client ID gets its user's quota.
    assert_eq!((rate("alice", ""), rate("bob", "")), (Some(3.0), Some(6.0)));
}

#[test]
fn address_uses_own_quota_or_default() {
    let set: [(Entity<'_>, f64); 2] = [(&[("ip", Some("10.1.0.7"))], 5.0), (&[("ip", None)], 10.0)];
    let limits = AddressLimits::from_metadata(&quotas(QuotaType::ConnectionRate, &set));
    let find = |address: &str| limits.find(address.parse().expect("an address"));
    assert_eq!(
        (find("10.1.0.7"), find("10.1.0.8")),
        (Some(5.0), Some(10.0))
    );
    assert_eq!(AddressLimits::default().find([10, 1, 0, 7].into()), None);
}

#[test]
fn rate_covers_only_recent_windows() {
    let (windows, mut rate) = (Windows::default(), Rate::default());
    rate.record(windows, 1000.0, at_seconds(0.0));
    // Even the first sample is averaged over ten full windows.
    assert_eq!(rate.per_second(windows, at_seconds(0.0)), 100.0);
    assert_eq!(rate.simple_rate(windows, at_seconds(0.0)), 1000.0);
    rate.record(windows, 1000.0, at_seconds(5.0));
    assert_eq!(rate.per_second(windows, at_seconds(5.0)), 200.0);
    assert_eq!(rate.simple_rate(windows, at_seconds(5.0)), 400.0);
    // The first window is older than 11 s.
    assert_eq!(rate.per_second(windows, at_seconds(11.0)), 1000.0 / 10.0);
    assert_eq!(rate.per_second(windows, at_seconds(16.0)), 0.0);
}

#[test]
fn client_over_quota_is_throttled_until_rate_meets_limit() {
    let quotas = quotas(QuotaType::Produce, &[(&[("user", None)], 100.0)]);
    let mut quota = RateQuota::new(Windows::default());
    quota.set_limits(ClientLimits::from_metadata(&quotas, QuotaType::Produce));
    let (alice, bob) = (client("alice", "app"), client("bob", "app"));
    assert_eq!(quota.value_max(alice), Some(1000.0));
    assert_eq!(quota.record(alice, 1000.0, at_seconds(0.0)), Duration::ZERO);
    // At the limit, 1500 bytes take 15 s. The rate is averaged over 10 s, so the throttle time is 5
    // s.
    assert_eq!(
        quota.record(alice, 500.0, at_seconds(0.0)),
        Duration::from_secs(5)
    );
    assert_eq!(quota.record(bob, 1000.0, at_seconds(0.0)), Duration::ZERO);
    quota.unrecord(alice, 500.0, at_seconds(0.0));
    assert_eq!(quota.record(alice, 0.0, at_seconds(0.0)), Duration::ZERO);
    // A user's other client IDs share its quota.
    assert!(quota.record(client("alice", "other"), 1.0, at_seconds(0.0)) > Duration::ZERO);
    let usage = quota.usage(at_seconds(0.0));
    let usage: Vec<_> = usage
        .map(|it| (it.shared_by, it.rate, it.throttle_time))
        .collect();
    let (alice, bob) = (client("alice", ""), client("bob", ""));
    let ten = Duration::from_millis(10);
    assert_eq!(usage, [(alice, 100.1, ten), (bob, 100.0, Duration::ZERO)]);
}

#[test]
fn client_that_honors_throttle_time_achieves_its_quota() {
    let quotas = quotas(
        QuotaType::Produce,
        &[(&[("client-id", Some("app"))], 1_000_000.0)],
    );
    let mut quota = RateQuota::new(Windows::default());
    quota.set_limits(ClientLimits::from_metadata(&quotas, QuotaType::Produce));
    let (mut seconds, mut sent, mut sent_at_half) = (0.0, 0.0, 0.0);
    while seconds < 60.0 {
        sent += 16_384.0;
        let wait = quota.record(client("alice", "app"), 16_384.0, at_seconds(seconds));
        seconds += 0.001 + wait.as_secs_f64();
        if seconds < 30.0 {
            sent_at_half = sent;
        }
    }
    let rate = (sent - sent_at_half) / 30.0;
    assert!((900_000.0..1_100_000.0).contains(&rate), "{rate}");
}

#[test]
fn mutations_over_quota_are_rejected_only_in_strict_mode() {
    let quotas = quotas(
        QuotaType::ControllerMutation,
        &[(&[("user", Some("alice"))], 2.0)],
    );
    let mut quota = MutationQuota::new(Windows::default());
    quota.set_limits(ClientLimits::from_metadata(
        &quotas,
        QuotaType::ControllerMutation,
    ));
    let alice = client("alice", "");

    let mut strict = quota.allowance(alice, Enforcement::Strict, at_seconds(0.0));
    // The bucket holds 22 tokens, and the last allowed change may overdraw it.
    assert!(strict.take(20) && strict.take(12) && !strict.take(1));
    assert_eq!(strict.throttle_time(), Duration::from_secs(5));
    quota.take(alice, strict.taken(), at_seconds(0.0));
    assert!(
        !quota
            .allowance(alice, Enforcement::Strict, at_seconds(4.9))
            .take(1)
    );
    assert!(
        quota
            .allowance(alice, Enforcement::Strict, at_seconds(5.0))
            .take(1)
    );

    let mut permissive = quota.allowance(alice, Enforcement::Permissive, at_seconds(5.0));
    assert!(permissive.take(1) && permissive.take(3));
    assert_eq!(permissive.throttle_time(), Duration::from_secs(2));

    let mut unlimited = quota.allowance(client("bob", ""), Enforcement::Strict, at_seconds(0.0));
    assert!(unlimited.take(1_000_000));
    assert_eq!(unlimited.throttle_time(), Duration::ZERO);
}

#[test]
fn idle_clients_are_evicted() {
    let quotas = quotas(QuotaType::Produce, &[(&[("client-id", None)], 100.0)]);
    let mut quota = RateQuota::new(Windows::default());
    quota.set_limits(ClientLimits::from_metadata(&quotas, QuotaType::Produce));
    for number in 0..1000 {
        let client_id = number.to_string();
        let _ = quota.record(
            client("alice", &client_id),
            1.0,
            at_seconds(f64::from(number)),
        );
    }
    assert!(quota.usage(at_seconds(1000.0)).count() < 30);
}

#[test]
fn listener_quota_delays_connections_and_ip_quota_closes_them() {
    let (mut quota, windows) = (ConnectionQuota::default(), Windows::default());
    let limits = ConnectionLimits {
        all: Some(2.0),
        ..ConnectionLimits::default()
    };
    quota.set_limits(windows, limits.clone());
    let delays: Vec<_> = (0..22)
        .map(|_| quota.delay("PLAINTEXT", false, at_seconds(0.0)))
        .collect();
    // The rate is averaged over 10 s, so the first 20 connections are not delayed.
    assert!(delays[..20].iter().all(Duration::is_zero));
    assert_eq!(
        delays[20..],
        [Duration::from_millis(500), Duration::from_secs(1)]
    );
    assert_eq!(
        quota.delay("INTERNAL", true, at_seconds(0.0)),
        Duration::ZERO
    );

    let mut limits = ConnectionLimits {
        listeners: [("PLAINTEXT".to_owned(), 1.0)].into(),
        ..limits
    };
    limits.addresses.default = Some(0.1);
    quota.set_limits(windows, limits);
    assert_eq!(
        quota.delay("PLAINTEXT", false, at_seconds(20.0)),
        Duration::ZERO
    );
    let close_delay = |quota: &mut ConnectionQuota, last| {
        quota.check_address(
            "PLAINTEXT",
            false,
            [10, 0, 0, last].into(),
            at_seconds(20.0),
        )
    };
    assert_eq!(close_delay(&mut quota, 1), None);
    assert_eq!(close_delay(&mut quota, 1), Some(Duration::from_secs(1)));
    assert_eq!(close_delay(&mut quota, 2), None);
}

#[test]
fn throttled_replicas_share_one_quota_per_broker() {
    let read = |text| ThrottledReplicas::parse(text, BrokerId(2));
    assert_eq!(read("*"), ThrottledReplicas::All);
    let partitions = |indexes: &[i32]| {
        let indexes = indexes.iter().map(|index| PartitionIndex(*index));
        ThrottledReplicas::Partitions(indexes.collect())
    };
    assert_eq!(read("0:1, 1:2,3:2"), partitions(&[1, 3]));
    assert_eq!(read(""), partitions(&[]));

    let (topic, mut quota) = (TopicId::from_u128(7), ReplicationQuota::default());
    let throttled = [(topic, partitions(&[1]))];
    quota.set(Windows::default(), 1000.0, throttled.into());
    assert!(quota.is_throttled(topic, PartitionIndex(1)));
    assert!(!quota.is_throttled(topic, PartitionIndex(0)));
    quota.record(1000, at_seconds(0.0));
    assert_eq!(quota.throttle_time(at_seconds(0.0)), Duration::ZERO);
    quota.record(3000, at_seconds(0.0));
    assert_eq!(quota.throttle_time(at_seconds(0.0)), Duration::from_secs(4));
    assert_eq!(quota.throttle_time(at_seconds(3.0)), Duration::from_secs(1));
    assert_eq!(quota.throttle_time(at_seconds(4.0)), Duration::ZERO);
    quota.record(1_000_000, at_seconds(4.0));
    assert_eq!(
        quota.throttle_time(at_seconds(4.0)),
        Duration::from_secs(11)
    );
}
