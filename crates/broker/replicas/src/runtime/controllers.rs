//! Tracks the active controller and this broker's registration epoch.
//!
//! Requests go to the controller that is believed to be active. If it is not, the broker follows
//! its leader hint or tries the next voter. It backs off only after a full round without success.

use std::time::Duration;

use environment::{ConnectionSelector, Endpoint, Lane, Output, Role};
use protocol::messages::broker_heartbeat::ConfiguredController;
use settings::BrokerConfig;
use types::{BrokerEpoch, BrokerId, ControllerEpoch, Uuid};

use crate::locked;
use crate::runtime::calls::{LANE_CONTROL, Target};
use crate::runtime::sync::Mutex;

/// A controller's node ID and endpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Voter {
    /// Negative while only the address is known.
    pub id: BrokerId,
    pub endpoint: Endpoint,
}

fn is_same_voter(one: &Voter, other: &Voter) -> bool {
    one.id == other.id || one.endpoint == other.endpoint
}

/// The connections whose requests are resent when another controller becomes active.
const RESENT_LANES: [Lane; 2] = [Lane::Control, Lane::Forward];

/// Backoff after every voter has been tried without finding the active controller.
pub const RETRY_BACKOFF: Duration = Duration::from_millis(20);

/// The metadata log that a broker follows. It changes only in a migration from ZooKeeper.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MetadataSource {
    /// The number of changes since the broker started.
    pub generation: u32,
    pub is_zookeeper: bool,
    /// The ID of the quorum, if ZooKeeper has named it.
    pub migration_id: Option<Uuid>,
}

/// A quorum that has taken the metadata from ZooKeeper.
#[derive(Clone, Debug)]
pub struct FollowedQuorum {
    pub migration_id: Uuid,
    pub voters: Vec<Voter>,
    /// The controller epoch in which it did so.
    pub zookeeper_epoch: ControllerEpoch,
}

/// The known controllers, and which of them is believed to be active. A leaf lock.
#[derive(Debug)]
pub struct Controllers {
    short_timeout: Duration,
    update_timeout: Duration,
    configured_voters: Vec<Voter>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    voters: Vec<Voter>,
    active_index: usize,
    /// Number of consecutive attempts that did not reach the active controller.
    failed_attempts: usize,
    /// The controllers that may have ISR changes or forwarded requests in flight.
    contacted_voters: Vec<Voter>,
    broker_epoch: Option<BrokerEpoch>,
    /// Whether the metadata log has a voter set.
    is_quorum_dynamic: bool,
    source: MetadataSource,
}

impl State {
    fn select(&mut self, endpoint: &Endpoint) {
        let index = self.voters.iter().position(|it| it.endpoint == *endpoint);
        self.active_index = index.unwrap_or(0);
    }
}

/// Inserts a controller directly after its other addresses, so that it is tried when they fail.
fn insert_fallback(voters: &mut Vec<Voter>, voter: Voter) {
    let last = voters.iter().rposition(|it| it.id == voter.id);
    voters.insert(last.map_or(voters.len(), |index| index + 1), voter);
}

impl Controllers {
    /// Creates the tracker. `voters` are tried in order until one responds as the active
    /// controller.
    pub fn new(config: &BrokerConfig, voters: Vec<Voter>) -> Self {
        let configured = voters.clone();
        let state = State {
            voters,
            active_index: 0,
            failed_attempts: 0,
            contacted_voters: Vec::new(),
            broker_epoch: None,
            is_quorum_dynamic: false,
            source: MetadataSource {
                generation: 0,
                is_zookeeper: config.zookeeper.is_some(),
                migration_id: None,
            },
        };
        Self {
            short_timeout: config.session_timeout.min(config.quorum.fetch_timeout),
            update_timeout: config.session_timeout.min(config.request_timeout),
            configured_voters: configured,
            state: Mutex::new(state),
        }
    }

    /// Returns the controller that is believed to be active.
    pub fn active(&self) -> (BrokerId, Endpoint) {
        let state = locked(&self.state);
        let voter = &state.voters[state.active_index % state.voters.len()];
        (voter.id, voter.endpoint.clone())
    }

    /// Returns the configured controllers of a quorum, for a heartbeat.
    pub fn describe_configured(&self) -> Vec<ConfiguredController> {
        let source = self.source();
        let configured = self
            .configured_voters
            .iter()
            .filter(|_| !source.is_zookeeper && source.generation == 0);
        Vec::from_iter(configured.map(|it| ConfiguredController {
            node_id: it.id.0,
            host: it.endpoint.host.as_str().into(),
            port: it.endpoint.port,
        }))
    }

    pub fn source(&self) -> MetadataSource {
        locked(&self.state).source
    }

    /// Makes a broker in ZooKeeper mode follow `quorum`, or ZooKeeper again if that is `None`.
    pub fn change_source(&self, quorum: Option<FollowedQuorum>) {
        let mut state = locked(&self.state);
        state.source = MetadataSource {
            generation: state.source.generation + 1,
            is_zookeeper: quorum.is_none(),
            migration_id: quorum.as_ref().map(|it| it.migration_id),
        };
        state.voters = quorum.map_or_else(|| self.configured_voters.clone(), |it| it.voters);
        (state.active_index, state.failed_attempts) = (0, 0);
        state.is_quorum_dynamic = false;
    }

    /// Returns the target for a request to the active controller.
    pub fn target(&self, lane: Lane, timeout: Duration) -> Target {
        let mut state = locked(&self.state);
        let voter = state.voters[state.active_index % state.voters.len()].clone();
        if RESENT_LANES.contains(&lane) && !state.contacted_voters.contains(&voter) {
            state.contacted_voters.push(voter.clone());
        }
        Target {
            node: voter.id,
            endpoint: voter.endpoint,
            role: Role::Controller,
            lane,
            timeout,
        }
    }

    /// Returns the target for a request that should complete quickly. A controller that is silent
    /// for the whole timeout can be assumed to have lost the quorum leadership.
    pub fn short_request_target(&self) -> Target {
        self.target(LANE_CONTROL, self.short_timeout)
    }

    /// Returns the target for an idempotent metadata update, such as an ISR change. It shares its
    /// connection with heartbeats, so waiting longer than a broker session would be useless.
    pub fn update_request_target(&self) -> Target {
        self.target(LANE_CONTROL, self.update_timeout)
    }

    pub fn voters(&self) -> Vec<Voter> {
        locked(&self.state).voters.clone()
    }

    /// Records that `from` is not the active controller. The next request goes to `hint`, or else
    /// to the next voter.
    pub fn note_not_active(&self, from: BrokerId, hint: Option<BrokerId>) {
        let mut state = locked(&self.state);
        let index = state.active_index % state.voters.len();
        if state.voters[index].id != from {
            return;
        }
        state.failed_attempts += 1;
        let hinted = hint.and_then(|hint| state.voters.iter().position(|voter| voter.id == hint));
        state.active_index = hinted
            .filter(|hinted| *hinted != index)
            .unwrap_or(index + 1)
            % state.voters.len();
    }

    /// Adds a controller that another controller has reported. Does nothing with ZooKeeper, where
    /// this node's own controller knows the active one.
    pub fn add_voter(&self, voter: Voter) {
        let mut state = locked(&self.state);
        if state.source.is_zookeeper {
            return;
        }
        let active = state.voters[state.active_index % state.voters.len()].clone();
        let mut existing = state.voters.iter_mut();
        match existing.find(|it| it.endpoint == voter.endpoint) {
            // The ID was unknown, or another node has taken over the address.
            Some(existing) => existing.id = voter.id,
            None => insert_fallback(&mut state.voters, voter),
        }
        state.select(&active.endpoint);
    }

    /// Applies a voter set from the metadata log (KIP-853). The set may be outdated, so the current
    /// controller and the configured ones are kept as fallbacks.
    pub fn set_voters(&self, mut voters: Vec<Voter>) {
        let mut state = locked(&self.state);
        if state.source.is_zookeeper {
            return;
        }
        let active = state.voters[state.active_index % state.voters.len()].clone();
        // In a migration, the only configured controller is this node's own for ZooKeeper.
        let configured = self
            .configured_voters
            .iter()
            .filter(|_| state.source.generation == 0);
        for existing in std::iter::once(&active).chain(configured) {
            if !voters.iter().any(|it| it.endpoint == existing.endpoint) {
                insert_fallback(&mut voters, existing.clone());
            }
        }
        (state.voters, state.is_quorum_dynamic) = (voters, true);
        state.select(&active.endpoint);
    }

    /// Returns the finalized `kraft.version`.
    pub fn kraft_version(&self) -> i16 {
        i16::from(locked(&self.state).is_quorum_dynamic)
    }

    /// Makes `active` the current controller. All other voters are dropped except the first, which
    /// is this node's own controller.
    pub fn switch_to(&self, active: Voter) {
        let mut state = locked(&self.state);
        if !state.source.is_zookeeper {
            return;
        }
        let is_own = state.voters.first().is_some_and(|own| own.id == active.id);
        state.voters.truncate(1);
        state.active_index = usize::from(!is_own);
        state.failed_attempts = 0;
        if !is_own {
            state.voters.push(active);
        }
    }

    /// Records that the current controller has responded as the active one.
    pub fn note_active(&self) {
        locked(&self.state).failed_attempts = 0;
    }

    /// Closes the connections to all controllers except `active`, which has just responded as the
    /// active controller. Requests on those connections are then resent without waiting for a
    /// timeout.
    pub fn disconnect_former(&self, active: BrokerId, out: &mut Vec<Output>) {
        let mut state = locked(&self.state);
        let State {
            voters,
            contacted_voters: contacted,
            ..
        } = &mut *state;
        // Compare voters, not IDs: a bootstrap controller's ID is only a placeholder at first.
        let Some(active) = voters.iter().find(|voter| voter.id == active) else {
            return;
        };
        for former in contacted.extract_if(.., |voter| !is_same_voter(voter, active)) {
            out.extend(RESENT_LANES.map(|lane| {
                Output::Disconnect(ConnectionSelector {
                    peer: former.id,
                    role: Role::Controller,
                    lane: Some(lane),
                })
            }));
        }
    }

    /// Returns the delay before retrying a request that did not reach the active controller. It is
    /// zero until every voter has been tried.
    pub fn retry_delay(&self) -> Duration {
        let state = locked(&self.state);
        if state.failed_attempts.is_multiple_of(state.voters.len()) {
            RETRY_BACKOFF
        } else {
            Duration::ZERO
        }
    }

    /// Returns the timeout of [`Self::short_request_target`].
    pub fn short_timeout(&self) -> Duration {
        self.short_timeout
    }

    /// Returns this broker's epoch, or `None` while it is not registered.
    pub fn broker_epoch(&self) -> Option<BrokerEpoch> {
        locked(&self.state).broker_epoch
    }

    /// Sets or clears the broker epoch. It is part of the lifecycle state, so the caller must hold
    /// the lifecycle lock.
    pub fn set_broker_epoch(&self, epoch: Option<BrokerEpoch>) {
        locked(&self.state).broker_epoch = epoch;
    }
}

#[cfg(test)]
mod tests {
    use settings::Properties;

    use super::*;

    fn voter(id: i32, port: u16) -> Voter {
        Voter {
            id: BrokerId(id),
            endpoint: Endpoint {
                host: "a".to_owned(),
                port,
            },
        }
    }

    fn controllers(voters: &[Voter]) -> Controllers {
        let text = "process.roles=broker\nnode.id=9\ncontroller.quorum.bootstrap.servers=a:1\n";
        let properties = Properties::parse(text).expect("well formed");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("accepted");
        Controllers::new(&config, voters.to_vec())
    }

    fn ids(controllers: &Controllers) -> Vec<i32> {
        controllers
            .voters()
            .iter()
            .map(|voter| voter.id.0)
            .collect()
    }

    #[test]
    fn leader_hint_redirects_to_unconfigured_controller() {
        let controllers = controllers(&[voter(-2, 1)]);
        controllers.add_voter(voter(1, 1));
        assert_eq!(ids(&controllers), [1]);
        controllers.add_voter(voter(2, 2));
        controllers.note_not_active(BrokerId(1), Some(BrokerId(2)));
        assert_eq!(controllers.active(), (BrokerId(2), voter(2, 2).endpoint));
    }

    #[test]
    fn new_address_of_a_controller_is_tried_after_its_old_one() {
        let controllers = controllers(&[voter(1, 1), voter(2, 2), voter(3, 3)]);
        controllers.add_voter(voter(2, 9));
        controllers.note_not_active(BrokerId(1), Some(BrokerId(2)));
        controllers.note_not_active(BrokerId(2), None);
        assert_eq!(controllers.active(), (BrokerId(2), voter(2, 9).endpoint));
        // An old voter set that the broker replays does not displace the working address.
        controllers.set_voters(vec![voter(1, 1), voter(2, 2)]);
        assert_eq!(controllers.active(), (BrokerId(2), voter(2, 9).endpoint));
    }

    #[test]
    fn only_connections_to_former_controllers_are_closed() {
        let controllers = controllers(&[voter(-2, 1), voter(2, 2)]);
        let mut out = Vec::new();
        controllers.update_request_target();
        controllers.add_voter(voter(1, 1));
        controllers.disconnect_former(BrokerId(1), &mut out);
        assert!(out.is_empty(), "{out:?}");
        controllers.disconnect_former(BrokerId(2), &mut out);
        controllers.disconnect_former(BrokerId(2), &mut out);
        let is_former =
            |it: &Output| matches!(it, Output::Disconnect(it) if it.peer == BrokerId(-2));
        assert!(out.len() == 2 && out.iter().all(is_former), "{out:?}");
    }

    #[test]
    fn new_voter_set_keeps_active_and_configured_controllers() {
        let controllers = controllers(&[voter(-2, 1)]);
        controllers.set_voters(vec![voter(1, 1), voter(2, 2)]);
        assert_eq!(ids(&controllers), [1, 2]);
        controllers.note_not_active(BrokerId(1), Some(BrokerId(2)));
        controllers.set_voters(vec![voter(3, 3)]);
        assert_eq!(ids(&controllers), [3, 2, -2]);
        assert_eq!(controllers.active().0, BrokerId(2));
    }
}
