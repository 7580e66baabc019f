//! Tests which listeners accept the SCRAM user from a node's configuration.

use super::*;

/// Returns a node whose CLIENTS listener has a login module with the user `node`. Its inter-broker
/// connections use another listener.
pub(super) fn fixture_with_node_user(controller_listeners: &str) -> Fixture {
    let module = "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
                  required username=\"node\" password=\"secret\";";
    let settings = format!(
        "node.id=1\n\
         process.roles=broker,controller\n\
         controller.quorum.voters=1@box:9093\n\
         listeners=CLIENTS://:9092,CONTROLLER://:9093,INSIDE://:9094\n\
         inter.broker.listener.name=INSIDE\n\
         listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT\n\
         controller.listener.names={controller_listeners}\n\
         sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512\n\
         sasl.mechanism.controller.protocol=SCRAM-SHA-256\n\
         sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\n\
         listener.name.clients.scram-sha-256.{module}\n\
         listener.name.clients.scram-sha-512.{module}\n"
    );
    Fixture::with_settings(&settings, Readiness::Immediate)
}

#[test]
fn second_controller_listener_accepts_the_configured_user() {
    let mut fixture = fixture_with_node_user("CONTROLLER,CLIENTS");
    assert!(
        fixture
            .log_in(&credentials(SCRAM, "node", "wrong"))
            .is_err()
    );
    let other_mechanism = credentials(Mechanism::Scram(Hash::Sha512), "node", "secret");
    assert!(fixture.log_in(&other_mechanism).is_err());
    let configured = credentials(SCRAM, "node", "secret");
    fixture.log_in(&configured).expect("authenticated");
    assert_eq!(fixture.principal(), Ok("User:node".to_owned()));
}

#[test]
fn client_listener_rejects_scram_user_from_jaas_config() {
    let configured = credentials(SCRAM, "node", "secret");
    assert!(
        fixture_with_node_user("CONTROLLER")
            .log_in(&configured)
            .is_err()
    );
}

#[test]
fn metadata_credentials_replace_configured_password() {
    let mut fixture = fixture_with_node_user("CONTROLLER,CLIENTS");
    fixture.apply_records(&[scram_user("node", "new")]);
    assert!(
        fixture
            .log_in(&credentials(SCRAM, "node", "secret"))
            .is_err()
    );
    let new = credentials(SCRAM, "node", "new");
    fixture.log_in(&new).expect("authenticated");
}
