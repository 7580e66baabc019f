//! `cluster health`, `cluster describe` and `explain` against real nodes with faults.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use crate::nodes::{self, Node, free_port};
use crate::polling::retry;
use rustix::process::Signal;

fn spawn_node(settings: &str, data: &Path) -> Node {
    let dir = tempfile::tempdir().expect("a directory");
    let text = format!("{settings}\nlog.dirs={}\n", data.display());
    fs::write(dir.path().join("server.properties"), text).expect("written");
    Node::run_in(dir)
}

fn wait_until_ready(mut node: Node) -> Node {
    let line = node.wait_for("is ready for clients on PLAINTEXT://");
    let (_, address) = line.split_once("PLAINTEXT://").expect("an address");
    address.clone_into(&mut node.address);
    node
}

fn single_node(data: &Path) -> Node {
    let settings = "node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0";
    wait_until_ready(spawn_node(settings, data))
}

/// Returns the exit code and all output.
fn run(node: &Node, arguments: &str, input: &str) -> (i32, String) {
    let mut command = nodes::highwater();
    command.args(["-b", &node.address, "--request-timeout", "10"]);
    command.args(arguments.split(' ')).stdin(Stdio::piped());
    let piped = command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = piped.spawn().expect("a process");
    let mut stdin = child.stdin.take().expect("piped");
    stdin.write_all(input.as_bytes()).expect("written");
    drop(stdin);
    let output = child.wait_with_output().expect("it ends");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code().expect("an exit code"), text)
}

/// Repeats a command until its output contains `expected`.
fn run_until_output_contains(node: &Node, arguments: &str, expected: &str) -> (i32, String) {
    retry(|| match run(node, arguments, "") {
        result if result.1.contains(expected) => Ok(result),
        result => Err(format!("no \"{expected}\" in {result:?}")),
    })
}

/// Writes one record to each of three segments of `orders-0`, and shuts the node down cleanly.
fn write_three_segments(data: &Path) -> Vec<PathBuf> {
    let node = single_node(data);
    let create = "topic create orders --partitions 1 --config segment.bytes=1048576";
    assert_eq!(run(&node, create, "").0, 0);
    for _ in 0..3 {
        let (code, text) = run(&node, "produce orders", &"x".repeat(600_000));
        assert_eq!(code, 0, "{text}");
    }
    run_until_output_contains(&node, "cluster health", "is healthy");
    node.stop(Signal::TERM);
    let segment = |base| data.join(format!("orders-0/{base:020}.log"));
    (0..3).map(segment).collect()
}

#[test]
fn dead_controllers_are_reported() {
    let data = tempfile::tempdir().expect("a directory");
    let ports = [free_port(), free_port(), free_port()];
    let voters = (1..).zip(ports);
    let voters: Vec<String> = voters
        .map(|(id, it)| format!("{id}@127.0.0.1:{it}"))
        .collect();
    let start = |id: i32, role: &str, listener: &str| {
        let settings = format!(
            "node.id={id}\n\
             process.roles={role}\n\
             listeners={listener}\n\
             controller.listener.names=CONTROLLER\n\
             controller.quorum.voters={}",
            voters.join(",")
        );
        spawn_node(&settings, &data.path().join(id.to_string()))
    };
    let controller =
        |(id, port)| start(id, "controller", &format!("CONTROLLER://127.0.0.1:{port}"));
    let mut controllers: Vec<Node> = (1..).zip(ports).map(controller).collect();
    let broker = wait_until_ready(start(4, "broker", "PLAINTEXT://127.0.0.1:0"));
    run_until_output_contains(&broker, "cluster health", "is healthy");

    drop(controllers.pop());
    let (code, text) = run_until_output_contains(&broker, "cluster health", "silent: controller 3");
    assert_eq!(code, 1, "{text}");
    run_until_output_contains(
        &broker,
        "cluster health",
        "Controller failures tolerated: 0",
    );

    drop(controllers.pop());
    let (code, text) =
        run_until_output_contains(&broker, "cluster health", "no controller is active");
    assert_eq!(code, 1, "{text}");
    let (code, text) = run(&broker, "cluster describe", "");
    assert!(text.contains("there is no active controller"), "{text}");
    assert_eq!(code, 0, "{text}");

    controllers.extend([(2, ports[1]), (3, ports[2])].map(controller));
    let (code, text) = run_until_output_contains(&broker, "cluster health", "is healthy");
    assert!(text.contains("Controller failures tolerated: 1"), "{text}");
    assert_eq!(code, 0, "{text}");
}

#[test]
fn lost_segment_of_the_only_replica_is_reported() {
    let data = tempfile::tempdir().expect("a directory");
    fs::remove_file(&write_three_segments(data.path())[1]).expect("removed");
    let node = single_node(data.path());
    let (code, text) = run(&node, "cluster health", "");
    let finding = "corrupt: orders-0 on broker 1; offsets 1 to 1 are corrupt or missing";
    assert!(text.contains(finding), "{text}");
    assert_eq!(code, 1, "{text}");
    let (_, text) = run(&node, "cluster describe", "");
    assert!(
        text.contains(finding) && !text.contains("healthy"),
        "{text}"
    );
    let (_, text) = run(&node, "explain orders-0", "");
    assert!(text.starts_with("orders-0: corrupt"), "{text}");
}

#[test]
fn leader_that_rejects_writes_is_reported() {
    let data = tempfile::tempdir().expect("a directory");
    let active = &write_three_segments(data.path())[2];
    let mut bytes = fs::read(active).expect("read");
    // Corrupt the magic byte. After a clean shutdown, only the first append detects this.
    bytes[16] = 0x7f;
    fs::write(active, bytes).expect("written");
    let node = single_node(data.path());
    let (produced, error) = run(&node, "produce orders", "y");
    assert_ne!(produced, 0, "{error}");
    let (code, text) = run(&node, "cluster health", "");
    assert!(
        text.contains("rejects writes: orders-0 on broker 1"),
        "{text}"
    );
    assert_eq!(code, 1, "{text}");
}

#[test]
fn declared_restore_is_reported_until_it_is_accepted() {
    let (data, files) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let file = files.path().join("server.properties");
    fs::write(
        &file,
        format!("node.id=1\nlog.dirs={}\n", data.path().display()),
    )
    .unwrap();
    let declare = |options: &[&str]| {
        let mut command = nodes::highwater();
        let output = command
            .args(["cluster", "declare-restore"])
            .args(options)
            .arg(&file)
            .output();
        output.expect("it runs").status.success()
    };
    assert!(!declare(&[]), "nothing was restored");
    assert!(declare(&["--allow-empty"]));
    fs::remove_dir_all(data.path()).unwrap();
    assert!(!declare(&["--allow-empty"]), "the directory is missing");
    write_three_segments(data.path());
    let nested = data.path().join("backup");
    fs::create_dir(&nested).unwrap();
    fs::copy(
        data.path().join("meta.properties"),
        nested.join("meta.properties"),
    )
    .unwrap();
    assert!(!declare(&[]), "the backup is nested");
    let broker = fs::read_to_string(&file).unwrap();
    let controller = "process.roles=controller\ncontroller.listener.names=CONTROLLER\n\
                      listeners=CONTROLLER://127.0.0.1:9093\n\
                      controller.quorum.voters=1@127.0.0.1:9093\n";
    fs::write(&file, format!("{broker}{controller}")).unwrap();
    assert!(!declare(&[]), "a controller's backup is nested");
    fs::remove_dir_all(nested).unwrap();
    assert!(declare(&[]), "a controller needs no declaration");
    fs::write(&file, broker).unwrap();
    let older_marker = data.path().join("orders-0/active.0.1.deleted");
    fs::write(&older_marker, "").unwrap();
    assert!(!declare(&[]), "the backup was copied over newer files");
    let mut rejoin = nodes::highwater();
    let rejoined = rejoin.args(["storage", "rejoin", "-c"]).arg(&file).output();
    assert!(String::from_utf8_lossy(&rejoined.unwrap().stderr).contains("copied over"));
    fs::remove_file(older_marker).unwrap();
    assert!(declare(&[]));

    let node = single_node(data.path());
    assert!(!declare(&[]), "the node is running");
    let (code, text) = run_until_output_contains(&node, "cluster health", "rolled back");
    assert!(
        code == 1 && text.contains("ACLs and users may be back"),
        "{text}"
    );
    let (_, text) = run(&node, "cluster accept-history", "");
    assert!(text.contains("accepted the rollback of"), "{text}");
    run_until_output_contains(&node, "cluster health", "is healthy");
    assert_eq!(run(&node, "produce orders", "x").0, 0);
    assert_eq!(run(&node, "cluster take-store", "").0, 0);
    run_until_output_contains(
        &node,
        "config describe brokers",
        "highwater.remote.takeover",
    );
}

#[test]
fn rollback_is_not_accepted_while_partitions_wait_for_broker() {
    let (data, port) = (tempfile::tempdir().unwrap(), free_port());
    let common = format!(
        "controller.listener.names=C\ncontroller.quorum.voters=1@127.0.0.1:{port}\n\
         listeners=PLAINTEXT://127.0.0.1:0"
    );
    let first =
        format!("node.id=1\nprocess.roles=broker,controller\n{common},C://127.0.0.1:{port}");
    let first = wait_until_ready(spawn_node(&first, &data.path().join("1")));
    let empty = [data.path().join("2")];
    fs::create_dir(&empty[0]).unwrap();
    node::declare_restore(
        &environment_os::OsDisk,
        &empty,
        node::RestoredMetadata::SameOrigin,
        types::Timestamp(1),
    )
    .unwrap();
    let settings = format!("node.id=2\nprocess.roles=broker\n{common}");
    let second = wait_until_ready(spawn_node(&settings, &empty[0]));
    assert_eq!(
        run(
            &second,
            "topic create orders --partitions 2 --replication-factor 1",
            ""
        )
        .0,
        0
    );
    second.stop(Signal::TERM);
    run_until_output_contains(&first, "cluster describe", "fenced");
    let assert_rejected = || {
        let (code, text) = run(&first, "cluster accept-history", "");
        assert!(
            code != 0 && text.contains("offline partitions: 2"),
            "{text}"
        );
    };
    assert_rejected();
    let (code, text) = run(
        &first,
        "cluster elect-leaders --all --type unclean --loss-max 0",
        "",
    );
    assert!(
        code != 0 && text.contains("ELIGIBLE_LEADERS_NOT_AVAILABLE"),
        "{text}"
    );

    // The broker returns, but its directory is offline.
    fs::remove_dir_all(&empty[0]).unwrap();
    fs::write(&empty[0], "").unwrap();
    let directories = format!("{0},{0}-new", empty[0].display());
    let _second = wait_until_ready(spawn_node(&settings, directories.as_ref()));
    run_until_output_contains(&first, "cluster health", "offline: log directory");
    assert_rejected();
    let (_, text) = run(&first, "cluster accept-history --accept-loss", "");
    assert!(text.contains("accepted the rollback"), "{text}");
}

#[test]
fn strays_are_listed_with_settings_from_environment() {
    let data = tempfile::tempdir().unwrap();
    std::fs::create_dir(data.path().join(format!("orders-0.{:032x}-stray", 7))).unwrap();
    let output = nodes::highwater()
        .args(["storage", "strays", "list", "--from-environment", "-c"])
        .arg(data.path().join("absent.properties"))
        .env("KAFKA_NODE_ID", "1")
        .env("KAFKA_LOG_DIRS", data.path())
        .output()
        .unwrap();
    assert!(
        String::from_utf8_lossy(&output.stdout).contains("orders-0"),
        "{output:?}"
    );
}

#[test]
fn restore_is_declared_with_settings_from_environment() {
    let data = tempfile::tempdir().unwrap();
    let output = nodes::highwater()
        .args([
            "cluster",
            "declare-restore",
            "--allow-empty",
            "--from-environment",
        ])
        .arg(data.path().join("absent.properties"))
        .env("KAFKA_NODE_ID", "1")
        .env("KAFKA_LOG_DIRS", data.path())
        .output();
    assert!(
        data.path().join(".highwater-history").exists(),
        "{output:?}"
    );
}

#[test]
fn missing_partition_directory_is_reported_until_it_is_accepted() {
    let data = tempfile::tempdir().unwrap();
    write_three_segments(data.path());
    fs::remove_dir_all(data.path().join("orders-0")).unwrap();
    single_node(data.path()).stop(Signal::TERM);
    let node = single_node(data.path());
    run_until_output_contains(&node, "cluster health", "missing files: orders-0");
    run_until_output_contains(&node, "explain orders-0", "cluster accept-logs");
    assert_eq!(run(&node, "cluster accept-logs", "").0, 0);
    let (_, text) =
        run_until_output_contains(&node, "config describe brokers", "highwater.logs.accepted");
    assert!(!text.contains("highwater.gaps.accepted"), "{text}");
    assert_eq!(run(&node, "cluster accept-logs --accept-loss", "").0, 0);
    run_until_output_contains(&node, "config describe brokers", "highwater.gaps.accepted");
    node.stop(Signal::TERM);
    let node = single_node(data.path());
    let (_, text) = run_until_output_contains(&node, "cluster health", "is healthy");
    assert!(!text.contains("missing files"), "{text}");
}

#[test]
fn quorum_is_inspected_with_settings_from_environment() {
    let data = tempfile::tempdir().unwrap();
    single_node(data.path()).stop(Signal::TERM);
    let output = nodes::highwater()
        .args([
            "cluster",
            "recover-quorum",
            "--dry-run",
            "--from-environment",
        ])
        .arg(data.path().join("absent.properties"))
        .env("KAFKA_NODE_ID", "1")
        .env("KAFKA_LOG_DIRS", data.path())
        .output()
        .unwrap();
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("majority"),
        "{output:?}"
    );
}

#[test]
fn log_of_unknown_topic_is_reported_until_it_is_removed() {
    let (data, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    single_node(data.path()).stop(Signal::TERM);
    write_three_segments(other.path());
    let log = data.path().join("orders-1");
    fs::rename(other.path().join("orders-0"), &log).unwrap();
    let node = single_node(data.path());
    assert_eq!(run(&node, "topic create orders --partitions 1", "").0, 0);
    let (code, text) = run_until_output_contains(&node, "cluster health", "is healthy");
    assert!(code == 0 && text.contains(log.to_str().unwrap()), "{text}");
    let strays = |command| {
        nodes::highwater()
            .args(["storage", "strays", command])
            .arg(&log)
            .output()
            .unwrap()
    };
    assert!(!strays("read").stdout.is_empty());
    assert_eq!(strays("delete").status.code(), Some(2));
    fs::remove_dir_all(&log).unwrap();
    assert!(!run(&node, "cluster health", "").1.contains("unknown topic"));
}

#[test]
fn log_of_unknown_topic_is_reported_if_another_disk_has_its_name() {
    let [first, second, other] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    write_three_segments(other.path());
    let settings = format!(
        "node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\ncordoned.log.dirs={}",
        second.path().display()
    );
    let both = format!("{},{}", first.path().display(), second.path().display());
    let start = || wait_until_ready(spawn_node(&settings, both.as_ref()));
    start().stop(Signal::TERM);
    let log = second.path().join("orders-0");
    fs::rename(other.path().join("orders-0"), &log).unwrap();
    for command in ["topic create orders --partitions 1", "topic list"] {
        let node = start();
        assert_eq!(run(&node, command, "").0, 0);
        assert_eq!(run(&node, "produce orders", "x").0, 0);
        let (_, text) = run_until_output_contains(&node, "cluster health", "is healthy");
        assert!(text.contains(log.to_str().unwrap()), "{text}");
        node.stop(Signal::TERM);
    }
}
