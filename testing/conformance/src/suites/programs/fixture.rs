//! The environment of a program under test: three brokers, two topics, a directory and helper
//! processes.

use std::path::PathBuf;

use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, NewTopic};
use crate::harness::process::{BackgroundProcess, Output, Run};

/// The source topic, with 4 partitions.
pub const INPUT_TOPIC: &str = "input";
/// The sink topic, with 4 partitions.
pub const OUTPUT_TOPIC: &str = "output";
const RECORD_INTERVAL_US: &str = "10000";

/// The cluster and helper processes of one program.
#[derive(Debug)]
pub struct Fixture<'a> {
    pub cluster: Cluster,
    clients: &'a Clients,
    helpers: Vec<BackgroundProcess>,
}

impl<'a> Fixture<'a> {
    /// Starts three brokers and creates the topics.
    pub fn new(kind: &BrokerKind, clients: &'a Clients) -> Result<Self, Failure> {
        Self::from_cluster(Cluster::start(kind, &Layout::combined(3))?, clients)
    }

    /// Creates the topics on a running cluster.
    pub fn from_cluster(mut cluster: Cluster, clients: &'a Clients) -> Result<Self, Failure> {
        if std::env::var_os("KEEP_BROKERS").is_some() {
            cluster.keep();
        }
        for topic in [INPUT_TOPIC, OUTPUT_TOPIC] {
            let topic =
                NewTopic::auto_assigned(topic, 4, 3).with_config("min.insync.replicas", "2");
            cluster.admin().create_topic(&topic)?;
        }
        Ok(Self {
            cluster,
            clients,
            helpers: Vec::new(),
        })
    }

    /// Returns the leader of partition 0 of the topic `input`.
    pub fn leader(&self) -> Result<i32, Failure> {
        let view = self.cluster.admin().topic(INPUT_TOPIC)?;
        let first = view.partitions.first().map(|view| view.leader);
        first.ok_or_else(|| format!("the topic {INPUT_TOPIC} has no partition"))
    }

    /// Returns the comma-separated addresses of all brokers.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        self.cluster.bootstrap()
    }

    /// Returns a path in the cluster's directory, which is deleted after the test.
    #[must_use]
    pub fn path(&self, name: &str) -> PathBuf {
        self.cluster.dir().join(name)
    }

    /// Starts a helper process, such as a database, that runs until the test ends. It logs to
    /// `NAME.log`.
    pub fn start_helper(&mut self, name: &str, run: Run) -> Result<(), Failure> {
        let running = run.start(&self.path(&format!("{name}.log")))?;
        self.helpers.push(running);
        Ok(())
    }

    /// Returns a command that writes numbered, keyed records to the topic `input`. It retries on
    /// errors and runs until its standard input is closed.
    pub fn producer_command(&self) -> Result<Run, Failure> {
        let go = self.clients.go.as_ref().map_err(ToString::to_string)?;
        Ok(go
            .run()
            .args(["write", &self.bootstrap(), INPUT_TOPIC, RECORD_INTERVAL_US]))
    }

    /// Returns a command that consumes the topic `input` in a group until it is killed.
    pub fn consumer_command(&self) -> Result<Run, Failure> {
        let go = self.clients.go.as_ref().map_err(ToString::to_string)?;
        Ok(go
            .run()
            .args(["read-sarama", &self.bootstrap(), INPUT_TOPIC]))
    }

    /// Returns the interval between records in microseconds, for programs with their own producer.
    #[must_use]
    pub fn pace_us(&self) -> &'static str {
        RECORD_INTERVAL_US
    }

    /// Returns the numbers in a topic, in order within each partition. Values may be quoted.
    pub fn read(&self, topic: &str) -> Result<Vec<u64>, Failure> {
        let kcat = self.clients.kcat.as_ref().map_err(ToString::to_string)?;
        let run = kcat.run(&self.bootstrap());
        // kcat detects the end only from an empty fetch, so the fetch must not wait for new
        // records.
        let run = run.args(["-X", "fetch.wait.max.ms=1"]);
        let run = run.args(["-C", "-t", topic, "-o", "beginning", "-e", "-q"]);
        let text = run.output().and_then(Output::require_success)?.text();
        let number = |line: &str| line.trim_matches('"').parse().ok();
        Ok(text.lines().filter_map(number).collect())
    }

    /// Returns the numbers that workers printed as `R NUMBER`, in order.
    #[must_use]
    pub fn printed_numbers(&self) -> Vec<u64> {
        let bytes = std::fs::read(self.workers_log()).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let number = |line: &str| line.strip_prefix("R ")?.parse().ok();
        text.lines().filter_map(number).collect()
    }

    /// Returns the log file that all workers share.
    pub(super) fn workers_log(&self) -> PathBuf {
        self.path("workers.log")
    }
}
