//! Three brokers on ZooKeeper under load, and three controllers that wait for a migration.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use environment::Write;
use environment_sim::{Crash, SimZookeeperSettings, SimulationSettings};
use metadata::Image;
use metadata_store::{
    Migration, MigrationCommand, MigrationPhase, ZnodeTree, plan_migration_command,
};
use partition_log::{ClusterIdentity, LogDirectory};
use settings::{BrokerConfig, Properties};
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings, checkers};
use types::{BrokerId, Uuid};

use super::checker::MigrationChecker;

pub(super) const BROKERS: Range<usize> = 0..3;
pub(super) const CONTROLLERS: Range<usize> = 3..6;
pub(super) const TOPIC: &str = "events";
pub(super) const QUORUM_AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
     super.users=User:ANONYMOUS\n";
const TIMEOUT: Duration = Duration::from_secs(90);
const PATIENCE: &str = "initial.broker.registration.timeout.ms=600000\n";
const QUORUM: &str = "controller.listener.names=CONTROLLER\nlog.dirs=/data\n\
                      controller.quorum.voters=4@n4:9093,5@n5:9093,6@n6:9093\n";
const MIGRATING: &str = "zookeeper.metadata.migration.enable=true\nzookeeper.connect=zk:2181\n";

pub(super) struct Fixture {
    pub(super) cluster: Cluster,
    pub(super) workload: Arc<Workload>,
    checker: MigrationChecker,
    /// Settings of all nodes.
    properties: String,
    formatted_count: u128,
}

pub(super) fn controller_properties(member: usize) -> String {
    let id = member + 1;
    format!("node.id={id}\nprocess.roles=controller\nlisteners=CONTROLLER://n{id}:9093\n{QUORUM}")
}

impl Fixture {
    /// Starts the brokers. All nodes get the extra `properties`.
    pub(super) fn start(seed: u64, properties: &str) -> Self {
        let settings = ClusterSettings {
            nodes: CONTROLLERS.end,
            properties: format!("{PATIENCE}{properties}"),
            simulation: SimulationSettings {
                seed,
                ..SimulationSettings::default()
            },
        };
        let mut cluster = Cluster::on_zookeeper(&settings, SimZookeeperSettings::default());
        BROKERS.for_each(|member| cluster.start(member).expect("the broker starts"));
        let configs = [("flush.messages", "1"), ("min.insync.replicas", "2")];
        let workload = cluster.start_workload(WorkloadSettings {
            topic: TOPIC.into(),
            partitions: 2,
            replication_factor: 3,
            configs: configs
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .into(),
            ..WorkloadSettings::default()
        });
        let mut fixture = Self {
            cluster,
            workload,
            checker: MigrationChecker::default(),
            properties: settings.properties,
            formatted_count: 0,
        };
        fixture.wait_for_acks();
        fixture
    }

    /// Starts a new, empty quorum whose nodes have the extra `properties`.
    pub(super) fn start_quorum(&mut self, properties: &str) {
        let tree = self.znodes();
        let stored: serde_json::Value =
            serde_json::from_slice(&tree["/cluster/id"].0).expect("JSON");
        for member in CONTROLLERS {
            let process = self.cluster.process(member);
            self.cluster.crash(member, Crash::Machine);
            self.cluster.simulation.lose_disk(process);
            let identity = ClusterIdentity {
                cluster_id: stored["id"].as_str().map(str::to_owned),
                node_id: BrokerId(i32::try_from(member + 1).expect("a small number")),
            };
            self.formatted_count += 1;
            let (disk, id) = (
                self.cluster.simulation.disk(process),
                1_000 + self.formatted_count,
            );
            LogDirectory::format(disk, Path::new("/data"), &identity, Uuid::from_u128(id))
                .expect("an empty disk");
            let base = controller_properties(member);
            let all = format!("{base}{MIGRATING}{}{properties}", self.properties);
            self.cluster.replace_properties(member, &all);
        }
        self.checker.forget_quorum();
        CONTROLLERS.for_each(|member| self.cluster.start(member).expect("the controller starts"));
    }

    /// Restarts a node with settings that do not mention ZooKeeper.
    pub(super) fn restart_without_zookeeper(&mut self, member: usize) {
        let id = member + 1;
        let base = match BROKERS.contains(&member) {
            true => format!(
                "node.id={id}\nprocess.roles=broker\nlisteners=PLAINTEXT://n{id}:9092\n{QUORUM}"
            ),
            false => controller_properties(member),
        };
        self.cluster
            .replace_properties(member, &(base + &self.properties));
        if self.properties.contains("authorizer.class.name") {
            self.cluster.configure(member, QUORUM_AUTHORIZER);
        }
        self.restart(member);
    }

    pub(super) fn restart(&mut self, member: usize) {
        assert!(self.cluster.stop(member, TIMEOUT));
        self.cluster.start(member).expect("the node starts");
        self.run_for_ms(2_000);
        self.wait_until_in_sync();
    }

    pub(super) fn znodes(&self) -> ZnodeTree {
        let ensemble = self.cluster.simulation.zookeeper().expect("an ensemble");
        let paths = ensemble.paths().into_iter();
        paths
            .filter_map(|path| Some((path.clone(), ensemble.get(&path)?)))
            .collect()
    }

    pub(super) fn write_znodes(&mut self, writes: &[Write]) {
        let simulation = &mut self.cluster.simulation;
        let result = simulation.with_zookeeper(|it, now| it.write_as_operator(now, writes));
        result.expect("a valid write");
    }

    pub(super) fn migration(&self) -> Option<Migration> {
        super::checker::migration(&self.cluster)
    }

    pub(super) fn phase(&self) -> Option<MigrationPhase> {
        self.migration().map(|it| it.phase)
    }

    /// Does what the command line does, without waiting for the result.
    pub(super) fn request(&mut self, command: MigrationCommand) -> Result<(), String> {
        let text = format!("broker.id=1\nzookeeper.connect=zk\n{}", self.properties);
        let properties = Properties::parse(&text).expect("well formed");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("accepted");
        let plan = plan_migration_command(&self.znodes(), command, &config.cluster_wide_settings());
        if let Some(write) = plan.map_err(|reasons| reasons.join("; "))?.write {
            self.write_znodes(&[write]);
        }
        Ok(())
    }

    /// Repeats a command until the migration has reached `phase`.
    pub(super) fn reach(&mut self, command: MigrationCommand, phase: MigrationPhase) {
        let deadline = self.cluster.simulation.now() + TIMEOUT;
        while self.phase() != Some(phase) {
            let result = self.request(command);
            assert!(
                self.cluster.simulation.now() < deadline,
                "{result:?} {:?}",
                self.migration()
            );
            self.run_for_ms(100);
        }
    }

    pub(super) fn image(&self, member: usize) -> Image {
        self.cluster.broker(member).expect("it runs").image()
    }

    pub(super) fn run_for_ms(&mut self, ms: u64) {
        for _ in 0..ms.div_ceil(5) {
            self.cluster.simulation.run_for(Duration::from_millis(5));
            self.checker.check(&self.cluster);
        }
    }

    pub(super) fn run_until(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) {
        let deadline = self.cluster.simulation.now() + TIMEOUT;
        while !is_done(self) {
            assert!(
                self.cluster.simulation.now() < deadline,
                "timed out: {what}"
            );
            self.run_for_ms(10);
        }
    }

    pub(super) fn wait_for_acks(&mut self) {
        let target = self.workload.acknowledged() + 20;
        self.run_until("acknowledgements", |it| {
            it.workload.acknowledged() >= target
        });
    }

    pub(super) fn wait_until_in_sync(&mut self) {
        let is_in_sync = |image: Image| {
            let topic = image.topic(TOPIC);
            topic.is_some_and(|it| it.partitions.values().all(|it| it.in_sync.len() == 3))
        };
        self.run_until("full ISRs", |it| {
            BROKERS
                .into_iter()
                .all(|member| is_in_sync(it.image(member)))
        });
    }

    pub(super) fn assert_no_records_lost(mut self) {
        self.wait_until_in_sync();
        self.wait_for_acks();
        self.workload.read_back();
        self.run_until("the end of the log", |it| it.workload.has_read_all());
        assert_eq!(checkers::check_workload(&self.workload.summary()), [""; 0]);
    }
}
