//! Moves between the log directories of a real node.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::Stdio;

use super::{BINARY, assert_outcome, check, command, execute, start_node_with};

#[test]
fn directory_is_emptied_although_broker_is_killed_during_move() {
    let data = tempfile::tempdir().expect("a directory");
    let path = |name: &str| data.path().join(name).display().to_string();
    let (first, second) = (path("first"), path("second"));
    let start = |setting: &str| start_node_with(&format!("log.dirs={first},{second}\n{setting}"));
    let is_in_first = || Path::new(&first).join("orders-0").exists();
    let mut node = start("replica.alter.log.dirs.io.max.bytes.per.second=1");
    check(&node, "topic create orders --partitions 1", 0, "");
    let records: String = (0..1000).map(|number| format!("{number}\n")).collect();
    let produced = execute(command(&node, BINARY).args(["produce", "orders"]), &records);
    assert_outcome(produced, 0, "");
    let unknown = "cluster move-replicas --broker 1 orders --to /unknown";
    check(&node, unknown, 3, &second);
    let empty_first = format!("cluster move-replicas --broker 1 --from {first}");
    check(&node, &format!("{empty_first} --dry-run"), 0, &second);
    check(&node, &empty_first, 0, &second);
    node.kill();
    assert!(is_in_first());

    let node = start("");
    check(&node, &format!("{empty_first} --wait"), 0, "");
    check(&node, &empty_first, 0, "nothing to move");
    assert!(!is_in_first());
    let consume = "consume orders --from-beginning --max 1000";
    check(&node, consume, 0, &records);

    let plan = serde_json::json!({"partitions": [
        {"topic": "orders", "partition": 0, "replicas": [1], "log_dirs": [first]},
    ]});
    fs::write(path("plan.json"), plan.to_string()).expect("written");
    let reassign = format!("topic reassign --plan {} --wait", path("plan.json"));
    check(&node, &reassign, 0, "moved 1 replica");
    assert!(is_in_first());
    check(&node, consume, 0, &records);
}

#[test]
fn directory_with_incoming_move_or_replica_is_not_reported_as_empty() {
    let data = tempfile::tempdir().expect("a directory");
    let path = |name: &str| data.path().join(name).display().to_string();
    let (first, second) = (path("first"), path("second"));
    let node = start_node_with(&format!(
        "log.dirs={first},{second}\nreplica.alter.log.dirs.io.max.bytes.per.second=1"
    ));
    check(&node, "topic create orders --partitions 1", 0, "");
    let records = "record\n".repeat(1000);
    let produced = execute(command(&node, BINARY).args(["produce", "orders"]), &records);
    assert_outcome(produced, 0, "");
    let move_replicas = |options: String, code, expected| {
        let arguments = format!("cluster move-replicas --broker 1 {options}");
        check(&node, &arguments, code, expected);
    };
    move_replicas(format!("orders --to {second}"), 0, "orders");
    move_replicas(format!("--from {second} --wait"), 3, "being moved into");
    let cancel = format!("--from {first} --to {first} --wait");
    move_replicas(cancel, 1, "still holds orders-0");
    move_replicas(format!("--from {second} --wait"), 0, "nothing to move");
}

#[test]
fn emptying_the_metadata_log_directory_warns() {
    let data = tempfile::tempdir().expect("a directory");
    let path = |name: &str| data.path().join(name).display().to_string();
    let (first, second) = (path("first"), path("second"));
    let explicit = format!("metadata.log.dir={second}");
    for (setting, metadata_directory) in [(&*explicit, &second), ("", &first)] {
        let node = start_node_with(&format!("log.dirs={first},{second}\n{setting}"));
        for from in [&first, &second] {
            let arguments = format!("cluster move-replicas --broker 1 --from {from}");
            let output = check(&node, &arguments, 0, "nothing to move");
            let warns = output.contains("__cluster_metadata-0");
            assert_eq!(warns, from == metadata_directory, "{output}");
        }
        drop(node);
        fs::remove_dir_all(data.path()).expect("removed");
    }
}

#[test]
fn wait_reports_unreachable_broker() {
    let data = tempfile::tempdir().expect("a directory");
    let path = |name: &str| data.path().join(name).display().to_string();
    let (first, second) = (path("first"), path("second"));
    let mut node = start_node_with(&format!(
        "log.dirs={first},{second}\nreplica.alter.log.dirs.io.max.bytes.per.second=1"
    ));
    check(&node, "topic create orders --partitions 1", 0, "");
    let records = "record\n".repeat(1000);
    let produced = execute(command(&node, BINARY).args(["produce", "orders"]), &records);
    assert_outcome(produced, 0, "");
    let mut waiting = command(&node, BINARY)
        .args("cluster move-replicas --broker 1 orders --wait".split(' '))
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .expect("a process");
    let stderr = BufReader::new(waiting.stderr.take().expect("piped"));
    let mut lines = stderr.lines().map_while(Result::ok);
    let progress = lines.next();
    node.kill();
    let is_reported = lines
        .take(3)
        .any(|it| it.contains("broker 1 is unreachable"));
    waiting.kill().expect("killed");
    waiting.wait().expect("it ends");
    assert!(is_reported, "after {progress:?}");
}

#[test]
fn emptied_directory_is_reported_with_the_logs_of_unknown_topics() {
    let data = tempfile::tempdir().expect("a directory");
    let path = |name: &str| data.path().join(name).display().to_string();
    let (first, second) = (path("first"), path("second"));
    let start = || start_node_with(&format!("log.dirs={first},{second}"));
    let mut node = start();
    check(&node, "topic create orders --partitions 1", 0, "");
    assert_outcome(
        execute(command(&node, BINARY).args(["produce", "orders"]), "a\n"),
        0,
        "",
    );
    node.kill();
    let (log, unknown) = (
        Path::new(&first).join("orders-0"),
        Path::new(&second).join("newer-0"),
    );
    fs::create_dir(&unknown).expect("created");
    let segment = "00000000000000000000.log";
    fs::copy(log.join(segment), unknown.join(segment)).expect("copied");
    let metadata = "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAABw\n";
    fs::write(unknown.join("partition.metadata"), metadata).expect("written");

    let empty_second = format!("cluster move-replicas --broker 1 --from {second} --wait");
    check(&start(), &empty_second, 0, &unknown.display().to_string());
}
