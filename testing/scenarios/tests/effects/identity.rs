//! Settings for a node's ID, roles, listeners and directories.

use std::path::Path;

use protocol::messages::fetch::FetchRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataResponse};
use scenarios::{Fixture, Layout, TOPIC};

/// Starts a single node with `properties` as its entire configuration.
fn start_single_node(properties: &str) -> Fixture {
    let mut fixture = Fixture::new(Layout::Combined(1), "");
    fixture.cluster.replace_properties(0, properties);
    fixture.start_node(0);
    fixture.run_for_ms(3000);
    fixture
}

/// Returns the Metadata response of the first broker's listener on `port`.
fn request_metadata(fixture: &mut Fixture, port: u16) -> MetadataResponse {
    fixture.send_to((0, port), 12, &MetadataRequest::default())
}

const LISTENERS: &str = "log.dirs=/data\n\
                         listeners=PLAINTEXT://n1:9092,CONTROLLER://n1:9093\n\
                         controller.listener.names=CONTROLLER\n";

#[test]
fn broker_uses_configured_id_and_rack() {
    for (line, id) in [("", 1), ("node.id=7\n", 7), ("broker.id=8\n", 8)] {
        let mut fixture = start_single_node(&format!("{LISTENERS}{line}broker.rack=east\n"));
        let response = request_metadata(&mut fixture, 9092);
        let broker = &response.brokers[0];
        assert_eq!((broker.node_id, broker.rack.as_deref()), (id, Some("east")));
    }
}

#[test]
fn node_runs_configured_roles() {
    let separate = Fixture::start_new(Layout::Separate(1), "");
    let (controller, broker) = (0, 1);
    assert!(separate.cluster.broker(controller).is_none());
    assert!(separate.cluster.controller(controller).is_some());
    assert!(separate.cluster.broker(broker).is_some());
    assert!(separate.cluster.controller(broker).is_none());
    // Without `process.roles`, a node has both roles.
    let both = start_single_node(LISTENERS);
    assert!(both.cluster.broker(0).is_some() && both.cluster.controller(0).is_some());
}

#[test]
fn metadata_returns_advertised_address_of_the_listener_used() {
    let lines = "log.dirs=/data\n\
                 controller.listener.names=CONTROLLER\n\
                 listeners=CLIENTS://n1:9092,BROKERS://n1:9094,CONTROLLER://n1:9093\n\
                 listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
                 inter.broker.listener.name=BROKERS\n\
                 advertised.listeners=CLIENTS://example.com:19092,BROKERS://n1:9094\n";
    let mut fixture = start_single_node(lines);
    for (port, host, advertised) in [(9092, "example.com", 19092), (9094, "n1", 9094)] {
        let response = request_metadata(&mut fixture, port);
        let broker = &response.brokers[0];
        assert_eq!((broker.host.as_str(), broker.port), (host, advertised));
    }
}

#[test]
fn replication_uses_configured_inter_broker_listener() {
    let file = |member: usize, line: &str| {
        let id = member + 1;
        format!(
            "process.roles=broker\n\
             node.id={id}\n\
             log.dirs=/data\n\
             controller.listener.names=CONTROLLER\n\
             controller.quorum.voters=1@n1:9093\n\
             listeners=PLAINTEXT://n{id}:9092,SSL://n{id}:9094\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
             {line}"
        )
    };
    for (line, port) in [
        ("inter.broker.listener.name=PLAINTEXT\n", 9092),
        ("inter.broker.listener.name=SSL\n", 9094),
        // Without a listener name, the listener named after this protocol is used.
        ("security.inter.broker.protocol=SSL\n", 9094),
    ] {
        let mut fixture = Fixture::new(Layout::Separate(2), "");
        for member in [1, 2] {
            fixture
                .cluster
                .replace_properties(member, &file(member, line));
        }
        fixture.start();
        fixture.create_topic(TOPIC, 2, &[]);
        fixture.run_for_ms(2000);
        assert!(!fixture.observations.requests::<FetchRequest>(1).is_empty());
        let dialled = format!("n3/broker dials n2:{port}");
        assert!(fixture.count_trace_lines(&[&dialled]) > 0, "{line}");
    }
}

#[test]
fn quorum_consists_of_configured_voters() {
    // The listener name and voter IDs differ from the defaults of the other tests.
    let names = "controller.listener.names=QUORUM\n\
                 listener.security.protocol.map=QUORUM:PLAINTEXT,PLAINTEXT:PLAINTEXT\n";
    let base = "log.dirs=/data\n\
               process.roles=broker,controller\n\
               node.id=5\n\
               listeners=PLAINTEXT://n1:9092,QUORUM://n1:9093\n";
    for quorum in [
        "controller.quorum.voters=5@n1:9093\n",
        "controller.quorum.bootstrap.servers=n1:9093\n",
    ] {
        let mut fixture = start_single_node(&format!("{base}{names}{quorum}"));
        assert_eq!(fixture.find_active_controller(), Some(0), "{quorum}");
        assert_eq!(request_metadata(&mut fixture, 9092).brokers[0].node_id, 5);
    }
    // With one of two voters missing, there is no majority.
    let fixture = start_single_node(&format!(
        "{base}{names}controller.quorum.voters=5@n1:9093,6@n2:9093\n"
    ));
    assert_eq!(fixture.find_active_controller(), None);
}

#[test]
fn logs_and_metadata_are_stored_in_configured_directories() {
    let listener = "listeners=PLAINTEXT://n1:9092,CONTROLLER://n1:9093\n\
                    controller.listener.names=CONTROLLER\n";
    for (lines, logs, metadata) in [
        ("log.dir=/one\n", "/one", "/one"),
        ("log.dir=/one\nlog.dirs=/two\n", "/two", "/two"),
        ("log.dirs=/two\nmetadata.log.dir=/three\n", "/two", "/three"),
    ] {
        let mut fixture = start_single_node(&format!("{listener}{lines}"));
        fixture.create_topic(TOPIC, 1, &[]);
        assert!(fixture.write(0, 10));
        let has = |dir: &str| !fixture.disk(0).files_below(Path::new(dir)).is_empty();
        assert!(has(&format!("{logs}/{TOPIC}-0")), "{lines}");
        assert!(has(&format!("{metadata}/__cluster_metadata-0")), "{lines}");
    }
}
