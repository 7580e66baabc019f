//! Who a node is, where it listens, and where it keeps what.

use std::path::Path;

use protocol::messages::fetch::FetchRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataResponse};

use crate::asking::begin;
use crate::stage::{Layout, Stage, TOPIC};

/// A node whose whole file is this.
fn alone(properties: &str) -> Stage {
    let mut stage = Stage::new(Layout::Combined(1), "");
    stage.cluster.replace_properties(0, properties);
    stage.cluster.start(0).expect("an empty disk starts");
    stage.run(3000);
    stage
}

/// What the first broker answers at a port about the cluster.
fn described(stage: &mut Stage, port: u16) -> MetadataResponse {
    let at = (stage.first, port);
    let asked = begin(&mut stage.cluster, at, 12, &MetadataRequest::default());
    asked.answer::<MetadataRequest>(&mut stage.cluster)
}

const LISTENERS: &str = "log.dirs=/data\nlisteners=PLAINTEXT://n1:9092,CONTROLLER://n1:9093\n\
                         controller.listener.names=CONTROLLER\n";

#[test]
fn a_broker_has_the_id_and_the_rack_of_its_file() {
    for (line, id) in [("", 1), ("node.id=7\n", 7), ("broker.id=8\n", 8)] {
        let mut stage = alone(&format!("{LISTENERS}{line}broker.rack=east\n"));
        let answer = described(&mut stage, 9092);
        let broker = &answer.brokers[0];
        assert_eq!((broker.node_id, broker.rack.as_deref()), (id, Some("east")));
    }
}

#[test]
fn a_node_has_the_roles_of_its_file() {
    let separate = Stage::running(Layout::Separate(1), "");
    let (controller, broker) = (0, 1);
    assert!(separate.cluster.broker(controller).is_none());
    assert!(separate.cluster.controller(controller).is_some());
    assert!(separate.cluster.broker(broker).is_some());
    assert!(separate.cluster.controller(broker).is_none());
    // One file for both.
    let both = alone(LISTENERS);
    assert!(both.cluster.broker(0).is_some() && both.cluster.controller(0).is_some());
}

#[test]
fn clients_are_sent_to_the_advertised_listener_of_their_own() {
    let lines = "log.dirs=/data\ncontroller.listener.names=CONTROLLER\n\
                 listeners=CLIENTS://n1:9092,BROKERS://n1:9094,CONTROLLER://n1:9093\n\
                 listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
                 inter.broker.listener.name=BROKERS\n\
                 advertised.listeners=CLIENTS://example.com:19092,BROKERS://n1:9094\n";
    let mut stage = alone(lines);
    for (port, host, advertised) in [(9092, "example.com", 19092), (9094, "n1", 9094)] {
        let answer = described(&mut stage, port);
        let broker = &answer.brokers[0];
        assert_eq!((broker.host.as_str(), broker.port), (host, advertised));
    }
}

#[test]
fn brokers_use_the_listener_that_the_file_names() {
    let file = |member: usize, line: &str| {
        let id = member + 1;
        format!(
            "process.roles=broker\nnode.id={id}\nlog.dirs=/data\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.voters=1@n1:9093\nlisteners=PLAINTEXT://n{id}:9092,SSL://n{id}:9094\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:PLAINTEXT,CONTROLLER:PLAINTEXT\n{line}"
        )
    };
    for (line, port) in [
        ("inter.broker.listener.name=PLAINTEXT\n", 9092),
        ("inter.broker.listener.name=SSL\n", 9094),
        // Without a name it is the listener of this protocol.
        ("security.inter.broker.protocol=SSL\n", 9094),
    ] {
        let mut stage = Stage::new(Layout::Separate(2), "");
        for member in [1, 2] {
            stage
                .cluster
                .replace_properties(member, &file(member, line));
        }
        stage.start();
        stage.create(TOPIC, 2, &[]);
        stage.run(2000);
        assert!(!stage.seen.requests::<FetchRequest>(1).is_empty());
        let dialled = format!("n3/broker dials n2:{port}");
        let mut lines = stage.cluster.simulation.trace().lines().iter();
        assert!(lines.any(|line| line.contains(&dialled)), "{line}");
    }
}

#[test]
fn a_quorum_is_formed_by_the_voters_of_the_file() {
    // Listener names and voters that are not those of the other tests.
    let names = "controller.listener.names=QUORUM\nlistener.security.protocol.map=QUORUM:PLAINTEXT,PLAINTEXT:PLAINTEXT\n";
    let own = "log.dirs=/data\nprocess.roles=broker,controller\nnode.id=5\n\
               listeners=PLAINTEXT://n1:9092,QUORUM://n1:9093\n";
    for quorum in [
        "controller.quorum.voters=5@n1:9093\n",
        "controller.quorum.bootstrap.servers=n1:9093\n",
    ] {
        let mut stage = alone(&format!("{own}{names}{quorum}"));
        assert_eq!(stage.active(), Some(0), "{quorum}");
        assert_eq!(described(&mut stage, 9092).brokers[0].node_id, 5);
    }
    // A voter that does not exist has half of the votes.
    let stage = alone(&format!(
        "{own}{names}controller.quorum.voters=5@n1:9093,6@n2:9093\n"
    ));
    assert_eq!(stage.active(), None);
}

#[test]
fn logs_and_metadata_lie_where_the_file_says() {
    let listener = "listeners=PLAINTEXT://n1:9092,CONTROLLER://n1:9093\ncontroller.listener.names=CONTROLLER\n";
    for (lines, logs, metadata) in [
        ("log.dir=/one\n", "/one", "/one"),
        ("log.dir=/one\nlog.dirs=/two\n", "/two", "/two"),
        ("log.dirs=/two\nmetadata.log.dir=/three\n", "/two", "/three"),
    ] {
        let mut stage = alone(&format!("{listener}{lines}"));
        stage.create(TOPIC, 1, &[]);
        assert!(stage.write(0, 10));
        let has = |folder: &str| !stage.disk().files_below(Path::new(folder)).is_empty();
        assert!(has(&format!("{logs}/{TOPIC}-0")), "{lines}");
        assert!(has(&format!("{metadata}/__cluster_metadata-0")), "{lines}");
    }
}
