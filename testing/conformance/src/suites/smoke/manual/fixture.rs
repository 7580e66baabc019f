//! The environment in which a page's commands run: a directory, three brokers, and a mapping from
//! the page's host names to local addresses.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::compare::narrow_columns;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Admin, Cluster, Layout, NewTopic, until};
use crate::harness::process::{BackgroundProcess, Output, Run, send_signal};
use crate::tools::{java, kafka_3};
use crate::{Failure, target};

/// Timeout for a server that the page starts.
const START_TIMEOUT: Duration = Duration::from_secs(30);
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// A `highwater` wrapper on the `PATH` that connects to the page's cluster unless `-b` is given.
const WRAPPER_SCRIPT: &str = "#!/bin/sh\ncase \" $* \" in\n\
     *\" -b \"*) exec \"$MANUAL_PROGRAM\" \"$@\" ;;\n\
     *) exec \"$MANUAL_PROGRAM\" -b \"$MANUAL_BROKERS\" \"$@\" ;;\nesac\n";

/// The Kafka scripts that pages use, with their main classes.
const KAFKA_SCRIPTS: [(&str, &str); 3] = [
    ("kafka-cluster.sh", "org.apache.kafka.tools.ClusterTool"),
    ("kafka-features.sh", "org.apache.kafka.tools.FeatureCommand"),
    ("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand"),
];

/// The environment of one page.
pub(super) struct Fixture {
    kind: BrokerKind,
    dir: PathBuf,
    cluster: Option<Cluster>,
    /// Servers started by the page's own commands, with their node IDs.
    servers: Vec<(String, BackgroundProcess)>,
    /// Pairs of an address or path in the page and its local equivalent.
    substitutions: Vec<(String, String)>,
    brokers: String,
}

impl Fixture {
    /// Creates the working directory without starting any broker.
    pub(super) fn new(kind: &BrokerKind, name: &str) -> Result<Self, Failure> {
        let dir = target().join(format!("manual/{name}-{}", std::process::id()));
        add_tool(&dir, "highwater", WRAPPER_SCRIPT)?;
        let mut names = Vec::new();
        for host in 1..=4 {
            for port in [9092, 9093] {
                names.push((format!("host{host}:{port}"), free_address()?.to_string()));
            }
        }
        Ok(Self {
            kind: kind.clone(),
            dir,
            cluster: None,
            servers: Vec::new(),
            substitutions: names,
            brokers: String::new(),
        })
    }

    /// Starts three brokers unless the page already has some.
    fn ensure_cluster(&mut self) -> Result<(), Failure> {
        if !self.brokers.is_empty() {
            return Ok(());
        }
        self.start(&self.kind.clone(), Layout::combined(3))
    }

    /// Replaces the current cluster with a new one.
    fn start(&mut self, kind: &BrokerKind, mut layout: Layout) -> Result<(), Failure> {
        layout.first_id = 1;
        self.cluster = None;
        let mut cluster = Cluster::start(kind, &layout)?;
        for id in cluster.brokers() {
            let node = cluster.node(id)?;
            self.substitutions
                .retain(|(name, _)| !name.starts_with(&format!("host{id}:")));
            self.substitutions
                .push((format!("host{id}:9092"), node.bootstrap()));
            self.substitutions
                .push((format!("host{id}:9093"), node.controller_address()));
            let data = node.data_dir().display().to_string();
            self.substitutions
                .push(("/var/lib/highwater".to_owned(), data));
            let file = self.dir.join(format!("broker-{id}.properties"));
            std::fs::copy(node.dir().join("server.properties"), file)
                .map_err(|error| error.to_string())?;
        }
        self.brokers = cluster.bootstrap();
        self.cluster = Some(cluster);
        Ok(())
    }

    /// Puts Kafka's scripts on the `PATH`.
    pub(super) fn add_scripts(&self) -> Result<(), Failure> {
        let java = java().map_err(|missing| missing.to_string())?;
        KAFKA_SCRIPTS
            .iter()
            .try_for_each(|(name, class)| add_tool(&self.dir, name, &java.script(class)))
    }

    /// Starts the Kafka cluster that a `cluster:` directive names.
    pub(super) fn start_kafka(&mut self, cluster_kind: &str) -> Result<(), Failure> {
        let (java, layout) = match cluster_kind {
            "Kafka" => (java(), Layout::combined(3)),
            "Kafka in ZooKeeper" => (kafka_3(), Layout::in_zookeeper(3, 1)),
            _ => return Err(format!("unknown cluster: {cluster_kind}")),
        };
        let java = java.map_err(|missing| missing.to_string())?;
        self.start(&BrokerKind::Kafka(java), layout)
    }

    /// Runs a command as a reader would type it.
    pub(super) fn run(&mut self, command: &str) -> Result<Output, Failure> {
        let words: Vec<&str> = command.split_whitespace().collect();
        match words[..] {
            ["highwater", "dev", ..] => self.start_dev(command),
            ["highwater", "server", file, ..] => {
                let name = file.rsplit('/').next().unwrap_or(file);
                self.start_server(name, &command.replace(file, name))
            }
            ["nodes", action] => self.restart_all_nodes(action),
            ["node", action, id] => self.run_node_action(action, id),
            ["place", topic, ..] => {
                self.create_assigned_topic(topic, words.get(2..).unwrap_or_default())
            }
            _ => {
                self.ensure_cluster()?;
                self.shell(command).output()
            }
        }
    }

    /// Checks that a command and its options exist, without running it.
    pub(super) fn check_command_exists(&self, command: &str) -> Result<(), Failure> {
        let output = self.shell(&format!("{command} --help")).output()?;
        let result = match output.combined_text().contains("a value is required for") {
            true => Ok(()),
            false => output.require_success().map(drop),
        };
        result.map_err(|reason| format!("`{command}`: {reason}"))
    }

    fn shell(&self, command: &str) -> Run {
        let program = match &self.kind {
            BrokerKind::Highwater(program) => program.clone(),
            BrokerKind::Kafka(_) => PathBuf::new(),
        };
        let path = std::env::var("PATH").unwrap_or_default();
        Run::new("sh")
            .args(["-c", &self.localize(command)])
            .current_dir(&self.dir)
            .env("PATH", format!("{}/bin:{path}", self.dir.display()))
            .env("HOME", &self.dir)
            .env("MANUAL_PROGRAM", program)
            .env("MANUAL_BROKERS", &self.brokers)
    }

    /// Replaces the page's addresses and paths with local ones.
    fn localize(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (name, local) in &self.substitutions {
            text = text.replace(name, local);
        }
        let first = self.brokers.split(',').next().unwrap_or_default();
        text.replace("localhost:9092", first)
    }

    /// Replaces local addresses and paths with those of the page, keeping columns aligned.
    pub(super) fn delocalize(&self, text: &str) -> String {
        // Suggested commands repeat the option that the wrapper script adds.
        let mut text = text.replace(&format!("`highwater -b {} ", self.brokers), "`highwater ");
        for (name, local) in &self.substitutions {
            let padding = " ".repeat(local.len().saturating_sub(name.len()));
            text = text.replace(&format!("{local}  "), &format!("{name}{padding}  "));
            text = text.replace(local, name);
        }
        narrow_columns(&text)
    }

    /// Writes a file from the page, adapted so that several nodes can share one machine.
    pub(super) fn write(&self, name: &str, text: &str) -> Result<(), Failure> {
        let id = node_id(text);
        let text = text.replace("://:", &format!("://host{id}:"));
        let data = self.dir.join(format!("data-{id}"));
        let text = text.replace("/var/lib/highwater", &data.display().to_string());
        std::fs::write(self.dir.join(name), self.localize(&text)).map_err(|error| error.to_string())
    }

    fn start_dev(&mut self, command: &str) -> Result<Output, Failure> {
        let log = self.dir.join("dev.log");
        let run = self.shell(&format!("exec {command} --port 0"));
        let running = run.start(&log)?;
        let text = until(START_TIMEOUT, "`highwater dev` is ready", || {
            let text = running.log_text();
            Ok(text.contains("--exit-at-end\n").then_some(text))
        })?;
        let brokers = text.lines().next().and_then(|line| line.split_once('='));
        let (_, brokers) = brokers.ok_or("`highwater dev` does not say where its brokers are")?;
        self.brokers = brokers.to_owned();
        for (port, broker) in (9092..).zip(brokers.split(',')) {
            self.substitutions
                .push((format!("127.0.0.1:{port}"), broker.to_owned()));
        }
        self.servers.push(("dev".to_owned(), running));
        Ok(success_output(&text.replace(&format!(" -b {brokers}"), "")))
    }

    fn start_server(&mut self, file: &str, command: &str) -> Result<Output, Failure> {
        let log = self.dir.join(format!("{file}.log"));
        let text = std::fs::read_to_string(self.dir.join(file));
        let text = text.map_err(|error| format!("{file}: {error}"))?;
        let address = text
            .lines()
            .find_map(|line| line.strip_prefix("advertised.listeners="));
        let address = address.and_then(|address| address.split_once("://"));
        let (_, address) = address.ok_or("the file advertises no listener")?;
        let mut running = self.shell(&format!("exec {command}")).start(&log)?;
        until(START_TIMEOUT, "the server responds", || {
            let output = self
                .shell(&format!("highwater -b {address} topic list"))
                .output()?;
            match running.is_alive() {
                true => Ok(output.is_success().then_some(())),
                false => Err(running.log_text()),
            }
        })?;
        if self.brokers.is_empty() {
            self.brokers = address.to_owned();
        }
        self.servers.push((node_id(&text).to_owned(), running));
        Ok(success_output(""))
    }

    /// Handles `nodes highwater` and `nodes kafka`, which restart all nodes as that product on the
    /// same data.
    fn restart_all_nodes(&mut self, action: &str) -> Result<Output, Failure> {
        let kind = match action {
            "highwater" => self.kind.clone(),
            "kafka" => BrokerKind::Kafka(java().map_err(|missing| missing.to_string())?),
            _ => return Err(format!("nodes {action}: expected highwater or kafka")),
        };
        let cluster = self.cluster.as_mut().ok_or("there is no cluster")?;
        let running = cluster.running_brokers();
        // Stop all nodes at once, or the last Kafka controllers would wait a long time for the ones
        // that have already stopped.
        for process in running.iter().filter_map(|id| cluster.process_id(*id)) {
            send_signal(process, "TERM")?;
        }
        for id in running {
            cluster.node(id)?.stop()?;
        }
        cluster.set_kind(&kind);
        cluster.launch()?;
        Ok(success_output(""))
    }

    /// Handles `place orders 1,2,3 2,3,1`, which creates a topic with this replica assignment.
    fn create_assigned_topic(
        &mut self,
        topic: &str,
        partitions: &[&str],
    ) -> Result<Output, Failure> {
        self.ensure_cluster()?;
        let mut assignment = Vec::new();
        for partition in partitions {
            let ids = partition.split(',').map(str::parse);
            let ids = ids.collect::<Result<Vec<i32>, _>>();
            assignment.push(ids.map_err(|_| format!("{partition} is not a list of brokers"))?);
        }
        let assignment: Vec<&[i32]> = assignment.iter().map(Vec::as_slice).collect();
        let admin = match &self.cluster {
            Some(cluster) => cluster.admin(),
            None => Admin::from_addresses(self.brokers.split(',').map(str::to_owned).collect()),
        };
        admin.create_topic(&NewTopic::with_assignment(topic, &assignment))?;
        Ok(success_output(""))
    }

    /// Handles commands such as `node stop 3`, which stand for an operator's actions on another
    /// machine. `node become 3` restarts a Kafka node as Highwater.
    fn run_node_action(&mut self, action: &str, id: &str) -> Result<Output, Failure> {
        let server_index = self.servers.iter().position(|(server, _)| server == id);
        if let Some(server_index) = server_index.filter(|_| action == "stop") {
            let (_, mut server) = self.servers.remove(server_index);
            return match server.terminate(STOP_TIMEOUT) {
                true => Ok(success_output("")),
                false => Err(format!("node {id} does not stop")),
            };
        }
        self.ensure_cluster()?;
        let cluster = self
            .cluster
            .as_mut()
            .ok_or("the page has its own brokers")?;
        let id = id.parse().map_err(|_| format!("{id} is not a node ID"))?;
        let node = cluster.node(id)?;
        match action {
            "start" => node.start()?,
            "stop" => node.stop()?,
            "kill" => node.kill(),
            "become" => {
                node.stop()?;
                node.set_kind(self.kind.clone());
                node.start()?;
            }
            "empty" => {
                std::fs::remove_dir_all(node.data_dir()).map_err(|error| error.to_string())?;
            }
            _ => {
                return Err(format!(
                    "node {action}: expected start, stop, kill, empty or become"
                ));
            }
        }
        Ok(success_output(""))
    }
}

/// Returns the `node.id` in a properties file, or 1 by default.
fn node_id(properties: &str) -> &str {
    let mut lines = properties.lines();
    let id = lines.find_map(|line| line.strip_prefix("node.id="));
    id.unwrap_or("1")
}

fn add_tool(dir: &Path, name: &str, script: &str) -> Result<(), Failure> {
    let tools = dir.join("bin");
    let path = tools.join(name);
    std::fs::create_dir_all(&tools)
        .and_then(|()| std::fs::write(&path, script))
        .map_err(|error| format!("{}: {error}", path.display()))?;
    let path = path.display().to_string();
    let chmod = Run::new("chmod").args(["+x", &path]).output()?;
    chmod.require_success().map(drop)
}

/// Returns a successful [`Output`] for one of the runner's built-in commands.
fn success_output(text: &str) -> Output {
    Output {
        code: Some(0),
        stdout: text.as_bytes().to_vec(),
        stderr: Vec::new(),
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        for (_, server) in &mut self.servers {
            server.terminate(STOP_TIMEOUT);
        }
        // A leftover directory under the target directory is harmless.
        drop(std::fs::remove_dir_all(Path::new(&self.dir)));
    }
}
