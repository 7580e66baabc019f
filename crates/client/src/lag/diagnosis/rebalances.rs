//! Finds repeated rebalances in a group's history, and the client that causes them.
//!
//! Many rebalances in a row are normal while a group is started, scaled or restarted. They are a
//! problem if members that have only just joined depart again, or if a member keeps rejoining. A
//! restarted consumer gets a new member ID, so clients are identified by client ID and host.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lag_core::{Rebalance, RebalanceCause};

use super::finding::{Cause, Finding, describe_client};
use crate::lag::facts::GroupFacts;
use crate::lag::format::format_duration;

/// The age of the oldest rebalance that counts. It covers several periods of the default
/// `max.poll.interval.ms`, which is five minutes.
const WINDOW: Duration = Duration::from_secs(30 * 60);
/// Number of disruptions by one client that are a pattern.
const CLIENT_DISRUPTIONS_MIN: usize = 3;
/// Number of disruptions by different clients or by metadata changes that are a pattern.
const GROUP_DISRUPTIONS_MIN: usize = 5;
/// The shortest quiet period after which a pattern has ended.
const QUIET_PERIOD_MIN: Duration = Duration::from_secs(60);

pub(super) fn find_repeated_rebalances(facts: &GroupFacts) -> Option<Finding> {
    let history = facts.rebalances.as_ref()?;
    let history: Vec<&Rebalance> = history.iter().filter(|event| event.age <= WINDOW).collect();
    let disruptions = select_disruptions(&history);
    let mut by_client: BTreeMap<(&str, &str), Vec<&Rebalance>> = BTreeMap::new();
    for &event in &disruptions {
        if let Some(member) = &event.member {
            by_client
                .entry((&member.client_id, &member.host))
                .or_default()
                .push(event);
        }
    }
    by_client.retain(|_, events| is_ongoing_pattern(events, CLIENT_DISRUPTIONS_MIN));
    let culprit = by_client.into_iter().max_by_key(|(_, events)| events.len());
    let (client, events) = match culprit {
        Some((client, events)) => (Some(client), events),
        None if is_ongoing_pattern(&disruptions, GROUP_DISRUPTIONS_MIN) => (None, disruptions),
        None => return None,
    };
    let summary = match client {
        Some((client_id, host)) => {
            format!(
                "Member {} causes repeated rebalances.",
                describe_client(client_id, host)
            )
        }
        None => "The group rebalances repeatedly.".to_owned(),
    };
    let span = format_duration(history.first()?.age);
    let mut finding = Finding::new(
        Cause::RepeatedRebalances,
        summary,
        suggest_remedy(events.last()?.cause),
    )
    .with_evidence([format!(
        "{} rebalance events in the last {span}",
        history.len()
    )])
    .with_evidence(events.iter().rev().map(|event| describe_event(event)));
    finding
        .client_ids
        .extend(client.map(|(client_id, _)| client_id.to_owned()));
    Some(finding)
}

/// Returns the events that starting, scaling or restarting a group once would not produce.
fn select_disruptions<'a>(history: &[&'a Rebalance]) -> Vec<&'a Rebalance> {
    let mut disruptions = Vec::new();
    let mut joined_members = BTreeSet::new();
    let mut follows_membership_change = false;
    for &event in history {
        let member_id = event.member.as_ref().map(|member| &member.id);
        let is_disruption = match event.cause {
            RebalanceCause::MemberJoined => {
                joined_members.insert(member_id);
                follows_membership_change = true;
                false
            }
            // Members that ran at the same time count once, as in a rolling restart.
            RebalanceCause::MemberLeft
            | RebalanceCause::SessionExpired
            | RebalanceCause::RebalanceTimeout => {
                follows_membership_change = true;
                let has_joined_recently = joined_members.contains(&member_id);
                if has_joined_recently {
                    joined_members.clear();
                }
                has_joined_recently
            }
            // With a cooperative assignor, a member rejoins once after it has revoked partitions.
            RebalanceCause::MemberRejoined | RebalanceCause::SubscriptionChanged => {
                !std::mem::take(&mut follows_membership_change)
            }
            RebalanceCause::MetadataChanged | RebalanceCause::Other => {
                !std::mem::replace(&mut follows_membership_change, false)
            }
        };
        if is_disruption {
            disruptions.push(event);
        }
    }
    disruptions
}

/// Returns whether there are enough events, and the next one is not long overdue.
fn is_ongoing_pattern(events: &[&Rebalance], count_min: usize) -> bool {
    let intervals = events
        .windows(2)
        .map(|pair| pair[0].age.saturating_sub(pair[1].age));
    let longest_recent = intervals
        .rev()
        .take(count_min - 1)
        .max()
        .unwrap_or_default();
    let quiet_period = QUIET_PERIOD_MIN.max(longest_recent * 2);
    events.len() >= count_min && events.last().is_some_and(|last| last.age <= quiet_period)
}

fn describe_event(event: &Rebalance) -> String {
    let client = event
        .member
        .as_ref()
        .map_or("a member".to_owned(), |member| {
            describe_client(&member.client_id, &member.host)
        });
    let description = match event.cause {
        RebalanceCause::MemberJoined => format!("{client} joined"),
        RebalanceCause::MemberRejoined => format!("{client} rejoined"),
        RebalanceCause::MemberLeft => format!("{client} left"),
        RebalanceCause::SessionExpired => format!("the session of {client} expired"),
        RebalanceCause::RebalanceTimeout => format!("{client} exceeded the rebalance timeout"),
        RebalanceCause::SubscriptionChanged => format!("{client} changed its subscription"),
        RebalanceCause::MetadataChanged => "the subscribed topics changed".to_owned(),
        RebalanceCause::Other => "the coordinator started a rebalance".to_owned(),
    };
    format!("{} ago, {description}", format_duration(event.age))
}

fn suggest_remedy(cause: RebalanceCause) -> &'static str {
    match cause {
        RebalanceCause::MemberLeft | RebalanceCause::RebalanceTimeout => {
            "Check the consumer's log. If it exceeds max.poll.interval.ms, raise that setting or \
             lower max.poll.records. If it restarts, fix the reason, and set group.instance.id so \
             that a restart causes no rebalance."
        }
        RebalanceCause::SessionExpired => {
            "The consumer stops sending heartbeats. Check it for crashes, long pauses and network \
             problems, or raise the session timeout."
        }
        RebalanceCause::MemberRejoined | RebalanceCause::SubscriptionChanged => {
            "Check why the application keeps subscribing again or requesting a rebalance."
        }
        RebalanceCause::MetadataChanged => {
            "Topics that match the subscription keep changing. Use a narrower pattern."
        }
        RebalanceCause::MemberJoined | RebalanceCause::Other => {
            "Check the logs of the coordinator and of the consumers for the reason."
        }
    }
}
