//! Measures the throughput of clients and of new replicas under quotas, on Kafka and on Highwater.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::Failure;
use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::Output;
use crate::tools::Java;

/// Produce and fetch quota, in bytes per second.
pub const CLIENT_LIMIT: u64 = 2_000_000;
/// Replication throttle, in bytes per second.
pub const REPLICATION_LIMIT: u64 = 2_000_000;
/// Number of bytes that the new replica must copy.
const BACKLOG_BYTES: u64 = 24_000_000;
/// Maximum deviation of a measured rate from its quota, in percent.
const TOLERANCE_PERCENT: u64 = 10;
const TOPIC: &str = "moved";

/// Measured values by name.
pub type Measurements = BTreeMap<String, u64>;

fn parse_measurements(printed: &Output) -> Measurements {
    let text = printed.text();
    let lines = text.lines().filter_map(|line| {
        let (name, number) = line.split_once(' ')?;
        Some((name.to_owned(), number.trim().parse().ok()?))
    });
    lines.collect()
}

/// Measures the rates of a producer and a consumer with quotas, and the throttle time in
/// milliseconds of a client without a quota.
pub fn measure_clients(kind: &BrokerKind, java: &Java) -> Result<Measurements, Failure> {
    // With few quota windows, clients quickly use up their initial burst allowance.
    let broker = Broker::start(kind.clone(), &["quota.window.num=2"])?;
    let limit = CLIENT_LIMIT.to_string();
    let run = java.run("Quotas");
    let run = run.args(["clients", &broker.bootstrap(), &limit]);
    let printed = run
        .timeout_seconds(180)
        .output()
        .and_then(Output::require_success)?;
    Ok(parse_measurements(&printed))
}

/// Measures the catch-up rate of a new replica under `kafka-reassign-partitions --throttle`, and
/// counts the throttles that remain after `--verify`.
pub fn measure_replication(kind: &BrokerKind, java: &Java) -> Result<Measurements, Failure> {
    let layout = Layout::combined(2).with_setting("replica.fetch.max.bytes=200000");
    let mut cluster = Cluster::start(kind, &layout)?;
    let (admin, bootstrap) = (cluster.admin(), cluster.bootstrap());
    let ids = cluster.brokers();
    let [first, second] = ids[..] else {
        return Err("expected exactly two brokers".to_owned());
    };
    admin.create_topic(&NewTopic::with_assignment(TOPIC, &[&[first]]))?;
    let bytes = BACKLOG_BYTES.to_string();
    let fill = java.run("Quotas").args(["fill", &bootstrap, TOPIC, &bytes]);
    fill.timeout_seconds(60)
        .output()
        .and_then(Output::require_success)?;
    let plan = format!(
        "{{\"version\":1,\"partitions\":[{{\"topic\":\"{TOPIC}\",\"partition\":0,\"replicas\":\
         [{first},{second}]}}]}}"
    );
    let file = cluster.dir().join("plan.json");
    std::fs::write(&file, plan).map_err(|error| error.to_string())?;
    let file = file.display().to_string();
    let tool = |arguments: &[&str]| {
        let run = java.run("org.apache.kafka.tools.reassign.ReassignPartitionsCommand");
        let common = [
            "--bootstrap-server",
            &bootstrap,
            "--reassignment-json-file",
            &file,
        ];
        let run = run.args(common).args(arguments).timeout_seconds(60);
        run.output().and_then(Output::require_success)
    };
    let limit = REPLICATION_LIMIT.to_string();
    tool(&["--execute", "--throttle", &limit])?;
    let follower = cluster.node(second)?;
    let already_copied = follower.log_bytes(TOPIC, 0)?.len() as u64;
    let start = Instant::now();
    until(Duration::from_secs(120), "the replica catches up", || {
        Ok((admin.reassignment_count()? == 0).then_some(()))
    })?;
    let elapsed_ms = u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX);
    tool(&["--verify"])?;
    let run = java.run("Quotas").args(["throttles", &bootstrap, TOPIC]);
    let printed = run
        .timeout_seconds(60)
        .output()
        .and_then(Output::require_success)?;
    let mut measured = parse_measurements(&printed);
    let replicated = BACKLOG_BYTES.saturating_sub(already_copied);
    measured.insert(
        "replicated".to_owned(),
        replicated * 1000 / elapsed_ms.max(1),
    );
    Ok(measured)
}

/// Returns the problems in `measured`: missing values, rates too far from their quota, a throttled
/// client without a quota, and leftover throttles.
#[must_use]
pub fn find_problems(measured: &Measurements) -> Vec<String> {
    let limits = [
        ("produced", CLIENT_LIMIT),
        ("fetched", CLIENT_LIMIT),
        ("replicated", REPLICATION_LIMIT),
        ("other", 0),
        ("throttles", 0),
    ];
    let wrong = limits.into_iter().filter_map(|(name, limit)| {
        let Some(&number) = measured.get(name) else {
            return Some(format!("{name} was not measured"));
        };
        let is_wrong = number.abs_diff(limit) * 100 > limit * TOLERANCE_PERCENT;
        is_wrong.then(|| format!("{name} is {number}, and should be {limit}"))
    });
    wrong.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measurements_outside_quota_tolerance_are_reported() {
        let measured = |numbers: &[(&str, u64)]| -> Measurements {
            let numbers = numbers.iter();
            numbers
                .map(|(name, number)| ((*name).to_owned(), *number))
                .collect()
        };
        let good = [
            ("produced", 1_900_000),
            ("fetched", 2_100_000),
            ("replicated", 1_850_000),
            ("other", 0),
            ("throttles", 0),
        ];
        assert!(find_problems(&measured(&good)).is_empty());
        assert_eq!(find_problems(&measured(&good[1..])).len(), 1);
        let bad = good.map(|(name, number)| (name, number * 2 + 1));
        assert_eq!(find_problems(&measured(&bad)).len(), 5);
    }
}
