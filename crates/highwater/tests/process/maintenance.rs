//! `cluster can-stop`, `cluster health --wait` and the HTTP probes, against real nodes.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use crate::nodes::{self, Node, free_port};
use crate::polling::{retry, wait_until};
use rustix::process::Signal;

const AUTHORIZER: &str = "\
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
    allow.everyone.if.no.acl.found=true";

/// A node and the address of its HTTP listener.
struct ProbedNode(Node, String);

impl ProbedNode {
    fn spawn(settings: &str) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let data = dir.path().join("data");
        let text = format!(
            "{settings}\nlog.dirs={}\nhighwater.metrics.listener=127.0.0.1:0\n",
            data.display()
        );
        fs::write(dir.path().join("server.properties"), text).expect("written");
        let mut node = Node::run_in(dir);
        let line = node.wait_for("metrics are at http://");
        let address = line.split("http://").nth(1).expect("a URL");
        Self(node, address.replace("/metrics", ""))
    }

    /// Returns the status code and the body.
    fn get(&self, path: &str) -> (u16, String) {
        let mut stream = TcpStream::connect(&self.1).expect("it listens");
        write!(stream, "GET {path} HTTP/1.1\r\n\r\n").expect("sent");
        let mut response = String::new();
        stream.read_to_string(&mut response).expect("a response");
        let (_, body) = response.split_once("\r\n\r\n").expect("a body");
        (response[9..12].parse().expect("a status"), body.to_owned())
    }

    #[track_caller]
    fn wait_until_ok(&self, path: &str) {
        wait_until(path, || self.get(path).0 == 200);
    }
}

/// Returns the exit code and all output.
fn run(port: u16, arguments: &str) -> (i32, String) {
    let mut command = nodes::highwater();
    command.args(["-b", &format!("127.0.0.1:{port}")]);
    let output = command
        .args(arguments.split(' '))
        .output()
        .expect("it runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code().expect("an exit code"), text)
}

#[track_caller]
fn assert_run(port: u16, arguments: &str, code: i32, expected: &str) {
    let result = run(port, arguments);
    assert!(
        result.0 == code && result.1.contains(expected),
        "{result:?}"
    );
}

/// Repeats a command whose result depends on metadata that the broker may not have yet.
#[track_caller]
fn assert_run_eventually(port: u16, arguments: &str, code: i32, expected: &str) {
    retry(|| match run(port, arguments) {
        (actual, text) if actual == code && text.contains(expected) => Ok(()),
        result => Err(format!("{arguments}: {result:?}")),
    });
}

#[test]
fn probes_and_command_follow_quorum_of_dedicated_controllers() {
    let [port, ports @ ..] = [(); 4].map(|()| free_port());
    let voter = |id: usize| format!("{id}@127.0.0.1:{}", ports[id - 1]);
    let voters = [1, 2, 3].map(voter).join(",");
    let spawn = |id: usize, role: &str, listener: String| {
        ProbedNode::spawn(&format!(
            "node.id={id}\nprocess.roles={role}\nlisteners={listener}\n\
             controller.listener.names=CONTROLLER\ncontroller.quorum.voters={voters}"
        ))
    };
    let controller = |id: usize| {
        let listener = format!("CONTROLLER://127.0.0.1:{}", ports[id - 1]);
        spawn(id, "controller", listener)
    };
    let health = std::thread::spawn(move || run(port, "cluster health --wait 120"));
    let first = controller(1);
    let broker = spawn(4, "broker", format!("PLAINTEXT://127.0.0.1:{port}"));
    for node in [&first, &broker] {
        let statuses = ["/livez", "/readyz", "/can-stop"].map(|path| node.get(path).0);
        assert_eq!(statuses, [200, 503, 503]);
    }

    let (second, mut third) = (controller(2), controller(3));
    let (code, text) = health.join().expect("no panic");
    assert_eq!(code, 0, "{text}");
    for node in [&first, &second, &third, &broker] {
        node.wait_until_ok("/readyz");
    }
    assert_run(port, "cluster can-stop 1 --wait 60", 0, "node 1 can stop");
    first.wait_until_ok("/can-stop");
    assert_run(port, "cluster can-stop 1,2", 1, "no controller would be");
    assert_run(port, "cluster can-stop 9 --wait 60", 2, "with ID 9");

    assert_run(port, "topic create solo", 0, "");
    assert_run(port, "cluster can-stop 4 --wait 600", 1, "solo-0 needs 1");
    let accept = "cluster can-stop 4 --accept-downtime --wait 60 -o json";
    assert_run(port, accept, 0, "\"solo\"");
    let (status, reason) = broker.get("/can-stop");
    assert!(status == 503 && !reason.contains("solo"), "{reason}");
    broker.wait_until_ok("/can-stop?accept-downtime=true");

    // The quorum's leader still reports the killed voter as caught up.
    third.0.kill();
    std::thread::scope(|scope| {
        scope.spawn(|| assert_eq!(first.get("/can-stop").0, 503));
        assert_run(port, "cluster can-stop 1", 1, "");
    });
    assert_run(port, "cluster can-stop 3 --wait 60", 0, "node 3 can stop");
    // If the killed voter was the leader, this one may still be catching up with the new leader.
    first.wait_until_ok("/readyz");

    // On the wrong port, the voter still fetches, but the others cannot request its vote.
    let file = third.0.path("server.properties");
    let wrong_port = "listeners=CONTROLLER://127.0.0.1:0\n";
    fs::write(&file, fs::read_to_string(&file).expect("read") + wrong_port).expect("written");
    third.0.restart();
    assert_run(port, "cluster health --wait 60", 0, "is healthy");
    assert_eq!(first.get("/can-stop").0, 503);
}

#[test]
fn topic_hidden_by_acls_prevents_yes_and_causes_warnings() {
    let port = free_port();
    let node = ProbedNode::spawn(&format!(
        "node.id=1\nlisteners=PLAINTEXT://127.0.0.1:{port}\n{AUTHORIZER}"
    ));
    node.wait_until_ok("/readyz");
    assert_run(port, "topic create secret", 0, "");
    let can_stop = "cluster can-stop 1 --accept-downtime --wait 60";
    assert_run(port, can_stop, 0, "secret-0");
    assert_run(port, "cluster health --wait 60", 0, "is healthy");
    assert_run(port, "acl add alice read topic:secret", 0, "");
    assert_run(port, can_stop, 3, "may not describe");
    for command in [
        "topic sizes",
        "cluster sizes --broker 1",
        "cluster throttle",
        "cluster throttle clear",
    ] {
        assert_run(port, command, 4, "skipped 1 topic that ACLs hide");
    }
    assert_run(port, "cluster sizes", 0, "online");
    assert_run(
        port,
        "cluster balance --repair-now",
        3,
        "ACLs hide some topics",
    );
}

/// Starts broker 1, and node 2 with both roles. Returns them with their client ports.
fn start_two_brokers(settings: &str) -> [(ProbedNode, u16); 2] {
    let controller = format!("127.0.0.1:{}", free_port());
    let controller_listener = format!(",CONTROLLER://{controller}");
    let roles = [
        (1, "broker", ""),
        (2, "broker,controller", &*controller_listener),
    ];
    let nodes = roles.map(|(id, roles, controller_listener)| {
        let port = free_port();
        let node = ProbedNode::spawn(&format!(
            "node.id={id}\nprocess.roles={roles}\n\
             listeners=PLAINTEXT://127.0.0.1:{port}{controller_listener}\n\
             controller.listener.names=CONTROLLER\ncontroller.quorum.voters=2@{controller}\n\
             {settings}"
        ));
        (node, port)
    });
    for (node, _) in &nodes {
        node.wait_until_ok("/readyz");
    }
    for (_, port) in &nodes {
        assert_run_eventually(*port, "cluster can-stop 1,2", 1, "cannot stop");
    }
    nodes
}

#[test]
fn hung_broker_with_lowest_id_does_not_block_commands() {
    let [(first, _), (_second, port)] = start_two_brokers("broker.session.timeout.ms=600000");
    first.0.signal(Signal::STOP);
    assert_run(port, "topic list", 0, "NAME");
    assert_run(port, "cluster can-stop 2 2", 1, "node 2 cannot stop");
}

#[test]
fn hidden_topic_of_fenced_broker_prevents_yes() {
    let [(first, _), (_second, port)] = start_two_brokers(AUTHORIZER);
    assert_run(port, "topic create secret -p 1 -r 2", 0, "");
    assert_run(port, "cluster health --wait 60", 0, "is healthy");
    first.0.stop(Signal::TERM);
    let can_stop = "cluster can-stop 1 --accept-downtime --wait 60";
    assert_run(port, can_stop, 0, "fenced or not responding: 1");
    assert_run(port, "acl add alice read topic:secret", 0, "");
    assert_run_eventually(port, can_stop, 3, "may not describe");
}

/// Starts two brokers, and a slow move of the only replica of `orders-0` from the first to the
/// second.
fn start_slow_move() -> [(ProbedNode, u16); 2] {
    let settings = format!("{AUTHORIZER}\nhighwater.balancer.bytes.per.second=1000");
    let [(first, port), second] = start_two_brokers(&settings);
    assert_run(
        port,
        "topic create orders -p 1 -r 1 -c min.insync.replicas=2",
        0,
        "",
    );
    assert_run_eventually(port, "topic reassign orders-0 --replicas 1 --wait", 0, "");
    let records = first.0.path("records");
    fs::write(&records, format!("{}\n", "x".repeat(500_000)).repeat(8)).expect("written");
    let mut produce = nodes::highwater();
    produce.args(["-b", &format!("127.0.0.1:{port}"), "produce", "orders"]);
    produce.stdin(fs::File::open(records).expect("a file"));
    assert!(produce.output().expect("it runs").status.success());

    assert_run(port, "topic reassign orders-0 --replicas 2", 0, "");
    assert_run_eventually(port, "explain orders-0", 0, "a reassignment adds it");
    [(first, port), second]
}

#[test]
fn reassign_during_move_keeps_replication_factor() {
    let [(_first, port), _second] = start_slow_move();
    // With two replicas, one broker would not be enough.
    let reassign = "topic reassign orders --brokers 1 --wait";
    assert_run(port, reassign, 0, "moved 1 partition");
}

#[test]
fn plan_needs_permission_to_list_reassignments_only_during_move() {
    let [(_first, port), _second] = start_slow_move();
    assert_run(port, "topic create idle -p 2 -r 1", 0, "");
    assert_run_eventually(port, "cluster health", 0, "is healthy");
    assert_run(port, "acl add alice describe cluster", 0, "");
    // The plan would otherwise keep both the old and the new replica.
    let reassign = "topic reassign orders --brokers 1,2 --dry-run";
    assert_run_eventually(port, reassign, 3, "CLUSTER_AUTHORIZATION_FAILED");
    assert_run_eventually(port, "topic reassign idle --brokers 1 --dry-run", 0, "idle");
}

#[test]
fn reassign_during_move_can_keep_old_and_new_replica() {
    let [(_first, port), _second] = start_slow_move();
    assert_run(port, "topic describe orders", 0, "2,1");
    let reassign = "topic reassign orders --replicas 2,1";
    assert_run(port, reassign, 0, "moving 1 partition");
}

#[test]
fn partition_is_healthy_while_new_replica_is_copied() {
    let [(_first, port), (second, _)] = start_slow_move();
    assert_run(port, "cluster health --wait 20", 0, "is healthy");
    assert_run(port, "topic describe orders", 0, "writes 0");
    assert_run(port, "topic list", 0, "good");
    assert_run(port, "explain orders-0", 0, "orders-0: good");
    assert_run(port, "cluster can-stop 1", 1, "needs 1 in-sync replica,");
    let can_stop = "/can-stop?accept-downtime=true";
    second.wait_until_ok(can_stop);

    // Without the list of reassignments, the new replica counts as missing.
    assert_run(port, "acl add alice describe cluster", 0, "");
    assert_run_eventually(port, "topic describe orders", 0, "under min ISR");
}

#[test]
fn config_check_reads_environment_without_file() {
    let dir = tempfile::tempdir().expect("a directory");
    let check = |partitions: &str| {
        let mut command = nodes::highwater();
        command.args(["config", "check", "--from-environment"]);
        command.env("KAFKA_NODE_ID", "1");
        command.env("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:0");
        command.env("KAFKA_LOG_DIRS", dir.path());
        command.env("KAFKA_NUM_PARTITIONS", partitions);
        command.output().expect("it runs").status.code()
    };
    assert_eq!([check("6"), check("x")], [Some(0), Some(2)]);
}
