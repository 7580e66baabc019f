//! A cluster of combined nodes under load, whose first nodes form a static quorum.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use environment_sim::{Crash, SimDisk, SimulationSettings};
use protocol::ErrorCode;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings, checkers};
use types::{BrokerId, ControllerEpoch, Uuid};

use crate::test_client::send_request;

pub(super) const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Fixture {
    pub(super) cluster: Cluster,
    workload: Arc<Workload>,
    leaders: BTreeMap<ControllerEpoch, BrokerId>,
}

/// An error code and its message.
pub(super) type Rejection = (ErrorCode, String);

fn to_result(code: i16, message: Option<&str>) -> Result<(), Rejection> {
    match ErrorCode::from_code(code).expect("a known code") {
        ErrorCode::None => Ok(()),
        code => Err((code, message.unwrap_or_default().to_owned())),
    }
}

pub(super) fn node_id(member: usize) -> i32 {
    i32::try_from(member + 1).expect("a small number")
}

/// Returns the settings of a combined node that finds the quorum through all `nodes`.
pub(super) fn joining_properties(member: usize, nodes: usize) -> String {
    let id = node_id(member);
    let servers = Vec::from_iter((1..=nodes).map(|it| format!("n{it}:9093"))).join(",");
    format!(
        "node.id={id}\nprocess.roles=broker,controller\nlog.dirs=/data\n\
         listeners=PLAINTEXT://n{id}:9092,CONTROLLER://n{id}:9093\n\
         controller.listener.names=CONTROLLER\ninter.broker.listener.name=PLAINTEXT\n\
         controller.quorum.bootstrap.servers={servers}\n\
         initial.broker.registration.timeout.ms=600000\n"
    )
}

impl Fixture {
    /// Starts `nodes` nodes with the extra `properties`. Those after the first `voters` observe.
    pub(super) fn start(seed: u64, nodes: usize, voters: usize, properties: &str) -> Self {
        let settings = ClusterSettings {
            nodes,
            properties: "initial.broker.registration.timeout.ms=600000".into(),
            simulation: SimulationSettings {
                seed,
                ..SimulationSettings::default()
            },
        };
        let mut cluster = Cluster::with_controllers(&settings, voters);
        for member in 0..nodes {
            if member >= voters {
                cluster.replace_properties(member, &joining_properties(member, nodes));
            }
            cluster.configure(member, properties);
            cluster.start(member).expect("the node starts");
        }
        let configs = [("flush.messages", "1"), ("min.insync.replicas", "2")];
        let workload = cluster.start_workload(WorkloadSettings {
            topic: "events".into(),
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
            leaders: BTreeMap::new(),
        };
        fixture.wait_for_acks();
        fixture
    }

    /// Like [`Self::start`], and makes the quorum dynamic.
    pub(super) fn dynamic(seed: u64, nodes: usize, voters: usize, properties: &str) -> Self {
        let mut fixture = Self::start(seed, nodes, voters, properties);
        assert_eq!(fixture.set_kraft_version(1), Ok(()));
        fixture
    }

    pub(super) fn disk(&self, member: usize) -> &SimDisk {
        self.cluster.simulation.disk(self.cluster.process(member))
    }

    /// Runs the cluster, and checks that no node exits and that no epoch has two leaders.
    pub(super) fn run_for_ms(&mut self, ms: u64) {
        for _ in 0..ms.div_ceil(10) {
            self.cluster.simulation.run_for(Duration::from_millis(10));
            for member in 0..self.cluster.len() {
                assert_eq!(self.cluster.reap_exited_node(member), None);
                if let Some((epoch, Some(leader))) =
                    self.cluster.controller(member).map(|it| it.leader())
                {
                    assert_eq!(*self.leaders.entry(epoch).or_insert(leader), leader);
                }
            }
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

    fn find_active(&self) -> Option<usize> {
        let controllers =
            (0..self.cluster.len()).filter_map(|it| Some((it, self.cluster.controller(it)?)));
        let active = controllers.filter(|(_, controller)| controller.is_active());
        active
            .max_by_key(|(_, controller)| controller.leader().0)
            .map(|it| it.0)
    }

    /// Waits for an active controller whose broker serves requests, and returns it.
    pub(super) fn active(&mut self) -> usize {
        let has_started =
            |it: &Self, member| it.cluster.broker(member).is_some_and(|it| it.has_started());
        self.run_until("an active controller", |it| {
            it.find_active()
                .is_some_and(|member| has_started(it, member))
        });
        self.find_active().expect("an active controller")
    }

    /// Returns the active controller's voters, or nothing during an election.
    pub(super) fn voters(&self) -> Vec<i32> {
        let controller = self
            .find_active()
            .and_then(|it| self.cluster.controller(it));
        Vec::from_iter(
            controller
                .iter()
                .flat_map(|it| it.voters().into_keys())
                .map(|it| it.0),
        )
    }

    pub(super) fn directory_id(&self, member: usize) -> Uuid {
        let read = |bytes: &[u8]| {
            let mut lines = std::str::from_utf8(bytes).ok()?.lines();
            lines
                .find_map(|it| it.strip_prefix("directory.id="))?
                .parse()
                .ok()
        };
        let id = self
            .disk(member)
            .inspect("/data/meta.properties".as_ref(), read);
        id.flatten().expect("a directory ID")
    }

    pub(super) fn replace_disk(&mut self, member: usize) {
        self.cluster.crash(member, Crash::Machine);
        let process = self.cluster.process(member);
        self.cluster.simulation.lose_disk(process);
        self.cluster.start(member).expect("the node starts");
    }

    pub(super) fn set_kraft_version(&mut self, level: i16) -> Result<(), Rejection> {
        let request = UpdateFeaturesRequest {
            feature_updates: vec![FeatureUpdateKey {
                feature: "kraft.version".into(),
                max_version_level: level,
                upgrade_type: if level == 0 { 2 } else { 1 },
                ..FeatureUpdateKey::default()
            }],
            ..UpdateFeaturesRequest::default()
        };
        let via = self.active();
        let response = send_request(&mut self.cluster, via, 2, &request);
        to_result(response.error_code, response.error_message.as_deref())
    }

    pub(super) fn add_request(&self, member: usize) -> AddRaftVoterRequest {
        AddRaftVoterRequest {
            cluster_id: None,
            voter_id: node_id(member),
            voter_directory_id: self.directory_id(member),
            listeners: vec![Listener {
                name: "CONTROLLER".into(),
                host: format!("n{}", node_id(member)).into(),
                port: 9093,
            }],
            ..AddRaftVoterRequest::default()
        }
    }

    pub(super) fn remove_request(&self, member: usize) -> RemoveRaftVoterRequest {
        RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id: node_id(member),
            voter_directory_id: self.directory_id(member),
        }
    }

    pub(super) fn send_add(&mut self, request: &AddRaftVoterRequest) -> Result<(), Rejection> {
        let via = self.active();
        let response = send_request(&mut self.cluster, via, 1, request);
        to_result(response.error_code, response.error_message.as_deref())
    }

    pub(super) fn send_remove(
        &mut self,
        request: &RemoveRaftVoterRequest,
    ) -> Result<(), Rejection> {
        let via = self.active();
        let response = send_request(&mut self.cluster, via, 0, request);
        to_result(response.error_code, response.error_message.as_deref())
    }

    pub(super) fn add(&mut self, member: usize) -> Result<(), Rejection> {
        self.send_add(&self.add_request(member))
    }

    pub(super) fn remove(&mut self, member: usize) -> Result<(), Rejection> {
        self.send_remove(&self.remove_request(member))
    }

    pub(super) fn assert_no_records_lost(mut self) {
        self.wait_for_acks();
        self.workload.read_back();
        self.run_until("the end of the log", |it| it.workload.has_read_all());
        assert_eq!(checkers::check_workload(&self.workload.summary()), [""; 0]);
    }
}
