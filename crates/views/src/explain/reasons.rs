//! Analyzes the collected state of a partition: the causes of its condition, its leader candidates,
//! and the records that each would lose. This module performs no I/O.
//!
//! The reasons and the advice are also values in the JSON output.

use client::{PartitionHealth, ReplicaLog};

use super::facts::{BrokerStatus, PartitionSnapshot, ProbeError, common_prefix};
use super::problems;
use crate::humanize;

/// The diagnosis of a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Explanation {
    /// A label for the most severe condition.
    pub(crate) verdict: &'static str,
    /// The causes of the condition.
    pub(crate) reasons: Vec<String>,
    /// The leader candidates, best first.
    pub(crate) candidates: Vec<Candidate>,
    /// Suggested actions, best first.
    pub(crate) advice: Vec<String>,
}

/// A replica, evaluated as a leader candidate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Candidate {
    pub(crate) broker: i32,
    pub(crate) eligibility: Eligibility,
    /// The records lost if this replica is elected. `None` if no loss is known.
    pub(crate) loss: Option<EstimatedLoss>,
}

impl Candidate {
    pub(crate) fn lost_records(&self) -> i64 {
        self.loss.as_ref().map_or(0, EstimatedLoss::records)
    }

    /// Returns whether every log that may have more records could be compared with this one.
    pub(crate) fn is_loss_exact(&self, facts: &PartitionSnapshot) -> bool {
        facts.log(self.broker).is_some()
            && self
                .loss
                .as_ref()
                .is_none_or(|it| it.unreachable_replicas.is_empty())
            && (facts.is_complete(self.broker)
                || !facts.lacks_last_log() && !facts.may_lack_replicas())
    }
}

/// A replica's eligibility for leadership, ordered from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Eligibility {
    Leader,
    /// Online and in the ISR or ELR, so a clean election can choose it.
    Ready,
    /// In the ISR or ELR, but offline.
    CompleteButOffline,
    /// The last leader before all replicas shut down uncleanly. The election waits for it
    /// (KIP-966).
    LastKnown,
    /// Online, but may be missing committed records.
    Unclean,
    /// Offline, and may be missing committed records.
    IncompleteAndOffline,
}

/// The records that electing a replica would discard, estimated from the reachable logs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct EstimatedLoss {
    /// The lost offset range, `from..to`, in the log of the replica that would lose the most
    /// records.
    pub(crate) from: i64,
    pub(crate) to: i64,
    /// The broker that hosts that log, or `None` if no reachable log has more records than the
    /// candidate.
    pub(crate) held_by: Option<i32>,
    /// Number of lost records that are known to be committed.
    pub(crate) committed: i64,
    /// Estimated size of the lost records.
    pub(crate) bytes: Option<u64>,
    /// The time range of the lost records, `(after, until]`, in Unix milliseconds.
    pub(crate) after: Option<i64>,
    pub(crate) until: Option<i64>,
    /// Replicas that are unreachable and may have more records.
    pub(crate) unreachable_replicas: Vec<i32>,
}

impl EstimatedLoss {
    /// Returns the number of offsets that are known to be lost.
    pub(crate) fn records(&self) -> i64 {
        (self.to - self.from).max(0)
    }

    /// Returns whether there is neither a known nor a possible loss.
    pub(crate) fn is_none(&self) -> bool {
        self.records() == 0 && self.unreachable_replicas.is_empty()
    }
}

pub(crate) fn explain(facts: &PartitionSnapshot) -> Explanation {
    let health = PartitionHealth {
        partition: &facts.state,
        min_in_sync: facts.min_in_sync,
    };
    let mut reasons = Vec::new();
    if health.is_offline() {
        reasons.push(explain_offline(facts));
    } else if health.is_under_min_in_sync() {
        reasons.push(format!(
            "Writes with acks=all are refused: {} in sync, min.insync.replicas={} asks for {}.",
            format_replicas_subject(&facts.state.in_sync),
            facts.min_in_sync,
            health.effective_min_in_sync()
        ));
    }
    let out_of_sync = facts.state.replicas.iter();
    let out_of_sync = out_of_sync.filter(|id| !facts.state.in_sync.contains(id));
    reasons.extend(out_of_sync.map(|&id| explain_out_of_sync(facts, id)));
    let in_sync_but_silent = facts
        .state
        .in_sync
        .iter()
        .filter_map(|&id| unresponsive_isr_member(facts, id));
    reasons.extend(in_sync_but_silent);
    reasons.extend(problems::reasons(facts));
    let mut candidates: Vec<Candidate> = facts
        .state
        .replicas
        .iter()
        .map(|&id| evaluate_candidate(facts, id))
        .collect();
    candidates.sort_by_key(|it| (it.eligibility, it.lost_records()));
    let mut advice = advice(facts, health, &candidates);
    advice.extend(problems::advice(facts));
    Explanation {
        verdict: problems::verdict(facts, health),
        reasons,
        candidates,
        advice,
    }
}

fn format_replicas_subject(ids: &[i32]) -> String {
    match ids {
        [] => "no replica is".to_owned(),
        [id] => format!("only replica {id} is"),
        ids => format!("replicas {} are", humanize::list(ids)),
    }
}

/// Explains why the partition has no leader.
fn explain_offline(facts: &PartitionSnapshot) -> String {
    let state = &facts.state;
    let complete = match state.in_sync.is_empty() {
        false => &state.in_sync,
        true => &state.eligible,
    };
    let label = match state.in_sync.is_empty() {
        false => "in sync",
        true => "eligible",
    };
    if let Some(last) = facts.awaited_last_leader() {
        return format!(
            "No replica leads: the last leader, broker {last}, may have lost records, so the \
             election waits to compare all logs. It stops waiting after \
             highwater.recovery.wait.ms if that broker is up and has only crashed. If all logs \
             are gone, check that the volumes are mounted, above all on that broker. A replica \
             that was copying its log again leads only after an unclean election, because its old \
             log may be corrupt or outdated. After a restore, the election also waits for all \
             other brokers until `highwater cluster accept-history`."
        );
    }
    if facts.has_unknown_state() {
        return "No replica leads: none is known to be complete, so the election waits to compare \
                all logs. After a restore, it also waits for all other brokers until `highwater \
                cluster accept-history`."
            .to_owned();
    }
    let mut preferred = complete.iter().chain(&state.last_known_eligible).copied();
    if !complete.iter().any(|&id| facts.is_complete(id))
        && let Some(id) = preferred.find(|&id| facts.has_lost_records(id))
    {
        return format!(
            "No replica leads: broker {id} has lost records, and no other replica is known to be \
             complete."
        );
    }
    if complete.is_empty() {
        return "Nobody leads: no replica is known to have everything.".to_owned();
    }
    let down: Vec<String> = complete
        .iter()
        .filter(|&&id| facts.is_complete(id))
        .map(|&id| format!("{id} ({})", describe_status(facts, id)))
        .collect();
    format!(
        "No replica leads: every complete replica is down. {}: {}.",
        capitalized(label),
        down.join(", ")
    )
}

fn capitalized(text: &str) -> String {
    let mut characters = text.chars();
    match characters.next() {
        Some(first) => first.to_uppercase().chain(characters).collect(),
        None => String::new(),
    }
}

/// Describes the state of a replica's broker or log directory in a short phrase.
fn describe_status(facts: &PartitionSnapshot, broker: i32) -> String {
    let Some(replica) = facts.replicas.get(&broker) else {
        return "nothing is known of it".to_owned();
    };
    match (replica.status, &replica.log) {
        (BrokerStatus::Unregistered, _) => {
            "not registered: it never joined, or was unregistered".to_owned()
        }
        (_, Err(ProbeError::DirectoryFailed(reason))) => {
            format!("its log directory failed: {reason}")
        }
        (BrokerStatus::Fenced, Err(ProbeError::Unreachable(reason))) => {
            format!("fenced, and its address does not answer: {reason}")
        }
        (BrokerStatus::Fenced, _) => "fenced although it answers: it is starting, stopping, or \
                                      cannot reach the controller"
            .to_owned(),
        (BrokerStatus::Live, Err(ProbeError::Unreachable(reason))) => {
            format!("live for the controller, but not reachable from here: {reason}")
        }
        (BrokerStatus::Live, _) if facts.is_taken_offline(broker) => match facts.problems(broker) {
            [] => "live, but its broker has withdrawn it; the broker's log has the cause",
            _ => "live, but its broker has withdrawn it",
        }
        .to_owned(),
        (BrokerStatus::Live, _) if facts.state.offline.contains(&broker) => {
            "live, but its log directory is offline".to_owned()
        }
        (BrokerStatus::Live, _) => "live".to_owned(),
    }
}

/// Explains why a replica is outside the ISR.
fn explain_out_of_sync(facts: &PartitionSnapshot, broker: i32) -> String {
    let eligible = match facts.state.eligible.contains(&broker) && facts.is_complete(broker) {
        true => {
            " It is eligible: it has all that is committed, and may lead when nobody in sync is \
             left."
        }
        false => "",
    };
    let sentence = |reason: String| format!("Replica {broker} is not in sync: {reason}.{eligible}");
    let being_added = facts.state.adding.contains(&broker);
    let Some(replica) = facts.replicas.get(&broker) else {
        return sentence("nothing is known of it".to_owned());
    };
    let is_unavailable =
        replica.status != BrokerStatus::Live || facts.state.offline.contains(&broker);
    match &replica.log {
        _ if is_unavailable => sentence(describe_status(facts, broker)),
        Err(ProbeError::Unreachable(_) | ProbeError::DirectoryFailed(_)) => {
            sentence(describe_status(facts, broker))
        }
        _ if !facts.problems(broker).is_empty() => {
            sentence("its broker reports a problem".to_owned())
        }
        Err(ProbeError::NoReplica) if being_added => {
            sentence("a reassignment adds it, and it has not begun to copy".to_owned())
        }
        Err(ProbeError::NoReplica) => sentence("its broker keeps no log of it yet".to_owned()),
        Err(ProbeError::Rejected(reason) | ProbeError::Denied(reason)) => {
            sentence(format!("its broker does not say what it has: {reason}"))
        }
        Ok(log) => sentence(explain_lag(facts, log, being_added)),
    }
}

/// Explains why a replica on a live broker is outside the ISR, by comparing its log with the
/// leader's.
fn explain_lag(facts: &PartitionSnapshot, log: &ReplicaLog, being_added: bool) -> String {
    let Some(leader) = facts.log(facts.state.leader) else {
        return match facts.state.leader {
            ..0 => "there is no leader to follow".to_owned(),
            leader => format!("its leader, broker {leader}, does not answer from here"),
        };
    };
    let common = common_prefix(log, leader).unwrap_or(log.start);
    let lag = (leader.end - log.end.min(common)).max(0);
    if log.end > common {
        return format!(
            "its log differs from the leader's from offset {common} on, and is cut there when it \
             follows"
        );
    }
    match (lag, being_added) {
        (0, _) => "it has caught up, and joins when the leader proposes it and the controller \
                   agrees"
            .to_owned(),
        (lag, true) => format!(
            "a reassignment adds it; it is at offset {} of {}, {} to copy",
            log.end,
            leader.end,
            format_record_count(lag)
        ),
        (lag, false) => format!(
            "it is {} behind, at offset {} of {}; it joins again when it has caught up",
            format_record_count(lag),
            log.end,
            leader.end
        ),
    }
}

/// Describes an ISR member whose log cannot be queried, and which may soon leave the ISR.
fn unresponsive_isr_member(facts: &PartitionSnapshot, broker: i32) -> Option<String> {
    let replica = facts.replicas.get(&broker)?;
    let reason = match replica.log.as_ref().err()? {
        ProbeError::Unreachable(_) | ProbeError::DirectoryFailed(_) => {
            describe_status(facts, broker)
        }
        ProbeError::NoReplica => "its broker has no log for it".to_owned(),
        ProbeError::Rejected(reason) => format!("it rejects requests: {reason}"),
        ProbeError::Denied(reason) => format!("its state is unknown: {reason}"),
    };
    let has_leader = facts.state.leader >= 0;
    has_leader.then(|| format!("Replica {broker} counts as in sync, but {reason}."))
}

pub(crate) fn format_record_count(count: i64) -> String {
    humanize::count(usize::try_from(count).unwrap_or(0), "record")
}

fn evaluate_candidate(facts: &PartitionSnapshot, broker: i32) -> Candidate {
    let state = &facts.state;
    let up = facts.is_up(broker);
    let eligibility = if state.leader == broker {
        Eligibility::Leader
    } else if facts.is_complete(broker) {
        if up {
            Eligibility::Ready
        } else {
            Eligibility::CompleteButOffline
        }
    } else if facts.awaited_last_leader() == Some(broker) {
        Eligibility::LastKnown
    } else if up {
        Eligibility::Unclean
    } else {
        Eligibility::IncompleteAndOffline
    };
    let loss = match eligibility {
        Eligibility::Leader | Eligibility::Ready | Eligibility::CompleteButOffline => None,
        Eligibility::LastKnown | Eligibility::Unclean | Eligibility::IncompleteAndOffline => {
            estimate_loss(facts, broker)
        }
    };
    Candidate {
        broker,
        eligibility,
        loss,
    }
}

/// Estimates the loss from electing `broker`. Returns `None` if its log is unknown or nothing would
/// be lost.
fn estimate_loss(facts: &PartitionSnapshot, broker: i32) -> Option<EstimatedLoss> {
    let candidate_log = facts.log(broker)?;
    let others = || {
        let logs = facts.replicas.keys().filter(|id| **id != broker);
        logs.filter_map(|&id| Some((id, facts.log(id)?)))
    };
    let common_end = |log: &ReplicaLog| {
        common_prefix(candidate_log, log).unwrap_or(candidate_log.start.min(log.start))
    };
    let lacking = |log: &ReplicaLog| (log.end - common_end(log)).max(0);
    let mut loss = EstimatedLoss {
        from: candidate_log.end,
        to: candidate_log.end,
        ..EstimatedLoss::default()
    };
    if let Some((id, longest)) = others().max_by_key(|(_, log)| lacking(log))
        && lacking(longest) > 0
    {
        loss.from = common_end(longest);
        loss.to = longest.end;
        loss.held_by = Some(id);
        // The size of a tiered log covers only some of its offsets.
        let bytes = estimate_lost_bytes(candidate_log, longest, loss.from);
        loss.bytes = bytes.filter(|_| !facts.is_tiered);
        // If the candidate's log is a prefix of the longer log, the lost records are newer than the
        // candidate's newest record.
        loss.after = candidate_log
            .max_timestamp
            .filter(|_| loss.from == candidate_log.end);
        loss.until = longest.max_timestamp;
    }
    let committed = others().map(|(_, log)| {
        let high_watermark = log.high_watermark.unwrap_or(0).min(log.end);
        (high_watermark - common_end(log)).max(0)
    });
    loss.committed = committed.max().unwrap_or(0).min(loss.records());
    // If no replica is known to be complete, any of them may have the most records.
    let all = facts.replicas.keys().copied();
    let complete = all.filter(|&id| {
        facts.is_complete(id)
            || facts.state.last_known_eligible.contains(&id)
            || facts.awaits_all_logs()
    });
    let unreachable = complete.filter(|&id| id != broker && facts.log(id).is_none());
    loss.unreachable_replicas = unreachable.collect();
    (!loss.is_none()).then_some(loss)
}

/// Estimates the size of `other` from offset `from` to its end. Uses the size difference if both
/// logs start at the same offset and `candidate_log` is a prefix of `other`, and the average record
/// size otherwise.
fn estimate_lost_bytes(candidate_log: &ReplicaLog, other: &ReplicaLog, from: i64) -> Option<u64> {
    let other_size = other.size_bytes?;
    if candidate_log.start == other.start
        && candidate_log.end == from
        && let Some(difference) = candidate_log
            .size_bytes
            .and_then(|candidate_log| other_size.checked_sub(candidate_log))
    {
        return Some(difference);
    }
    let part = |offsets: i64| u128::try_from(offsets.max(0)).unwrap_or(0);
    let all = part(other.end - other.start);
    let bytes = (u128::from(other_size) * part(other.end - from)).checked_div(all)?;
    u64::try_from(bytes).ok()
}

/// Returns the suggested actions, best first.
fn advice(
    facts: &PartitionSnapshot,
    health: PartitionHealth<'_>,
    candidates: &[Candidate],
) -> Vec<String> {
    let state = &facts.state;
    if health.is_offline() {
        return offline_advice(facts, candidates);
    }
    let mut advice = Vec::new();
    let down: Vec<i32> = state
        .replicas
        .iter()
        .copied()
        .filter(|id| {
            !state.in_sync.contains(id) && !facts.is_up(*id) && !facts.is_taken_offline(*id)
        })
        .collect();
    if !down.is_empty() {
        let (brokers, follow) = match down.len() {
            1 => ("broker", "it follows and rejoins"),
            _ => ("brokers", "they follow and rejoin"),
        };
        advice.push(format!(
            "Bring {brokers} {} back: {follow} without further ado. Of one that is gone for good, \
             move the replicas: `highwater topic reassign {} --brokers …`.",
            humanize::list(&down),
            facts.partition
        ));
    }
    if let Some(&preferred) = state.replicas.first()
        && preferred != state.leader
        && facts.is_up(preferred)
        && facts.problems(preferred).is_empty()
        && state.in_sync.contains(&preferred)
    {
        advice.push(format!(
            "The preferred leader, broker {preferred}, is ready: `highwater cluster elect-leaders \
             {}`.",
            facts.partition
        ));
    }
    advice
}

fn offline_advice(facts: &PartitionSnapshot, candidates: &[Candidate]) -> Vec<String> {
    let mut advice = Vec::new();
    let offline_complete: Vec<i32> = candidates
        .iter()
        .filter(|it| it.eligibility == Eligibility::CompleteButOffline)
        .map(|it| it.broker)
        .collect();
    if !offline_complete.is_empty() {
        advice.push(format!(
            "Bring broker {} back: {}, and nothing acknowledged is lost.",
            format_alternatives(&offline_complete),
            if offline_complete.len() == 1 {
                "it leads at once"
            } else {
                "the first that returns leads at once"
            }
        ));
    }
    let down = Vec::from_iter(
        facts
            .state
            .replicas
            .iter()
            .copied()
            .filter(|id| !facts.is_up(*id)),
    );
    if facts.awaits_all_logs() && !down.is_empty() {
        advice.push(format!(
            "Start {}: the most complete log then leads.",
            humanize::nodes("broker", &down)
        ));
    }
    let chosen = predicted_leader(facts, candidates);
    let better = chosen.and_then(|it| it.loss.as_ref()?.held_by);
    if let Some(chosen) = chosen {
        if let Some(better) = better.filter(|&id| !facts.compares_logs() && facts.is_up(id)) {
            advice.push(format!(
                "Stop broker {} before an unclean election: the controller may not compare logs, \
                 and broker {better} has more records.",
                chosen.broker
            ));
        }
        advice.push(unclean_election_advice(facts, chosen));
    }
    if let Some(id) = down
        .iter()
        .filter(|&&id| facts.has_lost_records(id) && (chosen.is_none() || better == Some(id)))
        .max_by_key(|&&id| facts.log(id).map(|it| it.end))
    {
        advice.push(format!(
            "Start the other replicas, and check that all volumes are mounted. To continue with \
             the incomplete log of broker {id}, stop the others and run `highwater config set \
             topic {} unclean.leader.election.enable=true`.",
            facts.partition.topic
        ));
    }
    advice
}

/// Predicts the winner of an unclean election, in the order in which the controller ranks logs.
pub(crate) fn predicted_leader<'a>(
    facts: &PartitionSnapshot,
    candidates: &'a [Candidate],
) -> Option<&'a Candidate> {
    let online = || (facts.state.replicas.iter().copied()).filter(|id| facts.is_up(*id));
    let highest_epoch = online().filter_map(|id| last_epoch(facts.log(id)?)).max();
    let best = online().rev().max_by_key(|&id| {
        let log = facts.log(id).map(|log| {
            let epoch = last_epoch(log);
            (epoch.is_none() || epoch == highest_epoch, log.end, epoch)
        });
        (
            facts.is_complete(id),
            log.filter(|_| facts.compares_logs()),
            facts.awaited_last_leader() == Some(id),
        )
    })?;
    candidates.iter().find(|it| it.broker == best)
}

/// Returns the epoch of the last record. Later epochs have no records.
fn last_epoch(log: &ReplicaLog) -> Option<i32> {
    let at_end = log.epochs.iter().filter(|it| it.end >= log.end);
    at_end
        .map(|it| it.epoch)
        .min()
        .filter(|_| log.start < log.end)
}

fn unclean_election_advice(facts: &PartitionSnapshot, chosen: &Candidate) -> String {
    let option = match &chosen.loss {
        Some(loss) if chosen.is_loss_exact(facts) => {
            format!("--loss-max {}", loss.records())
        }
        Some(_) | None => "--accept-loss".to_owned(),
    };
    let uploaded = match (facts.is_tiered, facts.unclean_enabled) {
        (false, _) => "",
        (true, false) => ", unless it is in remote storage",
        (true, true) => ", even if it is in remote storage (unclean.leader.election.enable=true)",
    };
    format!(
        "If none that has everything ever returns: `highwater cluster elect-leaders {} --type \
         unclean {option}`. Broker {} leads then, and what it lacks is gone{uploaded}.",
        facts.partition, chosen.broker
    )
}

/// Formats IDs as `1 or 2`.
fn format_alternatives(ids: &[i32]) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    ids.join(" or ")
}
