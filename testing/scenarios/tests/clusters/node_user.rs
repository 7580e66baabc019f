//! Deleting and rotating the SCRAM user that nodes use to authenticate to each other.

use std::num::NonZeroU32;
use std::time::Duration;

use authentication::Hash;
use protocol::ErrorCode;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use scenarios::{Fixture, Layout, workload_settings};

const NODES: usize = 3;

/// Clients use the plaintext listener. Nodes authenticate on the controller listener.
const SASL_PROPERTIES: &str = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
                       sasl.enabled.mechanisms=SCRAM-SHA-256\n\
                       sasl.mechanism.controller.protocol=SCRAM-SHA-256\n";

fn jaas_config(listener: &str, user: &str, password: &str) -> String {
    format!(
        "listener.name.{listener}.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
         required username=\"{user}\" password=\"{password}\";\n"
    )
}

/// Starts a cluster whose nodes authenticate as the user `node` on the controller listener.
fn start_fixture() -> Fixture {
    let properties = format!(
        "{SASL_PROPERTIES}{}",
        jaas_config("controller", "node", "old")
    );
    let mut fixture = Fixture::new(Layout::Combined(NODES), &properties);
    fixture.start_nodes();
    fixture.start_workload(workload_settings(3, NODES, &[]));
    fixture.wait_for_acks(100);
    fixture
}

/// Restarts one node with additional settings.
fn restart(fixture: &mut Fixture, member: usize, settings: &str) {
    fixture.cluster.stop(member, Duration::from_secs(30));
    fixture.cluster.configure(member, settings);
    fixture.start_node(member);
    fixture.run_for_secs(3);
}

fn alter_credentials(
    fixture: &mut Fixture,
    request: &AlterUserScramCredentialsRequest,
) -> Vec<i16> {
    let results = fixture.send(0, request).results;
    results.iter().map(|result| result.error_code).collect()
}

fn upsert_request(user: &str, password: &str) -> AlterUserScramCredentialsRequest {
    let iterations = NonZeroU32::new(4096).expect("not zero");
    AlterUserScramCredentialsRequest {
        deletions: Vec::new(),
        upsertions: vec![ScramCredentialUpsertion {
            name: user.into(),
            mechanism: Hash::Sha256.number(),
            iterations: 4096,
            salt: b"salt".to_vec().into(),
            salted_password: Hash::Sha256
                .salt_password(password, b"salt", iterations)
                .into(),
        }],
    }
}

#[track_caller]
fn set_password(fixture: &mut Fixture, user: &str, password: &str) {
    let request = upsert_request(user, password);
    assert_eq!(alter_credentials(fixture, &request), [0]);
}

fn delete_request(user: &str) -> AlterUserScramCredentialsRequest {
    AlterUserScramCredentialsRequest {
        deletions: vec![ScramCredentialDeletion {
            name: user.into(),
            mechanism: Hash::Sha256.number(),
        }],
        upsertions: Vec::new(),
    }
}

fn policy_violation_code() -> i16 {
    ErrorCode::PolicyViolation.code()
}

#[test]
fn inter_node_user_cannot_be_deleted_until_all_nodes_stop_using_it() {
    let mut fixture = start_fixture();
    set_password(&mut fixture, "node", "old");
    set_password(&mut fixture, "node2", "new");
    assert_eq!(
        alter_credentials(&mut fixture, &delete_request("node")),
        [policy_violation_code()]
    );
    for member in 0..NODES {
        restart(
            &mut fixture,
            member,
            &jaas_config("controller", "node2", "new"),
        );
        fixture.wait_for_acks(100);
        if member == 0 {
            // The forwarding broker no longer authenticates as this user, but the active controller
            // still does.
            assert_ne!(fixture.find_active_controller(), Some(0));
            assert_eq!(
                alter_credentials(&mut fixture, &delete_request("node")),
                [policy_violation_code()]
            );
        }
    }
    assert_eq!(
        alter_credentials(&mut fixture, &delete_request("node")),
        [0]
    );
    fixture.assert_fully_replicated();
}

#[test]
fn broker_rejects_deletion_of_its_own_user() {
    let mut fixture = start_fixture();
    set_password(&mut fixture, "node", "old");
    set_password(&mut fixture, "first", "own");
    restart(&mut fixture, 0, &jaas_config("controller", "first", "own"));
    assert_ne!(fixture.find_active_controller(), Some(0));
    let request = AlterUserScramCredentialsRequest {
        deletions: delete_request("first").deletions,
        ..upsert_request("alice", "secret")
    };
    assert_eq!(
        alter_credentials(&mut fixture, &request),
        [policy_violation_code(), policy_violation_code()]
    );
    let unknown = ErrorCode::ResourceNotFound.code();
    assert_eq!(
        alter_credentials(&mut fixture, &delete_request("alice")),
        [unknown]
    );
}

#[test]
fn configuring_new_user_recovers_from_lost_password() {
    let mut fixture = start_fixture();
    set_password(&mut fixture, "node", "forgotten");
    for member in 0..NODES {
        restart(
            &mut fixture,
            member,
            &jaas_config("controller", "node2", "new"),
        );
    }
    fixture.wait_for_acks(100);
    assert_eq!(
        alter_credentials(&mut fixture, &delete_request("node")),
        [0]
    );
    fixture.assert_fully_replicated();
}

/// Stores credentials for `users` and waits for a metadata snapshot that contains them. No node
/// writes another snapshot afterwards.
fn start_with_snapshot_of(users: &[(&str, &str)]) -> Fixture {
    const INTERVAL: &str = "metadata.log.max.record.bytes.between.snapshots";
    let node = jaas_config("controller", "node", "old");
    let properties = format!("{SASL_PROPERTIES}{node}{INTERVAL}=1000\n");
    let mut fixture = Fixture::new(Layout::Combined(NODES), &properties);
    fixture.start_nodes();
    fixture.start_workload(workload_settings(3, NODES, &[]));
    fixture.wait_for_acks(100);
    let padding = [("padding", "secret"); 20];
    for (user, password) in users.iter().chain(&padding) {
        set_password(&mut fixture, user, password);
    }
    fixture.run_for_secs(3);
    for member in 0..NODES {
        restart(&mut fixture, member, &format!("{INTERVAL}=100000000\n"));
    }
    fixture
}

/// Stops all nodes, then starts each with its user and password.
fn restart_all(fixture: &mut Fixture, logins: [(&str, &str); NODES]) {
    for member in 0..NODES {
        fixture
            .cluster
            .crash(member, environment_sim::Crash::Process);
    }
    for (member, (user, password)) in logins.into_iter().enumerate() {
        let settings = jaas_config("controller", user, password);
        fixture.cluster.configure(member, &settings);
        fixture.start_node(member);
    }
    fixture.wait_for_acks(100);
}

#[test]
fn quorum_forms_although_snapshot_has_old_password() {
    let mut fixture = start_with_snapshot_of(&[("node", "old")]);
    set_password(&mut fixture, "node", "new");
    restart_all(&mut fixture, [("node", "new"); NODES]);
}

#[test]
#[ignore = "slow"]
fn quorum_forms_with_per_node_users_in_snapshot() {
    let users = [("first", "1"), ("second", "2"), ("third", "3")];
    let mut fixture = start_with_snapshot_of(&[users[0], users[1], users[2], ("node", "old")]);
    restart_all(&mut fixture, users);
    for member in 0..NODES {
        restart(&mut fixture, member, "");
        set_password(&mut fixture, "alice", "secret");
    }
    fixture.run_for_secs(3);
    let controller = |member| fixture.controller(member);
    assert!((0..NODES).all(|member| controller(member).is_caught_up()));
    fixture.cluster.crash(0, environment_sim::Crash::Process);
    fixture.start_node(0);
    assert!(!fixture.controller(0).is_caught_up());
}

#[test]
fn quorum_survives_mistyped_node_password() {
    let mut fixture = start_fixture();
    set_password(&mut fixture, "node", "mistyped");
    for member in 0..NODES {
        restart(&mut fixture, member, "");
    }
    fixture.wait_for_acks(100);
    set_password(&mut fixture, "node", "old");
    fixture.assert_fully_replicated();
}
