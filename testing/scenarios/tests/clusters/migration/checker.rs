//! Invariants that hold at every moment of a migration.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use broker::Broker;
use metadata::{MigrationState, Position};
use metadata_store::Migration;
use scenarios::{WORKLOAD_TOPIC, stored_directory_id};
use simulator::Cluster;
use types::{BrokerId, ControllerEpoch, Uuid};

use super::steps::{BROKERS, CONTROLLERS};

#[derive(Default)]
pub(super) struct MigrationChecker {
    /// The directory ID of the first controller.
    quorum_identity: Option<Uuid>,
    /// The latest committed state of the quorum's log.
    committed: Option<(Position, MigrationState)>,
    leaders: BTreeMap<ControllerEpoch, BrokerId>,
    /// The version of `/highwater/commit` since the quorum's claim.
    commit_version: Option<i32>,
    /// Each broker's process, and the partition epochs that it has seen.
    partition_epochs: BTreeMap<usize, (Weak<Broker>, Vec<i32>)>,
}

pub(super) fn migration(cluster: &Cluster) -> Option<Migration> {
    let znode = cluster.simulation.zookeeper()?.get(Migration::PATH)?;
    Migration::find(&[(Migration::PATH.to_owned(), znode)].into()).expect("a valid znode")
}

impl MigrationChecker {
    /// Forgets the quorum's state if its disks have been formatted again.
    fn detect_new_quorum(&mut self, cluster: &Cluster) {
        let disk = cluster.simulation.disk(cluster.process(CONTROLLERS.start));
        let identity = stored_directory_id(disk);
        if identity.is_some() && identity != self.quorum_identity {
            self.quorum_identity = identity;
            self.committed = None;
            self.leaders.clear();
        }
    }

    pub(super) fn check(&mut self, cluster: &Cluster) {
        for member in 0..cluster.len() {
            assert_eq!(cluster.simulation.exited(cluster.process(member)), None);
        }
        self.detect_new_quorum(cluster);
        self.check_quorum(cluster);
        self.check_single_owner(cluster);
        BROKERS.for_each(|member| self.check_broker(cluster, member));
    }

    fn check_quorum(&mut self, cluster: &Cluster) {
        for controller in CONTROLLERS.filter_map(|member| cluster.controller(member)) {
            if let (epoch, Some(leader)) = controller.leader() {
                let first = *self.leaders.entry(epoch).or_insert(leader);
                assert_eq!(first, leader, "an epoch has two leaders");
            }
            let image = controller.image();
            let (position, state) = (image.position(), image.migration_state());
            assert!(
                !controller.is_active() || is_owner(state),
                "the quorum is active in {state:?}"
            );
            if self.committed.is_none_or(|(latest, _)| latest < position) {
                self.committed = Some((position, state));
            }
        }
    }

    /// Checks that ZooKeeper accepts no election and no commit while the quorum can commit.
    fn check_single_owner(&mut self, cluster: &Cluster) {
        let ensemble = cluster.simulation.zookeeper().expect("an ensemble");
        let is_claimed = migration(cluster).is_some_and(|it| it.phase.is_claimed_by_quorum());
        if !is_claimed && !self.committed.is_some_and(|(_, state)| is_owner(state)) {
            self.commit_version = None;
            return;
        }
        let owner = ensemble
            .get("/controller")
            .map(|(_, stat)| stat.ephemeral_owner);
        assert!(
            owner.is_none_or(|it| it == 0),
            "both stores have a controller"
        );
        let version = ensemble
            .get("/highwater/commit")
            .expect("a marker")
            .1
            .version;
        let first = *self.commit_version.get_or_insert(version);
        assert_eq!(
            first, version,
            "ZooKeeper accepted a commit after the claim"
        );
    }

    fn check_broker(&mut self, cluster: &Cluster, member: usize) {
        let Some(broker) = cluster.broker(member) else {
            return;
        };
        let image = broker.image();
        let partitions = image
            .topic(WORKLOAD_TOPIC)
            .into_iter()
            .flat_map(|it| it.partitions.values());
        let epochs = Vec::from_iter(partitions.map(|it| it.partition_epoch.0));
        let process = Arc::downgrade(broker);
        let previous = self
            .partition_epochs
            .insert(member, (process.clone(), epochs.clone()));
        if let Some((_, before)) = previous.filter(|it| it.0.ptr_eq(&process)) {
            let is_newer =
                epochs.len() >= before.len() && epochs.iter().zip(&before).all(|(a, b)| a >= b);
            assert!(
                is_newer,
                "a broker's partition epochs went from {before:?} to {epochs:?}"
            );
        }
    }
}

fn is_owner(state: MigrationState) -> bool {
    matches!(state, MigrationState::Migrated | MigrationState::Finalized)
}
