//! Migration from ZooKeeper to a controller quorum.

mod checker;
mod fixture;
mod histories;

use bytes::Bytes;
use environment::Write;
use environment_sim::Crash;
use metadata::{Image, MigrationState, Record};
use metadata_store::MigrationCommand::{Finalize, Migrate, Rollback};
use metadata_store::MigrationPhase as Phase;
use protocol::messages::alter_client_quotas::AlterClientQuotasRequest;
use protocol::messages::alter_client_quotas::request::{EntityData, EntryData, OpData};
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialUpsertion,
};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::messages::incremental_alter_configs::request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::messages::init_producer_id::InitProducerIdRequest;

use crate::test_client::{delete_topic_request, send_request, try_create_topic};
use fixture::{BROKERS, CONTROLLERS, Fixture, controller_properties};

const ZOOKEEPER_AUTHORIZER: &str =
    "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n";

/// Creates a topic, a user, a quota and an ACL called `name`.
fn create_entities(fixture: &mut Fixture, name: &str) {
    let cluster = &mut fixture.cluster;
    assert_eq!(try_create_topic(cluster, 0, name), 0);
    let users = AlterUserScramCredentialsRequest {
        deletions: Vec::new(),
        upsertions: vec![ScramCredentialUpsertion {
            name: name.into(),
            mechanism: 1,
            iterations: 4096,
            salt: Bytes::from_static(b"salt"),
            salted_password: Bytes::from_static(&[7; 32]),
        }],
    };
    assert_eq!(send_request(cluster, 1, 0, &users).results[0].error_code, 0);
    let quotas = AlterClientQuotasRequest {
        entries: vec![EntryData {
            entity: vec![EntityData {
                entity_type: "user".into(),
                entity_name: Some(name.into()),
            }],
            ops: vec![OpData {
                key: "producer_byte_rate".into(),
                value: 1e6,
                remove: false,
            }],
        }],
        validate_only: false,
    };
    assert_eq!(
        send_request(cluster, 2, 1, &quotas).entries[0].error_code,
        0
    );
    assert_eq!(create_acl(fixture, name), 0);
}

fn create_acl(fixture: &mut Fixture, group: &str) -> i16 {
    let creations = vec![AclCreation {
        resource_type: 3,
        resource_name: group.into(),
        resource_pattern_type: 3,
        principal: "User:alice".into(),
        host: "*".into(),
        operation: 2,
        permission_type: 3,
    }];
    send_request(&mut fixture.cluster, 0, 3, &CreateAclsRequest { creations }).results[0].error_code
}

/// Describes the metadata that a migration must preserve.
fn describe(image: &Image) -> Vec<String> {
    let mut lines = Vec::from_iter(image.records().filter_map(|record| match record {
        Record::RegisterBroker(_) | Record::RegisterController(_) | Record::ZkMigrationState(_) => {
            None
        }
        Record::Config(it) if it.name.as_str() == "highwater.migration.id" => None,
        // ZooKeeper stores no IDs for ACLs.
        Record::AccessControlEntry(mut it) => {
            it.id = types::Uuid::ZERO;
            Some(format!("{it:?}"))
        }
        other => Some(format!("{other:?}")),
    }));
    lines.sort();
    lines
}

/// Starts the brokers and a quorum, both with an authorizer.
fn start_with_acls(seed: u64) -> Fixture {
    let allow = "allow.everyone.if.no.acl.found=true\n";
    let mut fixture = Fixture::start(seed, &format!("{ZOOKEEPER_AUTHORIZER}{allow}"));
    fixture.start_quorum(fixture::QUORUM_AUTHORIZER);
    fixture
}

fn assert_preserves_metadata(fixture: &mut Fixture, step: impl FnOnce(&mut Fixture)) {
    fixture.run_for_ms(1_000);
    let before = describe(&fixture.image(0));
    step(fixture);
    fixture.run_for_ms(5_000);
    BROKERS.for_each(|member| assert_eq!(describe(&fixture.image(member)), before));
}

#[test]
fn migration_preserves_metadata_and_brokers_then_run_without_zookeeper() {
    let mut fixture = start_with_acls(1);
    create_entities(&mut fixture, "before");
    assert_preserves_metadata(&mut fixture, |it| it.reach(Migrate, Phase::OnQuorum));
    assert_eq!(fixture.image(0).migration_state(), MigrationState::Migrated);
    create_entities(&mut fixture, "after");
    assert_preserves_metadata(&mut fixture, |it| it.reach(Finalize, Phase::Finalized));
    assert!(
        fixture
            .request(Rollback)
            .expect_err("too late")
            .contains("finalized")
    );
    let epoch = fixture.image(0).brokers()[&types::BrokerId(1)].epoch;
    (0..CONTROLLERS.end).for_each(|member| fixture.restart_without_zookeeper(member));
    assert!(fixture.image(0).brokers()[&types::BrokerId(1)].epoch > epoch);
    fixture
        .cluster
        .simulation
        .with_zookeeper(|it, now| it.set_majority(now, false));
    create_entities(&mut fixture, "last");
    fixture.assert_no_records_lost();
}

#[test]
fn rollback_returns_all_changes_to_zookeeper() {
    let mut fixture = start_with_acls(2);
    create_entities(&mut fixture, "deleted");
    create_entities(&mut fixture, "recreated");
    for member in BROKERS {
        fixture.restart(member);
    }
    fixture.reach(Migrate, Phase::OnQuorum);
    for name in ["deleted", "recreated"] {
        let response = send_request(&mut fixture.cluster, 0, 6, &delete_topic_request(name));
        assert_eq!(response.responses[0].error_code, 0);
    }
    fixture.restart(1);
    fixture.restart(2);
    assert_eq!(try_create_topic(&mut fixture.cluster, 0, "recreated"), 0);
    create_entities(&mut fixture, "new");
    let request = InitProducerIdRequest {
        transactional_id: None,
        ..InitProducerIdRequest::default()
    };
    send_request(&mut fixture.cluster, 1, 4, &request);
    assert_preserves_metadata(&mut fixture, |it| it.reach(Rollback, Phase::RolledBack));
    assert_eq!(fixture.image(0).migration_state(), MigrationState::None);
    assert!(
        fixture
            .request(Migrate)
            .expect_err("a used quorum")
            .contains("no quorum is waiting")
    );
    create_entities(&mut fixture, "last");
    fixture.assert_no_records_lost();
}

#[test]
fn rollback_is_rejected_while_it_would_lose_metadata_or_a_broker() {
    let assert_rejected = |fixture: &mut Fixture, text: &str| {
        fixture.request(Rollback).expect("submitted");
        fixture.run_until("a rejection", |it| it.phase() == Some(Phase::OnQuorum));
        let error = fixture
            .migration()
            .and_then(|it| it.error)
            .expect("a reason");
        assert!(error.contains(text), "{error}");
    };
    let mut fixture = start_with_acls(3);
    fixture.reach(Migrate, Phase::OnQuorum);
    assert_eq!(create_acl(&mut fixture, "a/b"), 0);
    assert_rejected(&mut fixture, "ZooKeeper cannot store an ACL");
    fixture.restart_without_zookeeper(1);
    assert_rejected(
        &mut fixture,
        "broker 2 is running without a ZooKeeper session",
    );
    create_entities(&mut fixture, "after");
    fixture.assert_no_records_lost();
}

#[test]
fn migration_needs_a_matching_quorum_that_every_broker_reaches() {
    let mut fixture = Fixture::start(4, "");
    let assert_rejected = |fixture: &mut Fixture, text: &str| {
        fixture.run_for_ms(10_000);
        let error = fixture.request(Migrate).expect_err(text);
        assert!(error.contains(text), "{error}");
    };
    assert_rejected(&mut fixture, "no quorum is waiting");
    let unformatted =
        controller_properties(3) + "zookeeper.metadata.migration.enable=true\nzookeeper.connect=zk";
    fixture.cluster.replace_properties(3, &unformatted);
    assert!(
        fixture
            .cluster
            .start(3)
            .expect_err("no cluster ID")
            .contains("storage format")
    );
    fixture.start_quorum("unclean.leader.election.enable=true");
    assert_rejected(
        &mut fixture,
        "unclean.leader.election.enable is \"false\" on the broker",
    );
    for member in CONTROLLERS {
        let (broker, controller) = (fixture.cluster.process(1), fixture.cluster.process(member));
        fixture
            .cluster
            .simulation
            .block_connections(broker, controller);
    }
    fixture.start_quorum("");
    fixture.run_for_ms(10_000);
    assert_rejected(&mut fixture, "broker 2 has not reached");
    fixture.cluster.simulation.heal();
    fixture.reach(Migrate, Phase::OnQuorum);
    fixture.assert_no_records_lost();
}

#[test]
fn deleting_the_controller_znode_does_not_reactivate_zookeeper() {
    let mut fixture = Fixture::start(5, "");
    fixture.start_quorum("");
    fixture.reach(Migrate, Phase::OnQuorum);
    fixture.write_znodes(&[Write::Delete {
        path: "/controller".into(),
        version: None,
    }]);
    fixture.cluster.crash(0, Crash::Process);
    fixture.cluster.start(0).expect("the broker starts");
    fixture.run_for_ms(10_000);
    assert!(!fixture.znodes().contains_key("/controller"));
    fixture.reach(Rollback, Phase::RolledBack);
    assert_eq!(try_create_topic(&mut fixture.cluster, 0, "after"), 0);
    fixture.assert_no_records_lost();
}

#[test]
fn waiting_quorum_follows_acls_and_needs_the_brokers_super_users() {
    let properties = "allow.everyone.if.no.acl.found=true\nsuper.users=User:admin\n";
    let mut fixture = Fixture::start(6, &format!("{ZOOKEEPER_AUTHORIZER}{properties}"));
    fixture.start_quorum(fixture::QUORUM_AUTHORIZER);
    fixture.run_for_ms(5_000);
    let error = fixture
        .request(Migrate)
        .expect_err("a super user is missing");
    assert!(error.contains("User:admin in super.users"), "{error}");
    assert_eq!(create_acl(&mut fixture, "late"), 0);
    fixture.run_until("the quorum has the ACL", |it| {
        let image = it
            .cluster
            .controller(CONTROLLERS.start)
            .expect("it runs")
            .image();
        image.security_and_quotas().access_control_entries.len() == 1
    });
}

#[test]
fn no_encrypted_password_outlives_the_migration() {
    const KEY: &str = "listener.name.users.plain.sasl.jaas.config";
    const LOGIN: &str =
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_a=\"b\";";
    let set_login = |fixture: &mut Fixture, value: Option<&str>| {
        let config = AlterableConfig {
            name: KEY.into(),
            config_operation: i8::from(value.is_none()),
            value: value.map(Into::into),
        };
        let resource = AlterConfigsResource {
            resource_type: 4,
            resource_name: "1".into(),
            configs: vec![config],
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![resource],
            validate_only: false,
        };
        let response = send_request(&mut fixture.cluster, 0, 1, &request);
        assert_eq!(response.responses[0].error_code, 0, "{response:?}");
    };
    let mut fixture = Fixture::start(7, "");
    let listener = format!(
        "listeners=PLAINTEXT://n1:9092,USERS://n1:9094\ninter.broker.listener.name=PLAINTEXT\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=PLAIN\npassword.encoder.secret=secret\n{KEY}={LOGIN}"
    );
    fixture.cluster.configure(0, &listener);
    fixture.restart(0);
    fixture.start_quorum("");
    fixture.reach(Migrate, Phase::OnQuorum);
    set_login(&mut fixture, Some(LOGIN));
    fixture.request(Finalize).expect("submitted");
    fixture.run_until("a rejection", |it| it.phase() == Some(Phase::OnQuorum));
    set_login(&mut fixture, None);
    fixture.reach(Finalize, Phase::Finalized);
    set_login(&mut fixture, Some(LOGIN));
    assert!(
        !describe(&fixture.image(0))
            .concat()
            .contains("encryptedPassword")
    );
}
