//! The controllers as seen from this broker: who is active, whom to ask next, and under which epoch this broker is registered.

use std::time::Duration;

use environment::{Connections, Endpoint, Lane, Output, Role};
use settings::BrokerConfig;
use types::{BrokerEpoch, BrokerId};

use crate::locked;
use crate::runtime::calls::{LANE_CONTROL, Target};
use crate::runtime::sync::Mutex;

/// A controller and where it listens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Voter {
    /// Its node id; negative while only its address is known.
    pub id: BrokerId,
    /// Its controller listener.
    pub endpoint: Endpoint,
}

fn is_same(one: &Voter, other: &Voter) -> bool {
    one.id == other.id || one.endpoint == other.endpoint
}

/// The lanes whose requests are resent when another controller becomes active.
const RESENT_LANES: [Lane; 2] = [Lane::Control, Lane::Forward];

/// Pause before the voters are asked again, none of whom is the active controller.
pub const RETRY: Duration = Duration::from_millis(20);

/// Whom requests to the active controller go to. A leaf lock.
#[derive(Debug)]
pub struct Controllers {
    patience: Duration,
    update_timeout: Duration,
    /// As the settings name them.
    configured: Vec<Voter>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    voters: Vec<Voter>,
    active: usize,
    /// How many voters in a row were not the active controller.
    asked_in_vain: usize,
    /// The controllers that may have ISR changes or forwarded requests in flight.
    contacted: Vec<Voter>,
    broker_epoch: Option<BrokerEpoch>,
}

impl Controllers {
    /// These are asked in their order until one says that it is active.
    pub fn new(config: &BrokerConfig, voters: Vec<Voter>) -> Self {
        let configured = voters.clone();
        let state = State {
            voters,
            active: 0,
            asked_in_vain: 0,
            contacted: Vec::new(),
            broker_epoch: None,
        };
        Self {
            patience: config.session_timeout.min(config.quorum.fetch_timeout),
            update_timeout: config.session_timeout.min(config.request_timeout),
            configured,
            state: Mutex::new(state),
        }
    }

    /// The controller that is believed to be active.
    pub fn active(&self) -> (BrokerId, Endpoint) {
        let state = locked(&self.state);
        let voter = &state.voters[state.active % state.voters.len()];
        (voter.id, voter.endpoint.clone())
    }

    /// The active controller, as where a request goes.
    pub fn target(&self, lane: Lane, patience: Duration) -> Target {
        let mut state = locked(&self.state);
        let voter = state.voters[state.active % state.voters.len()].clone();
        if RESENT_LANES.contains(&lane) && !state.contacted.contains(&voter) {
            state.contacted.push(voter.clone());
        }
        Target {
            node: voter.id,
            endpoint: voter.endpoint,
            role: Role::Controller,
            lane,
            patience,
        }
    }

    /// The active controller for a short request: one that is slower is one that the voters have given up, too.
    pub fn short_request(&self) -> Target {
        self.target(LANE_CONTROL, self.patience)
    }

    /// The target for a metadata update that is safe to repeat, such as an ISR change. It shares its
    /// connection with heartbeats, so waiting longer than a broker session would be useless.
    pub fn update_request(&self) -> Target {
        self.target(LANE_CONTROL, self.update_timeout)
    }

    /// All that may be asked.
    pub fn voters(&self) -> Vec<Voter> {
        locked(&self.state).voters.clone()
    }

    /// `from` is not the active controller: the next call goes to `hint`, or to the next one in the list.
    pub fn not_active(&self, from: BrokerId, hint: Option<BrokerId>) {
        let mut state = locked(&self.state);
        let place = state.active % state.voters.len();
        if state.voters[place].id != from {
            return;
        }
        state.asked_in_vain += 1;
        let hinted = hint.and_then(|hint| state.voters.iter().position(|voter| voter.id == hint));
        state.active = hinted
            .filter(|hinted| *hinted != place)
            .unwrap_or(place + 1)
            % state.voters.len();
    }

    /// A controller has said where another one listens.
    pub fn learn(&self, voter: Voter) {
        let mut state = locked(&self.state);
        let mut known = state.voters.iter_mut();
        match known.find(|it| is_same(it, &voter)) {
            Some(known) if known.id < BrokerId(0) => known.id = voter.id,
            Some(_) => {}
            None => state.voters.push(voter),
        }
    }

    /// The quorum has recorded who votes (KIP-853). That may be history: who is asked now, and those that the settings name, are
    /// asked after them.
    pub fn set_voters(&self, mut voters: Vec<Voter>) {
        let mut state = locked(&self.state);
        let active = state.voters[state.active % state.voters.len()].clone();
        for known in std::iter::once(&active).chain(&self.configured) {
            if !voters.iter().any(|voter| is_same(voter, known)) {
                voters.push(known.clone());
            }
        }
        let place = voters.iter().position(|voter| is_same(voter, &active));
        state.active = place.unwrap_or(0);
        state.voters = voters;
    }

    /// This is the active controller. Beside it only this node's own, which is the first, is asked.
    pub fn turn_to(&self, active: Voter) {
        let mut state = locked(&self.state);
        let is_own = state.voters.first().is_some_and(|own| own.id == active.id);
        state.voters.truncate(1);
        state.active = usize::from(!is_own);
        state.asked_in_vain = 0;
        if !is_own {
            state.voters.push(active);
        }
    }

    /// The controller that is believed to be active has answered as such.
    pub fn note_active(&self) {
        locked(&self.state).asked_in_vain = 0;
    }

    /// Closes the connections to all controllers but `active`, which has just responded as the active
    /// one. Their requests are then resent without waiting for a timeout.
    pub fn disconnect_former(&self, active: BrokerId, out: &mut Vec<Output>) {
        let mut state = locked(&self.state);
        let State {
            voters, contacted, ..
        } = &mut *state;
        // A bootstrap controller changes its id when the real one is learned.
        let Some(active) = voters.iter().find(|voter| voter.id == active) else {
            return;
        };
        for former in contacted.extract_if(.., |voter| !is_same(voter, active)) {
            out.extend(RESENT_LANES.map(|lane| {
                Output::Disconnect(Connections {
                    peer: former.id,
                    role: Role::Controller,
                    lane: Some(lane),
                })
            }));
        }
    }

    /// How long to wait before a request is made again that found no active controller: not at all while there is a voter that
    /// was not asked yet.
    pub fn pause(&self) -> Duration {
        let state = locked(&self.state);
        if state.asked_in_vain.is_multiple_of(state.voters.len()) {
            RETRY
        } else {
            Duration::ZERO
        }
    }

    /// How long a short request may take.
    pub fn patience(&self) -> Duration {
        self.patience
    }

    /// The epoch of this broker's registration; none while it has none.
    pub fn broker_epoch(&self) -> Option<BrokerEpoch> {
        locked(&self.state).broker_epoch
    }

    /// This broker is registered, or no longer. Called under the lock of the lifecycle, whose state it belongs to.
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
    fn a_leader_that_no_setting_names_is_asked_once_another_controller_names_it() {
        let controllers = controllers(&[voter(-2, 1)]);
        controllers.learn(voter(1, 1));
        assert_eq!(ids(&controllers), [1]);
        controllers.learn(voter(2, 2));
        controllers.not_active(BrokerId(1), Some(BrokerId(2)));
        assert_eq!(controllers.active(), (BrokerId(2), voter(2, 2).endpoint));
    }

    #[test]
    fn only_connections_to_former_controllers_are_closed() {
        let controllers = controllers(&[voter(-2, 1), voter(2, 2)]);
        let mut out = Vec::new();
        controllers.update_request();
        controllers.learn(voter(1, 1));
        controllers.disconnect_former(BrokerId(1), &mut out);
        assert!(out.is_empty(), "{out:?}");
        controllers.disconnect_former(BrokerId(2), &mut out);
        controllers.disconnect_former(BrokerId(2), &mut out);
        let is_former =
            |it: &Output| matches!(it, Output::Disconnect(it) if it.peer == BrokerId(-2));
        assert!(out.len() == 2 && out.iter().all(is_former), "{out:?}");
    }

    #[test]
    fn recorded_voters_replace_the_others_and_the_present_one_stays() {
        let controllers = controllers(&[voter(-2, 1)]);
        controllers.set_voters(vec![voter(1, 1), voter(2, 2)]);
        assert_eq!(ids(&controllers), [1, 2]);
        controllers.not_active(BrokerId(1), Some(BrokerId(2)));
        controllers.set_voters(vec![voter(3, 3)]);
        assert_eq!(ids(&controllers), [3, 2, -2]);
        assert_eq!(controllers.active().0, BrokerId(2));
    }
}
