//! ZooKeeper settings, tested against a simulated ensemble.

use std::time::Duration;

use scenarios::{Fixture, Layout, TIMEOUT};
use settings::{BrokerConfig, Properties};
use types::BrokerId;

fn start_cluster(nodes: usize, properties: &str) -> Fixture {
    let mut fixture = Fixture::new(Layout::Zookeeper(nodes), properties);
    fixture.start_nodes();
    fixture.run_for_secs(10);
    fixture
}

#[test]
fn metadata_is_stored_under_configured_chroot() {
    for (line, root) in [("", ""), ("zookeeper.connect=zk:2181/one\n", "/one")] {
        let fixture = start_cluster(1, line);
        let paths = fixture
            .cluster
            .simulation
            .zookeeper()
            .expect("an ensemble")
            .paths();
        let broker = format!("{root}/brokers/ids/1");
        assert!(paths.contains(&broker), "{line}: {paths:?}");
    }
}

/// The controller must respond to ApiVersions even though the broker, which shares its listener, is
/// not serving requests yet.
#[test]
fn single_node_registers_with_its_own_controller() {
    let fixture = start_cluster(1, "");
    let controller = fixture.controller(0);
    assert!(controller.image().is_active(BrokerId(1)));
}

#[test]
fn unresponsive_controller_is_replaced_after_session_timeout() {
    let failover_secs = |line: &str| {
        let mut fixture = start_cluster(3, line);
        let old = fixture.active_controller();
        fixture.pause(old, TIMEOUT);
        let elapsed = fixture.poll(Duration::from_secs(1), TIMEOUT, |it| {
            it.find_active_controller().is_some_and(|it| it != old)
        });
        elapsed.expect("another controller takes over").as_secs()
    };
    let by_default = failover_secs("");
    assert!((5..=9).contains(&by_default), "{by_default}");
    let with_long_session = failover_secs("zookeeper.session.timeout.ms=20000\n");
    assert!(
        (19..=23).contains(&with_long_session),
        "{with_long_session}"
    );
}

#[test]
fn zookeeper_client_uses_configured_timeout_and_tls_protocols() {
    let client_settings = |lines: &str| {
        let text = format!(
            "broker.id=1\n\
             zookeeper.connect=zk\n\
             zookeeper.ssl.client.enable=true\n\
             zookeeper.ssl.truststore.location=/trust.pem\n\
             {lines}"
        );
        let properties = Properties::parse(&text).expect("well formed");
        let config = BrokerConfig::from_properties(&properties, "box");
        let zookeeper = config.expect("accepted").0.zookeeper.expect("an ensemble");
        let settings = node::zookeeper_client_settings(&zookeeper);
        let tls = settings.tls.expect("encrypted");
        (settings.connection_timeout.as_secs(), tls.allows_tls_1_2)
    };
    assert_eq!(client_settings(""), (50, true));
    assert_eq!(
        client_settings("zookeeper.connection.timeout.ms=70000"),
        (70, true)
    );
    assert_eq!(
        client_settings("zookeeper.ssl.enabled.protocols=TLSv1.3"),
        (50, false)
    );
}
