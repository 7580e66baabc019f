//! Migration from ZooKeeper to a controller quorum.

mod careless_operator;
mod checker;
mod histories;
mod steps;

use std::time::Duration;

use bytes::Bytes;
use environment::Write;
use environment_sim::Crash;
use metadata::{Image, MigrationState, Record};
use metadata_store::MigrationCommand::{Finalize, Migrate, Rollback};
use metadata_store::MigrationPhase as Phase;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialUpsertion,
};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use scenarios::{
    ACL_GROUP, ALL_OPERATIONS, BROKER_RESOURCE, Fixture, allow_user, alter_configs_request,
    set_quota_request,
};

use crate::voters::steps::describe_request;
use crate::znodes::{put, read};
use steps::{
    BROKERS, CONTROLLERS, QUORUM_AUTHORIZER, assert_healthy, controller_properties, current_phase,
    reach, restart, restart_without_zookeeper, start_brokers, start_quorum, submit, znodes,
};

const ZOOKEEPER_AUTHORIZER: &str =
    "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n";

/// Creates a topic, a user, a quota and an ACL called `name`.
fn create_entities(fixture: &mut Fixture, name: &str) {
    assert_eq!(fixture.try_create_topic(0, name), 0);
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
    assert_eq!(fixture.send_to(1, 0, &users).results[0].error_code, 0);
    let quotas = set_quota_request(("user", Some(name)), "producer_byte_rate", 1e6);
    assert_eq!(fixture.send_to(2, 1, &quotas).entries[0].error_code, 0);
    create_acl(fixture, name);
}

fn create_acl(fixture: &mut Fixture, group: &str) {
    fixture.create_acls([allow_user((ACL_GROUP, group), "User:alice", ALL_OPERATIONS)]);
}

/// Describes the metadata that a migration must preserve.
fn describe(image: &Image) -> Vec<String> {
    let mut lines = Vec::from_iter(image.records().filter_map(|record| {
        match record {
            Record::RegisterBroker(_)
            | Record::RegisterController(_)
            | Record::ZkMigrationState(_) => None,
            Record::Config(it) if it.name.as_str() == "highwater.migration.id" => None,
            // Each controller adds a term, and a rollback names the last one.
            Record::Config(it) if it.name.as_str() == "highwater.history.handover" => None,
            Record::Config(it) if it.name.as_str().starts_with("highwater.history.term.") => None,
            // The epochs and incarnations of the brokers change.
            Record::Config(it) if it.name.starts_with("highwater.history.directories.") => {
                let broker = it.name.rsplit('.').next()?.parse().ok()?;
                let history = image.directory_history(types::BrokerId(broker));
                Some(format!(
                    "{broker} {:?} {}",
                    history.age, history.restored_at
                ))
            }
            // A quorum adds the directories of its voters.
            Record::Config(it) if it.name.as_str().starts_with("highwater.history.voter.") => None,
            // ZooKeeper stores no IDs for ACLs.
            Record::AccessControlEntry(mut it) => {
                it.id = types::Uuid::ZERO;
                Some(format!("{it:?}"))
            }
            other => Some(format!("{other:?}")),
        }
    }));
    lines.sort();
    lines
}

/// Starts the brokers and a quorum, both with an authorizer.
fn start_with_acls(seed: u64) -> Fixture {
    let allow = "allow.everyone.if.no.acl.found=true\n";
    let mut fixture = start_brokers(seed, &format!("{ZOOKEEPER_AUTHORIZER}{allow}"));
    start_quorum(&mut fixture, QUORUM_AUTHORIZER);
    fixture
}

fn assert_preserves_metadata(fixture: &mut Fixture, step: impl FnOnce(&mut Fixture)) {
    fixture.run_for_ms(1_000);
    let before = describe(&fixture.broker(0).image());
    step(fixture);
    fixture.run_for_ms(5_000);
    BROKERS.for_each(|member| assert_eq!(describe(&fixture.broker(member).image()), before));
}

#[test]
fn migration_preserves_metadata_and_brokers_then_run_without_zookeeper() {
    let mut fixture = start_with_acls(1);
    create_entities(&mut fixture, "before");
    assert_preserves_metadata(&mut fixture, |it| reach(it, Migrate, Phase::OnQuorum));
    assert_eq!(
        fixture.broker(0).image().migration_state(),
        MigrationState::Migrated
    );
    create_entities(&mut fixture, "after");
    assert_preserves_metadata(&mut fixture, |it| reach(it, Finalize, Phase::Finalized));
    assert!(
        submit(&mut fixture, Rollback)
            .expect_err("too late")
            .contains("finalized")
    );
    let epoch = fixture.broker(0).image().brokers()[&types::BrokerId(1)].epoch;
    (0..CONTROLLERS.end).for_each(|member| restart_without_zookeeper(&mut fixture, member));
    assert!(fixture.broker(0).image().brokers()[&types::BrokerId(1)].epoch > epoch);
    fixture
        .cluster
        .simulation
        .with_zookeeper(|it, now| it.set_majority(now, false));
    create_entities(&mut fixture, "last");
    assert_healthy(&mut fixture);
}

#[test]
fn migration_distrusts_a_replaced_state() {
    let fixture = &mut start_with_acls(1);
    create_entities(fixture, "idle");
    fixture.run_for_secs(5);
    let path = "/brokers/topics/idle/partitions/0/state";
    put(fixture, path, &read(fixture, path).unwrap());
    reach(fixture, Migrate, Phase::OnQuorum);
    assert_healthy(fixture);
    assert!(fixture.partition("idle", 0).leader_epoch.0 >= 1_000);
    assert!(fixture.image().has_unaccepted_rollback());
}

#[test]
fn rollback_returns_all_changes_to_zookeeper() {
    let mut fixture = start_with_acls(2);
    create_entities(&mut fixture, "deleted");
    create_entities(&mut fixture, "recreated");
    for member in BROKERS {
        restart(&mut fixture, member);
    }
    reach(&mut fixture, Migrate, Phase::OnQuorum);
    for name in ["deleted", "recreated"] {
        fixture.delete_topic(name);
    }
    restart(&mut fixture, 1);
    restart(&mut fixture, 2);
    assert_eq!(fixture.try_create_topic(0, "recreated"), 0);
    create_entities(&mut fixture, "new");
    let request = InitProducerIdRequest {
        transactional_id: None,
        ..InitProducerIdRequest::default()
    };
    fixture.send_to(1, 4, &request);
    assert_preserves_metadata(&mut fixture, |it| reach(it, Rollback, Phase::RolledBack));
    assert_eq!(
        fixture.broker(0).image().migration_state(),
        MigrationState::None
    );
    assert!(
        submit(&mut fixture, Migrate)
            .expect_err("a used quorum")
            .contains("no quorum is waiting")
    );
    create_entities(&mut fixture, "last");
    assert_healthy(&mut fixture);
}

#[test]
fn rollback_is_rejected_while_it_would_lose_metadata_or_a_broker() {
    let assert_rejected = |fixture: &mut Fixture, text: &str| {
        submit(fixture, Rollback).expect("submitted");
        fixture.wait_until("a rejection", |it| {
            current_phase(it) == Some(Phase::OnQuorum)
        });
        let error = checker::migration(&fixture.cluster)
            .and_then(|it| it.error)
            .expect("a reason");
        assert!(error.contains(text), "{error}");
    };
    let mut fixture = start_with_acls(3);
    reach(&mut fixture, Migrate, Phase::OnQuorum);
    create_acl(&mut fixture, "a/b");
    assert_rejected(&mut fixture, "ZooKeeper cannot store an ACL");
    restart_without_zookeeper(&mut fixture, 1);
    assert_rejected(
        &mut fixture,
        "broker 2 is running without a ZooKeeper session",
    );
    create_entities(&mut fixture, "after");
    assert_healthy(&mut fixture);
}

#[test]
fn migration_needs_a_matching_quorum_that_every_broker_reaches() {
    let mut fixture = start_brokers(4, "");
    let assert_rejected = |fixture: &mut Fixture, text: &str| {
        fixture.run_for_ms(10_000);
        let error = submit(fixture, Migrate).expect_err(text);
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
    start_quorum(&mut fixture, "unclean.leader.election.enable=true");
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
    start_quorum(&mut fixture, "");
    fixture.run_for_ms(10_000);
    assert_rejected(&mut fixture, "broker 2 has not reached");
    fixture.heal();
    reach(&mut fixture, Migrate, Phase::OnQuorum);
    assert_healthy(&mut fixture);
}

#[test]
fn deleting_the_controller_znode_does_not_reactivate_zookeeper() {
    let mut fixture = start_brokers(5, "");
    start_quorum(&mut fixture, "");
    reach(&mut fixture, Migrate, Phase::OnQuorum);
    fixture.write_znode(Write::Delete {
        path: "/controller".into(),
        version: None,
    });
    fixture.cluster.crash(0, Crash::Process);
    fixture.start_node(0);
    fixture.run_for_ms(10_000);
    assert!(!znodes(&fixture).contains_key("/controller"));
    reach(&mut fixture, Rollback, Phase::RolledBack);
    assert_eq!(fixture.try_create_topic(0, "after"), 0);
    assert_healthy(&mut fixture);
}

#[test]
fn waiting_quorum_follows_acls_and_needs_the_brokers_super_users() {
    let properties = "allow.everyone.if.no.acl.found=true\nsuper.users=User:admin\n";
    let mut fixture = start_brokers(6, &format!("{ZOOKEEPER_AUTHORIZER}{properties}"));
    start_quorum(&mut fixture, QUORUM_AUTHORIZER);
    fixture.run_for_ms(5_000);
    let error = submit(&mut fixture, Migrate).expect_err("a super user is missing");
    assert!(error.contains("User:admin in super.users"), "{error}");
    create_acl(&mut fixture, "late");
    fixture.wait_until("the quorum has the ACL", |it| {
        let image = it.controller(CONTROLLERS.start).image();
        image.security_and_quotas().access_control_entries.len() == 1
    });
}

#[test]
fn no_encrypted_password_outlives_the_migration() {
    const KEY: &str = "listener.name.users.plain.sasl.jaas.config";
    const LOGIN: &str =
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_a=\"b\";";
    let set_login = |fixture: &mut Fixture, value: Option<&str>| {
        let request = alter_configs_request((BROKER_RESOURCE, "1"), &[(KEY, value)]);
        let response = fixture.send(1, &request);
        assert_eq!(response.responses[0].error_code, 0, "{response:?}");
    };
    let mut fixture = start_brokers(7, "");
    let listener = format!(
        "listeners=PLAINTEXT://n1:9092,USERS://n1:9094\ninter.broker.listener.name=PLAINTEXT\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=PLAIN\npassword.encoder.secret=secret\n{KEY}={LOGIN}"
    );
    fixture.cluster.configure(0, &listener);
    restart(&mut fixture, 0);
    start_quorum(&mut fixture, "");
    reach(&mut fixture, Migrate, Phase::OnQuorum);
    set_login(&mut fixture, Some(LOGIN));
    submit(&mut fixture, Finalize).expect("submitted");
    fixture.wait_until("a rejection", |it| {
        current_phase(it) == Some(Phase::OnQuorum)
    });
    set_login(&mut fixture, None);
    reach(&mut fixture, Finalize, Phase::Finalized);
    set_login(&mut fixture, Some(LOGIN));
    assert!(
        !describe(&fixture.broker(0).image())
            .concat()
            .contains("encryptedPassword")
    );
}

#[test]
fn unfinished_rollback_has_no_active_controller() {
    let mut fixture = start_with_acls(1);
    reach(&mut fixture, Migrate, Phase::OnQuorum);
    let has_controller = |fixture: &mut Fixture| {
        let response = fixture.send_to(0, 2, &describe_request());
        response
            .topics
            .first()
            .is_some_and(|it| it.partitions[0].error_code == 0)
    };
    assert!(has_controller(&mut fixture));
    let leader = fixture.active_controller();
    submit(&mut fixture, Rollback).unwrap();
    while fixture.controller(leader).is_active() {
        fixture.run_for(Duration::from_micros(100));
    }
    fixture
        .cluster
        .simulation
        .with_zookeeper(|it, now| it.set_majority(now, false));
    assert!(!has_controller(&mut fixture));
}
