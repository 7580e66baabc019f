//! Three brokers on ZooKeeper under load, and three controllers that wait for a migration.

use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use environment_sim::Crash;
use metadata::Image;
use metadata_store::{MigrationCommand, MigrationPhase, ZnodeTree, plan_migration_command};
use partition_log::{ClusterIdentity, LogDirectory};
use scenarios::{Fixture, Layout, WORKLOAD_TOPIC, broker_id, workload_settings};
use settings::{BrokerConfig, Properties};
use types::Uuid;

use super::checker::{MigrationChecker, migration};

pub(super) const BROKERS: Range<usize> = 0..3;
pub(super) const CONTROLLERS: Range<usize> = 3..6;
pub(super) const QUORUM_AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
     super.users=User:ANONYMOUS\n";
const REGISTRATION_TIMEOUT: &str = "initial.broker.registration.timeout.ms=600000\n";
const QUORUM: &str = "controller.listener.names=CONTROLLER\nlog.dirs=/data\n\
                      controller.quorum.voters=4@n4:9093,5@n5:9093,6@n6:9093\n";
const MIGRATING: &str = "zookeeper.metadata.migration.enable=true\nzookeeper.connect=zk:2181\n";

pub(super) fn controller_properties(member: usize) -> String {
    let id = member + 1;
    format!("node.id={id}\nprocess.roles=controller\nlisteners=CONTROLLER://n{id}:9093\n{QUORUM}")
}

/// Starts the brokers. All nodes get the extra `properties`.
pub(super) fn start_brokers(seed: u64, properties: &str) -> Fixture {
    let properties = format!("{REGISTRATION_TIMEOUT}{properties}");
    let mut fixture = Fixture::with_seed(seed, Layout::Zookeeper(CONTROLLERS.end), &properties);
    fixture.timeout = Duration::from_secs(90);
    BROKERS.for_each(|member| fixture.start_node(member));
    let configs = [("flush.messages", "1"), ("min.insync.replicas", "2")];
    fixture.start_workload(workload_settings(2, 3, &configs));
    let mut checker = MigrationChecker::default();
    fixture.set_invariant(Duration::from_millis(5), move |it| checker.check(it));
    fixture.wait_for_acks(20);
    fixture
}

/// Starts a new, empty quorum whose nodes have the extra `properties`.
pub(super) fn start_quorum(fixture: &mut Fixture, properties: &str) {
    let tree = znodes(fixture);
    let stored: serde_json::Value = serde_json::from_slice(&tree["/cluster/id"].0).expect("JSON");
    for member in CONTROLLERS {
        let process = fixture.cluster.process(member);
        fixture.cluster.crash(member, Crash::Machine);
        fixture.cluster.simulation.lose_disk(process);
        let identity = ClusterIdentity {
            cluster_id: stored["id"].as_str().map(str::to_owned),
            node_id: broker_id(member),
        };
        // The time gives each new quorum different directory IDs.
        let id = Uuid::from_u128(u128::from(fixture.now().0) + member as u128);
        LogDirectory::format(&fixture.disk(member), Path::new("/data"), &identity, id)
            .expect("an empty disk");
        let base = controller_properties(member);
        let all = format!("{base}{MIGRATING}{}{properties}", fixture.properties);
        fixture.cluster.replace_properties(member, &all);
    }
    CONTROLLERS.for_each(|member| fixture.start_node(member));
}

/// Restarts a node with settings that do not mention ZooKeeper.
pub(super) fn restart_without_zookeeper(fixture: &mut Fixture, member: usize) {
    let id = member + 1;
    let base = match BROKERS.contains(&member) {
        true => format!(
            "node.id={id}\nprocess.roles=broker\nlisteners=PLAINTEXT://n{id}:9092\n{QUORUM}"
        ),
        false => controller_properties(member),
    };
    fixture
        .cluster
        .replace_properties(member, &(base + &fixture.properties));
    if fixture.properties.contains("authorizer.class.name") {
        fixture.cluster.configure(member, QUORUM_AUTHORIZER);
    }
    restart(fixture, member);
}

pub(super) fn restart(fixture: &mut Fixture, member: usize) {
    fixture.stop_node(member);
    fixture.start_node(member);
    fixture.run_for_ms(2_000);
    wait_until_in_sync(fixture);
}

pub(super) fn znodes(fixture: &Fixture) -> ZnodeTree {
    let ensemble = fixture.cluster.simulation.zookeeper().expect("an ensemble");
    let paths = ensemble.paths().into_iter();
    paths
        .filter_map(|path| Some((path.clone(), ensemble.get(&path)?)))
        .collect()
}

pub(super) fn current_phase(fixture: &Fixture) -> Option<MigrationPhase> {
    migration(&fixture.cluster).map(|it| it.phase)
}

/// Does what the command line does, without waiting for the result.
pub(super) fn submit(fixture: &mut Fixture, command: MigrationCommand) -> Result<(), String> {
    let text = format!("broker.id=1\nzookeeper.connect=zk\n{}", fixture.properties);
    let properties = Properties::parse(&text).expect("well formed");
    let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("accepted");
    let plan = plan_migration_command(&znodes(fixture), command, &config.cluster_wide_settings());
    if let Some(write) = plan.map_err(|reasons| reasons.join("; "))?.write {
        fixture.write_znode(write);
    }
    Ok(())
}

/// Repeats a command until the migration has reached `phase`.
pub(super) fn reach(fixture: &mut Fixture, command: MigrationCommand, phase: MigrationPhase) {
    let deadline = fixture.now() + fixture.timeout;
    while current_phase(fixture) != Some(phase) {
        let result = submit(fixture, command);
        assert!(
            fixture.now() < deadline,
            "{result:?} {:?}",
            migration(&fixture.cluster)
        );
        fixture.run_for_ms(100);
    }
}

pub(super) fn wait_until_in_sync(fixture: &mut Fixture) {
    let is_in_sync = |image: Image| {
        let topic = image.topic(WORKLOAD_TOPIC);
        topic.is_some_and(|it| it.partitions.values().all(|it| it.in_sync.len() == 3))
    };
    fixture.wait_until("full ISRs", |it| {
        BROKERS
            .into_iter()
            .all(|member| is_in_sync(it.broker(member).image()))
    });
}

pub(super) fn assert_healthy(fixture: &mut Fixture) {
    wait_until_in_sync(fixture);
    fixture.wait_for_acks(20);
    fixture.assert_no_records_lost();
}
