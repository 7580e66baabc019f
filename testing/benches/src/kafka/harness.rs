//! Runs three brokers of one implementation with their clients. The brokers are paused between
//! measurements.

use std::time::Duration;

use conformance::Failure;
use conformance::harness::brokers::BrokerKind;
use conformance::harness::cluster::{
    Cluster, Controllers, Layout, NewTopic, Node, Security, until,
};
use conformance::harness::process::InteractiveProcess;
use conformance::tools::{Java, Python};

use super::cold_reads::ColdTopic;
use super::rows::{BASE_ROW, Load, Metric, Rate, Row};
use crate::comparison::warm_page_cache;
use crate::procfs::{cpu_seconds, resident_megabytes};
use crate::requests::open_connections;

/// The long timeouts keep sessions and ISRs intact while the brokers are paused. The short delays
/// free the disk space of deleted topics quickly.
const SETTINGS: [&str; 8] = [
    "broker.session.timeout.ms=3600000",
    "controller.quorum.fetch.timeout.ms=3600000",
    "replica.lag.time.max.ms=3600000",
    "replica.socket.timeout.ms=3600000",
    "request.timeout.ms=3600000",
    "log.segment.delete.delay.ms=200",
    "log.initial.task.delay.ms=200",
    "min.insync.replicas=2",
];
/// The heap and garbage collector options of `kafka-server-start.sh`.
const JAVA_OPTIONS: &str = "-Xms1g -Xmx1g -XX:-UseSerialGC -XX:+UseG1GC -XX:MaxGCPauseMillis=20 \
                            -XX:InitiatingHeapOccupancyPercent=35";
/// Duration of the idle measurement.
const IDLE_TIME: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(120);
/// Bytes of page cache to warm up. Exceeds the amount written by one measurement.
const WARM_BYTES: usize = 800 << 20;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sample {
    pub(super) seconds: f64,
    /// Total CPU time of all brokers.
    pub(super) cpu_seconds: f64,
    /// Resident memory of all brokers.
    pub(super) megabytes: f64,
    /// Latency percentiles: p50, p99 and p99.9.
    pub(super) latencies_ms: [f64; 3],
    /// The p99 of the same load without cold reads, or zero if the row has none.
    pub(super) undisturbed_p99_ms: f64,
}

impl Sample {
    /// Returns a value proportional to the metric, for comparing samples of the same workload.
    pub(super) fn value(&self, metric: Metric) -> f64 {
        match metric {
            Metric::Cpu | Metric::CpuOverFloor => self.cpu_seconds,
            Metric::Throughput => 1.0 / self.seconds,
            Metric::P99 => self.latencies_ms[1],
            Metric::P99Growth => self.latencies_ms[1] / self.undisturbed_p99_ms,
            Metric::Memory => self.megabytes,
        }
    }

    fn from_timings(numbers: impl Iterator<Item = f64>) -> Option<Self> {
        let [seconds, latencies_ms @ ..]: [f64; 4] = numbers.collect::<Vec<_>>().try_into().ok()?;
        Some(Self {
            seconds,
            latencies_ms,
            ..Self::default()
        })
    }

    /// Parses the final line that a load client prints.
    fn parse_load_output(line: &str) -> Option<Self> {
        Self::from_timings(line.strip_prefix("done ")?.split(' ').flat_map(str::parse))
    }

    /// Parses the final line of `kafka-producer-perf-test.sh`.
    fn parse_perf_test_output(line: &str) -> Option<Self> {
        let before = |unit: &str| {
            line.split_once(unit)?
                .0
                .rsplit(' ')
                .next()?
                .parse::<f64>()
                .ok()
        };
        let seconds = before(" records sent")? / before(" records/sec")?;
        let latencies = [" ms 50th", " ms 99th", " ms 99.9th"]
            .into_iter()
            .filter_map(before);
        Self::from_timings([seconds].into_iter().chain(latencies))
    }
}

pub(super) struct Harness {
    java_client: InteractiveProcess,
    tls_client: InteractiveProcess,
    librdkafka: InteractiveProcess,
    cluster: Cluster,
    java: Java,
    topic_count: usize,
}

impl Harness {
    pub(super) fn start(kind: &BrokerKind, java: &Java, python: &Python) -> Result<Self, Failure> {
        let mut layout = SETTINGS.into_iter().fold(
            Layout::combined(3).secured(Security::Ssl),
            Layout::with_setting,
        );
        // Multiple controllers would hold an election after each pause.
        layout.controllers = Controllers::First(1);
        let mut cluster = Cluster::prepare(kind, &layout)?;
        for id in cluster.brokers() {
            cluster.node(id)?.set_env_var("_JAVA_OPTIONS", JAVA_OPTIONS);
        }
        cluster.launch()?;
        let log = cluster.dir().join("clients.log");
        let load = || java.broker_with_heap("1g", "Load");
        let mut harness = Self {
            java_client: load().args([cluster.bootstrap()]).start_interactive(&log)?,
            tls_client: cluster.client(load()).start_interactive(&log)?,
            librdkafka: python
                .run("load.py")
                .args([cluster.bootstrap()])
                .start_interactive(&log)?,
            cluster,
            java: java.clone(),
            topic_count: 0,
        };
        harness.for_each_node(Node::pause)?;
        Ok(harness)
    }

    fn for_each_node(
        &mut self,
        action: impl Fn(&mut Node) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut ids = self.cluster.brokers().into_iter();
        ids.try_for_each(|id| action(self.cluster.node(id)?))
    }

    /// Measures a workload once, on a new topic. `rate` is half of Kafka's throughput, in records
    /// per second.
    pub(super) fn measure(&mut self, row: &Row, rate: u32) -> Result<Sample, Failure> {
        self.for_each_node(Node::resume)?;
        self.topic_count += 1;
        let name = format!("load-{}", self.topic_count);
        let mut topic = NewTopic::auto_assigned(&name, row.partitions, row.replicas);
        if row.is_flushed {
            topic = topic.with_config("flush.messages", "1");
        }
        self.cluster.admin().create_topic(&topic)?;
        warm_page_cache(WARM_BYTES)?;
        let sample = self.run(row, &name, rate)?;
        self.cluster.admin().delete_topic(&name)?;
        self.for_each_node(|node| wait_for_topic_deletion(node))?;
        self.for_each_node(Node::pause)?;
        Ok(sample)
    }

    fn run(&mut self, row: &Row, topic: &str, rate: u32) -> Result<Sample, Failure> {
        let line = |load: &str, last: u32| {
            format!("{load} {topic} {} {} {last}", row.records, row.record_bytes)
        };
        let line = match row.load {
            Load::Produce(producers) => line("produce", producers),
            Load::Librdkafka => {
                return run_load(&self.cluster, &mut self.librdkafka, &line("produce", 1));
            }
            Load::PerfTest(limit) => {
                return measure_brokers(&self.cluster, || self.run_perf_test(row, topic, limit));
            }
            Load::Consume => {
                self.run(&BASE_ROW, topic, rate)?;
                format!("consume {topic} {}", row.records)
            }
            Load::Paced(Rate::HalfOfKafka) => line("paced", rate),
            Load::Paced(Rate::PerSecond(rate)) => line("paced", rate),
            Load::FanOut { rate, groups } => format!("{} {groups}", line("fan-out", rate)),
            Load::ColdReads(rate) => return self.run_cold_reads(topic, &line("acked", rate)),
            Load::Transact(records_per_transaction) => line("transact", records_per_transaction),
            Load::Idle(count) => {
                let _open = open_connections(&self.cluster.bootstrap(), count)?;
                // Let the brokers finish accepting the connections.
                std::thread::sleep(IDLE_TIME / 5);
                return measure_brokers(&self.cluster, || {
                    std::thread::sleep(IDLE_TIME);
                    Ok(Sample {
                        seconds: IDLE_TIME.as_secs_f64(),
                        ..Sample::default()
                    })
                });
            }
        };
        let client = match row.is_encrypted {
            true => &mut self.tls_client,
            false => &mut self.java_client,
        };
        run_load(&self.cluster, client, &line)
    }

    fn run_cold_reads(&mut self, topic: &str, load: &str) -> Result<Sample, Failure> {
        let cold = ColdTopic::create(&mut self.cluster, &format!("{topic}-cold"))?;
        let mut run = || run_load(&self.cluster, &mut self.java_client, load);
        let undisturbed = run()?;
        let sample = cold.read_during(run)?;
        cold.delete()?;
        Ok(Sample {
            undisturbed_p99_ms: undisturbed.value(Metric::P99),
            ..sample
        })
    }

    fn run_perf_test(&self, row: &Row, topic: &str, limit: Option<u32>) -> Result<Sample, Failure> {
        let throughput = limit.map_or(-1, i64::from).to_string();
        let tool = self
            .java
            .broker_with_heap("512m", "org.apache.kafka.tools.ProducerPerformance");
        let run = tool
            .args(["--bootstrap-server", &self.cluster.bootstrap()])
            .args(["--topic", topic, "--throughput", &throughput])
            .args(["--num-records", &row.records.to_string()])
            .args(["--record-size", &row.record_bytes.to_string()]);
        let output = run
            .timeout_seconds(TIMEOUT.as_secs())
            .output()?
            .require_success()?
            .text();
        output
            .lines()
            .find_map(Sample::parse_perf_test_output)
            .ok_or(output)
    }
}

/// Makes a client connect, run a load and disconnect. Only the load is measured.
fn run_load(
    cluster: &Cluster,
    client: &mut InteractiveProcess,
    load: &str,
) -> Result<Sample, Failure> {
    client.request(load)?;
    let sample = measure_brokers(cluster, || {
        let line = client.request("run")?;
        Sample::parse_load_output(&line).ok_or(line)
    })?;
    client.request("close")?;
    Ok(sample)
}

/// Calls `run` and adds the brokers' CPU and memory usage to its sample.
fn measure_brokers(
    cluster: &Cluster,
    run: impl FnOnce() -> Result<Sample, Failure>,
) -> Result<Sample, Failure> {
    let sum = |measure: fn(u32) -> Result<f64, Failure>| {
        cluster
            .process_ids()
            .into_iter()
            .map(measure)
            .sum::<Result<f64, _>>()
    };
    let before = sum(cpu_seconds)?;
    let sample = run()?;
    Ok(Sample {
        cpu_seconds: sum(cpu_seconds)? - before,
        megabytes: sum(resident_megabytes)?,
        ..sample
    })
}

/// Waits until the topic's files are deleted, so that the deletion does not affect the next
/// measurement.
fn wait_for_topic_deletion(node: &Node) -> Result<(), Failure> {
    until(TIMEOUT, "a deleted topic leaves the disk", || {
        let listed = std::fs::read_dir(node.data_dir()).map_err(|error| error.to_string())?;
        let mut names = listed.flatten().map(|entry| entry.file_name());
        Ok((!names.any(|name| name.to_string_lossy().starts_with("load-"))).then_some(()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_final_line_of_client_output_parses_as_sample() {
        let progress = "500 records sent, 250.0 records/sec (0.24 MB/sec), 3.1 ms avg latency, \
                        9.0 ms max latency";
        assert!(Sample::parse_perf_test_output(progress).is_none());
        assert!(Sample::parse_load_output("ready").is_none());
        let last = format!("{progress}, 3 ms 50th, 5 ms 95th, 7 ms 99th, 9 ms 99.9th.");
        for sample in [
            Sample::parse_perf_test_output(&last),
            Sample::parse_load_output("done 2 3.0 7 9"),
        ] {
            let sample = sample.expect("a sample");
            assert_eq!(
                (sample.seconds, sample.latencies_ms),
                (2.0, [3.0, 7.0, 9.0])
            );
        }
    }
}
