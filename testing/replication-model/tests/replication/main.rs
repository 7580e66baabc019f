//! Explores every order of events in one partition of three replicas, within a budget of faults.
//!
//! The real `replica-core` and `controller-core` make all decisions. The model supplies the logs
//! and the messages. A fetch and its response are one step, whereas AlterPartition requests, their
//! responses and late metadata arrive at any time. No election ends by a timeout.

mod broker;
mod controller;
mod state;

use stateright::{Checker, HasDiscoveries, Model, Property};

use controller::Controller;
use state::{Action, Budget, State};

struct Replication {
    has_elr: bool,
    min_in_sync: usize,
    budget: Budget,
}

impl Model for Replication {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let brokers = 3 + usize::from(self.budget.reassignments > 0);
        let controller = Controller::new(brokers, self.has_elr, self.min_in_sync);
        vec![State::new(controller, self.budget)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend(state.protocol_actions());
        actions.extend(state.budgeted_actions());
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        state.after(action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("candidates have all committed records", |_, it: &State| {
                it.are_candidates_complete()
            }),
            Property::always("replication is not stuck", |_, it: &State| {
                let mut actions = it.protocol_actions().into_iter();
                it.is_fully_replicated() || actions.any(|action| it.after(action).is_some())
            }),
            Property::sometimes("a record survives all faults", |_, it: &State| {
                it.has_survived_all_faults()
            }),
        ]
    }
}

/// Explores `budget`, with one more record if `HIGHWATER_LARGE_MODELS` is set.
fn explore(has_elr: bool, min_in_sync: usize, mut budget: Budget) {
    budget.records += u8::from(std::env::var_os("HIGHWATER_LARGE_MODELS").is_some());
    let model = Replication {
        has_elr,
        min_in_sync,
        budget,
    };
    let checker = model.checker().finish_when(HasDiscoveries::AnyFailures);
    let checker = checker.spawn_bfs().join();
    let states = checker.unique_state_count();
    println!("{states} states: ELR {has_elr}, minimum {min_in_sync}, {budget:?}");
    checker.assert_properties();
}

fn one_record() -> Budget {
    Budget {
        records: 1,
        ..Budget::default()
    }
}

#[test]
fn changed_minimum_loses_no_record() {
    let budget = Budget {
        shrinks: 1,
        minimum_changes: 1,
        late_brokers: 1,
        ..one_record()
    };
    explore(true, 2, budget);
}

#[test]
fn lost_disks_lose_no_surviving_record() {
    let budget = Budget {
        power_failures: 1,
        ..one_record()
    };
    for (has_elr, min_in_sync) in [(false, 1), (true, 1), (true, 2)] {
        explore(has_elr, min_in_sync, budget);
    }
}

#[test]
fn two_crashes_lose_no_surviving_record() {
    let budget = Budget {
        crashes: 2,
        ..one_record()
    };
    explore(true, 2, budget);
}

#[test]
fn deposed_leader_loses_no_record() {
    let budget = Budget {
        records: 2,
        false_timeouts: 1,
        late_brokers: 1,
        ..Budget::default()
    };
    explore(true, 2, budget);
}

#[test]
fn reassignment_loses_no_record() {
    let budget = Budget {
        reassignments: 1,
        crashes: 1,
        ..one_record()
    };
    explore(true, 2, budget);
}
