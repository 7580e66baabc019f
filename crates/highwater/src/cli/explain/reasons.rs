//! Analyzes the collected state of a partition: the causes of its condition, its leader candidates,
//! and the records that each would lose. This module performs no I/O.
//!
//! The reasons and the advice are also values in the JSON output.

use client::{PartitionHealth, ReplicaLog};

use super::facts::{BrokerStatus, Facts, ProbeError, common_prefix};
use super::problems;
use crate::cli::humanize;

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
    pub(crate) loss: Option<Loss>,
}

/// A replica's eligibility for leadership, ordered from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Eligibility {
    /// The current leader.
    Leader,
    /// Online and in the ISR or ELR, so a clean election can choose it.
    Ready,
    /// In the ISR or ELR, but offline.
    // RENAME OnReturn CompleteButOffline
    OnReturn,
    /// The last leader before all replicas shut down uncleanly. The election waits for it
    /// (KIP-966).
    LastKnown,
    /// Online, but may be missing committed records.
    Unclean,
    /// Offline, and may be missing committed records.
    // RENAME Absent IncompleteAndOffline
    Absent,
}

/// The records that electing a replica would discard, estimated from the reachable logs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
// RENAME Loss EstimatedLoss
pub(crate) struct Loss {
    /// The lost offset range, `from..to`. It refers to the log that has the most records missing
    /// from the candidate.
    pub(crate) from: i64,
    pub(crate) to: i64,
    /// The broker with that log, or `None` if no reachable log has more records.
    pub(crate) held_by: Option<i32>,
    /// Number of lost records that are known to be committed.
    pub(crate) committed: i64,
    /// Estimated size of the lost records.
    pub(crate) bytes: Option<u64>,
    /// The lost records have timestamps after `after` and up to `until`, in Unix milliseconds.
    pub(crate) after: Option<i64>,
    pub(crate) until: Option<i64>,
    /// ISR or ELR members that are unreachable and may have more records.
    // RENAME unknown unreachable_replicas
    pub(crate) unknown: Vec<i32>,
}

impl Loss {
    /// Returns the number of offsets that are known to be lost.
    pub(crate) fn records(&self) -> i64 {
        (self.to - self.from).max(0)
    }

    /// Returns whether there is neither a known nor a possible loss.
    pub(crate) fn is_none(&self) -> bool {
        self.records() == 0 && self.unknown.is_empty()
    }
}

pub(crate) fn explain(facts: &Facts) -> Explanation {
    let health = PartitionHealth {
        partition: &facts.state,
        min_in_sync: facts.min_in_sync,
    };
    let mut reasons = Vec::new();
    if health.is_offline() {
        reasons.push(why_offline(facts));
    } else if health.is_under_min_in_sync() {
        reasons.push(format!(
            "Writes with acks=all are refused: {} in sync, min.insync.replicas={} asks for {}.",
            replicas_are(&facts.state.in_sync),
            facts.min_in_sync,
            health.effective_min_in_sync()
        ));
    }
    let out_of_sync = facts.state.replicas.iter();
    let out_of_sync = out_of_sync.filter(|id| !facts.state.in_sync.contains(id));
    reasons.extend(out_of_sync.map(|&id| why_not_in_sync(facts, id)));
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
        .map(|&id| candidate(facts, id))
        .collect();
    candidates.sort_by_key(|it| {
        let lost = it.loss.as_ref().map_or(0, Loss::records);
        (it.eligibility, lost)
    });
    let mut advice = advice(facts, health, &candidates);
    advice.extend(problems::advice(facts));
    Explanation {
        verdict: problems::verdict(facts, health),
        reasons,
        candidates,
        advice,
    }
}

fn replicas_are(ids: &[i32]) -> String {
    match ids {
        [] => "no replica is".to_owned(),
        [id] => format!("only replica {id} is"),
        ids => format!("replicas {} are", humanize::list(ids)),
    }
}

/// Explains why the partition has no leader.
// RENAME why_offline explain_offline
fn why_offline(facts: &Facts) -> String {
    let state = &facts.state;
    let complete = match state.in_sync.is_empty() {
        false => &state.in_sync,
        true => &state.eligible,
    };
    let what = match state.in_sync.is_empty() {
        false => "in sync",
        true => "eligible",
    };
    if complete.is_empty() {
        return match state.last_known_eligible.as_slice() {
            [] => "Nobody leads: no replica is known to have everything.".to_owned(),
            last => format!(
                "Nobody leads: all replicas stopped uncleanly, and the election waits for the \
                 last leader ({}).",
                humanize::list(last)
            ),
        };
    }
    let down: Vec<String> = complete
        .iter()
        .map(|&id| format!("{id} ({})", status_of(facts, id)))
        .collect();
    format!(
        "No replica leads: every complete replica is down. {}: {}.",
        capitalized(what),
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
// RENAME status_of describe_status
fn status_of(facts: &Facts, broker: i32) -> String {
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
        (BrokerStatus::Live, _) if facts.is_withdrawn(broker) => match facts.problems(broker) {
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
// RENAME why_not_in_sync explain_out_of_sync
// RENAME local of sentence
fn why_not_in_sync(facts: &Facts, broker: i32) -> String {
    let eligible = match facts.state.eligible.contains(&broker) {
        true => {
            " It is eligible: it has all that is committed, and may lead when nobody in sync is \
             left."
        }
        false => "",
    };
    let of = |reason: String| format!("Replica {broker} is not in sync: {reason}.{eligible}");
    let being_added = facts.adding.contains(&broker);
    let Some(replica) = facts.replicas.get(&broker) else {
        return of("nothing is known of it".to_owned());
    };
    let unwell = replica.status != BrokerStatus::Live || facts.state.offline.contains(&broker);
    match &replica.log {
        _ if unwell => of(status_of(facts, broker)),
        Err(ProbeError::Unreachable(_) | ProbeError::DirectoryFailed(_)) => {
            of(status_of(facts, broker))
        }
        _ if !facts.problems(broker).is_empty() => of("its broker reports a problem".to_owned()),
        Err(ProbeError::NoReplica) if being_added => {
            of("a reassignment adds it, and it has not begun to copy".to_owned())
        }
        Err(ProbeError::NoReplica) => of("its broker keeps no log of it yet".to_owned()),
        Err(ProbeError::Rejected(reason) | ProbeError::Denied(reason)) => {
            of(format!("its broker does not say what it has: {reason}"))
        }
        Ok(log) => of(why_behind(facts, log, being_added)),
    }
}

/// Explains why a replica on a live broker is outside the ISR, by comparing its log with the
/// leader's.
// RENAME why_behind explain_lag
fn why_behind(facts: &Facts, log: &ReplicaLog, being_added: bool) -> String {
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
            records(lag)
        ),
        (lag, false) => format!(
            "it is {} behind, at offset {} of {}; it joins again when it has caught up",
            records(lag),
            log.end,
            leader.end
        ),
    }
}

/// Describes an ISR member whose log cannot be queried, and which may soon leave the ISR.
fn unresponsive_isr_member(facts: &Facts, broker: i32) -> Option<String> {
    let replica = facts.replicas.get(&broker)?;
    let reason = match replica.log.as_ref().err()? {
        ProbeError::Unreachable(_) | ProbeError::DirectoryFailed(_) => status_of(facts, broker),
        ProbeError::NoReplica => "its broker has no log for it".to_owned(),
        ProbeError::Rejected(reason) => format!("it rejects requests: {reason}"),
        ProbeError::Denied(reason) => format!("its state is unknown: {reason}"),
    };
    let is_led = facts.state.leader >= 0;
    is_led.then(|| format!("Replica {broker} counts as in sync, but {reason}."))
}

// RENAME records format_record_count
pub(crate) fn records(count: i64) -> String {
    humanize::count(usize::try_from(count).unwrap_or(0), "record")
}

// RENAME candidate evaluate_candidate
fn candidate(facts: &Facts, broker: i32) -> Candidate {
    let state = &facts.state;
    let up = facts.is_up(broker);
    let nobody_complete = state.in_sync.is_empty() && state.eligible.is_empty();
    let claim = if state.leader == broker {
        Eligibility::Leader
    } else if facts.is_complete(broker) {
        if up {
            Eligibility::Ready
        } else {
            Eligibility::OnReturn
        }
    } else if nobody_complete && state.last_known_eligible == [broker] {
        Eligibility::LastKnown
    } else if up {
        Eligibility::Unclean
    } else {
        Eligibility::Absent
    };
    let loss = match claim {
        Eligibility::Leader | Eligibility::Ready | Eligibility::OnReturn => None,
        Eligibility::LastKnown | Eligibility::Unclean | Eligibility::Absent => loss(facts, broker),
    };
    Candidate {
        broker,
        eligibility: claim,
        loss,
    }
}

/// Estimates the loss from electing `broker`. Returns `None` if its log is unknown or nothing would
/// be lost.
// RENAME loss estimate_loss
fn loss(facts: &Facts, broker: i32) -> Option<Loss> {
    let mine = facts.log(broker)?;
    let others = || {
        let logs = facts.replicas.keys().filter(|id| **id != broker);
        logs.filter_map(|&id| Some((id, facts.log(id)?)))
    };
    let same = |log: &ReplicaLog| common_prefix(mine, log).unwrap_or(mine.start.min(log.start));
    let lacking = |log: &ReplicaLog| (log.end - same(log)).max(0);
    let mut loss = Loss {
        from: mine.end,
        to: mine.end,
        ..Loss::default()
    };
    if let Some((id, most)) = others().max_by_key(|(_, log)| lacking(log))
        && lacking(most) > 0
    {
        loss.from = same(most);
        loss.to = most.end;
        loss.held_by = Some(id);
        loss.bytes = estimate_lost_bytes(mine, most, loss.from);
        // If the candidate's log is a prefix of the longer log, the lost records are newer than the
        // candidate's newest record.
        loss.after = mine.max_timestamp.filter(|_| loss.from == mine.end);
        loss.until = most.max_timestamp;
    }
    let committed = others().map(|(_, log)| {
        let known = log.high_watermark.unwrap_or(0).min(log.end);
        (known - same(log)).max(0)
    });
    loss.committed = committed.max().unwrap_or(0).min(loss.records());
    let complete = facts.replicas.keys().copied();
    let complete = complete
        .filter(|&id| facts.is_complete(id) || facts.state.last_known_eligible.contains(&id));
    let silent = complete.filter(|&id| id != broker && facts.log(id).is_none());
    loss.unknown = silent.collect();
    (!loss.is_none()).then_some(loss)
}

/// Estimates the size of `other` from offset `from` to its end. Uses the size difference if both
/// logs start at the same offset and `candidate_log` is a prefix of `other`, and the average record
/// size otherwise.
fn estimate_lost_bytes(mine: &ReplicaLog, other: &ReplicaLog, from: i64) -> Option<u64> {
    let theirs = other.size_bytes?;
    if mine.start == other.start
        && mine.end == from
        && let Some(more) = mine.size_bytes.and_then(|mine| theirs.checked_sub(mine))
    {
        return Some(more);
    }
    let part = |offsets: i64| u128::try_from(offsets.max(0)).unwrap_or(0);
    let all = part(other.end - other.start);
    let bytes = (u128::from(theirs) * part(other.end - from)).checked_div(all)?;
    u64::try_from(bytes).ok()
}

/// Returns the suggested actions, best first.
// RENAME local of with_eligibility
fn advice(facts: &Facts, health: PartitionHealth<'_>, candidates: &[Candidate]) -> Vec<String> {
    let state = &facts.state;
    let mut advice = Vec::new();
    let of = |claim: Eligibility| candidates.iter().filter(move |it| it.eligibility == claim);
    if health.is_offline() {
        let back: Vec<i32> = of(Eligibility::OnReturn).map(|it| it.broker).collect();
        if !back.is_empty() {
            advice.push(format!(
                "Bring broker {} back: {}, and nothing acknowledged is lost.",
                alternatives(&back),
                if back.len() == 1 {
                    "it leads at once"
                } else {
                    "the first that returns leads at once"
                }
            ));
        }
        if let Some(chosen) = predicted_leader(facts, candidates) {
            advice.push(unclean_election_advice(facts, chosen, candidates));
        }
        return advice;
    }
    let down: Vec<i32> = state
        .replicas
        .iter()
        .copied()
        .filter(|id| !state.in_sync.contains(id) && !facts.is_up(*id) && !facts.is_withdrawn(*id))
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

/// Predicts the winner of an unclean election: the last known leader if it is online, and otherwise
/// the first online replica.
// RENAME local of find_candidate
pub(crate) fn predicted_leader<'a>(
    facts: &Facts,
    candidates: &'a [Candidate],
) -> Option<&'a Candidate> {
    let of = |id: i32| candidates.iter().find(|it| it.broker == id);
    let last = candidates
        .iter()
        .find(|it| it.eligibility == Eligibility::LastKnown);
    let up = facts.state.replicas.iter().find(|id| facts.is_up(**id));
    last.filter(|it| facts.is_up(it.broker))
        .or_else(|| of(*up?))
}

fn unclean_election_advice(facts: &Facts, chosen: &Candidate, candidates: &[Candidate]) -> String {
    let option = match &chosen.loss {
        Some(loss) if loss.unknown.is_empty() => format!("--loss-max {}", loss.records()),
        Some(_) | None => "--accept-loss".to_owned(),
    };
    let lost = |it: &Candidate| it.loss.as_ref().map_or(0, Loss::records);
    let better = candidates
        .iter()
        .filter(|it| facts.is_up(it.broker) && lost(it) < lost(chosen))
        .min_by_key(|it| lost(it));
    let better = better.map_or_else(String::new, |it| {
        format!(
            " Broker {} would lose less: stop broker {} first.",
            it.broker, chosen.broker
        )
    });
    format!(
        "If none that has everything ever returns: `highwater cluster elect-leaders {} --type \
         unclean {option}`. Broker {} leads then, and what it lacks is gone.{better}",
        facts.partition, chosen.broker
    )
}

/// Formats IDs as `1 or 2`.
// RENAME alternatives format_alternatives
fn alternatives(ids: &[i32]) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    ids.join(" or ")
}
// RENAME all what label
// RENAME all unwell is_unavailable
// RENAME all is_led has_leader
// RENAME all claim eligibility
// RENAME all mine candidate_log
// RENAME all theirs other_size
// RENAME all most longest
// RENAME all known high_watermark
// RENAME all same common_end
// RENAME all silent unreachable
// RENAME all back offline_complete
// RENAME all more difference
