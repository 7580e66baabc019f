//! Injects panics into running nodes. With `--nocapture`, prints how long each interrupts writes.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use client::{Cluster, NewRecord, Options, Producer, ProducerOptions};
use records::Compression;
use rustix::process::{Pid, Signal, kill_process};

use crate::nodes::{free_port, highwater};

/// Ends a test that would otherwise hang.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Combined nodes with the topic `orders`. An injected panic hits the first node that reaches it.
struct TestCluster {
    dir: tempfile::TempDir,
    processes: Vec<Child>,
    bootstrap: String,
    /// The number of acknowledged records, whose values count up from zero.
    acknowledged: usize,
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

impl TestCluster {
    /// Starts `count` nodes. The first logs to `stderr` instead of a file, if that is given.
    fn start(count: usize, settings: &str, mut stderr: Option<Stdio>) -> Self {
        let addresses = || Vec::from_iter((0..count).map(|_| format!("127.0.0.1:{}", free_port())));
        let (brokers, controllers) = (addresses(), addresses());
        let voters = Vec::from_iter((0..count).map(|id| format!("{id}@{}", controllers[id])));
        let mut cluster = Self {
            dir: tempfile::tempdir().expect("a directory"),
            processes: Vec::new(),
            bootstrap: brokers.join(","),
            acknowledged: 0,
        };
        for id in 0..count {
            let text = format!(
                "node.id={id}\nprocess.roles=broker,controller\n\
                 listeners=PLAINTEXT://{},CONTROLLER://{}\ncontroller.listener.names=CONTROLLER\n\
                 controller.quorum.voters={}\nlog.dirs={}\n\
                 replica.high.watermark.checkpoint.interval.ms=200\n{settings}",
                brokers[id],
                controllers[id],
                voters.join(","),
                cluster.path(&format!("data-{id}")).display(),
            );
            fs::write(cluster.path(&format!("{id}.properties")), text).expect("written");
            cluster.processes.push(cluster.spawn(id, stderr.take()));
        }
        cluster.run_until_success(&format!(
            "topic create orders -p 3 -r {count} --if-not-exists"
        ));
        cluster.write();
        cluster
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn spawn(&self, id: usize, stderr: Option<Stdio>) -> Child {
        let log = File::create(self.path(&format!("{id}.log"))).expect("created");
        let mut command = highwater();
        command
            .arg("server")
            .arg(self.path(&format!("{id}.properties")));
        command.env("HIGHWATER_INJECT_PANICS", self.dir.path());
        command
            .stdin(Stdio::null())
            .stderr(stderr.unwrap_or(log.into()));
        command.spawn().expect("a process")
    }

    /// Returns the command's standard output.
    fn run_until_success(&self, arguments: &str) -> String {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let mut command = highwater();
            command
                .args(["-b", &self.bootstrap])
                .args(arguments.split(' '));
            let output = command.output().expect("it runs");
            if output.status.success() {
                return String::from_utf8(output.stdout).expect("text");
            }
            assert!(Instant::now() < deadline, "{arguments}: {output:?}");
        }
    }

    fn connect(&self, client_id: &str) -> Cluster {
        let options = Options {
            bootstrap: self.bootstrap.clone(),
            cluster_id: Default::default(),
            client_id: client_id.to_owned(),
            timeout: TIMEOUT,
            tls_config: None,
            sasl_credentials: None,
        };
        Cluster::connect(options).expect("connected")
    }

    /// Writes one record to each partition.
    fn write(&mut self) {
        self.write_with(&mut producer(&mut self.connect("test")));
    }

    fn write_with(&mut self, producer: &mut Producer<'_>) {
        for partition in 0..producer.partitions() {
            let value = (self.acknowledged + partition).to_string();
            let record = NewRecord {
                partition: Some(partition),
                timestamp_ms: None,
                key: None,
                value: Some(value.as_bytes()),
                headers: &[],
            };
            producer.send(record).expect("buffered");
        }
        producer.flush().expect("acknowledged");
        self.acknowledged += producer.partitions();
    }

    fn inject(&self, point: &str) {
        fs::write(self.path(point), "").expect("written");
    }

    /// Injects a panic, and writes until all partitions have accepted a record after a node's exit.
    /// Returns that node.
    fn write_through_panic(&mut self, point: &str) -> usize {
        let mut client = self.connect("test");
        let mut producer = producer(&mut client);
        self.write_with(&mut producer);
        self.inject(point);
        let (deadline, mut gap) = (Instant::now() + TIMEOUT, Duration::ZERO);
        loop {
            let has_exited = |it: &mut Child| it.try_wait().expect("a child").is_some();
            let exited = self.processes.iter_mut().position(has_exited);
            let started = Instant::now();
            self.write_with(&mut producer);
            gap = gap.max(started.elapsed());
            if let Some(id) = exited {
                println!("{point}: the longest write took {gap:.2?}");
                return id;
            }
            assert!(Instant::now() < deadline, "{point}: no node has exited");
        }
    }

    fn terminate(&self, id: usize) {
        kill_process(Pid::from_child(&self.processes[id]), Signal::TERM).expect("a child");
    }

    /// Returns the exit code, and whether the clean shutdown marker exists.
    fn wait_for_exit(&mut self, id: usize) -> (Option<i32>, bool) {
        let status = self.processes[id].wait().expect("a child");
        let marker = self.path(&format!("data-{id}/.kafka_cleanshutdown"));
        (status.code(), marker.exists())
    }

    fn assert_logged(&self, id: usize, consequence: &str, point: &str) {
        let log = fs::read_to_string(self.path(&format!("{id}.log"))).expect("a log");
        let message = format!("injected panic: {point}");
        let is_report = |line: &str| line.contains(consequence) && line.contains(&message);
        assert!(log.lines().any(is_report), "{log}");
    }

    fn assert_no_loss(&self) {
        let output = self.run_until_success("consume orders --from-beginning --exit-at-end");
        let parse = |line: &str| line.parse::<usize>().expect("a number");
        let mut values = Vec::from_iter(output.lines().map(parse));
        values.sort_unstable();
        assert_eq!(values, Vec::from_iter(0..self.acknowledged));
    }
}

fn producer(client: &mut Cluster) -> Producer<'_> {
    let options = ProducerOptions {
        acks: -1,
        compression: Compression::None,
        batch_bytes: 1024,
        delivery_timeout: TIMEOUT,
    };
    Producer::new(client, "orders", options).expect("a producer")
}

#[test]
fn panic_in_any_thread_stops_node_and_loses_no_record() {
    let store = tempfile::tempdir().expect("a directory");
    // These settings keep the flush, offload and store threads busy.
    let settings = format!(
        "min.insync.replicas=2\nlog.flush.interval.messages=1\nlog.roll.ms=500\n\
         remote.log.storage.system.enable=true\nhighwater.remote.url=file://{}\n\
         remote.log.manager.task.interval.ms=200\n\
         rlmm.config.remote.log.metadata.topic.num.partitions=1",
        store.path().display()
    );
    let mut cluster = TestCluster::start(3, &settings, None);
    cluster.run_until_success("topic config orders --set remote.storage.enable=true");
    for point in [
        "store-events",
        "offload",
        "partition-lock",
        "controller-request",
        "broker-timer",
        "controller-timer",
        "control-response",
        "data-response",
        "data-monitor",
        "background",
        "flush",
        "disk",
    ] {
        let id = cluster.write_through_panic(point);
        assert_eq!(cluster.wait_for_exit(id), (Some(101), false), "{point}");
        cluster.assert_logged(id, "ERROR the node is exiting", point);
        cluster.processes[id] = cluster.spawn(id, None);
        cluster.run_until_success("cluster health --wait 60");
    }
    cluster.assert_no_loss();
}

#[test]
fn panic_in_console_outside_request_stops_node() {
    let mut cluster = TestCluster::start(1, "highwater.console.listener=127.0.0.1:0", None);
    cluster.inject("console");
    assert_eq!(cluster.wait_for_exit(0), (Some(101), false));
}

fn is_served(address: &str, path: &str) -> bool {
    let mut stream = TcpStream::connect(address).expect("it listens");
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("closed");
    response.starts_with("HTTP/1.1 200")
}

#[test]
fn panic_in_request_fails_only_that_request() {
    let [http, console] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port()));
    let settings =
        format!("highwater.metrics.listener={http}\nhighwater.console.listener={console}");
    let mut cluster = TestCluster::start(1, &settings, None);
    for (point, address, path) in [
        ("http-request", &http, "/metrics"),
        ("metrics", &http, "/metrics"),
        ("console-request", &console, "/topics"),
    ] {
        cluster.inject(point);
        let results = [(); 2].map(|()| is_served(address, path));
        assert_eq!(results, [false, true], "{point}");
    }
    cluster.inject("produce");
    cluster.write();
    cluster.assert_no_loss();
    cluster.terminate(0);
    assert_eq!(cluster.wait_for_exit(0), (Some(0), true));
    for point in ["http-request", "metrics", "console-request", "produce"] {
        cluster.assert_logged(0, "ERROR a request failed", point);
    }
}

#[test]
fn metrics_of_several_clients_with_quotas_cause_no_panic() {
    let http = format!("127.0.0.1:{}", free_port());
    let mut cluster = TestCluster::start(1, &format!("highwater.metrics.listener={http}"), None);
    for client in ["a", "b"] {
        cluster.run_until_success(&format!(
            "quota set client-id:{client} producer_byte_rate=9999"
        ));
        cluster.write_with(&mut producer(&mut cluster.connect(client)));
    }
    assert!(is_served(&http, "/metrics"));
}

#[test]
fn panic_during_shutdown_is_fatal_with_closed_stderr() {
    let (_, closed) = std::io::pipe().expect("a pipe");
    let mut cluster = TestCluster::start(1, "", Some(closed.into()));
    cluster.inject("shutdown");
    cluster.terminate(0);
    assert_eq!(cluster.wait_for_exit(0), (Some(101), false));
}

#[test]
fn shutdown_cannot_overtake_panic_that_waits_for_blocked_stderr() {
    let (_unread, mut blocked) = UnixStream::pair().expect("sockets");
    blocked.set_nonblocking(true).expect("set");
    while blocked.write(&[0; 4096]).is_ok() {}
    blocked.set_nonblocking(false).expect("set");
    let mut cluster = TestCluster::start(1, "", Some(OwnedFd::from(blocked).into()));
    // A shutdown does not need this thread.
    cluster.inject("controller-timer");
    let deadline = Instant::now() + TIMEOUT;
    while cluster.path("controller-timer").exists() {
        assert!(Instant::now() < deadline, "the timer has not fired");
        std::thread::yield_now();
    }
    cluster.terminate(0);
    assert_eq!(cluster.wait_for_exit(0), (Some(101), false));
}

/// Returns a single node whose log of `orders-0` has the leader epoch `epoch`.
fn restart_with_log_epoch(epoch: i32) -> TestCluster {
    let mut cluster = TestCluster::start(1, "", None);
    cluster.terminate(0);
    assert_eq!(cluster.wait_for_exit(0), (Some(0), true));
    let segment = cluster.path("data-0/orders-0/00000000000000000000.log");
    let mut batch = fs::read(&segment).expect("a segment");
    batch[12..16].copy_from_slice(&epoch.to_be_bytes());
    fs::write(&segment, batch).expect("written");
    let checkpoint = segment.with_file_name("leader-epoch-checkpoint");
    fs::write(checkpoint, format!("0\n1\n{epoch} 0\n")).expect("written");
    cluster.processes[0] = cluster.spawn(0, None);
    cluster
}

#[test]
fn leader_epoch_catches_up_with_log_that_is_ahead() {
    let mut cluster = restart_with_log_epoch(20);
    cluster.run_until_success("cluster health --wait 60");
    cluster.write();
    cluster.assert_no_loss();
}

#[test]
fn implausible_epoch_in_log_takes_only_its_replica_offline() {
    let cluster = restart_with_log_epoch(i32::MAX);
    let other = cluster.run_until_success("consume orders -p 1 --from-beginning --exit-at-end");
    assert_eq!(other, "1\n");
    let health = highwater()
        .args(["-b", &cluster.bootstrap, "cluster", "health"])
        .output()
        .expect("it runs");
    let text = String::from_utf8_lossy(&health.stdout);
    assert!(
        !health.status.success() && text.contains("leader epoch 2147483647"),
        "{text}"
    );
}
