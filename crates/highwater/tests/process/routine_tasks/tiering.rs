//! The commands that show and restore tiered topics.

use std::time::{Duration, Instant};

use super::*;

const RECORDS: usize = 300;

/// Repeats a JSON command until `is_done` accepts its output.
#[track_caller]
fn poll_json(node: &Node, arguments: &str, is_done: impl Fn(&Value) -> bool) -> Value {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let mut command = command(node, BINARY);
        let (_, text) = execute(command.args(arguments.split(' ')).args(["-o", "json"]), "");
        match serde_json::from_str(&text) {
            Ok(value) if is_done(&value) => return value,
            _ => assert!(Instant::now() < deadline, "{arguments}: {text}"),
        }
    }
}

/// Starts a node whose topic `orders` has two partitions. The first has [`RECORDS`] records, of
/// which only the last is not in the store.
fn node_with_tiered_orders(store: &tempfile::TempDir) -> Node {
    let node = start_node_with(&format!(
        "remote.log.storage.system.enable=true\nhighwater.remote.url=file://{}\n\
         remote.log.manager.task.interval.ms=50\nlog.retention.check.interval.ms=50\n\
         log.initial.task.delay.ms=0\nrlmm.config.remote.log.metadata.topic.num.partitions=2\n\
         rlmm.config.remote.log.metadata.topic.replication.factor=1\n",
        store.path().display()
    ));
    check(&node, "topic restore orders", 3, "no remote segments");
    let create = "topic create orders -p 2 -c remote.storage.enable=true -c segment.ms=1 \
                  -c local.retention.bytes=1000";
    check(&node, create, 0, "created");
    for count in [100, RECORDS - 101, 1] {
        let mut produce = command(&node, BINARY);
        produce.args(["produce", "orders", "-p", "0"]);
        assert_outcome(execute(&mut produce, &"record\n".repeat(count)), 0, "");
    }
    poll_json(&node, "explain orders-0", |it| {
        let storage = &it["storage"];
        storage["remote_end_offset"] == RECORDS - 1 && storage["local_start_offset"] != 0
    });
    node
}

#[test]
fn deleted_topic_is_restored_up_to_last_upload() {
    let store = tempfile::tempdir().expect("a directory");
    let node = node_with_tiered_orders(&store);
    check(&node, "topic describe orders", 0, "UPLOAD LAG");
    check(&node, "explain orders-0", 0, "offsets 0 to 298");
    let described = json(&node, "topic describe orders");
    let remote_bytes = &described[0]["partitions"][0]["storage"]["remote_bytes"];
    check(&node, "topic restore orders", 3, "already exists");
    check(&node, "topic restore orders --as copy", 3, "no deleted");

    let trim = "topic delete-records __remote_log_metadata --all --yes";
    check(&node, trim, 3, "would make remote segments unreadable");

    check(&node, "topic delete orders --yes", 0, "deleted");
    let plan = poll_json(&node, "topic restore orders --dry-run", |it| {
        it["partitions"].as_array().map(Vec::len) == Some(2)
    });
    assert_eq!(&plan["partitions"][0]["bytes"], remote_bytes);
    check(&node, "topic describe orders", 3, "no such topic");

    check(&node, "topic restore orders --as copy", 0, "0 to 298");
    let records = check(&node, "consume copy --from-beginning --exit-at-end", 0, "");
    assert_eq!(records.matches("record\n").count(), RECORDS - 1);
    let settings = check(&node, "topic config copy", 0, "retention.ms");
    assert!(!settings.contains("restore.from"), "{settings}");

    // This topic is what an interrupted command leaves behind.
    let id = plan["source"]["id"].as_str().expect("an ID");
    let create = format!(
        "topic create orders -p 2 -c remote.storage.enable=true -c \
         highwater.remote.restore.from=orders:{id}:9"
    );
    check(&node, &create, 0, "created");
    let arguments = ["topic", "restore", "orders", "-o", "json"];
    let output = command(&node, BINARY).args(arguments).output();
    let resumed: Value = serde_json::from_slice(&output.expect("it runs").stdout).expect("JSON");
    assert_eq!(resumed["resumed"], true);
    assert_eq!(resumed["partitions"], plan["partitions"]);
}

#[test]
fn missing_object_is_a_health_finding() {
    let store = tempfile::tempdir().expect("a directory");
    let node = node_with_tiered_orders(&store);
    check(&node, "cluster health", 0, "is healthy");
    for entry in fs::read_dir(store.path()).expect("readable") {
        let entry = entry.expect("readable");
        // Without the claims, it would be another store.
        if entry.file_name() != ".highwater" {
            fs::remove_dir_all(entry.path()).expect("removed");
        }
    }
    let mut consume = command(&node, BINARY);
    consume.args(["consume", "orders", "--from-beginning", "--exit-at-end"]);
    let mut consumer = consume.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    poll_json(&node, "cluster health", |it| {
        it["findings"].to_string().contains("orders-0 on broker 1")
    });
    let consumer = consumer.as_mut().expect("a process");
    let _ = consumer.kill();
    consumer.wait().expect("it ends");
    check(&node, "explain orders-0", 0, "Restore the object");
}
