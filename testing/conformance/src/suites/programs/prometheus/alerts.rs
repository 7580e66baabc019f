//! Tests the manual's alert rules. All rules are tested on synthetic series with `promtool`. Rules
//! whose faults are easy to inject are also tested on a real cluster.

use std::collections::BTreeSet;
use std::path::Path;

use super::{OBSERVATION_TIMEOUT, Server, manual_yaml_block, start_cluster};
use crate::Failure;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Cluster, until};
use crate::harness::process::Run;
use crate::tools::Prometheus;

const RULE_TESTS: &str = include_str!("../../../../alerts.yml");
/// The topic with a single replica, on the node that fails.
const SINGLE_REPLICA_TOPIC: &str = "single";
const FAILING_NODE: i32 = 2;
/// An alert that the test ignores, because it depends on other writes to the machine's disk.
const IGNORED_ALERT: &str = "DiskFullSoon";

/// Returns the number of rules.
pub(super) fn run(kind: &BrokerKind, tool: &Prometheus) -> Result<usize, Failure> {
    let (mut cluster, addresses) = start_cluster(kind)?;
    let dir = cluster.dir().to_owned();
    let rules = manual_yaml_block("groups:")?;
    write_file(&dir.join("rules.yml"), &rules)?;
    write_file(&dir.join("alerts.yml"), RULE_TESTS)?;
    tool.test_rules(&dir.join("alerts.yml"))?;

    write_file(&dir.join("rules.yml"), &without_delays(&rules))?;
    let settings = format!(
        "global: {{scrape_interval: 1s, evaluation_interval: 1s}}\nrule_files: \
         [rules.yml]\nscrape_configs: [{{job_name: highwater, static_configs: [{{targets: \
         ['{}']}}]}}]\n",
        addresses.join("', '")
    );
    write_file(&dir.join("prometheus.yml"), &settings)?;
    let server = Server {
        kind,
        tool,
        address: free_address()?.to_string(),
        dir: &dir,
    };
    let _running = server.start()?;
    create_topics(&cluster)?;
    server.wait_for_value("count(up == 1)", 3)?;
    cause_faults(&mut cluster, &server)?;
    Ok(alert_names(&rules).count())
}

fn cause_faults(cluster: &mut Cluster, server: &Server<'_>) -> Result<(), Failure> {
    wait_for_alerts(server, &[])?;
    cluster.node(FAILING_NODE)?.stop()?;
    let expected = [
        "NodeDown",
        "VoterMissing",
        "BrokerFenced",
        "PartitionsOffline",
        "WritesRefused",
        "PartitionsUnderReplicated",
    ];
    wait_for_alerts(server, &expected)?;

    let segments = cluster
        .node(FAILING_NODE)?
        .segments(SINGLE_REPLICA_TOPIC, 0)?;
    let middle = segments.get(1).ok_or("the topic has only one segment")?;
    std::fs::remove_file(middle).map_err(|error| error.to_string())?;
    cluster.node(FAILING_NODE)?.start()?;
    wait_for_alerts(server, &["RecordsCorrupt"])?;

    for id in cluster.brokers() {
        cluster.node(id)?.kill();
    }
    wait_for_alerts(server, &["NodeDown", "NoActiveController"])
}

/// Creates one topic with `min.insync.replicas=3`, and one single-replica topic with three
/// segments.
fn create_topics(cluster: &Cluster) -> Result<(), Failure> {
    let BrokerKind::Highwater(program) = cluster.kind() else {
        return Err("the alert rules are for Highwater".to_owned());
    };
    let cli = |arguments: &str, input: String| {
        let run = Run::new(program).args(["-b", &cluster.bootstrap()]);
        let output = run.args(arguments.split(' ')).stdin(input).output();
        output?.require_success().map(drop)
    };
    for command in [
        "topic create strict -r 3 --config min.insync.replicas=3".to_owned(),
        format!("topic create {SINGLE_REPLICA_TOPIC} -p 1 -r 1 --config segment.bytes=1048576"),
        format!("topic reassign {SINGLE_REPLICA_TOPIC}-0 --replicas {FAILING_NODE} --wait"),
    ] {
        cli(&command, String::new())?;
    }
    (0..3).try_for_each(|_| {
        cli(
            &format!("produce {SINGLE_REPLICA_TOPIC}"),
            "x".repeat(600_000),
        )
    })
}

/// Waits until exactly these alerts fire.
fn wait_for_alerts(server: &Server<'_>, expected: &[&str]) -> Result<(), Failure> {
    let expected: BTreeSet<&str> = expected.iter().copied().collect();
    let query = format!("ALERTS{{alertstate=\"firing\",alertname!=\"{IGNORED_ALERT}\"}}");
    until(OBSERVATION_TIMEOUT, &format!("{expected:?} fire"), || {
        let response = server.tool.query(&server.address, &query, None)?;
        let series = response.split("alertname=\"").skip(1);
        let firing: BTreeSet<&str> = series.filter_map(|rest| rest.split('"').next()).collect();
        match firing == expected {
            true => Ok(Some(())),
            false => Err(format!("{firing:?} fire")),
        }
    })
}

/// Removes the `for` clauses, which the `promtool` tests cover.
fn without_delays(rules: &str) -> String {
    let lines = rules.lines();
    let kept = lines.filter(|line| !line.trim_start().starts_with("for:"));
    kept.collect::<Vec<_>>().join("\n")
}

fn alert_names(rules: &str) -> impl Iterator<Item = &str> {
    let lines = rules.lines();
    lines.filter_map(|line| line.trim_start().strip_prefix("- alert: "))
}

fn write_file(path: &Path, text: &str) -> Result<(), Failure> {
    std::fs::write(path, text).map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_alert_rule_has_a_promtool_test() {
        let rules = manual_yaml_block("groups:").expect("the rules");
        for name in alert_names(&rules) {
            assert!(RULE_TESTS.contains(&format!(": {name},")), "{name}");
        }
        let table = std::fs::read_to_string(crate::root().join("docs/METRICS.md"));
        let table = table.expect("the list of metrics");
        let is_separator = |it: char| !it.is_ascii_alphanumeric() && it != '_';
        let documented: BTreeSet<&str> = table.split(is_separator).collect();
        for word in rules.split(is_separator) {
            let is_metric = word.starts_with("kafka_") || word.starts_with("highwater_");
            assert!(!is_metric || documented.contains(word), "{word}");
        }
    }
}
