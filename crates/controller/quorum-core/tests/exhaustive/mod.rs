//! Explores every order of messages and faults within small bounds, with the real state machine.
//!
//! A request may be delivered at any time while its sender waits for it, or never. Its response
//! follows at once, unless the budget allows a delay. Every pre-vote after a timeout is granted,
//! and a replica that has ever caught up with a leader counts as alive for a change of the voters.

mod cluster;
mod member;

use quorum_core::{State, VoterChange, VoterSet};
use stateright::{Checker, HasDiscoveries, Model, Property};
use types::Instant;

use cluster::{Cluster, STEP};
use member::Message;

/// The members, the initial voters, and the fields of [`Budget`]. `docs/development.md` lists the
/// number of states for each row.
const SMALL_BOUNDS: [[u8; 8]; 5] = [
    [3, 3, 2, 0, 0, 0, 1, 0],
    [3, 3, 1, 1, 1, 0, 0, 0],
    [3, 3, 1, 0, 0, 1, 1, 0],
    [3, 3, 1, 1, 0, 0, 0, 1],
    [2, 2, 2, 2, 1, 0, 1, 0],
];
const LARGE_BOUNDS: [[u8; 8]; 5] = [
    [3, 2, 1, 2, 0, 0, 0, 0],
    [3, 3, 2, 1, 0, 0, 0, 0],
    [3, 3, 3, 0, 0, 0, 0, 0],
    [3, 3, 1, 2, 1, 0, 0, 0],
    [4, 3, 1, 1, 0, 0, 0, 0],
];

const SAFETY: &str = "safety";
const COVERAGE: &str = "a later leader commits, and the budget is spent";

/// The number of times that each event may still occur.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct Budget {
    timeouts: u8,
    voter_changes: u8,
    new_disks: u8,
    standalone_disks: u8,
    restarts: u8,
    late_responses: u8,
}

#[derive(Clone, PartialEq, Debug)]
enum Event {
    /// Completes the call with this index.
    Exchange(usize),
    DeliverRequest(usize),
    Timeout,
    ChangeVoters(VoterSet),
    ReplaceDisk,
    FormatStandalone {
        starts: u8,
    },
    Restart,
}

impl Budget {
    /// Returns `None` if the event may not occur again.
    fn after(mut self, event: &Event) -> Option<Self> {
        let count = match event {
            Event::Exchange(_) => return Some(self),
            Event::DeliverRequest(_) => &mut self.late_responses,
            Event::Timeout => &mut self.timeouts,
            Event::ChangeVoters(_) => &mut self.voter_changes,
            Event::ReplaceDisk => &mut self.new_disks,
            Event::FormatStandalone { .. } => &mut self.standalone_disks,
            Event::Restart => &mut self.restarts,
        };
        *count = count.checked_sub(1)?;
        Some(self)
    }
}

#[derive(Clone, Copy, Debug)]
struct Bounds {
    members: usize,
    voters: usize,
    budget: Budget,
}

/// Returns the voter sets that a member would write on request.
fn accepted_changes(cluster: &Cluster, member: usize) -> Vec<VoterSet> {
    let quorum = &cluster.members[member].quorum;
    if quorum.state() != State::Leader || cluster.budget.voter_changes == 0 {
        return Vec::new();
    }
    let voters = || quorum.voters().keys();
    let additions = cluster.members.iter().map(|it| VoterChange::Add(it.key()));
    (additions.chain(voters().map(VoterChange::Remove)))
        .filter(|it| quorum.check_change(*it, Instant(0) + STEP).is_ok())
        .map(|change| match change {
            VoterChange::Add(new) => voters().chain([new]).collect(),
            VoterChange::Remove(old) => voters().filter(|it| *it != old).collect(),
        })
        .collect()
}

impl Model for Bounds {
    type State = Cluster;
    type Action = (usize, Event);

    fn init_states(&self) -> Vec<Cluster> {
        vec![Cluster::new(self.members, self.voters, self.budget)]
    }

    fn actions(&self, cluster: &Cluster, actions: &mut Vec<Self::Action>) {
        for (member, state) in cluster.members.iter().enumerate() {
            let mut events = vec![Event::Timeout, Event::Restart, Event::ReplaceDisk];
            events.extend([1, 3].map(|starts| Event::FormatStandalone { starts }));
            events.extend(
                accepted_changes(cluster, member)
                    .into_iter()
                    .map(Event::ChangeVoters),
            );
            for (index, call) in state.calls.iter().enumerate() {
                events.push(Event::Exchange(index));
                if matches!(call.message, Message::Request(_)) {
                    events.push(Event::DeliverRequest(index));
                }
            }
            actions.extend(events.into_iter().map(|it| (member, it)));
        }
    }

    fn next_state(&self, previous: &Cluster, (member, event): Self::Action) -> Option<Cluster> {
        let budget = previous.budget.after(&event)?;
        let mut cluster = previous.clone();
        cluster.budget = budget;
        match event {
            Event::Exchange(call) => cluster.exchange(member, call),
            Event::DeliverRequest(call) => cluster.deliver_request(member, call),
            Event::Timeout => cluster.time_out(member),
            Event::ChangeVoters(voters) => cluster.append(member, Some(voters)),
            Event::ReplaceDisk => cluster.replace_disk(member),
            Event::FormatStandalone { starts } => cluster.format_standalone(member, starts),
            Event::Restart => cluster.restart(member),
        }
        cluster.complete_step();
        Some(cluster)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SAFETY, |_, it: &Cluster| it.violation.is_none()),
            Property::sometimes(COVERAGE, |_, it: &Cluster| {
                it.budget == Budget::default() && it.committed.iter().any(|it| it.epoch.0 > 1)
            }),
        ]
    }
}

/// Explores one row of a table of bounds.
fn explore(row: [u8; 8]) {
    let [
        members,
        voters,
        timeouts,
        voter_changes,
        new_disks,
        standalone_disks,
        restarts,
        late_responses,
    ] = row;
    let budget = Budget {
        timeouts,
        voter_changes,
        new_disks,
        standalone_disks,
        restarts,
        late_responses,
    };
    let bounds = Bounds {
        members: members.into(),
        voters: voters.into(),
        budget,
    };
    let checker = bounds.checker().finish_when(HasDiscoveries::AnyFailures);
    let checker = checker.spawn_bfs().join();
    println!("{} states: {bounds:?}", checker.unique_state_count());
    if let Some(path) = checker.discovery(SAFETY) {
        let violation = path.last_state().violation;
        panic!("{violation:?} after {:?}", path.into_actions());
    }
    assert!(checker.discovery(COVERAGE).is_some(), "never: {COVERAGE}");
}

#[test]
#[ignore = "slow"]
fn quorum_is_safe_in_every_state_within_bounds() {
    SMALL_BOUNDS.into_iter().for_each(explore);
    if std::env::var_os("HIGHWATER_LARGE_MODELS").is_some() {
        LARGE_BOUNDS.into_iter().for_each(explore);
    }
}
