//! Describes incidents in plain sentences.

use std::collections::BTreeSet;

use timeline_core::{Cause, Change, Election, Incident, Kind, SyncStatus};

use super::TimelineCounts;
use crate::humanize::{count, nodes};

pub(super) fn warning(status: SyncStatus) -> Option<&'static str> {
    match status {
        SyncStatus::Current => None,
        SyncStatus::Unreachable | SyncStatus::Unknown => Some(
            "recent events may be missing, because the broker has no current response from an \
             active controller",
        ),
        SyncStatus::Unsupported => Some(
            "elections and ISR changes are not being recorded, because the active controller runs \
             Apache Kafka or an earlier release of Highwater",
        ),
    }
}

/// Returns the most significant effect, and the others.
pub(super) fn what_and_effects(
    incident: &Incident,
    counts: &TimelineCounts,
) -> (String, Vec<String>) {
    let mut sentences = Vec::from_iter(headline(incident));
    let controller = incident.new_controller;
    sentences.extend(controller.map(|id| format!("Node {id} became the active controller")));
    let reassignment = match incident.cause {
        Cause::ReassignmentCompleted => "The reassignment of {} completed",
        _ => "The replica assignment of {} changed",
    };
    let clean_elections = counts
        .elections
        .saturating_sub(counts.unclean_elections + counts.elr_elections);
    let effects = [
        (counts.leaderless, "{} went offline"),
        (
            counts.unclean_elections,
            "{} had an unclean election, which can lose records",
        ),
        (counts.reassignments, reassignment),
        (
            counts.elr_elections,
            "{} got a leader from the eligible leader replicas (ELR)",
        ),
        (clean_elections, "{} got a new leader"),
        (counts.isr_shrinks, "The ISR of {} shrank"),
        (counts.isr_expansions, "The ISR of {} expanded"),
        (
            counts.not_recorded,
            "Another {} changed, too many to record",
        ),
    ];
    for (number, template) in effects.into_iter().filter(|(number, _)| *number > 0) {
        sentences.push(template.replace("{}", &count(number, "partition")));
    }
    let mut sentences = sentences.into_iter();
    let what = sentences.next();
    let what = what.unwrap_or_else(|| "A newer release recorded an event".to_owned());
    (what, sentences.collect())
}

fn headline(incident: &Incident) -> Option<String> {
    let mut kinds = incident.kinds.iter();
    let kind = kinds.find(|it| **it != Kind::ControllerElected)?;
    let predicate = match (kind, incident.cause) {
        (Kind::Gap, _) => return Some("Events are missing".to_owned()),
        (Kind::ControllerResigned, Cause::LeadershipLost) => {
            return Some(format!(
                "{} stepped down",
                nodes("Controller", &incident.nodes)
            ));
        }
        (Kind::ControllerResigned, _) => {
            return Some(format!("{} resigned", nodes("Controller", &incident.nodes)));
        }
        (Kind::DataLoss, _) => "discarded records that may have been committed",
        (Kind::BrokerUnregistered, _) => "was unregistered",
        (Kind::BrokerFenced, Cause::ControlledShutdown) => "shut down",
        (Kind::BrokerFenced, _) if incident.nodes.len() > 1 => "were fenced",
        (Kind::BrokerFenced, _) => "was fenced",
        (Kind::BrokerStopping, _) => "started to shut down",
        (Kind::BrokerUnfenced, _) => "was unfenced",
        (Kind::BrokerRegistered, Cause::FirstRegistration) => "joined the cluster",
        (Kind::BrokerRegistered, _) => "registered again",
        (Kind::Disk, Cause::DiskFailed) => "took a log directory offline",
        (Kind::Disk, Cause::DiskFull) => "ran out of disk space",
        (Kind::Disk, Cause::DiskSlow) => "detected a slow disk",
        (Kind::Disk, Cause::DiskHung) => "detected a hung disk",
        (Kind::Disk, Cause::DiskRecovered) => "recovered from a disk problem",
        (Kind::Disk, Cause::CorruptLog) => "found corrupt records",
        (Kind::Disk, Cause::IncompleteLog) => "has to copy a log again",
        (Kind::Disk, Cause::LogRepaired) => "repaired corrupt records",
        _ => return None,
    };
    Some(format!("{} {predicate}", nodes("Broker", &incident.nodes)))
}

/// Returns the previous leaders if the fault may be theirs as well as the follower's.
pub(super) fn involved_leaders(cause: Cause, changes: &[&Change]) -> BTreeSet<i32> {
    match cause {
        Cause::FollowerLagged | Cause::FollowerStoppedFetching | Cause::LeaderUnreachable => {
            changes.iter().filter_map(|it| it.before.leader).collect()
        }
        _ => BTreeSet::new(),
    }
}

pub(super) fn why(incident: &Incident, changes: &[&Change]) -> String {
    let is_controller = incident.kinds.iter().all(|it| it.changes_controller());
    let noun = if is_controller {
        "controller"
    } else {
        "broker"
    };
    let leaders = Vec::from_iter(involved_leaders(incident.cause, changes));
    let leader = match leaders.is_empty() {
        true => "the leader".to_owned(),
        false => nodes("leader", &leaders),
    };
    let mut sentence = template(incident.cause)
        .replace("{}", &nodes(noun, &incident.nodes))
        .replace("<leader>", &leader);
    let lost_all_followers = |it: &&Change| it.left_isr().len() > 1 && it.after.isr == leaders;
    if leaders.len() == 1 && changes.iter().all(lost_all_followers) {
        sentence.push_str("; all followers left the ISR at once, so check the leader first");
    }
    if let Some(first) = sentence.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    sentence
}

/// Returns the explanation of a cause, with placeholders for its nodes (`{}`) and leaders.
fn template(cause: Cause) -> &'static str {
    use Cause as C;
    match cause {
        C::ConnectionRefused => "the port of {} refused connections: its process was not running",
        C::SessionExpired => "the session of {} expired: no heartbeat reached the controller",
        C::ZookeeperSessionEnded => "the ZooKeeper session of {} ended",
        C::ControlledShutdown => "{} performed a controlled shutdown",
        C::FenceRequested => "{} requested fencing; its reason is not available",
        C::StaleMetadata => "{} sent heartbeats, but had stopped receiving metadata",
        C::FirstRegistration => "{} registered for the first time",
        C::Restart => "{} restarted",
        C::UncontrolledRestart => "{} restarted without a controlled shutdown",
        C::DirectoryMissing => "{} restarted with a log directory missing, offline or replaced",
        C::UncleanRestart => "{} restarted and may have lost unflushed records",
        C::NewSession => "{} opened a new ZooKeeper session",
        C::BrokerReady => "{} sent a heartbeat and had caught up with the metadata",
        C::LeaderRequest => "the leader removed {} from the ISR; its reason is not available",
        C::FollowerLagged => "{} kept fetching, but lagged behind <leader> for too long",
        C::FollowerStoppedFetching => "<leader> processed no recent fetch from {}",
        C::FollowerCaughtUp => "{} caught up with the leader",
        C::LeaderUnreachable => "{} could not reach <leader>, although both were running",
        C::DirectoryReport => "{} reported that replicas went offline or came back online",
        C::DiskFailed => "a log directory of {} failed",
        C::DiskFull => "a volume of {} was full",
        C::DiskSlow => "flushes or appends on {} took too long",
        C::DiskHung => "a disk operation on {} did not return",
        C::DiskRecovered => "{} no longer detected the problem",
        C::CorruptLog => "a log on {} was corrupt",
        C::LogRepaired => "{} fetched intact copies from another replica",
        C::IncompleteLog => "a log on {} was incomplete",
        C::FilesReplaced => "files of a log on {} were replaced while it was running",
        C::NoFileDescriptors => "{} ran out of file descriptors",
        C::ListenerClosed => "a listener of {} rejected all connections",
        C::PreferredLeader => "the controller returned leadership to the preferred replicas",
        C::LeaderlessCheck => "the controller's check of offline partitions found a live replica",
        C::UncleanRecovery => "no replica was known to be complete, so the most complete one won",
        C::UncleanElection => "after an unclean election, the new leader lacked these records",
        C::Operator => "an operator requested the change",
        C::OperatorElection => "an operator requested a leader election",
        C::OperatorReassignment => "an operator started or cancelled a reassignment",
        C::Balancer => "the balancer requested the change",
        C::ReassignmentCompleted => "the new replicas caught up with the leader",
        C::Startup => "the node had just started and found no active controller",
        C::ControllerResigned => "{} resigned",
        C::ControllerUnreachable => "the voters lost contact with {}, or it stepped down",
        C::ControllerIsolated => "{} missed the heartbeats of brokers and might have been isolated",
        C::ControllerZnodeDeleted => "{} lost its ZooKeeper session or the /controller znode",
        C::LeadershipLost => "{} lost the leadership of the quorum or its role in ZooKeeper",
        C::EventsLost => "a node failed, was unreachable or stepped down before it sent its events",
        C::ControllerUnsupported => "the active controller ran Apache Kafka or an earlier release",
        C::Unknown => "the cause is unknown",
    }
}

pub(super) fn change(change: &Change) -> String {
    let (before, after) = (&change.before, &change.after);
    let list = |ids: &[i32]| match ids {
        [] => "none".to_owned(),
        _ => Vec::from_iter(ids.iter().map(ToString::to_string)).join(","),
    };
    let fields = [
        ("leader", before.leader.as_slice(), after.leader.as_slice()),
        ("ISR", &before.isr, &after.isr),
        ("replicas", &before.replicas, &after.replicas),
    ];
    let changed = fields.into_iter().filter(|(_, old, new)| old != new);
    let changed = changed.map(|(name, old, new)| format!("{name} {} → {}", list(old), list(new)));
    let notes = [
        (
            change.election == Some(Election::Elr),
            "elected from the ELR",
        ),
        (
            change.election == Some(Election::Unclean),
            "unclean election",
        ),
        (
            !before.is_reassigning && after.is_reassigning,
            "reassignment started",
        ),
        (
            before.is_reassigning && !after.is_reassigning,
            "reassignment ended",
        ),
        (!change.detail.is_empty(), &change.detail),
    ];
    let notes = notes.into_iter().filter(|(applies, _)| *applies);
    Vec::from_iter(changed.chain(notes.map(|(_, note)| note.to_owned()))).join("; ")
}
