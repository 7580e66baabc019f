//! One entry of the timeline.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use timeline_core::{Cause, Change, Election, Incident, Kind, PartitionState};

use super::sentences;
use crate::humanize;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TimelineKind {
    Broker,
    Controller,
    Election,
    Isr,
    Reassignment,
    Disk,
    Loss,
    Gap,
}

impl TimelineKind {
    /// The name and label of each kind.
    pub const CHOICES: [(&str, &str); 8] = [
        ("broker", "Brokers"),
        ("controller", "Controllers"),
        ("election", "Leader elections"),
        ("isr", "ISR changes"),
        ("reassignment", "Reassignments"),
        ("disk", "Disks"),
        ("loss", "Data loss"),
        ("gap", "Gaps"),
    ];
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TimelineSeverity {
    Info,
    Recovery,
    Warning,
    /// Partitions are offline, a disk has failed, or records are or may be lost.
    Critical,
}

/// One cause and its effects, such as a broker failure and the resulting elections.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TimelineEntry {
    /// Changes only if an earlier event or a more specific cause arrives late.
    pub id: String,
    /// The time of the first event, in RFC 3339 format.
    pub time: String,
    /// The same time in Unix milliseconds.
    pub time_ms: i64,
    /// Time between the first and the last event.
    pub duration_ms: u64,
    pub kinds: Vec<TimelineKind>,
    pub severity: TimelineSeverity,
    /// A sentence that states what happened.
    pub what: String,
    /// A sentence that states the cause.
    pub why: String,
    /// Further effects, as sentences.
    pub effects: Vec<String>,
    /// The stable name of the cause, such as `connection_refused`.
    pub cause: &'static str,
    /// The nodes that the cause refers to.
    pub nodes: Vec<i32>,
    /// The node that became the active controller, or null.
    pub new_controller: Option<i32>,
    /// Further facts, such as the path of a log directory.
    pub details: Vec<String>,
    pub counts: TimelineCounts,
    pub changes: Vec<TimelineChange>,
    /// Number of further changes, which a query for this entry's ID returns.
    pub more_changes: usize,
    #[serde(skip)]
    pub(super) involved_nodes: BTreeSet<i32>,
}

/// Numbers of distinct partitions, among the topics that the user may describe.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TimelineCounts {
    pub partitions: usize,
    /// Includes ELR and unclean elections.
    pub elections: usize,
    pub elr_elections: usize,
    pub unclean_elections: usize,
    pub leaderless: usize,
    pub isr_shrinks: usize,
    pub isr_expansions: usize,
    pub reassignments: usize,
    /// Further partitions, of any topic, that changed but exceeded the size limit of an event.
    pub not_recorded: usize,
}

/// Partitions of one topic that were affected in the same way.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TimelineChange {
    pub topic: String,
    pub partitions: Vec<i32>,
    /// Null if the metadata did not change, as with data loss.
    pub before: Option<TimelinePartitionState>,
    pub after: Option<TimelinePartitionState>,
    /// Where the new leader came from: `isr`, `elr` or `unclean`. Null without an election.
    pub election: Option<&'static str>,
    /// The change as text.
    pub description: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TimelinePartitionState {
    pub leader: Option<i32>,
    pub isr: Vec<i32>,
    pub replicas: Vec<i32>,
    pub reassigning: bool,
}

impl TimelineChange {
    pub(super) fn new(change: &Change) -> Self {
        let state = |state: &PartitionState| {
            (!state.replicas.is_empty()).then(|| TimelinePartitionState {
                leader: state.leader,
                isr: state.isr.clone(),
                replicas: state.replicas.clone(),
                reassigning: state.is_reassigning,
            })
        };
        Self {
            topic: change.topic.clone(),
            partitions: change.partitions.clone(),
            before: state(&change.before),
            after: state(&change.after),
            election: change.election.map(Election::name),
            description: sentences::change(change),
        }
    }
}

impl TimelineCounts {
    fn new(incident: &Incident, changes: &[&Change]) -> Self {
        let count = |matches: fn(&Change) -> bool| {
            let matching = changes.iter().filter(|it| matches(it));
            let names =
                matching.flat_map(|it| it.partitions.iter().map(|index| (&it.topic, index)));
            names.collect::<BTreeSet<_>>().len()
        };
        Self {
            partitions: count(|_| true),
            elections: count(|it| it.election.is_some()),
            elr_elections: count(|it| it.election == Some(Election::Elr)),
            unclean_elections: count(|it| it.election == Some(Election::Unclean)),
            leaderless: count(|it| it.before.leader.is_some() && it.after.leader.is_none()),
            isr_shrinks: count(|it| !it.left_isr().is_empty()),
            isr_expansions: count(|it| !it.joined_isr().is_empty()),
            reassignments: count(Change::is_reassignment),
            not_recorded: incident.omitted_partitions,
        }
    }
}

impl TimelineEntry {
    /// Describes `changes`, which are some or all of the incident's, without listing them.
    pub(super) fn summarize(incident: &Incident, changes: &[&Change]) -> Self {
        let counts = TimelineCounts::new(incident, changes);
        let (what, effects) = sentences::what_and_effects(incident, &counts);
        let mut id = vec![
            incident.first_event.to_string(),
            incident.cause.name().to_owned(),
        ];
        id.extend(incident.nodes.iter().map(ToString::to_string));
        Self {
            id: id.join("."),
            time: humanize::timestamp(incident.start_ms),
            time_ms: incident.start_ms,
            duration_ms: incident.end_ms.abs_diff(incident.start_ms),
            kinds: kinds(incident, &counts),
            severity: severity(incident, &counts),
            what,
            why: sentences::why(incident, changes),
            effects,
            cause: incident.cause.name(),
            nodes: incident.nodes.clone(),
            new_controller: incident.new_controller,
            details: incident.details.iter().cloned().collect(),
            counts,
            changes: Vec::new(),
            more_changes: 0,
            involved_nodes: involved_nodes(incident, changes),
        }
    }
}

/// Returns the nodes of the cause, and those that gained or lost a role.
fn involved_nodes(incident: &Incident, changes: &[&Change]) -> BTreeSet<i32> {
    let mut nodes: BTreeSet<i32> = incident.nodes.iter().copied().collect();
    nodes.extend(incident.new_controller);
    nodes.extend(sentences::involved_leaders(incident.cause, changes));
    for Change { before, after, .. } in changes.iter().copied() {
        for (one, other) in [(before, after), (after, before)] {
            nodes.extend(one.leader.filter(|_| one.leader != other.leader));
            nodes.extend(one.isr.iter().filter(|id| !other.isr.contains(id)));
            nodes.extend(
                one.replicas
                    .iter()
                    .filter(|id| !other.replicas.contains(id)),
            );
        }
    }
    nodes
}

fn kinds(incident: &Incident, counts: &TimelineCounts) -> Vec<TimelineKind> {
    use Cause::{CorruptLog, DiskFailed, DiskFull, DiskHung, DiskSlow};
    let kinds = &incident.kinds;
    let has_disk_cause =
        [CorruptLog, DiskFailed, DiskFull, DiskHung, DiskSlow].contains(&incident.cause);
    let all = [
        (
            TimelineKind::Broker,
            kinds.iter().any(|it| it.changes_broker()),
        ),
        (
            TimelineKind::Controller,
            kinds.iter().any(|it| it.changes_controller()),
        ),
        (
            TimelineKind::Election,
            counts.elections + counts.leaderless > 0,
        ),
        (
            TimelineKind::Isr,
            counts.isr_shrinks + counts.isr_expansions > 0,
        ),
        (TimelineKind::Reassignment, counts.reassignments > 0),
        (
            TimelineKind::Disk,
            has_disk_cause || kinds.contains(&Kind::Disk),
        ),
        (
            TimelineKind::Loss,
            counts.unclean_elections > 0 || kinds.contains(&Kind::DataLoss),
        ),
        (TimelineKind::Gap, kinds.contains(&Kind::Gap)),
    ];
    all.into_iter()
        .filter_map(|(kind, applies)| applies.then_some(kind))
        .collect()
}

fn severity(incident: &Incident, counts: &TimelineCounts) -> TimelineSeverity {
    use Cause as C;
    match incident.cause {
        _ if counts.leaderless + counts.unclean_elections > 0 => TimelineSeverity::Critical,
        _ if incident.kinds.contains(&Kind::DataLoss) => TimelineSeverity::Critical,
        C::DiskFailed => TimelineSeverity::Critical,
        C::BrokerReady
        | C::FollowerCaughtUp
        | C::DiskRecovered
        | C::LogRepaired
        | C::LeaderlessCheck => TimelineSeverity::Recovery,
        C::ControlledShutdown
        | C::FirstRegistration
        | C::Restart
        | C::PreferredLeader
        | C::Operator
        | C::OperatorElection
        | C::OperatorReassignment
        | C::Balancer
        | C::ReassignmentCompleted
        | C::Startup
        | C::ControllerResigned => TimelineSeverity::Info,
        _ => TimelineSeverity::Warning,
    }
}
