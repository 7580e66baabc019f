//! Prometheus: scrapes three brokers and evaluates the queries of public Kafka dashboards.

mod alerts;
mod grafana;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::{Fixture, INPUT_TOPIC, InstalledProgram};
use crate::clients::Clients;
use crate::clients::producer::PacedProducer;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Cluster, Layout, until};
use crate::harness::process::{BackgroundProcess, Run};
use crate::tools::{self, Missing, Prometheus};
use crate::{Failure, root};

const DASHBOARD_QUERIES: &str = include_str!("../../../dashboards.txt");
/// The dashboard that uses the brokers' metric names unchanged. The other dashboard needs
/// `metric_relabel_configs`.
const STRIMZI: &str = "strimzi";
const CONFLUENT: &str = "confluent";
/// Typical JMX exporter rules for naming Kafka's metrics.
const EXPORTER_RULES: &str = r#"lowercaseOutputName: true
lowercaseOutputLabelNames: true
rules:
  - pattern: 'kafka.(.+)<type=(.+), name=(.+)Percent, (\w+)=(.+)><>Value'
    name: kafka_$1_$2_$3_percent
    labels: {"$4": "$5"}
  - pattern: 'kafka.(.+)<type=(.+), name=(.+)Percent><>(Value|MeanRate)'
    name: kafka_$1_$2_$3_percent
  - pattern: 'kafka.(.+)<type=(.+), name=(.+)PerSec, (\w+)=(.+), (\w+)=(.+)><>Count'
    name: kafka_$1_$2_$3_total
    type: COUNTER
    labels: {"$4": "$5", "$6": "$7"}
  - pattern: 'kafka.(.+)<type=(.+), name=(.+)PerSec, (\w+)=(.+)><>Count'
    name: kafka_$1_$2_$3_total
    type: COUNTER
    labels: {"$4": "$5"}
  - pattern: 'kafka.(.+)<type=(.+), name=(.+)PerSec><>Count'
    name: kafka_$1_$2_$3_total
    type: COUNTER
  - pattern: 'kafka.(.+)<type=(.+), name=(.+), (\w+)=(.+), (\w+)=(.+)><>Value'
    name: kafka_$1_$2_$3
    labels: {"$4": "$5", "$6": "$7"}
  - pattern: 'kafka.(.+)<type=(.+), name=(.+), (\w+)=(.+)><>Value'
    name: kafka_$1_$2_$3
    labels: {"$4": "$5"}
  - pattern: 'kafka.(.+)<type=(.+), name=(.+)><>Value'
    name: kafka_$1_$2_$3
  - pattern: 'kafka.(.+)<type=(.+), name=(.+), (\w+)=(.+)><>(\d+)thPercentile'
    name: kafka_$1_$2_$3
    labels: {"$4": "$5", quantile: "0.$6"}
  - pattern: 'kafka.server<type=(.+), clientSoftwareName=(.+), clientSoftwareVersion=(.+), listener=(.+), networkProcessor=(.+)><>([\w-]+)'
    name: kafka_server_$1_$6
    labels: {client_software_name: "$2", client_software_version: "$3", listener: "$4", processor: "$5"}
  - pattern: 'kafka.server<type=(.+), listener=(.+), networkProcessor=(.+)><>([\w-]+)'
    name: kafka_server_$1_$4
    labels: {listener: "$2", processor: "$3"}
"#;
/// Number of records to write before the first count.
const INITIAL_RECORDS: usize = 400;
/// Scrape intervals in seconds. Kafka can take 15 seconds to respond when three brokers share a
/// machine.
const HIGHWATER_SCRAPE_SECONDS: u64 = 1;
const KAFKA_SCRAPE_SECONDS: u64 = 20;
/// Prefix of the metrics that Kafka registers only after the first failure.
const FAILURE_METRIC_PREFIX: &str = "kafka_server_brokertopicmetrics_failed";
/// Timeout for a change to appear in Prometheus.
const OBSERVATION_TIMEOUT: Duration = Duration::from_secs(300);

pub(super) fn find(_clients: &Clients) -> Result<InstalledProgram, Missing> {
    let prometheus = tools::prometheus()?;
    let version = prometheus.version.clone();
    Ok(InstalledProgram::custom(version, move |kind, clients| {
        let dashboards = run(kind, clients, &prometheus)?;
        if !kind.is_highwater() {
            return Ok(dashboards);
        }
        let rules = alerts::run(kind, &prometheus)?;
        Ok(format!("{dashboards}; {rules} alert rules fire"))
    }))
}

/// The address and files of a Prometheus server.
struct Server<'a> {
    kind: &'a BrokerKind,
    tool: &'a Prometheus,
    address: String,
    dir: &'a Path,
}

impl Server<'_> {
    fn start(&self) -> Result<BackgroundProcess, Failure> {
        let (settings, data) = (self.dir.join("prometheus.yml"), self.dir.join("prometheus"));
        let run: Run = self.tool.server(&settings, &data, &self.address);
        run.start(&self.dir.join("prometheus.log"))
    }

    /// Evaluates a query and returns its result as an integer.
    fn query_number(&self, query: &str, time: Option<f64>) -> Result<Option<u64>, Failure> {
        let output = self.tool.query(&self.address, query, time)?;
        let value = output.lines().find_map(|line| line.split("=> ").nth(1));
        let value = value.and_then(|rest| rest.split(' ').next());
        Ok(value.and_then(|value| value.parse().ok()))
    }

    fn wait_for_value(&self, query: &str, expected: u64) -> Result<(), Failure> {
        until(
            OBSERVATION_TIMEOUT,
            &format!("{query} is {expected}"),
            || match self.query_number(query, None)? {
                Some(actual) if actual == expected => Ok(Some(())),
                actual => Err(format!("it is {actual:?}")),
            },
        )
    }

    /// Returns the indexes of the queries that currently have data.
    fn queries_with_data(&self) -> Result<BTreeSet<usize>, Failure> {
        let with_results = self.tool.query(&self.address, "answered", None)?;
        Ok(with_results.lines().filter_map(query_index).collect())
    }

    /// Waits until every dashboard query has data, except those whose metric Highwater lacks.
    fn wait_for_query_data(&self, when: &str) -> Result<BTreeSet<usize>, Failure> {
        until(OBSERVATION_TIMEOUT, "every panel has data", || {
            let with_results = self.queries_with_data()?;
            let expected = panel_queries()
                .enumerate()
                .filter(|(_, it)| it.is_expected(self.kind));
            let without = expected.filter(|(index, _)| !with_results.contains(index));
            let without: Vec<&str> = without.map(|(_, query)| query.metric).collect();
            match without.len() {
                0 => Ok(Some(with_results)),
                count => Err(format!("{when}, {count} have none: {}", without.join(", "))),
            }
        })
    }
}

/// Parses the query index from a line of results.
fn query_index(line: &str) -> Option<usize> {
    let rest = line.split_once("place=\"")?.1;
    rest.split('"').next()?.parse().ok()
}

/// The query behind a dashboard panel.
#[derive(Clone, Copy, Debug)]
struct PanelQuery {
    dashboard: &'static str,
    is_rate: bool,
    metric: &'static str,
    /// The reason why Highwater lacks this metric, or `None` if it has it.
    unsupported_reason: Option<&'static str>,
}

fn panel_queries() -> impl Iterator<Item = PanelQuery> {
    let lines = DASHBOARD_QUERIES
        .lines()
        .filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| {
        let (line, unsupported) = match line.split_once(" = ") {
            Some((line, unsupported)) => (line, Some(unsupported)),
            None => (line, None),
        };
        let mut words = line.splitn(3, ' ');
        Some(PanelQuery {
            dashboard: words.next()?,
            is_rate: words.next()? == "rate",
            metric: words.next()?,
            unsupported_reason: unsupported,
        })
    })
}

impl PanelQuery {
    /// Returns whether the query must have data on brokers of this kind.
    fn is_expected(&self, kind: &BrokerKind) -> bool {
        let is_registered = kind.is_highwater() || !self.metric.starts_with(FAILURE_METRIC_PREFIX);
        self.unsupported_reason.is_none() && is_registered
    }

    /// Returns the query in PromQL, restricted to the dashboard's scrape job.
    fn expression(&self) -> String {
        let (name, labels) = self.metric.split_once('{').unwrap_or((self.metric, "}"));
        let metric = format!("{name}{{job=\"{}\",{labels}", self.dashboard);
        match self.is_rate {
            true => format!("sum(rate({metric}[1m]))"),
            false => format!("count({metric})"),
        }
    }
}

/// Returns the manual's alert rules, followed by a recording rule for each dashboard query.
fn rules() -> Result<String, Failure> {
    let manual = manual_yaml_block("groups:")?;
    let mut text = format!("{manual}  - name: dashboards\n    rules:\n");
    for (index, query) in panel_queries().enumerate() {
        let _ = write!(
            text,
            "      - record: answered\n        expr: '{}'\n        labels: {{place: \
             \"{index}\"}}\n",
            query.expression()
        );
    }
    Ok(text)
}

/// Returns the YAML block in `docs/monitor.md` that starts with the line `first`.
fn manual_yaml_block(first: &str) -> Result<String, Failure> {
    let page = root().join("docs/monitor.md");
    let text = std::fs::read_to_string(&page).map_err(|error| error.to_string())?;
    let begin = format!("```yaml\n{first}\n");
    let actual = text
        .split_once(&begin)
        .and_then(|(_, rest)| rest.split_once("```"));
    match actual {
        Some((lines, _)) => Ok(format!("{first}\n{lines}")),
        None => Err(format!("{} has no block {first}", page.display())),
    }
}

fn settings(kind: &BrokerKind, addresses: &[String]) -> Result<String, Failure> {
    let seconds = match kind.is_highwater() {
        true => HIGHWATER_SCRAPE_SECONDS,
        false => KAFKA_SCRAPE_SECONDS,
    };
    let targets = format!(
        "    static_configs: [{{targets: ['{}']}}]\n",
        addresses.join("', '")
    );
    let renaming = manual_yaml_block("metric_relabel_configs:")?;
    let renaming: String = renaming
        .lines()
        .map(|line| format!("    {line}\n"))
        .collect();
    Ok(format!(
        "global: {{scrape_interval: {seconds}s, scrape_timeout: {seconds}s, evaluation_interval: \
         1s}}\nrule_files: [rules.yml]\nscrape_configs:\n  - job_name: {STRIMZI}\n{targets}  - \
         job_name: {CONFLUENT}\n{targets}{renaming}"
    ))
}

/// Starts three brokers that export metrics, and returns their metrics addresses too.
fn start_cluster(kind: &BrokerKind) -> Result<(Cluster, Vec<String>), Failure> {
    let mut cluster = Cluster::prepare(kind, &Layout::combined(3))?;
    let rules = cluster.dir().join("exporter.yml");
    std::fs::write(&rules, EXPORTER_RULES).map_err(|error| error.to_string())?;
    let mut addresses = Vec::new();
    for id in cluster.brokers() {
        let address = free_address()?;
        let node = cluster.node(id)?;
        if kind.is_highwater() {
            node.append_setting(&format!("highwater.metrics.listener={address}"))?;
        } else {
            let jar = tools::java_exporter().map_err(|missing| missing.to_string())?;
            let agent = format!("-javaagent:{}={address}:{}", jar.display(), rules.display());
            node.set_env_var("JAVA_TOOL_OPTIONS", &agent);
        }
        addresses.push(address.to_string());
    }
    cluster.launch()?;
    Ok((cluster, addresses))
}

fn run(kind: &BrokerKind, clients: &Clients, tool: &Prometheus) -> Result<String, Failure> {
    let (cluster, addresses) = start_cluster(kind)?;
    let mut fixture = Fixture::from_cluster(cluster, clients)?;
    let dir = fixture.path("");
    let write = |name: &str, text: String| {
        std::fs::write(dir.join(name), text).map_err(|error| error.to_string())
    };
    write("prometheus.yml", settings(kind, &addresses)?)?;
    write("rules.yml", rules()?)?;
    let server = Server {
        kind,
        tool,
        address: free_address()?.to_string(),
        dir: &dir,
    };
    let mut running = server.start()?;

    let mut writer = PacedProducer::start(
        fixture.producer_command()?,
        &fixture.path("first-writer.log"),
    )?;
    writer.wait_for_acks(INITIAL_RECORDS)?;
    let written = writer.finish()?.acks.len() as u64;
    let counted =
        format!("kafka_server_brokertopicmetrics_messagesin_total{{topic=\"{INPUT_TOPIC}\"}}");
    let count = format!("sum({counted})");
    server.wait_for_value(&count, written)?;
    let counted_at = SystemTime::now().duration_since(UNIX_EPOCH);
    let counted_at = counted_at.map_err(|error| error.to_string())?.as_secs_f64();
    // Wait for fresh samples: a sample has its scrape's start time, but may arrive much later.
    let unread = format!("count({counted}) - count(timestamp({counted}) > {counted_at})");
    server.wait_for_value(&unread, 0)?;

    fixture.start_helper("reader", fixture.consumer_command()?)?;
    let _load = PacedProducer::start(fixture.producer_command()?, &fixture.path("writer.log"))?;
    server.wait_for_query_data("under load")?;
    if kind.is_highwater() {
        grafana::wait_for_panel_data(&server)?;
    }

    running.kill();
    running = server.start()?;
    server.wait_for_query_data("after Prometheus was killed")?;
    if server.query_number(&count, Some(counted_at))? != Some(written) {
        return Err("after Prometheus was killed, the earlier count has changed".to_owned());
    }
    let leader = fixture.leader()?;
    fixture.cluster.node(leader)?.kill();
    server.wait_for_value(&format!("count(up{{job=\"{STRIMZI}\"}} == 1)"), 2)?;
    server.wait_for_query_data("after a broker was killed")?;
    fixture.cluster.node(leader)?.start()?;
    server.wait_for_value(&format!("count(up{{job=\"{STRIMZI}\"}} == 1)"), 3)?;
    let with_results = server.wait_for_query_data("after the broker was started again")?;
    drop(running);
    if kind.is_highwater() {
        check_unsupported_list(&with_results)?;
    }
    Ok(format!(
        "{written} records counted; data for {} of Strimzi's dashboard and {} of Confluent's",
        format_coverage(STRIMZI, &with_results),
        format_coverage(CONFLUENT, &with_results)
    ))
}

/// Fails if a metric has data although `dashboards.txt` lists it as unsupported.
fn check_unsupported_list(with_results: &BTreeSet<usize>) -> Result<(), Failure> {
    let mut listed = panel_queries()
        .enumerate()
        .filter(|(_, it)| it.unsupported_reason.is_some());
    match listed.find(|(index, _)| with_results.contains(index)) {
        None => Ok(()),
        Some((_, it)) => Err(format!(
            "{} has data, but dashboards.txt lists it as unsupported",
            it.metric
        )),
    }
}

/// Formats how many of a dashboard's queries have data.
fn format_coverage(dashboard: &str, with_results: &BTreeSet<usize>) -> String {
    let queries = panel_queries()
        .enumerate()
        .filter(|(_, it)| it.dashboard == dashboard);
    let indexes: Vec<usize> = queries.map(|(index, _)| index).collect();
    let with_data = indexes
        .iter()
        .filter(|index| with_results.contains(index))
        .count();
    format!("{with_data} of {} queries", indexes.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_is_restricted_to_its_dashboard_job() {
        let panel_query = |is_rate, metric| PanelQuery {
            dashboard: "d",
            is_rate,
            metric,
            unsupported_reason: None,
        };
        assert_eq!(panel_query(false, "a").expression(), "count(a{job=\"d\",})");
        assert_eq!(
            panel_query(true, "a{b!=\"\"}").expression(),
            "sum(rate(a{job=\"d\",b!=\"\"}[1m]))"
        );
        assert!(panel_queries().count() > 80);
    }
}
