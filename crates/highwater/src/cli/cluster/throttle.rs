//! `highwater cluster throttle`: shows and changes the automatic rate for reassignments, and
//! Kafka's explicit replication throttles (KIP-73).
//!
//! An explicit throttle needs both a rate on the brokers and a replica list on the topic. The rate
//! is set as a cluster-wide default, so that it also applies to brokers that start later.

use std::collections::{BTreeMap, BTreeSet};

use client::{BrokerSettings, ChangeMode, Cluster, ConfigChange, ConfigEntry, Resource};
use serde_json::{Value, json};
use settings::BalancerConfig;

use crate::cli::arguments::{ThrottleChange, ThrottleCommand};
use crate::cli::failure::PARTIAL;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize};

const RATE_KEYS: [&str; 2] = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
];
const REPLICA_KEYS: [&str; 2] = [
    "leader.replication.throttled.replicas",
    "follower.replication.throttled.replicas",
];
const BROKER_COLUMNS: [&str; 4] = ["broker", "automatic", "leader", "follower"];
const TOPIC_COLUMNS: [&str; 3] = ["topic", "leader replicas", "follower replicas"];

/// The leader and follower replica lists of the topics that have one.
type ThrottledTopics = BTreeMap<String, [Option<String>; 2]>;

pub(super) fn run(
    command: &ThrottleCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let brokers = query_brokers(cluster);
    match &command.change {
        None => print_throttles(&brokers, cluster, output),
        Some(ThrottleChange::Automatic { rate, .. }) => set_automatic(*rate, cluster, output),
        Some(ThrottleChange::Set { rate, topics }) => {
            set_explicit(*rate, topics, &brokers, cluster, output)
        }
        Some(ThrottleChange::Clear { topics }) => clear(topics, &brokers, cluster, output),
    }
}

fn set_automatic(rate: Option<u64>, cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let (keys, value) = (
        [BalancerConfig::BYTES_PER_SECOND],
        rate.map(|it| it.to_string()),
    );
    alter(cluster, Resource::AllBrokers, &keys, value.as_deref())?;
    let text = match rate {
        Some(rate) => format!("the automatic throttle is {} per broker", format_rate(rate)),
        None => "reset the automatic throttle".to_owned(),
    };
    output.print_result(&text, &json!({"automatic": rate}))
}

fn set_explicit(
    rate: u64,
    topics: &[String],
    brokers: &BrokerSettings,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    // Fail for an unknown topic before anything changes.
    cluster.topics(Some(topics))?;
    let mut throttled: BTreeSet<String> = throttled_topics(cluster)?.into_keys().collect();
    alter(
        cluster,
        Resource::AllBrokers,
        &RATE_KEYS,
        Some(&rate.to_string()),
    )?;
    remove_broker_rates(brokers, cluster)?;
    for topic in topics {
        alter(
            cluster,
            Resource::Topic(topic.clone()),
            &REPLICA_KEYS,
            Some("*"),
        )?;
        throttled.insert(topic.clone());
    }
    if throttled.is_empty() {
        output::print_warning("the rate has no effect until you add a topic with --topic");
    }
    let count = humanize::count(throttled.len(), "topic");
    let text = format!(
        "the explicit throttle is {} per broker, for {count}",
        format_rate(rate)
    );
    output.print_result(&text, &json!({"rate": rate, "topics": throttled}))?;
    warn_of_missing_brokers(brokers).and(warn_of_hidden_topics(brokers, cluster))
}

/// Removes the throttles of `topics`. Without topics, removes all throttles and their rates.
fn clear(
    topics: &[String],
    brokers: &BrokerSettings,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    cluster.topics(Some(topics))?;
    let mut cleared: Vec<String> = throttled_topics(cluster)?.into_keys().collect();
    cleared.retain(|topic| topics.is_empty() || topics.contains(topic));
    for topic in &cleared {
        alter(cluster, Resource::Topic(topic.clone()), &REPLICA_KEYS, None)?;
    }
    if topics.is_empty() {
        alter(cluster, Resource::AllBrokers, &RATE_KEYS, None)?;
        remove_broker_rates(brokers, cluster)?;
    }
    let count = humanize::count(cleared.len(), "topic");
    let text = format!("removed the explicit throttle from {count}");
    output.print_result(&text, &json!({"cleared": cleared}))?;
    let result = warn_of_missing_brokers(brokers);
    match topics.is_empty() {
        true => result.and(warn_of_hidden_topics(brokers, cluster)),
        false => result,
    }
}

fn query_brokers(cluster: &mut Cluster) -> BrokerSettings {
    let brokers: Vec<i32> = cluster.brokers().map(|broker| broker.id).collect();
    let keys = [
        BalancerConfig::MODE,
        BalancerConfig::BYTES_PER_SECOND,
        RATE_KEYS[0],
        RATE_KEYS[1],
    ];
    cluster.broker_settings(&brokers, &keys)
}

/// Sets all keys to `value`, or deletes them if it is `None`.
fn alter(
    cluster: &mut Cluster,
    resource: Resource,
    keys: &[&str],
    value: Option<&str>,
) -> Result<(), Failure> {
    let changes = keys.iter().map(|&key| match value {
        Some(value) => ConfigChange::Set(key.to_owned(), value.to_owned()),
        None => ConfigChange::Delete(key.to_owned()),
    });
    Ok(cluster.alter_configs(&resource, &changes.collect::<Vec<_>>(), ChangeMode::Apply)?)
}

/// Removes the rates of individual brokers, which Kafka's reassignment tool sets and which override
/// the cluster-wide rate.
fn remove_broker_rates(brokers: &BrokerSettings, cluster: &mut Cluster) -> Result<(), Failure> {
    for (broker, entries) in brokers {
        let mut entries = entries.iter().flatten();
        if entries.any(|it| RATE_KEYS.contains(&it.name.as_str()) && it.is_set_on_broker()) {
            alter(cluster, Resource::Broker(*broker), &RATE_KEYS, None)?;
        }
    }
    Ok(())
}

fn throttled_topics(cluster: &mut Cluster) -> Result<ThrottledTopics, Failure> {
    let topics = cluster.topics(None)?;
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let mut throttled = ThrottledTopics::new();
    for (side, key) in REPLICA_KEYS.into_iter().enumerate() {
        for (topic, replicas) in cluster.topic_setting(&names, key)? {
            if !replicas.is_empty() {
                throttled.entry(topic).or_default()[side] = Some(replicas);
            }
        }
    }
    Ok(throttled)
}

fn print_throttles(
    brokers: &BrokerSettings,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    if let Some(Err(error)) = brokers
        .values()
        .next()
        .filter(|_| brokers.values().all(Result::is_err))
    {
        return Err(error.clone().into());
    }
    let cell = |rate: Option<u64>| match output.is_json() {
        true => Value::from(rate),
        false => rate.map(format_rate).into(),
    };
    let broker_rows = brokers.iter().filter_map(|(broker, entries)| {
        let [automatic, leader, follower] = effective_rates(entries.as_ref().ok()?).map(cell);
        Some(vec![Value::from(*broker), automatic, leader, follower])
    });
    let broker_rows: Vec<_> = broker_rows.collect();
    let topics = throttled_topics(cluster)?.into_iter();
    let topic_rows = topics
        .map(|(topic, [leader, follower])| vec![topic.into(), leader.into(), follower.into()]);
    let topic_rows: Vec<Vec<Value>> = topic_rows.collect();
    let mut text = output::format_table(&BROKER_COLUMNS, &broker_rows) + "\n";
    text.push_str(&match topic_rows.is_empty() {
        true => "no topic has an explicit throttle".to_owned(),
        false => output::format_table(&TOPIC_COLUMNS, &topic_rows),
    });
    let value = json!({
        "brokers": output::rows_to_objects(&BROKER_COLUMNS, broker_rows),
        "topics": output::rows_to_objects(&TOPIC_COLUMNS, topic_rows),
    });
    output.print_result(text.trim_end(), &value)?;
    warn_of_missing_brokers(brokers).and(warn_of_hidden_topics(brokers, cluster))
}

/// Returns a broker's automatic, leader and follower rates. `None` means unlimited.
fn effective_rates(entries: &[ConfigEntry]) -> [Option<u64>; 3] {
    let value = |key: &str| entries.iter().find(|it| it.name == key)?.value.as_deref();
    let rate = |key: &str| {
        value(key)?
            .parse()
            .ok()
            .filter(|it| *it < i64::MAX.unsigned_abs())
    };
    let is_enabled = value(BalancerConfig::MODE) != Some("off");
    let automatic = rate(BalancerConfig::BYTES_PER_SECOND).filter(|_| is_enabled);
    [automatic, rate(RATE_KEYS[0]), rate(RATE_KEYS[1])]
}

fn warn_of_missing_brokers(brokers: &BrokerSettings) -> Result<(), Failure> {
    let mut result = Ok(());
    for (broker, entries) in brokers {
        if let Err(error) = entries {
            output::print_warning(&format!(
                "the rates of broker {broker} are unknown: {error}"
            ));
            result = Err(Failure::silent(PARTIAL));
        }
    }
    result
}

/// Warns of topics whose throttles the user can neither see nor clear.
fn warn_of_hidden_topics(brokers: &BrokerSettings, cluster: &mut Cluster) -> Result<(), Failure> {
    let responsive = brokers.iter().filter(|(_, entries)| entries.is_ok());
    let usage = cluster.disk_usage(&responsive.map(|(id, _)| *id).collect::<Vec<_>>());
    let visible = cluster.topics(None)?;
    let Some(warning) = views::sizes::describe_hidden_topics(&usage, &visible, cluster)? else {
        return Ok(());
    };
    output::print_warning(&warning);
    Err(Failure::silent(PARTIAL))
}

fn format_rate(bytes: u64) -> String {
    const MIB: u64 = 1 << 20;
    match bytes > 0 && bytes.is_multiple_of(MIB) {
        true => format!("{} MiB/s", bytes / MIB),
        false => format!("{}/s", humanize::bytes(bytes)),
    }
}
