//! Where a program works: three brokers, two topics, a folder, and what runs beside the workers.

use std::path::PathBuf;

use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::Kind;
use crate::harness::cluster::{Cluster, Layout, NewTopic};
use crate::harness::process::{Output, Run, Running};

/// The topic that records are written to, with 4 partitions.
pub const INPUT: &str = "input";
/// The topic that workers may write to, with 4 partitions.
pub const OUTPUT: &str = "output";
/// Time between two records, in microseconds.
const PACE_US: &str = "10000";

/// The site of one program.
#[derive(Debug)]
pub struct Site<'a> {
    /// The brokers.
    pub cluster: Cluster,
    clients: &'a Clients,
    beside: Vec<Running>,
}

impl<'a> Site<'a> {
    /// Starts three brokers and creates the topics.
    ///
    /// # Errors
    /// The cluster does not come up.
    pub fn new(kind: &Kind, clients: &'a Clients) -> Result<Self, Failure> {
        Self::of(Cluster::start(kind, &Layout::combined(3))?, clients)
    }

    /// Creates the topics on a cluster that runs.
    ///
    /// # Errors
    /// The cluster refuses them.
    pub fn of(mut cluster: Cluster, clients: &'a Clients) -> Result<Self, Failure> {
        if std::env::var_os("KEEP_BROKERS").is_some() {
            cluster.keep();
        }
        for topic in [INPUT, OUTPUT] {
            let topic = NewTopic::spread(topic, 4, 3).with("min.insync.replicas", "2");
            cluster.admin().create(&topic)?;
        }
        Ok(Self {
            cluster,
            clients,
            beside: Vec::new(),
        })
    }

    /// The broker that leads the first partition of the topic `input`.
    ///
    /// # Errors
    /// No broker says so.
    pub fn leader(&self) -> Result<i32, Failure> {
        let view = self.cluster.admin().topic(INPUT)?;
        let first = view.partitions.first().map(|view| view.leader);
        first.ok_or_else(|| format!("the topic {INPUT} has no partition"))
    }

    /// Where clients connect: all brokers, `host:port,host:port`.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        self.cluster.bootstrap()
    }

    /// The path of a file or folder of the program's own. All of them are removed at the end.
    #[must_use]
    pub fn path(&self, name: &str) -> PathBuf {
        self.cluster.folder().join(name)
    }

    /// Starts something that runs beside the workers until the end, such as a database. It prints to the file `NAME.log`.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn start_beside(&mut self, name: &str, run: Run) -> Result<(), Failure> {
        let running = run.start(&self.path(&format!("{name}.log")))?;
        self.beside.push(running);
        Ok(())
    }

    /// A run that writes numbered records with keys to the topic `input`, over whatever happens, until its input ends.
    ///
    /// # Errors
    /// The Go client is missing.
    pub fn writer(&self) -> Result<Run, Failure> {
        let go = self.clients.go.as_ref().map_err(ToString::to_string)?;
        Ok(go.run().args(["write", &self.bootstrap(), INPUT, PACE_US]))
    }

    /// A run that reads the topic `input` as a member of a group, until it is killed.
    ///
    /// # Errors
    /// The Go client is missing.
    pub fn reader(&self) -> Result<Run, Failure> {
        let go = self.clients.go.as_ref().map_err(ToString::to_string)?;
        Ok(go.run().args(["read-sarama", &self.bootstrap(), INPUT]))
    }

    /// What writers of a program's own wait between two records, in microseconds.
    #[must_use]
    pub fn pace_us(&self) -> &'static str {
        PACE_US
    }

    /// The numbers in a topic, those of a partition in their order. A value may be a number in quotes.
    ///
    /// # Errors
    /// The topic cannot be read, or kcat is missing.
    pub fn read(&self, topic: &str) -> Result<Vec<u64>, Failure> {
        let kcat = self.clients.kcat.as_ref().map_err(ToString::to_string)?;
        let run = kcat.run(&self.bootstrap());
        // Only a fetch that brings nothing tells it that it is at the end: it must not wait until something is written.
        let run = run.args(["-X", "fetch.wait.max.ms=1"]);
        let run = run.args(["-C", "-t", topic, "-o", "beginning", "-e", "-q"]);
        let text = run.output().and_then(Output::success)?.text();
        let number = |line: &str| line.trim_matches('"').parse().ok();
        Ok(text.lines().filter_map(number).collect())
    }

    /// The numbers that workers printed in lines `R NUMBER`, in their order.
    #[must_use]
    pub fn printed(&self) -> Vec<u64> {
        let bytes = std::fs::read(self.workers_log()).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let number = |line: &str| line.strip_prefix("R ")?.parse().ok();
        text.lines().filter_map(number).collect()
    }

    /// The file that all workers print to.
    pub(super) fn workers_log(&self) -> PathBuf {
        self.path("workers.log")
    }
}
