//! Labels and sentences for replicas, leader candidates and lost records.

use client::Loss;

use super::facts::{BrokerStatus, PartitionSnapshot, ProbeError, ReplicaSnapshot};
use super::reasons::{Candidate, Eligibility, EstimatedLoss, format_record_count};
use crate::humanize;

pub(super) fn role_label(facts: &PartitionSnapshot, broker: i32) -> &'static str {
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

pub(super) fn state_label(replica: &ReplicaSnapshot) -> String {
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

pub(super) fn describe_candidate(facts: &PartitionSnapshot, candidate: &Candidate) -> String {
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
            "broker {id} was the last leader, but may have lost records: it leads if no other log \
             is more complete; {}",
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

/// Describes a past truncation that discarded records.
pub(super) fn describe_recorded_loss(broker: i32, loss: &Loss) -> String {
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
