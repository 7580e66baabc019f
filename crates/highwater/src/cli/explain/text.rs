//! Formats an explanation as text or JSON.

use client::Loss as RecordedLoss;
use serde_json::{Value, json};

use super::facts::{BrokerStatus, PartitionSnapshot, ProbeError, ReplicaSnapshot};
use super::reasons::{Candidate, Eligibility, EstimatedLoss, Explanation, format_record_count};
use crate::cli::{humanize, output};

pub(crate) fn text(facts: &PartitionSnapshot, explanation: &Explanation) -> String {
    let state = &facts.state;
    let leader = match state.leader {
        ..0 => "no leader".to_owned(),
        leader => format!("leader {leader}"),
    };
    let eligible = match state.eligible.as_slice() {
        [] => String::new(),
        eligible => format!(", eligible {}", humanize::list(eligible)),
    };
    let mut text = format!(
        "{}: {}\n{leader}, epoch {}, in sync {}{eligible}; min.insync.replicas={}, \
         unclean.leader.election.enable={}\n\n",
        facts.partition,
        explanation.verdict,
        state.leader_epoch,
        humanize::list(&state.in_sync),
        facts.min_in_sync,
        facts.unclean_enabled,
    );
    text.push_str(&output::format_table(&COLUMNS, &replica_rows(facts)));
    let candidates = explanation.candidates.iter();
    let candidates: Vec<String> = candidates.map(|it| describe_candidate(facts, it)).collect();
    let lost: Vec<String> = facts
        .losses()
        .into_iter()
        .map(describe_recorded_loss)
        .collect();
    for (title, lines) in [
        ("reasons", &explanation.reasons),
        ("possible leaders", &candidates),
        ("lost records", &lost),
        ("what to do", &explanation.advice),
    ] {
        if !lines.is_empty() {
            text.push_str(&format!("\n{title}\n"));
            for line in lines {
                text.push_str(&format!("  {line}\n"));
            }
        }
    }
    text
}

const COLUMNS: [&str; 9] = [
    "broker",
    "role",
    "state",
    "start",
    "end",
    "lag",
    "committed",
    "epoch",
    "size",
];

fn replica_rows(facts: &PartitionSnapshot) -> Vec<Vec<Value>> {
    let replicas = facts.state.replicas.iter();
    let row = |&id: &i32| {
        let replica = facts.replicas.get(&id)?;
        let log = replica.log.as_ref().ok();
        let number = |number: Option<i64>| number.map_or(Value::Null, Value::from);
        Some(vec![
            id.into(),
            role_label(facts, id).into(),
            state_label(replica).into(),
            number(log.map(|log| log.start)),
            number(log.map(|log| log.end)),
            number(lag(facts, id)),
            number(log.and_then(|log| log.high_watermark)),
            number(
                log.and_then(|log| log.epochs.first())
                    .map(|it| it.epoch.into()),
            ),
            log.and_then(|log| log.size_bytes)
                .map_or(Value::Null, |bytes| humanize::bytes(bytes).into()),
        ])
    };
    replicas.filter_map(row).collect()
}

fn role_label(facts: &PartitionSnapshot, broker: i32) -> &'static str {
    if facts.state.leader == broker {
        "leader"
    } else if facts.state.in_sync.contains(&broker) {
        "in sync"
    } else if facts.state.eligible.contains(&broker) {
        "eligible"
    } else if facts.state.adding.contains(&broker) {
        "being added"
    } else {
        "out of sync"
    }
}

fn state_label(replica: &ReplicaSnapshot) -> String {
    let status = match replica.status {
        BrokerStatus::Live => "live",
        BrokerStatus::Fenced => "fenced",
        BrokerStatus::Unregistered => "unregistered",
    };
    match &replica.log {
        Ok(_) => status.to_owned(),
        Err(ProbeError::Unreachable(_)) => format!("{status}, silent"),
        Err(ProbeError::DirectoryFailed(_)) => format!("{status}, disk failed"),
        Err(ProbeError::NoReplica) => format!("{status}, no log"),
        Err(ProbeError::Rejected(_)) => format!("{status}, refuses"),
        Err(ProbeError::Denied(_)) => format!("{status}, unknown"),
    }
}

/// Returns a replica's lag behind the leader, or behind the longest log if the leader's is
/// unavailable.
fn lag(facts: &PartitionSnapshot, broker: i32) -> Option<i64> {
    let replica_log = facts.log(broker)?;
    let longest = || {
        let logs = facts.replicas.keys().filter_map(|&id| facts.log(id));
        logs.map(|log| log.end).max()
    };
    let end = match facts.log(facts.state.leader) {
        Some(leader) => leader.end,
        None => longest()?,
    };
    Some((end - replica_log.end).max(0))
}

fn describe_candidate(facts: &PartitionSnapshot, candidate: &Candidate) -> String {
    let id = candidate.broker;
    let loss = candidate.loss.as_ref();
    let lost = || {
        loss.map_or_else(
            || "the number of lost records is unknown".to_owned(),
            describe_estimated_loss,
        )
    };
    let down = match facts.is_taken_offline(id) {
        true => "is withdrawn",
        false => "is down",
    };
    match candidate.eligibility {
        Eligibility::Leader => format!("broker {id} is the leader"),
        Eligibility::Ready if facts.state.in_sync.contains(&id) => {
            format!(
                "broker {id} is in sync: it can lead at once, without loss of acknowledged records"
            )
        }
        Eligibility::Ready => {
            format!(
                "broker {id} is eligible: it can lead when no replica is in sync, without loss of \
                 acknowledged records"
            )
        }
        Eligibility::CompleteButOffline => {
            format!(
                "broker {id} {down} and has all committed records: it can lead as soon as it \
                 returns"
            )
        }
        Eligibility::LastKnown => format!(
            "broker {id} was the last leader before all replicas stopped uncleanly: it leads when \
             it is running, unless another log is longer; {}",
            lost()
        ),
        Eligibility::Unclean if loss.is_none() && facts.log(id).is_some() => {
            format!(
                "broker {id} requires an unclean election, though no reachable replica has more \
                 records"
            )
        }
        Eligibility::Unclean => format!("broker {id} requires an unclean election: {}", lost()),
        Eligibility::IncompleteAndOffline if facts.is_empty() => {
            format!("broker {id} {down}; the partition is empty, so no records would be lost")
        }
        Eligibility::IncompleteAndOffline if loss.is_some() => {
            format!("broker {id} {down} and lacks records: {}", lost())
        }
        Eligibility::IncompleteAndOffline if facts.log(id).is_some() => {
            format!("broker {id} {down}, though no reachable replica has more records")
        }
        Eligibility::IncompleteAndOffline => {
            format!("broker {id} {down} and may lack records: {}", lost())
        }
    }
}

fn describe_estimated_loss(loss: &EstimatedLoss) -> String {
    let mut text = match (loss.records(), loss.held_by) {
        (0, _) | (_, None) => "no reachable replica has more records".to_owned(),
        (count, Some(holder)) => {
            let mut text = format!(
                "offsets {} to {} of broker {holder} would be lost ({}",
                loss.from,
                loss.to - 1,
                format_record_count(count)
            );
            if let Some(bytes) = loss.bytes {
                text.push_str(&format!(", about {}", humanize::bytes(bytes)));
            }
            text.push_str(&match loss.committed {
                0 => ", none known to be committed)".to_owned(),
                committed if committed == count => ", all committed)".to_owned(),
                committed => format!(", at least {committed} committed)"),
            });
            match (loss.after, loss.until) {
                (Some(after), Some(until)) if after < until => text.push_str(&format!(
                    ", with timestamps after {} and up to {}",
                    humanize::timestamp(after),
                    humanize::timestamp(until)
                )),
                (_, Some(until)) => {
                    text.push_str(&format!(
                        ", with timestamps up to {}",
                        humanize::timestamp(until)
                    ));
                }
                (_, None) => {}
            }
            text
        }
    };
    if !loss.unreachable_replicas.is_empty() {
        let noun = match loss.unreachable_replicas.len() {
            1 => "broker",
            _ => "brokers",
        };
        text.push_str(&format!(
            "; {noun} {} may have more records, which would be lost too",
            humanize::list(&loss.unreachable_replicas)
        ));
    }
    text
}

/// Describes a past truncation that discarded records.
fn describe_recorded_loss((broker, loss): (i32, &RecordedLoss)) -> String {
    let committed = match loss.committed_count() {
        0 => "none known to be committed".to_owned(),
        _ if loss.committed_below > loss.last_offset => "all committed".to_owned(),
        committed => format!("{committed} known to be committed"),
    };
    let reason = match loss.unclean {
        true => "after an unclean election",
        false => "without a known unclean election",
    };
    format!(
        "offsets {} to {} of broker {broker} ({}, {}, {committed}), with timestamps {} to {}: \
         broker {} became leader without them in epoch {}, {reason}; truncated at {}",
        loss.first_offset,
        loss.last_offset,
        humanize::count(
            usize::try_from(loss.records).unwrap_or(usize::MAX),
            "record"
        ),
        humanize::bytes(loss.bytes),
        humanize::timestamp(loss.first_timestamp),
        humanize::timestamp(loss.last_timestamp),
        loss.leader,
        loss.leader_epoch,
        humanize::timestamp(loss.at),
    )
}

pub(crate) fn json(facts: &PartitionSnapshot, explanation: &Explanation) -> Value {
    let state = &facts.state;
    let replicas = state.replicas.iter().filter_map(|id| {
        let replica = facts.replicas.get(id)?;
        let log = replica.log.as_ref().ok();
        Some(json!({
            "broker": id,
            "role": role_label(facts, *id),
            "state": self::state_label(replica),
            "log_start_offset": log.map(|log| log.start),
            "log_end_offset": log.map(|log| log.end),
            "lag": lag(facts, *id),
            "high_watermark": log.and_then(|log| log.high_watermark),
            "epochs": log.map(|log| {
                let epochs = log.epochs.iter();
                let epochs = epochs.map(|it| json!({"epoch": it.epoch, "end_offset": it.end}));
                epochs.collect::<Vec<_>>()
            }),
            "size_bytes": log.and_then(|log| log.size_bytes),
            "directory": log.and_then(|log| log.directory.clone()),
            "problems": replica.problems.iter().map(|it| json!({"kind": it.kind,
                "description": it.description})).collect::<Vec<_>>(),
            "timestamp_max": log.and_then(|log| log.max_timestamp),
        }))
    });
    let candidates = explanation.candidates.iter().map(|it| {
        let eligibility = match it.eligibility {
            Eligibility::Leader => "leads",
            Eligibility::Ready => "next",
            Eligibility::CompleteButOffline => "on return",
            Eligibility::LastKnown => "last known",
            Eligibility::Unclean => "unclean",
            Eligibility::IncompleteAndOffline => "absent",
        };
        let loss = it.loss.as_ref().map(|loss| {
            json!({
                "from_offset": loss.from,
                "to_offset": loss.to,
                "records": loss.records(),
                "held_by": loss.held_by,
                "committed_at_least": loss.committed,
                "bytes_about": loss.bytes,
                "timestamp_after": loss.after,
                "timestamp_until": loss.until,
                "not_known_of": loss.unreachable_replicas,
            })
        });
        json!({"broker": it.broker, "claim": eligibility, "loss": loss})
    });
    json!({
        "topic": facts.partition.topic,
        "partition": facts.partition.index,
        "state": explanation.verdict,
        "leader": humanize::broker(state.leader),
        "leader_epoch": state.leader_epoch,
        "in_sync": state.in_sync,
        "eligible": state.eligible,
        "last_known_eligible": state.last_known_eligible,
        "min_in_sync_replicas": facts.min_in_sync,
        "unclean_leader_election": facts.unclean_enabled,
        "adding": facts.state.adding,
        "removing": facts.removing,
        "replicas": replicas.collect::<Vec<_>>(),
        "reasons": explanation.reasons,
        "candidates": candidates.collect::<Vec<_>>(),
        "lost": facts.losses().into_iter().map(recorded_loss_json).collect::<Vec<_>>(),
        "advice": explanation.advice,
    })
}

fn recorded_loss_json((broker, loss): (i32, &RecordedLoss)) -> Value {
    json!({
        "broker": broker,
        "at": loss.at,
        "leader": loss.leader,
        "leader_epoch": loss.leader_epoch,
        "first_offset": loss.first_offset,
        "last_offset": loss.last_offset,
        "committed": loss.committed_count(),
        "records": loss.records,
        "bytes": loss.bytes,
        "first_timestamp": loss.first_timestamp,
        "last_timestamp": loss.last_timestamp,
        "unclean_election": loss.unclean,
    })
}
