//! One node of a test cluster: a process and its directory.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::NodeSpec;
use crate::Failure;
use crate::harness::brokers::{BrokerKind, is_responding};
use crate::harness::process::{BackgroundProcess, Output, Run, send_signal};

const START_TIMEOUT: Duration = Duration::from_secs(240);
const STOP_TIMEOUT: Duration = Duration::from_secs(60);
/// Heap size per Kafka node. It is small because three nodes share a machine with their clients.
const KAFKA_HEAP: &str = "512m";

#[derive(Debug)]
pub struct Node {
    kind: BrokerKind,
    spec: NodeSpec,
    dir: PathBuf,
    /// Wrapper command that runs the node, or empty to run it directly.
    wrapper: Vec<String>,
    running: Option<BackgroundProcess>,
    paused: bool,
    environment: Vec<(String, String)>,
}

impl Node {
    pub(crate) fn new(
        kind: BrokerKind,
        spec: NodeSpec,
        dir: PathBuf,
        namespace: Option<String>,
    ) -> Self {
        let prefix = namespace
            .iter()
            .flat_map(|name| ["ip", "netns", "exec", name]);
        Self {
            kind,
            spec,
            dir,
            wrapper: prefix.map(str::to_owned).collect(),
            running: None,
            paused: false,
            environment: Vec::new(),
        }
    }

    pub(crate) fn spec(&self) -> &NodeSpec {
        &self.spec
    }

    #[must_use]
    pub fn id(&self) -> i32 {
        self.spec.id
    }

    #[must_use]
    pub fn is_broker(&self) -> bool {
        self.spec.client.is_some()
    }

    #[must_use]
    pub fn is_controller(&self) -> bool {
        self.spec.controller.is_some() || self.spec.shares_client_listener
    }

    /// Returns whether the node was started and not stopped by [`Node::kill`] or [`Node::stop`].
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// Returns whether the node is suspended by [`Node::pause`].
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.paused
    }

    /// Returns the client address, or an empty string for a dedicated controller.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        self.spec
            .client
            .map(|address| address.to_string())
            .unwrap_or_default()
    }

    /// Returns the controller address, or an empty string for a broker-only node.
    #[must_use]
    pub fn controller_address(&self) -> String {
        let shared = self
            .spec
            .client
            .filter(|_| self.spec.shares_client_listener);
        self.spec
            .controller
            .or(shared)
            .map(|address| address.to_string())
            .unwrap_or_default()
    }

    /// Returns the process ID, or `None` if the node is not running.
    #[must_use]
    pub fn process_id(&self) -> Option<u32> {
        self.running.as_ref().map(BackgroundProcess::id)
    }

    #[must_use]
    pub fn kind(&self) -> &BrokerKind {
        &self.kind
    }

    /// Switches the node to `kind` at its next start. It keeps its directory.
    pub fn set_kind(&mut self, kind: BrokerKind) {
        self.kind = kind;
    }

    /// Returns the log directory.
    #[must_use]
    pub fn data_dir(&self) -> PathBuf {
        self.dir.join("data")
    }

    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    #[must_use]
    pub fn partition_dir(&self, topic: &str, partition: i32) -> PathBuf {
        self.data_dir().join(format!("{topic}-{partition}"))
    }

    /// Returns the node's output since its first start.
    #[must_use]
    pub fn log_text(&self) -> String {
        let bytes = std::fs::read(self.log_path()).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    fn log_path(&self) -> PathBuf {
        self.dir.join("node.log")
    }

    #[must_use]
    pub fn properties_path(&self) -> PathBuf {
        self.dir.join("server.properties")
    }

    /// Overwrites `server.properties`. Takes effect at the next start.
    pub fn configure(&self, settings: &str) -> Result<(), Failure> {
        std::fs::write(self.properties_path(), settings).map_err(|error| error.to_string())
    }

    /// Appends a line to `server.properties`. Takes effect at the next start.
    pub fn append_setting(&self, line: &str) -> Result<(), Failure> {
        let path = self.properties_path();
        let text = std::fs::read_to_string(&path).map_err(|error| error.to_string())?;
        self.configure(&format!("{text}{line}\n"))
    }

    /// Replaces text in `server.properties`. Takes effect at the next start.
    pub(super) fn replace_in_settings(&self, old: &str, new: &str) -> Result<(), Failure> {
        let text =
            std::fs::read_to_string(self.properties_path()).map_err(|error| error.to_string())?;
        self.configure(&text.replace(old, new))
    }

    /// Moves the node to another network namespace at its next start.
    pub(super) fn relocate(&mut self, index: usize, ip: IpAddr, (from, to): &(String, String)) {
        let spec = &mut self.spec;
        spec.index = index;
        for address in [&mut spec.client, &mut spec.secure, &mut spec.controller] {
            address.iter_mut().for_each(|address| address.set_ip(ip));
        }
        for word in self.wrapper.iter_mut().filter(|word| *word == from) {
            word.clone_from(to);
        }
    }

    /// Sets an environment variable for future starts.
    pub fn set_env_var(&mut self, name: &str, value: &str) {
        self.environment.push((name.to_owned(), value.to_owned()));
    }

    /// Adds a wrapper command for future starts.
    pub(crate) fn add_wrapper(&mut self, words: Vec<String>) {
        self.wrapper.extend(words);
    }

    /// Adds a client-only listener. Takes effect at the next start.
    pub fn add_listener(&self, name: &str, address: &str) -> Result<(), Failure> {
        let path = self.properties_path();
        let text = std::fs::read_to_string(&path).map_err(|error| error.to_string())?;
        let text = text
            .replace(
                "listeners=PLAINTEXT",
                &format!("listeners={name}://{address},PLAINTEXT"),
            )
            .replace("protocol.map=", &format!("protocol.map={name}:PLAINTEXT,"));
        self.configure(&format!("{text}inter.broker.listener.name=PLAINTEXT\n"))
    }

    /// Formats Kafka's storage. Does nothing for Highwater, which needs no formatting.
    pub(crate) fn format_storage(&self, cluster_id: &str, options: &[&str]) -> Result<(), Failure> {
        let BrokerKind::Kafka(java) = &self.kind else {
            return Ok(());
        };
        let properties = self.properties_path().display().to_string();
        java.run("kafka.tools.StorageTool")
            .args(["format", "-t", cluster_id, "-c", &properties])
            .args(options)
            .output()
            .and_then(Output::require_success)
            .map(drop)
    }

    /// Starts the node without waiting for it.
    pub fn spawn(&mut self) -> Result<(), Failure> {
        let properties = self.properties_path().display().to_string();
        let mut run = match &self.kind {
            BrokerKind::Highwater(program) => Run::new(program).args(["server", &properties]),
            BrokerKind::Kafka(java) => java
                .broker_with_heap(KAFKA_HEAP, "kafka.Kafka")
                .args([&properties]),
        };
        for (name, value) in &self.environment {
            run = run.env(name, value);
        }
        let prefix: Vec<&str> = self.wrapper.iter().map(String::as_str).collect();
        self.running = Some(run.wrapped_in(&prefix).start(&self.log_path())?);
        self.paused = false;
        Ok(())
    }

    /// Starts the node and waits until it responds.
    pub fn start(&mut self) -> Result<(), Failure> {
        self.spawn()?;
        self.wait_until_up()
    }

    /// Waits until the node responds. Fails on timeout or if it exits.
    pub fn wait_until_up(&mut self) -> Result<(), Failure> {
        let address = self.spec.client.or(self.spec.controller);
        let address = address.ok_or("a node without a listener")?;
        let deadline = Instant::now() + START_TIMEOUT;
        while !is_responding(address) {
            self.check_not_exited()?;
            if Instant::now() > deadline {
                return Err(self.failure_message("failed to start"));
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        Ok(())
    }

    /// Fails if the node has exited unexpectedly.
    pub(crate) fn check_not_exited(&mut self) -> Result<(), Failure> {
        let ended = self
            .running
            .as_mut()
            .is_some_and(|running| !running.is_alive());
        if ended {
            Err(self.failure_message("exited"))
        } else {
            Ok(())
        }
    }

    fn failure_message(&self, problem: &str) -> Failure {
        let log = self.log_text();
        let lines: Vec<&str> = log.lines().collect();
        let tail = lines
            .get(lines.len().saturating_sub(8)..)
            .unwrap_or_default();
        format!(
            "node {} of {} {problem}: {}",
            self.id(),
            self.kind.name(),
            tail.join(" | ")
        )
    }

    pub fn is_alive(&mut self) -> bool {
        self.running
            .as_mut()
            .is_some_and(BackgroundProcess::is_alive)
    }

    /// Kills the node with SIGKILL, even if it is paused.
    pub fn kill(&mut self) {
        if let Some(mut running) = self.running.take() {
            running.kill();
        }
        self.paused = false;
    }

    /// Suspends the node with SIGSTOP.
    pub fn pause(&mut self) -> Result<(), Failure> {
        self.signal_process("STOP")?;
        self.paused = true;
        Ok(())
    }

    /// Resumes the node with SIGCONT.
    pub fn resume(&mut self) -> Result<(), Failure> {
        self.signal_process("CONT")?;
        self.paused = false;
        Ok(())
    }

    fn signal_process(&self, name: &str) -> Result<(), Failure> {
        let id = self.process_id().ok_or("the node is not running")?;
        send_signal(id, name)
    }

    /// Shuts the node down gracefully with SIGTERM. Fails if it does not exit in time.
    pub fn stop(&mut self) -> Result<(), Failure> {
        let Some(mut running) = self.running.take() else {
            return Ok(());
        };
        if running.terminate(STOP_TIMEOUT) {
            Ok(())
        } else {
            Err(self.failure_message("did not stop"))
        }
    }

    /// Makes a killed node assume at its next start that the machine lost power, and with it any
    /// unflushed data. Does nothing for Kafka, which assumes this after every kill.
    pub fn simulate_power_loss(&self) -> Result<(), Failure> {
        if !self.kind.is_highwater() {
            return Ok(());
        }
        let path = self.data_dir().join(".highwater-running");
        let text = read_file(&path)?;
        let text = String::from_utf8_lossy(&text).replace("boot.id=", "boot.id=before-");
        std::fs::write(&path, text).map_err(|error| error.to_string())
    }

    /// Truncates a partition's log inside its last batch, to simulate a torn write.
    pub fn tear_last_batch(&self, topic: &str, partition: i32) -> Result<(), Failure> {
        let segments = self.segments(topic, partition)?;
        let path = segments.last().ok_or("there is no segment")?;
        let bytes = read_file(path)?;
        // A segment may be preallocated with zeros.
        let last = bytes.iter().rposition(|byte| *byte != 0);
        let last = last.ok_or("the segment is empty")?;
        let file = std::fs::OpenOptions::new().write(true).open(path);
        let torn = file.and_then(|file| file.set_len(last as u64 - 4));
        torn.map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Returns a partition's segment files, oldest first.
    pub fn segments(&self, topic: &str, partition: i32) -> Result<Vec<PathBuf>, Failure> {
        let dir = self.partition_dir(topic, partition);
        let listed =
            std::fs::read_dir(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let paths = listed.flatten().map(|entry| entry.path());
        let is_segment =
            |path: &PathBuf| path.extension().is_some_and(|extension| extension == "log");
        let mut segments: Vec<PathBuf> = paths.filter(is_segment).collect();
        segments.sort();
        Ok(segments)
    }

    /// Returns the concatenated contents of a partition's segments.
    pub fn log_bytes(&self, topic: &str, partition: i32) -> Result<Vec<u8>, Failure> {
        let mut bytes = Vec::new();
        for path in self.segments(topic, partition)? {
            bytes.extend(read_file(&path)?);
        }
        Ok(bytes)
    }
}

fn read_file(path: &Path) -> Result<Vec<u8>, Failure> {
    std::fs::read(path).map_err(|error| format!("{}: {error}", path.display()))
}
