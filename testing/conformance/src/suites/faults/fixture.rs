//! The cluster of a fault case: startup, fault injection, repair and replica comparison.
//!
//! Network faults are rules on a router between network namespaces, which drops packets silently.
//! Flush faults come from a preloaded library (`testing/conformance/native/disk.c`), and clock
//! faults from libfaketime. Both libraries poll a control file in the node's directory.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::plan::{Fault, Plan, Role, Setup};
use super::{Context, startup_failure};
use crate::Failure;
use crate::clients::{SKIPPED_PREFIX, require};
use crate::harness::cluster::{Cluster, Layout, NewTopic, Store, until};
use crate::harness::process::Run;
use crate::tools;

/// Maximum time for a cluster to recover after its faults are repaired.
pub(super) const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);
/// Size of the ensemble in cases that kill ZooKeeper servers.
pub(super) const ZOOKEEPER_SERVERS: usize = 3;
/// The file that fills a disk.
const FILLER_FILE: &str = "ballast";
const DISK_FAULT_FILE: &str = "disk-fault";
const CLOCK_FILE: &str = "clock";

/// A running cluster of three brokers with a test topic.
#[derive(Debug)]
pub(super) struct Fixture {
    pub(super) cluster: Cluster,
    pub(super) topic: String,
    /// The topic's replicas, indexed by [`Role`].
    pub(super) replicas: Vec<i32>,
    mounts: Vec<PathBuf>,
}

impl Context<'_> {
    /// Creates the directories of a cluster on this run's store, without starting it.
    pub(super) fn prepare_cluster(&self, layout: Layout) -> Result<Cluster, Failure> {
        let layout = layout.with_store(self.store).secured(self.security());
        Cluster::prepare(self.kind, &layout).map_err(|error| {
            // Skip the case if creating a network namespace failed, since that needs privileges.
            if error.starts_with("no network namespace") {
                format!("{SKIPPED_PREFIX}{error}")
            } else {
                startup_failure(error)
            }
        })
    }

    pub(super) fn start_cluster(&self, layout: Layout) -> Result<Cluster, Failure> {
        let mut cluster = self.prepare_cluster(layout)?;
        cluster.launch().map_err(startup_failure)?;
        Ok(cluster)
    }

    /// Returns a layout of three combined nodes. With ZooKeeper, it has enough servers to survive
    /// the failure of one.
    pub(super) fn fault_tolerant_layout(&self) -> Layout {
        match self.store {
            Store::Quorum => Layout::combined(3),
            Store::Zookeeper => Layout::in_zookeeper(3, ZOOKEEPER_SERVERS),
        }
    }
}

/// Makes both products detect a failed broker after three seconds, as Highwater does by default.
/// Settings that `layout` already has take precedence.
pub(super) fn with_short_timeouts(mut layout: Layout) -> Layout {
    let timeouts = [
        "broker.session.timeout.ms=3000",
        "broker.heartbeat.interval.ms=500",
        "replica.lag.time.max.ms=3000",
    ];
    layout.settings.splice(..0, timeouts.map(str::to_owned));
    layout
}

/// Returns a topic with the given replicas for each partition and `min.insync.replicas=2`.
pub(super) fn durable_topic(name: &str, assignment: &[&[i32]]) -> NewTopic {
    NewTopic::with_assignment(name, assignment).with_config("min.insync.replicas", "2")
}

/// Returns the broker IDs indexed by [`Role`], such that the active controller has the role
/// `controller`.
pub(super) fn assign_roles(cluster: &Cluster, controller: Role) -> Result<Vec<i32>, Failure> {
    let active = cluster.active_controller()?;
    let mut brokers = cluster.brokers();
    brokers.retain(|id| *id != active);
    if brokers.len() != 2 {
        return Err("expected three brokers, including the active controller".to_owned());
    }
    brokers.insert(controller as usize, active);
    Ok(brokers)
}

impl Fixture {
    /// Starts a cluster whose nodes support the faults of `plan`.
    pub(super) fn start(
        context: &Context<'_>,
        layout: Layout,
        plan: &Plan,
    ) -> Result<Self, Failure> {
        let mut fixture = Self {
            cluster: context.prepare_cluster(layout)?,
            topic: String::new(),
            replicas: Vec::new(),
            mounts: Vec::new(),
        };
        for id in fixture.cluster.brokers() {
            fixture.prepare_node(id, plan)?;
        }
        if plan.setup == Setup::HostNames {
            fixture.cluster.use_host_names()?;
        }
        fixture.cluster.launch()?;
        Ok(fixture)
    }

    fn prepare_node(&mut self, id: i32, plan: &Plan) -> Result<(), Failure> {
        let node = self.cluster.node(id)?;
        let dir = node.dir().display().to_string();
        let mut libraries = Vec::new();
        if plan.has_fault(is_flush_fault) {
            libraries.push(require(&tools::disk_fault_library())?.display().to_string());
            node.set_env_var("HIGHWATER_DISK_FAULT", &format!("{dir}/{DISK_FAULT_FILE}"));
        }
        match plan.setup {
            Setup::Plain | Setup::Flushed | Setup::SmallSegments | Setup::HostNames => {}
            Setup::TwoDisks if !node.kind().is_highwater() => {
                return Err(format!(
                    "{SKIPPED_PREFIX}Kafka's directories are already formatted"
                ));
            }
            Setup::TwoDisks => node.append_setting(&format!("metadata.log.dir={dir}/metadata"))?,
            Setup::SmallDisks => {
                self.mounts.push(node.data_dir());
                mount_small_disk(&node.data_dir())?;
            }
            Setup::FakeClocks => {
                libraries.push(require(&tools::faketime())?.display().to_string());
                write_atomically(&node.dir().join(CLOCK_FILE), "+0\n")?;
                node.set_env_var("FAKETIME_TIMESTAMP_FILE", &format!("{dir}/{CLOCK_FILE}"));
                node.set_env_var("FAKETIME_CACHE_DURATION", "1");
                node.set_env_var("FAKETIME_DONT_FAKE_MONOTONIC", "1");
                node.set_env_var("DONT_FAKE_MONOTONIC", "1");
                node.set_env_var("NO_FAKE_STAT", "1");
            }
        }
        if !libraries.is_empty() {
            node.set_env_var("LD_PRELOAD", &libraries.join(":"));
        }
        Ok(())
    }

    /// Assigns roles to the nodes and creates a topic, which becomes the test topic.
    pub(super) fn create_topic(
        &mut self,
        name: &str,
        partitions: usize,
        plan: &Plan,
    ) -> Result<(), Failure> {
        self.topic = name.to_owned();
        self.replicas = assign_roles(&self.cluster, plan.controller)?;
        let topic = durable_topic(name, &vec![self.replicas.as_slice(); partitions]);
        let topic = match plan.setup {
            Setup::Plain | Setup::SmallDisks | Setup::HostNames => topic,
            Setup::Flushed | Setup::TwoDisks => topic.with_config("flush.messages", "1"),
            Setup::SmallSegments => topic.with_config("segment.bytes", "1048576"),
            Setup::FakeClocks => topic
                .with_config("segment.bytes", "1048576")
                .with_config("retention.ms", "3600000")
                // By default, timestamps an hour ahead of the leader's clock are rejected
                // (KIP-937).
                .with_config("message.timestamp.after.max.ms", "9223372036854775807"),
        };
        self.cluster.admin().create_topic(&topic)
    }

    pub(super) fn broker_id(&self, role: Role) -> i32 {
        self.replicas[role as usize]
    }

    /// Injects the faults of `plan` at their times, and calls `mark` before and after each.
    pub(super) fn inject_plan(
        &mut self,
        plan: &Plan,
        mut mark: impl FnMut(),
    ) -> Result<(), Failure> {
        let mut previous_ms = 0;
        for step in plan.steps {
            // The delay starts when the previous fault is in effect: filling a disk takes seconds.
            std::thread::sleep(Duration::from_millis(step.at_ms - previous_ms));
            previous_ms = step.at_ms;
            mark();
            self.inject(self.broker_id(step.role), step.fault)?;
            mark();
        }
        Ok(())
    }

    pub(super) fn inject(&mut self, id: i32, fault: Fault) -> Result<(), Failure> {
        match fault {
            Fault::Kill => self.cluster.node(id)?.kill(),
            Fault::KillAndRestart => {
                self.cluster.node(id)?.kill();
                self.cluster.node(id)?.spawn()?;
            }
            Fault::Stop => self.cluster.node(id)?.stop()?,
            Fault::Restart => {
                self.cluster.node(id)?.stop()?;
                self.cluster.node(id)?.start()?;
                self.wait_until_in_sync()?;
            }
            Fault::RollingRestart => {
                for id in self.cluster.brokers() {
                    self.inject(id, Fault::Restart)?;
                }
            }
            Fault::Pause => self.cluster.node(id)?.pause()?,
            Fault::Isolate => self.cluster.isolate(id)?,
            Fault::DropOutgoing => self.cluster.block_outgoing(id, None)?,
            Fault::DropIncoming => self.cluster.block_incoming(id)?,
            Fault::PartitionFrom(peer) => self.cluster.disconnect(id, self.broker_id(peer))?,
            Fault::DropPacketsTo(peer) => self
                .cluster
                .block_outgoing(id, Some(self.broker_id(peer)))?,
            Fault::BlockFetchesOf(peer) => self.cluster.block_fetches(self.broker_id(peer), id)?,
            Fault::SlowLink(rate) => self.cluster.limit_bandwidth(id, rate)?,
            Fault::SilenceNameServer => self.cluster.silence_name_server()?,
            Fault::ReplaceHost => self.cluster.replace_host(id)?,
            Fault::ElectPreferred => {
                until(RECOVERY_TIMEOUT, "the preferred leader is elected", || {
                    self.cluster
                        .admin()
                        .elect_preferred(&self.topic, &[0])
                        .map(Some)
                })?
            }
            Fault::FillDisk => fill_disk(&self.cluster.node(id)?.data_dir())?,
            Fault::FailFlushes => {
                self.write_control_file(id, DISK_FAULT_FILE, &format!("fail /{}-", self.topic))?
            }
            Fault::SlowFlushes(ms) => {
                self.write_control_file(id, DISK_FAULT_FILE, &format!("slow {ms} /"))?
            }
            Fault::HangFlushes => self.write_control_file(id, DISK_FAULT_FILE, "hang /")?,
            Fault::CorruptLog => self.corrupt_oldest_segments(id)?,
            Fault::ShiftClock(offset) => {
                self.write_control_file(id, CLOCK_FILE, &format!("{offset}\n"))?
            }
            Fault::KillZookeeperLeader | Fault::KillZookeeperFollower => {
                let zookeeper = self.cluster.zookeeper()?;
                let leader = zookeeper.leader().ok_or("ZooKeeper has no leader")?;
                let offset = usize::from(fault == Fault::KillZookeeperFollower);
                zookeeper.kill((leader + offset) % ZOOKEEPER_SERVERS);
            }
            Fault::KillAllZookeepers => {
                let zookeeper = self.cluster.zookeeper()?;
                (0..ZOOKEEPER_SERVERS).for_each(|server| zookeeper.kill(server));
            }
        }
        Ok(())
    }

    /// Ends all faults of `plan`, without waiting for the cluster to recover.
    pub(super) fn repair_plan(&mut self, plan: &Plan) -> Result<(), Failure> {
        if self.cluster.is_networked() {
            self.cluster.heal()?;
        }
        let mut steps = plan.steps.iter();
        steps.try_for_each(|step| self.repair(self.broker_id(step.role), step.fault))
    }

    /// Ends a fault other than a network fault, and restarts the node if it has exited.
    pub(super) fn repair(&mut self, id: i32, fault: Fault) -> Result<(), Failure> {
        match fault {
            Fault::FillDisk => drop(fs::remove_file(
                self.cluster.node(id)?.data_dir().join(FILLER_FILE),
            )),
            Fault::SilenceNameServer => self.cluster.restore_name_server()?,
            Fault::ShiftClock(_) => self.write_control_file(id, CLOCK_FILE, "+0\n")?,
            Fault::KillZookeeperLeader
            | Fault::KillZookeeperFollower
            | Fault::KillAllZookeepers => {
                self.cluster.zookeeper()?.start_killed()?;
            }
            _ if is_flush_fault(fault) => self.write_control_file(id, DISK_FAULT_FILE, "")?,
            _ => {}
        }
        let node = self.cluster.node(id)?;
        if node.is_paused() {
            node.resume()?;
        } else if fault == Fault::FailFlushes || !node.is_alive() {
            // A failed log directory stays offline until the process restarts.
            node.kill();
            node.spawn()?;
        }
        Ok(())
    }

    /// Fails if a node has exited by itself, which [`Fixture::repair`] would hide.
    pub(super) fn check_no_crash(&mut self) -> Result<(), Failure> {
        let mut brokers = self.cluster.brokers().into_iter();
        brokers.try_for_each(|id| self.cluster.node(id)?.check_not_exited())
    }

    /// Waits until every node serves requests and every replica of the test topic is in sync.
    pub(super) fn wait_until_in_sync(&mut self) -> Result<(), Failure> {
        self.cluster.wait_until_formed()?;
        self.cluster
            .admin()
            .wait_until_in_sync(&self.topic, RECOVERY_TIMEOUT)
    }

    /// Waits until every node serves requests and every voter has caught up with the metadata log.
    pub(super) fn wait_for_voters(&mut self) -> Result<(), Failure> {
        self.cluster.wait_until_formed()?;
        // Kafka 3 on ZooKeeper has no voters.
        if self.cluster.kind().is_kafka_3() {
            return Ok(());
        }
        until(RECOVERY_TIMEOUT, "all voters have caught up", || {
            let quorum = self.cluster.admin().quorum()?;
            let mut end_offsets = quorum.voters.iter().map(|(_, end)| *end);
            Ok(end_offsets
                .all(|end| end >= quorum.high_watermark)
                .then_some(()))
        })
    }

    /// Flips a bit in the last byte of a follower's log.
    pub(super) fn corrupt_follower_tail(&mut self) -> Result<(), Failure> {
        let follower = self.broker_id(Role::Follower);
        let segments = self.cluster.node(follower)?.segments(&self.topic, 0)?;
        let last = segments.last().ok_or("the log has no segment")?;
        flip_bit(last, |len| len.saturating_sub(1))
    }

    fn corrupt_oldest_segments(&mut self, id: i32) -> Result<(), Failure> {
        for view in self.cluster.admin().topic(&self.topic)?.partitions {
            match &self
                .cluster
                .node(id)?
                .segments(&self.topic, view.partition)?[..]
            {
                [oldest, _, _, ..] => flip_bit(oldest, |len| len / 2)?,
                _ => return Err("the log has fewer than three segments".to_owned()),
            }
        }
        Ok(())
    }

    fn write_control_file(&mut self, id: i32, file: &str, command: &str) -> Result<(), Failure> {
        write_atomically(&self.cluster.node(id)?.dir().join(file), command)
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        // A file system cannot be unmounted while a node uses it.
        for id in self.cluster.brokers() {
            if let Ok(node) = self.cluster.node(id) {
                node.kill();
            }
        }
        for mount in &self.mounts {
            drop(Run::new("umount").args([mount]).output());
        }
    }
}

fn is_flush_fault(fault: Fault) -> bool {
    matches!(
        fault,
        Fault::FailFlushes | Fault::SlowFlushes(_) | Fault::HangFlushes
    )
}

/// Waits until all replicas of an idle topic are in sync and identical. Returns their size in
/// bytes.
pub(super) fn wait_for_identical_replicas(
    cluster: &mut Cluster,
    topic: &str,
    timeout: Duration,
) -> Result<u64, Failure> {
    cluster.admin().wait_until_in_sync(topic, timeout)?;
    until(timeout, "all replicas are identical", || {
        compare_replicas(cluster, topic).map(Some)
    })
}

/// Compares the log files of all replicas of a topic. Returns the size of one replica in bytes.
pub(super) fn compare_replicas(cluster: &mut Cluster, topic: &str) -> Result<u64, Failure> {
    let mut total = 0;
    for view in cluster.admin().topic(topic)?.partitions {
        let mut logs = Vec::new();
        for id in &view.replicas {
            let segments = cluster
                .node(*id)?
                .segments(topic, view.partition)?
                .into_iter();
            logs.push(LogReader {
                segments,
                current: None,
            });
        }
        let mut position = 0;
        loop {
            let chunks: io::Result<Vec<_>> = logs.iter_mut().map(LogReader::next_chunk).collect();
            let chunks = chunks.map_err(|error| error.to_string())?;
            if let Some(index) = chunks.iter().position(|chunk| *chunk != chunks[0]) {
                return Err(format!(
                    "replica {} of {topic}-{} differs from replica {} in the MiB after byte \
                     {position}",
                    view.replicas[index], view.partition, view.replicas[0]
                ));
            }
            match chunks.first().map_or(0, Vec::len) {
                0 => break,
                len => position += len as u64,
            }
        }
        total += position;
    }
    Ok(total)
}

/// Reads the segments of a log as one stream, because a log may not fit in memory.
struct LogReader {
    segments: std::vec::IntoIter<PathBuf>,
    current: Option<File>,
}

impl LogReader {
    /// Returns the next MiB, or less at the end of the log.
    fn next_chunk(&mut self) -> io::Result<Vec<u8>> {
        const CHUNK_BYTES: usize = 1 << 20;
        let mut chunk = Vec::new();
        loop {
            if let Some(file) = &mut self.current {
                let missing = CHUNK_BYTES - chunk.len();
                if file.take(missing as u64).read_to_end(&mut chunk)? == missing {
                    return Ok(chunk);
                }
            }
            match self.segments.next() {
                Some(path) => self.current = Some(File::open(path)?),
                None => return Ok(chunk),
            }
        }
    }
}

/// Mounts a tmpfs over `data` and keeps the directory's contents. Its 2 GB fit in memory and hold
/// everything that a case writes.
fn mount_small_disk(data: &Path) -> Result<(), Failure> {
    let backup = data.with_extension("before");
    fs::create_dir_all(data)
        .and_then(|()| fs::rename(data, &backup))
        .and_then(|()| fs::create_dir_all(data))
        .map_err(|error| format!("{}: {error}", data.display()))?;
    let mount = Run::new("mount").args(["-t", "tmpfs", "-o", "size=2g", "tmpfs"]);
    let mounted = mount
        .args([data])
        .output()
        .and_then(|output| output.require_success());
    mounted.map_err(|error| format!("{SKIPPED_PREFIX}cannot mount a file system: {error}"))?;
    let copy = Run::new("cp").args(["-a"]).args([&backup.join("."), data]);
    copy.output()?.require_success().map(drop)
}

/// Fills the file system. The broker is still writing, so the free space is not known exactly: the
/// last 128 MiB are appended until a write fails.
fn fill_disk(data: &Path) -> Result<(), Failure> {
    let ballast = data.join(FILLER_FILE);
    let allocated = free_bytes(data)?.saturating_sub(128 << 20).max(1);
    let allocate = Run::new("fallocate").args(["-l", &allocated.to_string()]);
    allocate.args([&ballast]).output()?.require_success()?;
    let append = || -> io::Result<()> {
        let mut file = File::options().append(true).open(&ballast)?;
        loop {
            file.write_all(&[0; 1 << 16])?;
        }
    };
    match append() {
        Err(error) if error.kind() == ErrorKind::StorageFull => Ok(()),
        result => Err(format!("{}: {result:?}", ballast.display())),
    }
}

pub(super) fn free_bytes(path: &Path) -> Result<u64, Failure> {
    let disk = rustix::fs::statvfs(path).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

fn write_atomically(path: &Path, text: &str) -> Result<(), Failure> {
    let temporary = path.with_extension("new");
    fs::write(&temporary, text)
        .and_then(|()| fs::rename(&temporary, path))
        .map_err(|error| format!("{}: {error}", path.display()))
}

/// Flips a bit at the position that `choose_position` derives from the file's length.
fn flip_bit(path: &Path, choose_position: fn(u64) -> u64) -> Result<(), Failure> {
    let flip = || -> io::Result<()> {
        let file = File::options().read(true).write(true).open(path)?;
        let position = choose_position(file.metadata()?.len());
        let mut byte = [0];
        file.read_exact_at(&mut byte, position)?;
        file.write_all_at(&[byte[0] ^ 0x10], position)
    };
    flip().map_err(|error| format!("{}: {error}", path.display()))
}
