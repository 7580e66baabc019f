//! End-to-end tests of the binary with one broker: signals, closed pipes, exit codes and metrics.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::nodes::Node;
use crate::polling::wait_until;

const CLEAN_SHUTDOWN_FILE: &str = "broker-1/data/.kafka_cleanshutdown";

/// Returns a command for the binary with the default SIGHUP action, even if the tests run under
/// `nohup`.
fn highwater() -> Command {
    let mut command = Command::new("env");
    command.arg("--default-signal=HUP");
    command.env_remove("HIGHWATER_COMMAND_CONFIG");
    command.arg(env!("CARGO_BIN_EXE_highwater"));
    command
}

/// A child process that is killed on drop.
struct ChildGuard(Child);

impl Drop for ChildGuard {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl ChildGuard {
    fn start(command: &mut Command) -> Self {
        Self(command.spawn().expect("a process"))
    }

    fn stop_with_sighup(mut self) -> ExitStatus {
        let pid = Pid::from_child(&self.0);
        kill_process(pid, Signal::HUP).expect("it runs");
        self.0.wait().expect("it ends")
    }
}

/// The data directory and address of a cluster, which outlive a restart of its broker.
struct Cluster {
    directory: PathBuf,
    bootstrap: String,
}

impl Cluster {
    fn run(&self, arguments: &str) -> Output {
        self.run_with(arguments, b"")
    }

    fn run_with(&self, arguments: &str, input: &[u8]) -> Output {
        let mut command = highwater();
        command.args(["-b", &self.bootstrap]);
        command.args(arguments.split_whitespace());
        let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = piped.stderr(Stdio::piped()).spawn().expect("a process");
        let mut stdin = child.stdin.take().expect("piped");
        stdin.write_all(input).expect("it reads");
        drop(stdin);
        child.wait_with_output().expect("it ends")
    }

    fn exit_code(&self, arguments: &str) -> Option<i32> {
        self.run(arguments).status.code()
    }

    fn has_clean_shutdown_file(&self) -> bool {
        self.directory.join(CLEAN_SHUTDOWN_FILE).exists()
    }
}

/// Starts `highwater dev`, reads its first line of output, and closes the pipe.
fn start_dev_cluster(directory: &Path, extra_arguments: &[&str]) -> (ChildGuard, Cluster) {
    let mut command = highwater();
    command.args(["dev", "--brokers", "1", "--port", "0", "-o", "json"]);
    command.arg("--data").arg(directory).args(extra_arguments);
    let mut dev = ChildGuard::start(command.stdin(Stdio::null()).stdout(Stdio::piped()));
    let stdout = dev.0.stdout.take().expect("piped");
    let mut line = String::new();
    BufReader::new(stdout).read_line(&mut line).expect("a line");
    let details: Value = serde_json::from_str(&line).expect("JSON");
    let bootstrap = details["bootstrap_servers"].as_str().expect("addresses");
    assert_eq!(details["brokers"][0]["address"], bootstrap);
    assert_ne!(details["brokers"][0]["process"], details["process"]);
    let cluster = Cluster {
        directory: directory.to_owned(),
        bootstrap: bootstrap.to_owned(),
    };
    (dev, cluster)
}

#[test]
fn command_suggested_by_dev_overrides_connection_variables() {
    let directory = tempfile::tempdir().expect("a directory");
    let with_variables = || {
        let mut command = highwater();
        command.env("HIGHWATER_BOOTSTRAP_SERVER", "no-port");
        command.env("HIGHWATER_COMMAND_CONFIG", directory.path().join("missing"));
        command.stdin(Stdio::null());
        command
    };
    let mut command = with_variables();
    command.args(["dev", "--brokers", "1", "--port", "0", "--data"]);
    command.arg(directory.path()).stdout(Stdio::piped());
    let mut dev = ChildGuard::start(&mut command);
    let mut lines = BufReader::new(dev.0.stdout.take().expect("piped")).lines();
    let suggestion = lines.find_map(|line| {
        let line = line.expect("text");
        Some(line.split_once("| highwater ")?.1.to_owned())
    });
    let suggestion = suggestion.expect("a suggested command");
    let output = with_variables().args(suggestion.split(' ')).output();
    assert!(dev.stop_with_sighup().success());
    let output = output.expect("it runs");
    assert!(output.status.success(), "{suggestion}: {output:?}");
}

#[test]
fn sighup_shuts_node_down_cleanly_even_with_closed_output() {
    let directory = tempfile::tempdir().expect("a directory");
    let (dev, cluster) = start_dev_cluster(directory.path(), &[]);
    assert_eq!(cluster.exit_code("topic create orders"), Some(0));
    assert_eq!(dev.stop_with_sighup().code(), Some(0));
    assert!(cluster.has_clean_shutdown_file());

    // Restart the node with its standard error closed.
    let mut command = highwater();
    command.arg("server");
    command.arg(directory.path().join("broker-1/server.properties"));
    command.env("HIGHWATER_LOG", "debug").stdin(Stdio::null());
    let mut node = ChildGuard::start(command.stdout(Stdio::null()).stderr(Stdio::piped()));
    drop(node.0.stderr.take());
    wait_until("the node has restarted", || {
        cluster.exit_code("topic describe orders") == Some(0)
    });
    assert!(!cluster.has_clean_shutdown_file());
    assert_eq!(cluster.exit_code("topic create more"), Some(0));
    assert_eq!(node.stop_with_sighup().code(), Some(0));
    assert!(cluster.has_clean_shutdown_file());
}

#[test]
fn normal_start_and_stop_log_each_step_once_without_warnings() {
    let directory = tempfile::tempdir().expect("a directory");
    let (data, file) = (directory.path().join("data"), directory.path().join("file"));
    let text = format!(
        "node.id=7\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}\n",
        data.display()
    );
    std::fs::write(&file, text).expect("written");
    let mut command = highwater();
    command.arg("server").arg(&file).stdin(Stdio::null());
    let mut node = ChildGuard::start(command.stderr(Stdio::piped()));
    let mut log = BufReader::new(node.0.stderr.take().expect("piped")).lines();
    let mut next = || log.next().map(|line| line.expect("text"));
    let ready = "broker 7 is ready for clients on PLAINTEXT://";
    let mut lines = Vec::new();
    let bootstrap = loop {
        let line = next().unwrap_or_else(|| panic!("it ended: {lines:#?}"));
        lines.push(line.clone());
        if let Some((_, address)) = line.split_once(ready) {
            break address.to_owned();
        }
    };
    let cluster = Cluster {
        directory: directory.path().to_owned(),
        bootstrap,
    };
    assert_eq!(cluster.exit_code("topic list"), Some(0));
    assert_eq!(node.stop_with_sighup().code(), Some(0));
    lines.extend(std::iter::from_fn(next));
    let count = |text: &str| lines.iter().filter(|line| line.contains(text)).count();
    for once in [
        ready,
        "starts with",
        "data has the logs of 0 partitions",
        "stopping",
        "stopped",
    ] {
        assert_eq!(count(once), 1, "{once}: {lines:#?}");
    }
    assert_eq!(count("WARN") + count("ERROR"), 0, "{lines:#?}");
}

#[test]
fn commands_handle_unknown_topics_and_closed_output() {
    let directory = tempfile::tempdir().expect("a directory");
    let (_dev, cluster) = start_dev_cluster(directory.path(), &[]);
    assert_eq!(
        cluster.exit_code("topic create orders --partitions 1"),
        Some(0)
    );

    for unknown in [
        "topic describe nope",
        "topic delete nope",
        "topic alter-partitions nope 3",
        "topic config nope",
        "topic reassign nope --brokers 1",
        "consume nope --exit-at-end",
        "consume nope --group billing",
        "config describe topic nope",
        "config set topic nope retention.ms=1",
        "cluster elect-leaders nope",
        "group reset-offsets billing --topic nope --to earliest",
        "explain nope-0",
        "explain orders-7",
        "consume orders --partition 7",
        "produce orders --partition 7",
        "group reset-offsets billing --topic orders --partition 7 --to earliest",
    ] {
        let output = cluster.run(unknown);
        let message = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(3), "{unknown}: {message}");
        assert!(!message.contains("does not host"), "{unknown}: {message}");
    }

    // A consumer whose output is closed commits only the records that it has printed.
    let lines: String = (0..100_000)
        .map(|number| format!("{number:09}\n"))
        .collect();
    let produced = cluster.run_with("produce orders", lines.as_bytes());
    assert_eq!(produced.status.code(), Some(0));
    let mut command = highwater();
    command.args(["-b", &cluster.bootstrap, "consume", "orders"]);
    command.args(["--group", "billing", "--from-beginning"]);
    let mut consumer = ChildGuard::start(command.stdout(Stdio::piped()));
    let mut stdout = consumer.0.stdout.take().expect("piped");
    stdout.read_exact(&mut [0; 1000]).expect("a hundred lines");
    drop(stdout);
    assert_eq!(consumer.0.wait().expect("it ends").code(), Some(0));
    let next = cluster.run("consume orders --group billing --max 1").stdout;
    let next: u32 = String::from_utf8_lossy(&next)
        .trim()
        .parse()
        .expect("a number");
    // A pipe holds 64 KB.
    assert!((100..7000).contains(&next), "the group resumes at {next}");
}

#[test]
fn metric_names_match_kafka_dashboards() {
    let directory = tempfile::tempdir().expect("a directory");
    let metrics = ["--override", "highwater.metrics.listener=127.0.0.1:0"];
    let (_dev, cluster) = start_dev_cluster(directory.path(), &metrics);
    assert_eq!(
        cluster.exit_code("topic create orders --partitions 1"),
        Some(0)
    );
    let produced = cluster.run_with("produce orders", b"one\ntwo\nthree\n");
    assert_eq!(produced.status.code(), Some(0));
    let read = "consume orders --group billing --from-beginning --exit-at-end";
    assert_eq!(cluster.run(read).stdout, b"one\ntwo\nthree\n");

    let log = std::fs::read_to_string(directory.path().join("broker-1/log")).expect("a log");
    let (_, address) = log
        .split_once("metrics are at http://")
        .expect("the metrics address is logged");
    let (address, _) = address.split_once('/').expect("a path");
    let mut stream = std::net::TcpStream::connect(address).expect("it listens");
    stream
        .write_all(b"GET /metrics HTTP/1.1\r\n\r\n")
        .expect("asked");
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("a response");
    let value = |series: &str| -> f64 {
        let mut values = text.lines().filter_map(|it| it.strip_prefix(series));
        let value = values.next().unwrap_or_else(|| panic!("{series}: {text}"));
        value.trim().parse().expect("a number")
    };
    let topic_metric = |name: &str| {
        value(&format!(
            "kafka_server_brokertopicmetrics_{name}_total{{topic=\"orders\"}}"
        ))
    };
    assert!((topic_metric("messagesin") - 3.0).abs() < 0.1);
    assert!(topic_metric("bytesin") > 0.0 && topic_metric("bytesout") >= topic_metric("bytesin"));
    assert!(topic_metric("totalproducerequests") > 0.0 && topic_metric("totalfetchrequests") > 0.0);
    assert!(topic_metric("failedproducerequests") + topic_metric("failedfetchrequests") < 0.1);
    let partition_metric =
        |name: &str| value(&format!("{name}{{topic=\"orders\",partition=\"0\"}}"));
    assert!((partition_metric("kafka_log_log_size") - topic_metric("bytesin")).abs() < 0.1);
    assert!((partition_metric("kafka_cluster_partition_replicascount") - 1.0).abs() < 0.1);
    assert!((partition_metric("kafka_cluster_partition_atminisr") - 1.0).abs() < 0.1);
    assert!(partition_metric("kafka_cluster_partition_underminisr").abs() < 0.1);
    let clients = "kafka_server_socket_server_metrics_connection_count{listener=\"PLAINTEXT\"}";
    assert!(value(clients) >= 0.0);
    let time = "kafka_network_requestmetrics_totaltimems{request=\"Produce\",quantile=\"0.99\"}";
    assert!(value(time) > 0.0);
    let idle = value("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent ");
    assert!((0.0..=1.0).contains(&idle));
    let empty = value("kafka_coordinator_group_groupmetadatamanager_numgroupsempty ");
    assert!((empty - 1.0).abs() < 0.1, "{empty}");
}

#[test]
fn failed_dev_cluster_keeps_logs_until_next_start() {
    let temporary = tempfile::tempdir().expect("a directory");
    for _ in 0..2 {
        let mut command = highwater();
        command.args([
            "dev",
            "--brokers",
            "1",
            "--port",
            "0",
            "--override",
            "log.dirs=/dev/null/data",
        ]);
        let output = command
            .env("TMPDIR", temporary.path())
            .output()
            .expect("it runs");
        assert!(!output.status.success());
        let remaining = std::fs::read_dir(temporary.path())
            .expect("listed")
            .flatten();
        assert_eq!(
            remaining
                .filter(|it| it.path().join("broker-1/log").is_file())
                .count(),
            1
        );
    }
}

#[test]
fn dev_does_not_adopt_cluster_on_its_port() {
    let other = Node::start("", "listener.security.protocol.map=CLIENTS:PLAINTEXT");
    let (_, port) = other.address.split_once(':').expect("a port");
    let mut command = highwater();
    command.args(["dev", "--brokers", "1", "--no-console", "--port", port]);
    command.arg("--data").arg(other.path("dev"));
    let mut dev = ChildGuard::start(command.stdout(Stdio::piped()).stderr(Stdio::null()));
    let mut output = BufReader::new(dev.0.stdout.take().expect("piped")).lines();
    assert!(output.next().is_none());
    assert_eq!(dev.0.wait().expect("it exits").code(), Some(1));
}
