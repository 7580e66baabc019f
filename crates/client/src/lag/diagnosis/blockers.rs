//! Finds the causes that stop or limit consumption regardless of how fast the members are.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lag_core::FirstUnread;

use super::backlog::Backlog;
use super::finding::{Cause, Finding, describe_backlog, describe_client, describe_member};
use crate::Quota;
use crate::lag::facts::{GroupFacts, Throttling, is_at_open_transaction};
use crate::lag::figures::{PartitionLag, Unavailable};
use crate::lag::format::{format_count, format_duration, format_operand, join_names};

pub(super) fn describe_offline_coordinator() -> Finding {
    let finding = Finding::new(
        Cause::OfflinePartition,
        "The group has no coordinator.",
        "Run `highwater cluster health`, and start the brokers that hold the offline partitions of \
         __consumer_offsets. In a new cluster, check that there are at least \
         offsets.topic.replication.factor brokers.",
    );
    let evidence = "the group's partition of __consumer_offsets has no leader or does not exist";
    finding.with_evidence([evidence.to_owned()])
}

pub(super) fn find_offline_partitions(facts: &GroupFacts) -> Option<Finding> {
    let offline = select_partitions(facts, |lag| matches!(lag.log, Err(Unavailable::Offline)));
    let first = format_operand(&offline.first()?.name.to_string());
    let finding = Finding::new(
        Cause::OfflinePartition,
        format!(
            "The group cannot read {}.",
            format_count(offline.len(), "offline partition")
        ),
        format!("Run `highwater explain {first}` to see which broker must be started."),
    );
    let evidence = offline
        .iter()
        .map(|lag| format!("{} has no leader", lag.name));
    Some(finding.with_evidence(evidence).with_partitions(&offline))
}

pub(super) fn find_missing_members(backlog: &mut Backlog) -> Option<Finding> {
    if !backlog.group.members.is_empty() || backlog.group.are_members_hidden {
        return None;
    }
    // Consumers that assign partitions manually commit without being members. The final commit of
    // a departing member does not count, because it precedes the last rebalance.
    let since_rebalance = backlog.since_rebalance();
    let commits_without_members = |lag: &PartitionLag| {
        let limit = since_rebalance.unwrap_or(Duration::MAX);
        lag.activity
            .filter(|activity| activity.since_commit < limit)
    };
    // An offset reset is a single commit, and usually leaves the consume rate unknown.
    let has_consumer = |lag: &PartitionLag| {
        commits_without_members(lag).is_some_and(|activity| {
            activity.since_commit < backlog.tolerated_wait(lag) && activity.consume_rate.is_some()
        })
    };
    let partitions = &backlog.facts.lag.partitions;
    if partitions.iter().any(has_consumer) {
        return None;
    }
    let mut unread = backlog.take(|_| true);
    let has_later_commit = |lag| commits_without_members(lag).is_some();
    if since_rebalance.is_some() && !partitions.iter().any(has_later_commit) {
        // The members are known to have left, so even recent records are a backlog.
        unread.extend(select_partitions(backlog.facts, |lag| {
            let has_unread = lag
                .status()
                .is_some_and(|log| log.first_unread != FirstUnread::None);
            has_unread && lag.committed.is_some()
        }));
        unread.sort_by_key(|lag| &lag.name);
        unread.dedup_by(|a, b| a.name == b.name);
    }
    if unread.is_empty() {
        return None;
    }
    let group = format_operand(&backlog.facts.name);
    let finding = Finding::new(
        Cause::NoMembers,
        "The group has no members.",
        format!(
            "Start the consumers, or check their logs for why they stopped. If the group is no \
             longer used, run `highwater group delete {group}`."
        ),
    );
    let evidence = unread.iter().map(|lag| describe_backlog(lag));
    Some(finding.with_evidence(evidence).with_partitions(&unread))
}

pub(super) fn find_open_transactions(backlog: &mut Backlog) -> Option<Finding> {
    let transactions = &backlog.facts.transactions;
    // A consumer that keeps up with a transactional producer often waits for a short transaction.
    let is_blocked = |lag: &&PartitionLag| {
        let open_for = transactions.get(&lag.name).map(|open| open.open_for);
        let is_old = open_for.map_or(backlog.is_stalled(lag), |time| time >= backlog.max_lag);
        is_at_open_transaction(lag) && is_old
    };
    let blocked: Vec<_> = backlog
        .unexplained()
        .iter()
        .copied()
        .filter(is_blocked)
        .collect();
    if blocked.is_empty() {
        return None;
    }
    backlog.remove(&blocked);
    let remedy = match blocked.iter().find_map(|lag| transactions.get(&lag.name)) {
        Some(transaction) => format!(
            "Let the producer commit or abort, or wait for its transaction.timeout.ms of {}. \
             `highwater transaction abort {}` discards the transaction's records and fences its \
             producer.",
            format_duration(transaction.timeout),
            format_operand(&transaction.id)
        ),
        None => "Find the producer with `highwater transaction list --open`, and let it commit or \
                 abort."
            .to_owned(),
    };
    let evidence = blocked.iter().filter_map(|lag| {
        let status = lag.status()?;
        let transaction = transactions.get(&lag.name).map_or(String::new(), |open| {
            format!(
                " by {}, open for {}",
                open.id,
                format_duration(open.open_for)
            )
        });
        let waiting = format_count(status.high_watermark - status.last_stable, "offset");
        let (name, offset) = (&lag.name, status.last_stable);
        Some(format!(
            "{name} is blocked at offset {offset}{transaction}, with {waiting} waiting"
        ))
    });
    let summary = "An open transaction blocks consumers with isolation.level=read_committed.";
    let finding = Finding::new(Cause::OpenTransaction, summary, remedy);
    Some(finding.with_evidence(evidence).with_partitions(&blocked))
}

pub(super) fn find_throttled_members(backlog: &mut Backlog) -> Option<Finding> {
    let throttling = backlog.facts.throttling.as_ref()?;
    let find_throttling = |lag: &PartitionLag| {
        let (leader, owner) = (lag.log.as_ref().ok()?.leader, backlog.owner(lag)?);
        throttling
            .iter()
            .position(|Throttling { broker, client, .. }| {
                let is_recent = client.age.saturating_sub(client.throttle_time) < backlog.max_lag;
                let is_owner = client.client_id == owner.client_id
                    && client.host == owner.host.trim_start_matches('/');
                *broker == leader && client.topic == lag.name.topic && is_owner && is_recent
            })
    };
    let mut affected = backlog.unexplained().to_vec();
    affected.retain(|lag| find_throttling(lag).is_some());
    let indexes: BTreeSet<usize> = affected
        .iter()
        .filter_map(|lag| find_throttling(lag))
        .collect();
    let first = &throttling[*indexes.first()?];
    backlog.remove(&affected);
    let key = first.client.quota.name();
    let remedy = match &first.quota {
        Some(quota) => {
            let entity = format_operand(&format_entity(quota));
            format!(
                "Raise the quota with `highwater quota set {entity} {key}=VALUE`, or remove it."
            )
        }
        None => format!("Find the quota with `highwater quota list`, and raise its {key}."),
    };
    let finding = Finding::new(Cause::Quota, "A quota throttles the consumers.", remedy)
        .with_evidence(
            indexes
                .iter()
                .map(|&index| describe_throttling(&throttling[index])),
        )
        .with_members(affected.iter().filter_map(|lag| backlog.owner(lag)));
    Some(finding.with_partitions(&affected))
}

fn describe_throttling(
    Throttling {
        broker,
        client,
        quota,
    }: &Throttling,
) -> String {
    let limit = quota
        .as_ref()
        .map_or(String::new(), |quota| format!("={}", quota.value));
    format!(
        "broker {broker} throttled {} (user {}) on {} for {} ms under {}{limit}",
        describe_client(&client.client_id, &client.host),
        client.user,
        client.topic,
        client.throttle_time.as_millis(),
        client.quota.name()
    )
}

/// Formats a quota's entity as `highwater quota` expects it.
fn format_entity(quota: &Quota) -> String {
    let parts = quota.entity.iter();
    let mut parts: Vec<String> = parts
        .map(|part| {
            format!(
                "{}:{}",
                part.entity_type,
                part.name.as_deref().unwrap_or("*")
            )
        })
        .collect();
    // The user precedes the client ID.
    parts.sort_by(|a, b| b.cmp(a));
    parts.join(",")
}

pub(super) fn find_unassigned_partitions(backlog: &mut Backlog) -> Option<Finding> {
    if !backlog.group.is_stable() || !backlog.has_assignments() {
        return None;
    }
    let mut unassigned = backlog.unexplained().to_vec();
    unassigned.retain(|lag| backlog.owner(lag).is_none());
    if unassigned.is_empty() {
        return None;
    }
    backlog.remove(&unassigned);
    let topics: BTreeSet<&str> = unassigned
        .iter()
        .map(|lag| lag.name.topic.as_str())
        .collect();
    let finding = Finding::new(
        Cause::UnassignedPartitions,
        format!("No member reads the backlog of {}.", join_names(topics)),
        "Check the consumers' subscriptions. If they no longer need the topic, its offsets expire \
         after offsets.retention.minutes.",
    );
    let evidence = unassigned.iter().map(|lag| describe_backlog(lag));
    Some(finding.with_evidence(evidence).with_partitions(&unassigned))
}

pub(super) fn find_stuck_members(backlog: &mut Backlog) -> Option<Finding> {
    let mut by_owner: BTreeMap<usize, Vec<&PartitionLag>> = BTreeMap::new();
    for &lag in backlog.unexplained() {
        if let Some(owner) = backlog.owner_index(lag) {
            by_owner.entry(owner).or_default().push(lag);
        }
    }
    // A new owner needs time for its first commit. A busy member works through one partition's
    // fetched records at a time, so it is stuck only if no partition with a backlog advances.
    let since_rebalance = backlog.since_rebalance().unwrap_or(Duration::MAX);
    let is_stuck = |lag: &&PartitionLag| {
        backlog.is_stalled(lag) && since_rebalance >= backlog.tolerated_wait(lag)
    };
    by_owner.retain(|_, partitions| partitions.iter().all(is_stuck));
    let members: Vec<_> = by_owner
        .keys()
        .map(|&index| &backlog.group.members[index])
        .collect();
    let summary = match members[..] {
        [] => return None,
        [member] => format!("Member {} is stuck.", describe_member(member)),
        _ => format!(
            "{} of {} members are stuck.",
            members.len(),
            backlog.group.members.len()
        ),
    };
    let mut stalled: Vec<&PartitionLag> = by_owner.into_values().flatten().collect();
    stalled.sort_by_key(|lag| &lag.name);
    backlog.remove(&stalled);
    let evidence = stalled.iter().filter_map(|lag| {
        let owner = &backlog.owner(lag)?.client_id;
        let stall = lag
            .committed
            .zip(lag.activity)
            .map_or(String::new(), |(offset, activity)| {
                format!(
                    " at offset {offset} for {}",
                    format_duration(activity.since_advance)
                )
            });
        Some(format!(
            "{}; {owner} has not advanced{stall}",
            describe_backlog(lag)
        ))
    });
    let remedy = "Check the consumer's log and threads for a record that keeps failing or a call \
                  that blocks, and restart it. If it only commits rarely, raise --max-lag.";
    let finding = Finding::new(Cause::StuckMember, summary, remedy);
    Some(
        finding
            .with_evidence(evidence)
            .with_members(members)
            .with_partitions(&stalled),
    )
}

pub(super) fn find_lost_records(facts: &GroupFacts) -> Option<Finding> {
    let count_lost = |lag: &PartitionLag| lag.summary().map_or(0, |summary| summary.lost_records);
    let affected = select_partitions(facts, |lag| count_lost(lag) > 0);
    if affected.is_empty() {
        return None;
    }
    let evidence = affected.iter().map(|lag| {
        format!(
            "{} lost {}",
            lag.name,
            format_count(count_lost(lag), "offset")
        )
    });
    let finding = Finding::new(
        Cause::LostRecords,
        "Records were deleted before the group read them.",
        "Consumers continue as their auto.offset.reset specifies. Raise the topic's retention.ms \
         or retention.bytes to prevent further loss.",
    );
    Some(finding.with_evidence(evidence).with_partitions(&affected))
}

pub(super) fn find_offsets_beyond_end(facts: &GroupFacts) -> Option<Finding> {
    let describe_offset = |lag: &PartitionLag| {
        let (committed, end) = (lag.committed?, lag.status()?.high_watermark.0);
        (committed > end)
            .then(|| format!("{} ends at {end}, but {committed} is committed", lag.name))
    };
    let affected = select_partitions(facts, |lag| describe_offset(lag).is_some());
    if affected.is_empty() {
        return None;
    }
    let finding = Finding::new(
        Cause::OffsetBeyondEnd,
        "A committed offset is beyond the end of its partition, so new records may be skipped.",
        "Stop the consumers and correct it with `highwater group reset-offsets`.",
    );
    let evidence = affected.iter().filter_map(|lag| describe_offset(lag));
    Some(finding.with_evidence(evidence).with_partitions(&affected))
}

fn select_partitions(
    facts: &GroupFacts,
    is_selected: impl Fn(&PartitionLag) -> bool,
) -> Vec<&PartitionLag> {
    facts
        .lag
        .partitions
        .iter()
        .filter(|lag| is_selected(lag))
        .collect()
}
