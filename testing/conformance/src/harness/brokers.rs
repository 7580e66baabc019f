//! A Highwater or Kafka broker that runs in a temporary directory.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::harness::cluster::{Admin, Cluster, Layout, Node, until};
pub(crate) use crate::harness::ports::free_address;
use crate::harness::process::{BackgroundProcess, Output, Run};
use crate::tools::Java;
use crate::{Failure, build, target};

const START_TIMEOUT: Duration = Duration::from_secs(240);
const STOP_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for each step of [`Broker::take_leadership`].
const LEADERSHIP_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub enum BrokerKind {
    /// Highwater, with the path of its binary.
    Highwater(PathBuf),
    /// Apache Kafka, run from its jars.
    Kafka(Java),
}

impl BrokerKind {
    /// Returns the name to use in reports.
    #[must_use]
    pub fn name(&self) -> String {
        match self {
            Self::Highwater(_) => "Highwater".to_owned(),
            Self::Kafka(java) => format!("Kafka {}", java.kafka_version()),
        }
    }

    #[must_use]
    pub fn is_highwater(&self) -> bool {
        matches!(self, Self::Highwater(_))
    }

    /// Returns whether this is Kafka 3, which lacks the KRaft-only APIs in ZooKeeper mode.
    #[must_use]
    pub fn is_kafka_3(&self) -> bool {
        matches!(self, Self::Kafka(java) if java.supports_zookeeper())
    }
}

/// Builds Highwater with the debug profile, unless `HIGHWATER_BINARY` specifies a binary.
pub fn highwater() -> Result<BrokerKind, Failure> {
    build_or_override(build::debug)
}

/// Builds Highwater with the `dist` profile, for measurements, unless `HIGHWATER_BINARY` specifies
/// a binary.
pub fn highwater_dist() -> Result<BrokerKind, Failure> {
    build_or_override(build::dist)
}

fn build_or_override(build: fn(&str) -> Result<PathBuf, Failure>) -> Result<BrokerKind, Failure> {
    let configured = std::env::var_os("HIGHWATER_BINARY").map(PathBuf::from);
    configured
        .map_or_else(|| build("highwater"), Ok)
        .map(BrokerKind::Highwater)
}

/// A broker and its directory. Dropping it kills the process and deletes the directory.
#[derive(Debug)]
pub struct Broker {
    kind: BrokerKind,
    dir: PathBuf,
    keep_dir: bool,
    /// Size of the dedicated file system that holds the log directory, if any.
    disk_bytes: Option<u64>,
    bootstrap: SocketAddr,
    running: Option<BackgroundProcess>,
    /// The cluster that manages this broker as its first node, or `None` for a standalone broker.
    cluster: Option<Cluster>,
}

impl Broker {
    /// Starts a broker in a new directory under the target directory. `settings` are additional
    /// lines for `server.properties`.
    pub fn start(kind: BrokerKind, settings: &[&str]) -> Result<Self, Failure> {
        Self::start_new(kind, settings, None)
    }

    /// Like [`Broker::start`], but puts the log directory on a private tmpfs of size `bytes`, which
    /// disappears with the process. Requires [`check_small_disk_support`] to succeed.
    pub fn start_on_small_disk(
        kind: BrokerKind,
        settings: &[&str],
        bytes: u64,
    ) -> Result<Self, Failure> {
        Self::start_new(kind, settings, Some(bytes))
    }

    fn start_new(
        kind: BrokerKind,
        settings: &[&str],
        disk_bytes: Option<u64>,
    ) -> Result<Self, Failure> {
        let bootstrap = free_address()?;
        let unique = format!("{}-{}", std::process::id(), bootstrap.port());
        let dir = target().join("brokers").join(unique);
        let mut broker = Self {
            kind,
            dir,
            keep_dir: false,
            disk_bytes,
            bootstrap,
            running: None,
            cluster: None,
        };
        broker.configure(settings)?;
        broker.start_and_wait()?;
        Ok(broker)
    }

    /// Starts a cluster of `brokers` combined nodes with a replication factor of up to three, and
    /// returns the first node.
    pub fn start_in_cluster(
        kind: BrokerKind,
        settings: &[&str],
        brokers: usize,
    ) -> Result<Self, Failure> {
        let mut layout = Layout::combined(brokers);
        layout.settings = settings.iter().map(|line| (*line).to_owned()).collect();
        let mut cluster = Cluster::start(&kind, &layout)?;
        let first = cluster.node(0)?;
        let bootstrap = first.bootstrap().parse();
        Ok(Self {
            kind,
            dir: first
                .data_dir()
                .parent()
                .map(Path::to_owned)
                .unwrap_or_default(),
            keep_dir: true,
            disk_bytes: None,
            bootstrap: bootstrap.map_err(|_| "a broker without an address")?,
            running: None,
            cluster: Some(cluster),
        })
    }

    /// Starts a broker on a copy of the log directory of `from`, which must be stopped. Tests
    /// whether each product can open the other's data.
    pub fn start_from_copy(kind: BrokerKind, from: &Self) -> Result<Self, Failure> {
        let dir = from.dir.with_extension("adopted");
        drop(std::fs::remove_dir_all(&dir));
        copy_dir(&from.dir, &dir)?;
        let properties = dir.join("server.properties");
        let text = std::fs::read_to_string(&properties).map_err(|error| error.to_string())?;
        let mut moved = text.replace(
            &from.data_dir().display().to_string(),
            &dir.join("data").display().to_string(),
        );
        if matches!(kind, BrokerKind::Kafka(_)) {
            // Kafka needs static voters here, because its storage format tool did not write a voter
            // set.
            let (key, older) = (
                "controller.quorum.bootstrap.servers=",
                "controller.quorum.voters=0@",
            );
            moved = moved.replace(key, older);
        }
        std::fs::write(&properties, moved).map_err(|error| error.to_string())?;
        let mut broker = Self {
            kind,
            dir,
            keep_dir: false,
            disk_bytes: None,
            bootstrap: from.bootstrap,
            running: None,
            cluster: None,
        };
        broker.start_and_wait()?;
        Ok(broker)
    }

    fn configure(&mut self, settings: &[&str]) -> Result<(), Failure> {
        let controller = free_address()?;
        std::fs::create_dir_all(&self.dir).map_err(|error| error.to_string())?;
        let mut text = format!(
            "process.roles=broker,controller\n\
             node.id=0\n\
             listeners=PLAINTEXT://{0},CONTROLLER://{controller}\n\
             advertised.listeners=PLAINTEXT://{0},CONTROLLER://{controller}\n\
             controller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
             controller.quorum.bootstrap.servers={controller}\n\
             log.dirs={1}\n\
             num.partitions=4\n\
             offsets.topic.replication.factor=1\n\
             offsets.topic.num.partitions=4\n\
             transaction.state.log.replication.factor=1\n\
             transaction.state.log.min.isr=1\n\
             transaction.state.log.num.partitions=4\n\
             share.coordinator.state.topic.replication.factor=1\n\
             share.coordinator.state.topic.min.isr=1\n\
             group.initial.rebalance.delay.ms=100\n",
            self.bootstrap,
            self.data_dir().display()
        );
        for line in settings {
            text.push_str(line);
            text.push('\n');
        }
        std::fs::write(self.properties_path(), text).map_err(|error| error.to_string())?;
        if let BrokerKind::Kafka(java) = &self.kind {
            let properties = self.properties_path().display().to_string();
            java.run("kafka.tools.StorageTool")
                .args([
                    "format",
                    "--standalone",
                    "-t",
                    "aGlnaHdhdGVyLXRlc3RzMQ",
                    "-c",
                    &properties,
                ])
                .output()
                .and_then(Output::require_success)?;
        }
        Ok(())
    }

    fn properties_path(&self) -> PathBuf {
        self.dir.join("server.properties")
    }

    #[must_use]
    pub fn data_dir(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// Returns the client address as `host:port`.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        self.bootstrap.to_string()
    }

    #[must_use]
    pub fn kind(&self) -> &BrokerKind {
        &self.kind
    }

    /// Returns whether the broker is part of a multi-node cluster.
    #[must_use]
    pub fn is_in_cluster(&self) -> bool {
        self.cluster.is_some()
    }

    /// Returns the client addresses of all brokers in the cluster.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        match &self.cluster {
            Some(cluster) => cluster.bootstrap().split(',').map(str::to_owned).collect(),
            None => vec![self.bootstrap()],
        }
    }

    /// Returns the broker's cluster. Fails for a standalone broker.
    pub fn cluster(&mut self) -> Result<&mut Cluster, Failure> {
        self.cluster
            .as_mut()
            .ok_or_else(|| "the broker is not part of a cluster".to_owned())
    }

    /// Makes this broker the leader of all partitions of `topic`, for checks that talk to only one
    /// broker. Does nothing for a standalone broker.
    pub fn take_leadership(&self, topic: &str) -> Result<(), Failure> {
        let Some(cluster) = &self.cluster else {
            return Ok(());
        };
        let (admin, brokers) = (cluster.admin(), cluster.brokers());
        let view = until(LEADERSHIP_TIMEOUT, "the topic exists", || {
            let view = admin.topic(topic)?;
            Ok((!view.partitions.is_empty()).then_some(view))
        })?;
        let partitions: Vec<i32> = view.partitions.iter().map(|it| it.partition).collect();
        let moves: Vec<(i32, &[i32])> = partitions
            .iter()
            .map(|partition| (*partition, brokers.as_slice()))
            .collect();
        admin.reassign(topic, &moves)?;
        until(LEADERSHIP_TIMEOUT, "the reassignment completes", || {
            Ok((admin.reassignment_count()? == 0).then_some(()))
        })?;
        admin.elect_preferred(topic, &partitions)?;
        until(LEADERSHIP_TIMEOUT, "the first broker leads", || {
            // Wait for all brokers, because some may still report the previous leader.
            for address in self.addresses() {
                let view = Admin::from_addresses(vec![address]).topic(topic)?;
                if view
                    .partitions
                    .iter()
                    .any(|it| Some(&it.leader) != brokers.first())
                {
                    return Ok(None);
                }
            }
            Ok(Some(()))
        })?;
        admin.wait_until_served(topic, partitions.len())
    }

    /// Returns the process ID, or `None` if the broker is not running.
    #[must_use]
    pub fn process_id(&self) -> Option<u32> {
        match &self.cluster {
            Some(cluster) => cluster.process_id(0),
            None => self.running.as_ref().map(BackgroundProcess::id),
        }
    }

    /// Keeps the directory after the broker is dropped, for debugging.
    pub fn keep(&mut self) -> &Path {
        self.keep_dir = true;
        if let Some(cluster) = &mut self.cluster {
            cluster.keep();
        }
        &self.dir
    }

    /// Starts the broker and waits until it responds.
    pub fn start_and_wait(&mut self) -> Result<(), Failure> {
        if let Some(cluster) = &mut self.cluster {
            return cluster.node(0)?.start();
        }
        let properties = self.properties_path().display().to_string();
        let run = match &self.kind {
            BrokerKind::Highwater(program) => Run::new(program).args(["server", &properties]),
            BrokerKind::Kafka(java) => java.broker("kafka.Kafka").args([&properties]),
        };
        let run = match self.disk_bytes {
            Some(bytes) => {
                let data = self.data_dir();
                std::fs::create_dir_all(&data).map_err(|error| error.to_string())?;
                on_small_disk(run, bytes, &data)
            }
            None => run,
        };
        let mut running = run.start(&self.dir.join("broker.log"))?;
        let end = Instant::now() + START_TIMEOUT;
        while !is_responding(self.bootstrap) {
            if !running.is_alive() || Instant::now() > end {
                let log = running.log_text();
                let tail: Vec<&str> = log.lines().rev().take(8).collect();
                let tail: Vec<&str> = tail.into_iter().rev().collect();
                return Err(format!(
                    "{} failed to start: {}",
                    self.kind.name(),
                    tail.join(" | ")
                ));
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        self.running = Some(running);
        Ok(())
    }

    /// Restarts a standalone Highwater broker as if its directory were a restored backup.
    pub fn restore(&mut self) -> Result<(), Failure> {
        let BrokerKind::Highwater(program) = self.kind.clone() else {
            return Ok(());
        };
        let run = |arguments: &[&str]| {
            Run::new(&program)
                .args(arguments)
                .output()?
                .require_success()
                .map(drop)
        };
        self.stop()?;
        run(&[
            "cluster",
            "declare-restore",
            &self.properties_path().display().to_string(),
        ])?;
        self.start_and_wait()?;
        super::cluster::until(START_TIMEOUT, "the restore is accepted", || {
            run(&["-b", &self.bootstrap(), "cluster", "accept-history"]).map(Some)
        })
    }

    /// Kills the broker with SIGKILL.
    pub fn kill(&mut self) {
        if let Some(cluster) = &mut self.cluster {
            // Node 0 always exists.
            drop(cluster.node(0).map(Node::kill));
        }
        if let Some(mut running) = self.running.take() {
            running.kill();
        }
    }

    /// Shuts the broker down gracefully. Fails if it does not exit in time.
    pub fn stop(&mut self) -> Result<(), Failure> {
        if let Some(cluster) = &mut self.cluster {
            return cluster.node(0)?.stop();
        }
        let Some(mut running) = self.running.take() else {
            return Ok(());
        };
        if running.terminate(STOP_TIMEOUT) {
            Ok(())
        } else {
            Err(format!(
                "{} did not stop within {} s",
                self.kind.name(),
                STOP_TIMEOUT.as_secs()
            ))
        }
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.kill();
        if !self.keep_dir {
            // A leftover directory under the target directory is harmless.
            drop(std::fs::remove_dir_all(&self.dir));
        }
    }
}

/// Command prefix that runs [`MOUNT_SCRIPT`] in unprivileged user and mount namespaces. The
/// script's arguments are the size, the directory and the program to run.
const UNSHARE_COMMAND: [&str; 6] = [
    "unshare",
    "--user",
    "--map-root-user",
    "--mount",
    "sh",
    "-c",
];
const MOUNT_SCRIPT: &str = "mount -t tmpfs -o size=$0 tmpfs \"$1\" && shift && exec \"$@\"";

fn on_small_disk(run: Run, bytes: u64, data: &Path) -> Run {
    let (bytes, data) = (bytes.to_string(), data.display().to_string());
    let mut words = UNSHARE_COMMAND.to_vec();
    words.extend([MOUNT_SCRIPT, &bytes, &data]);
    run.wrapped_in(&words)
}

/// Checks that this machine lets a process mount a private tmpfs.
pub fn check_small_disk_support() -> Result<(), Failure> {
    let dir = target().join("brokers").join("small-disk");
    std::fs::create_dir_all(&dir).map_err(|error| error.to_string())?;
    let output = on_small_disk(Run::new("true"), 1 << 20, &dir).output();
    output
        .and_then(Output::require_success)
        .map(drop)
        .map_err(|reason| format!("cannot mount a tmpfs in a private namespace: {reason}"))
}

fn copy_dir(from: &Path, to: &Path) -> Result<(), Failure> {
    let (from, to) = (from.display().to_string(), to.display().to_string());
    Run::new("cp")
        .args(["-a", &from, &to])
        .output()
        .and_then(Output::require_success)
        .map(drop)
}

/// Returns whether the broker at `address` responds to `ApiVersions`.
pub(crate) fn is_responding(address: SocketAddr) -> bool {
    let probe = || -> std::io::Result<i32> {
        let mut stream = TcpStream::connect_timeout(&address, Duration::from_millis(500))?;
        stream.set_read_timeout(Some(Duration::from_secs(2)))?;
        // Length, API key 18, version 0, correlation ID 7, null client ID.
        stream.write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 0xff, 0xff])?;
        let mut response = [0; 10];
        stream.read_exact(&mut response)?;
        let [_, _, _, _, a, b, c, d, high, low] = response;
        let error = i32::from(i16::from_be_bytes([high, low]));
        Ok(i32::from_be_bytes([a, b, c, d]) + error)
    };
    probe().is_ok_and(|correlation_id| correlation_id == 7)
}
