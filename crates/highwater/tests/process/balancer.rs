//! `cluster balance`, `cluster drain` and `topic reassign` against real nodes.

use std::fs;

use crate::nodes::{self, Node, free_port};
use crate::polling::retry;
use records::BatchBuilder;
use rustix::process::Signal;
use serde_json::Value;
use types::{Offset, Timestamp};

/// Starts a broker. Broker 1 is also the only controller.
fn start_broker(id: i32, controller_port: u16) -> Node {
    let dir = tempfile::tempdir().expect("a directory");
    let controller = format!("127.0.0.1:{controller_port}");
    let (roles, controller_listener) = match id {
        1 => ("broker,controller", format!(",CONTROLLER://{controller}")),
        _ => ("broker", String::new()),
    };
    let settings = format!(
        "node.id={id}\n\
         process.roles={roles}\n\
         listeners=PLAINTEXT://127.0.0.1:0{controller_listener}\n\
         controller.listener.names=CONTROLLER\n\
         controller.quorum.voters=1@{controller}\n\
         log.dirs={}\n",
        dir.path().join("data").display()
    );
    fs::write(dir.path().join("server.properties"), settings).expect("written");
    let mut node = Node::run_in(dir);
    let line = node.wait_for("is ready for clients on PLAINTEXT://");
    let (_, address) = line.split_once("PLAINTEXT://").expect("an address");
    address.clone_into(&mut node.address);
    node
}

/// Runs a command, and returns its output if it exits with `code` and prints `expected`.
fn try_run(node: &Node, arguments: &str, code: i32, expected: &str) -> Result<String, String> {
    let mut command = nodes::highwater();
    command.args(["-b", &node.address]);
    let output = command.args(arguments.split(' ')).output();
    let output = output.expect("it runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    if output.status.code() == Some(code) && text.contains(expected) {
        return Ok(text);
    }
    Err(format!(
        "expected exit code {code} and \"{expected}\", but got: {text}"
    ))
}

fn run(node: &Node, arguments: &str, code: i32, expected: &str) -> String {
    try_run(node, arguments, code, expected).expect(arguments)
}

/// Waits until the brokers have these numbers of replicas and leaders, ordered by ID.
fn await_loads(node: &Node, expected: &[(u64, u64)]) {
    retry(|| {
        let text = run(node, "cluster describe -o json", 0, "");
        let cluster: Value = serde_json::from_str(&text).expect("JSON");
        let brokers = cluster["brokers"].as_array().expect("brokers").iter();
        let load = |it: &Value| Some((it["replicas"].as_u64()?, it["leads"].as_u64()?));
        let loads: Vec<(u64, u64)> = brokers.filter_map(load).collect();
        if loads == expected {
            return Ok(());
        }
        Err(format!("expected {expected:?}, but got {loads:?}"))
    });
}

#[test]
fn added_broker_is_filled_drained_and_unregistered() {
    let port = free_port();
    let first = start_broker(1, port);
    let _second = start_broker(2, port);
    run(&first, "topic create orders -p 6 -r 2", 0, "orders");
    await_loads(&first, &[(6, 3), (6, 3)]);
    run(&first, "cluster drain 2", 3, "cannot drain broker 2");
    run(&first, "cluster drain 9", 3, "broker 9 is not registered");

    let third = start_broker(3, port);
    await_loads(&first, &[(6, 3), (6, 3), (0, 0)]);
    run(&first, "cluster balance --dry-run", 0, "0 -> 4");
    run(&first, "cluster balance --wait", 0, "cluster is balanced");
    await_loads(&first, &[(4, 2), (4, 2), (4, 2)]);
    run(&first, "cluster balance", 0, "nothing to balance");
    run(&first, "cluster unregister 3", 3, "cluster drain 3");

    let set_mode = "config set brokers highwater.balancer.mode";
    run(&first, &format!("{set_mode}=off"), 0, "changed");
    run(&first, "cluster drain 3", 3, "the balancer is off");
    run(&first, &format!("{set_mode}=advise"), 0, "changed");

    run(&first, "cluster drain 3 --wait", 0, "cluster unregister 3");
    run(&first, "cluster balance --status", 0, "broker 3 is empty");
    run(&first, "cluster describe", 0, "broker 3 is draining");
    third.stop(Signal::TERM);
    retry(|| try_run(&first, "cluster unregister 3", 0, "unregistered"));

    run(&first, "topic delete orders", 0, "orders");
    await_loads(&first, &[(0, 0), (0, 0)]);
    run(
        &first,
        "cluster balance --repair-now",
        0,
        "nothing to repair",
    );
    run(&first, "cluster drain 1 --wait", 0, "controller voter");
}

#[test]
fn repair_request_replaces_replicas_of_stopped_broker() {
    let port = free_port();
    let first = start_broker(1, port);
    let second = start_broker(2, port);
    run(&first, "topic create orders -p 2 -r 2", 0, "orders");
    let _third = start_broker(3, port);
    await_loads(&first, &[(2, 1), (2, 1), (0, 0)]);
    second.stop(Signal::TERM);
    let dry_run = "cluster balance --dry-run";
    retry(|| try_run(&first, dry_run, 0, "or replace its replicas with"));
    run(
        &first,
        "cluster balance --repair-now --wait",
        0,
        "all lost replicas are replaced",
    );
}

#[test]
fn reassignment_over_brokers_spreads_and_elects_leaders() {
    let port = free_port();
    let first = start_broker(1, port);
    run(&first, "topic create orders -p 4 -r 1", 0, "orders");
    let _second = start_broker(2, port);
    await_loads(&first, &[(4, 4), (0, 0)]);
    let reassign = "topic reassign orders --brokers 1,2 --replication-factor 2 --wait";
    run(&first, reassign, 0, "moved 4 partitions");
    await_loads(&first, &[(4, 2), (4, 2)]);
}

#[test]
fn drain_warns_of_records_that_do_not_move() {
    let port = free_port();
    let first = start_broker(1, port);
    let mut second = start_broker(2, port);
    second.kill();
    let unknown = second.path("data/newer-0");
    fs::create_dir(&unknown).expect("created");
    let mut batch = BatchBuilder::new(Offset::ZERO);
    batch.append(Timestamp(0), None, Some(b"value"), &[]);
    fs::write(unknown.join("00000000000000000000.log"), batch.build()).expect("written");
    let metadata = "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAABw\n";
    fs::write(unknown.join("partition.metadata"), metadata).expect("written");
    second.restart();
    second.wait_for("is ready for clients");
    retry(|| try_run(&first, "cluster drain 2", 0, "newer-0"));
}
