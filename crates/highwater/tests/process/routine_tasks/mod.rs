//! Sizes, deleting records, confirmations and connection variables, against real nodes.

mod directory_moves;
mod live_settings;
mod tiering;

use std::fs;
use std::io::Write as _;
use std::process::{Command, Stdio};

use crate::nodes::Node;
use crate::polling::wait_for_logs;
use serde_json::Value;

const BINARY: &str = env!("CARGO_BIN_EXE_highwater");

fn start_node() -> Node {
    start_node_with("")
}

fn start_node_with(overrides: &str) -> Node {
    let dir = tempfile::tempdir().expect("a directory");
    let data = dir.path().join("data");
    let settings = format!(
        "node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}\n\
         offsets.topic.num.partitions=1\noffsets.topic.replication.factor=1\n{overrides}",
        data.display()
    );
    fs::write(dir.path().join("server.properties"), settings).expect("written");
    let mut node = Node::run_in(dir);
    let line = node.wait_for("is ready for clients on PLAINTEXT://");
    let (_, address) = line.split_once("PLAINTEXT://").expect("an address");
    let address = address.split(',').next().expect("an address");
    address.clone_into(&mut node.address);
    node
}

fn command(node: &Node, program: &str) -> Command {
    let mut command = Command::new(program);
    command.env("HIGHWATER_BOOTSTRAP_SERVER", &node.address);
    command.env("HIGHWATER_COMMAND_CONFIG", "");
    command
}

/// Returns the exit code and all output.
fn execute(command: &mut Command, input: &str) -> (i32, String) {
    let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = piped.stderr(Stdio::piped()).spawn().expect("a process");
    let mut stdin = child.stdin.take().expect("piped");
    stdin.write_all(input.as_bytes()).expect("written");
    drop(stdin);
    let output = child.wait_with_output().expect("it ends");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code().expect("an exit code"), text)
}

#[track_caller]
fn assert_outcome((code, text): (i32, String), expected_code: i32, expected: &str) -> String {
    assert!(
        code == expected_code && text.contains(expected),
        "{code}: {text}"
    );
    text
}

#[track_caller]
fn check(node: &Node, arguments: &str, code: i32, expected: &str) -> String {
    let outcome = execute(command(node, BINARY).args(arguments.split(' ')), "");
    assert_outcome(outcome, code, expected)
}

fn json(node: &Node, arguments: &str) -> Value {
    serde_json::from_str(&check(node, &format!("{arguments} -o json"), 0, "")).expect("JSON")
}

/// Starts a node whose topic `orders` has two partitions, with ten records in the first.
fn node_with_orders() -> Node {
    let node = start_node();
    check(&node, "topic create orders -p 2", 0, "created");
    wait_for_logs(command(&node, BINARY), "orders");
    let mut produce = command(&node, BINARY);
    produce.args(["produce", "orders", "-p", "0"]);
    assert_outcome(execute(&mut produce, &"record\n".repeat(10)), 0, "");
    node
}

#[test]
fn sizes_match_segment_files() {
    let node = node_with_orders();
    let segment = fs::metadata(node.path("data/orders-0/00000000000000000000.log"));
    let bytes = segment.expect("a segment").len();
    assert_eq!(
        json(&node, "topic sizes")["topics"][0]["on_disk_bytes"],
        bytes
    );
    let partitions = &json(&node, "topic sizes orders --partitions")["partitions"];
    assert_eq!(partitions[0]["size_bytes"], bytes);
    assert_eq!(partitions[1]["size_bytes"], 0);
    let directory = &json(&node, "cluster sizes")["directories"][0];
    assert_eq!(directory["size_bytes"], bytes);
    assert!(directory["capacity_bytes"].as_u64() > Some(bytes));
    assert_eq!(
        json(&node, "cluster sizes --broker 1")["replicas"][0]["role"],
        "leader"
    );
    check(&node, "cluster sizes --broker 9", 3, "not registered");
    check(&node, "topic sizes missing", 3, "no such topic");
}

#[test]
fn delete_records_removes_only_requested_range() {
    let node = node_with_orders();
    let delete = |options: &str, code, expected| {
        check(
            &node,
            &format!("topic delete-records {options}"),
            code,
            expected,
        );
    };
    delete("orders --before 4", 2, "its own offsets");
    delete("orders -p 0 --before 11", 3, "out of range");
    delete("orders --before @1769850000000000", 2, "in the future");
    delete("orders --before -7", 2, "without a unit");
    delete("orders --all --dry-run", 0, "would delete 10 records");
    delete("orders --before -1h", 0, "no records to delete");
    delete("orders -p 0 --before 4", 0, "deleted 4 records");
    delete("orders -p 0 --before 3", 0, "no records to delete");
    assert_eq!(
        check(&node, "consume orders --until latest", 0, "")
            .matches("record\n")
            .count(),
        6
    );
    delete("orders --all", 0, "deleted 6 records");
    check(&node, "topic create table -c cleanup.policy=compact", 0, "");
    delete("table --all --dry-run", 3, "cleanup.policy=compact");
}

#[test]
fn dry_run_changes_nothing_and_scripts_are_not_asked() {
    let node = node_with_orders();
    check(
        &node,
        "group reset-offsets billing --topic orders --to latest",
        0,
        "",
    );
    check(
        &node,
        "group delete billing --dry-run",
        0,
        "2 partitions of orders",
    );
    check(
        &node,
        "topic delete orders --dry-run",
        0,
        "2 partitions with 10 records",
    );
    check(&node, "topic delete missing --dry-run", 3, "no such topic");
    assert_eq!(
        check(&node, "group delete billing", 0, ""),
        "deleted billing\n"
    );
    assert_eq!(
        check(&node, "topic delete orders", 0, ""),
        "deleted orders\n"
    );
}

#[test]
fn dry_runs_do_not_create_internal_topics() {
    let node = node_with_orders();
    check(
        &node,
        "group delete billing --dry-run",
        3,
        "GROUP_ID_NOT_FOUND",
    );
    let reset = "group reset-offsets billing --topic orders --to latest --dry-run";
    check(&node, reset, 0, "would be created");
    let abort = "transaction abort payments --dry-run";
    check(&node, abort, 3, "TRANSACTIONAL_ID_NOT_FOUND");
    for topic in ["__consumer_offsets", "__transaction_state"] {
        check(
            &node,
            &format!("topic describe {topic}"),
            3,
            "no such topic",
        );
    }
}

#[test]
fn flags_override_variables_and_errors_name_variable() {
    let node = start_node();
    let list = |variable, value, flags: &[&str]| {
        let mut command = command(&node, BINARY);
        execute(
            command
                .env(variable, value)
                .args(["topic", "list"])
                .args(flags),
            "",
        )
    };
    let (address, file) = ("HIGHWATER_BOOTSTRAP_SERVER", "HIGHWATER_COMMAND_CONFIG");
    assert_outcome(list(address, "no-port", &[]), 1, address);
    assert_outcome(list(address, "no-port", &["-b", &node.address]), 0, "NAME");
    assert_outcome(list(file, "missing.properties", &[]), 2, file);
    let empty = node.path("empty.properties");
    fs::write(&empty, "").expect("written");
    let flag = ["--command-config", empty.to_str().expect("UTF-8")];
    assert_outcome(list(file, "missing.properties", &flag), 0, "NAME");
}

/// Types `line` and then `input` into an interactive shell on a terminal.
fn type_in_shell(node: &Node, line: &str, input: &str) -> (i32, String) {
    let mut script = command(node, "script");
    script.args(["-qec", "exec sh -i", "/dev/null"]);
    execute(&mut script, &format!("{line}; exit $?\n{input}"))
}

#[test]
#[ignore = "needs script from util-linux"]
fn script_started_from_terminal_is_not_asked() {
    let node = start_node();
    let delete = format!("'{BINARY}' topic delete orders");
    for line in [
        format!("sh -c \"{delete} && true\""),
        format!("sh -mc \"{delete} && true\""),
        format!("timeout 60 {delete}"),
        format!("{delete} -o json > /dev/null"),
        // The command leads its session, as it does under `ssh -t`.
        format!("exec {delete}"),
    ] {
        check(&node, "topic create orders -p 1", 0, "created");
        let (code, text) = type_in_shell(&node, &line, "n\n");
        assert!(code == 0 && !text.contains("[y/N]"), "{line}: {text}");
    }
}

#[test]
#[ignore = "needs script from util-linux"]
fn terminal_user_must_confirm() {
    let node = node_with_orders();
    let answer = |arguments: &str, input, code, expected| {
        let outcome = type_in_shell(&node, &format!("'{BINARY}' {arguments}"), input);
        assert_outcome(outcome, code, expected);
    };
    answer(
        "topic delete orders",
        "\n",
        1,
        "2 partitions with 10 records",
    );
    answer(
        "topic delete-records orders --all",
        "n\n",
        1,
        "Delete 10 records",
    );
    answer(
        "group reset-offsets billing --topic orders --to latest",
        "y\n",
        0,
        "starts at 10",
    );
    answer("group delete billing", "n\n", 1, "nothing was changed");
    answer(
        "topic delete __consumer_offsets",
        "y\n",
        1,
        "Type __consumer_offsets",
    );
    answer(
        "topic delete-records orders --all --yes",
        "",
        0,
        "deleted 10 records",
    );
    answer("topic delete orders", "y\n", 0, "deleted orders");
    answer(
        "topic delete __consumer_offsets",
        "__consumer_offsets\n",
        0,
        "deleted __",
    );
}
