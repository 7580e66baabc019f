//! `highwater topic reassign --wait`: waits for reassignments, and reports why they are stuck.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Duration;

use client::{Cluster, PartitionName, PartitionState, Reassignment, TopicState};
use views::reassignment::plan::Plan;
use views::reassignment::{current_assignment, topic_names};

use crate::cli::failure::FAILED;
use crate::cli::progress::{WaitProgress, WaitReason};
use crate::cli::{Failure, humanize};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How many polls a broker may take to show what the controller has completed.
const PROPAGATION_POLLS_MAX: u32 = 20;

/// Waits until the reassignments finish, and verifies that each partition has its target replicas.
pub(super) fn wait_for_completion(moves: &Plan, cluster: &mut Cluster) -> Result<(), Failure> {
    let names: BTreeSet<PartitionName> = moves.keys().cloned().collect();
    let topics = topic_names(&names);
    let mut progress = WaitProgress::new();
    for poll in 0_u64.. {
        let ongoing = cluster.reassignments(Some(&names))?;
        if ongoing.is_empty() {
            break;
        }
        // Small partitions move within one interval, which needs no report.
        if poll > 0 {
            let (done, total) = (moves.len().saturating_sub(ongoing.len()), moves.len());
            let summary = format!("moved {done} of {}", humanize::count(total, "partition"));
            progress.show(done as u64, total as u64, summary);
            let states = cluster.describe_topics(Some(&topics))?;
            progress.explain(find_wait_reasons(&ongoing, &states));
        }
        thread::sleep(POLL_INTERVAL);
    }
    let mismatched = find_mismatches(moves, |poll| {
        if poll > 0 {
            thread::sleep(POLL_INTERVAL);
        }
        Ok(current_assignment(&cluster.describe_topics(Some(&topics))?))
    })?;
    match mismatched.is_empty() {
        true => Ok(()),
        false => Err(Failure::new(
            FAILED,
            format!("not on the requested brokers: {}", mismatched.join(", ")),
            "The reassignment was cancelled or changed in the meantime; `highwater topic \
             describe` shows the replicas.",
        )),
    }
}

/// Polls the assignments, and returns the partitions that never match their targets.
fn find_mismatches(
    moves: &Plan,
    mut poll: impl FnMut(u32) -> Result<Plan, Failure>,
) -> Result<Vec<String>, Failure> {
    let mut remaining = moves.clone();
    for number in 0..PROPAGATION_POLLS_MAX {
        let current = poll(number)?;
        remaining.retain(|name, replicas| current.get(name) != Some(replicas));
        if remaining.is_empty() {
            break;
        }
    }
    Ok(remaining.keys().map(ToString::to_string).collect())
}

/// What keeps a reassignment from finishing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Blocker {
    NoLeader,
    /// A target replica on this broker is offline.
    Offline(i32),
}

fn find_blocker(reassignment: &Reassignment, state: &PartitionState) -> Option<Blocker> {
    if state.leader < 0 {
        return Some(Blocker::NoLeader);
    }
    let mut offline = state.offline.iter().copied();
    let target = offline.find(|broker| !reassignment.removing.contains(broker));
    target.map(Blocker::Offline)
}

/// Returns one reason for each blocker, which names the first partition affected.
fn find_wait_reasons(ongoing: &[Reassignment], topics: &[TopicState]) -> Vec<WaitReason> {
    let mut states = BTreeMap::new();
    for topic in topics {
        let partitions = topic.partitions.iter();
        states.extend(partitions.map(|state| ((topic.name.as_str(), state.index), state)));
    }
    let mut blocked: BTreeMap<Blocker, (&PartitionName, usize)> = BTreeMap::new();
    for reassignment in ongoing {
        let name = &reassignment.partition;
        let state = states.get(&(name.topic.as_str(), name.index));
        if let Some(blocker) = state.and_then(|state| find_blocker(reassignment, state)) {
            blocked.entry(blocker).or_insert((name, 0)).1 += 1;
        }
    }
    let describe = |(blocker, (first, count)): (Blocker, (&PartitionName, usize))| {
        let subject = match count {
            1 => format!("{first} has"),
            _ => format!("{first} and {} more have", count - 1),
        };
        let problem = match blocker {
            Blocker::NoLeader => "no leader to copy from".to_owned(),
            Blocker::Offline(broker) => format!("an offline target replica on broker {broker}"),
        };
        let text = format!(
            "{subject} {problem}. `highwater explain {first}` shows the cause, and `highwater \
             topic reassign {first} --cancel` reverts the move."
        );
        WaitReason::new(format!("{blocker:?}"), text)
    };
    blocked.into_iter().map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::fixtures::partition;

    /// Returns the reasons for a move of `orders-0` from broker 1 to broker 3.
    fn reasons(state: PartitionState) -> Vec<String> {
        let reassignment = Reassignment {
            partition: PartitionName {
                topic: "orders".to_owned(),
                index: 0,
            },
            replicas: vec![2, 3, 1],
            adding: vec![3],
            removing: vec![1],
        };
        let topic = TopicState {
            name: "orders".to_owned(),
            id: String::new(),
            internal: false,
            partitions: vec![state],
        };
        let reasons = find_wait_reasons(&[reassignment], &[topic]);
        reasons.into_iter().map(|reason| reason.text).collect()
    }

    #[test]
    fn partition_without_leader_is_reported() {
        let reasons = reasons(partition(-1, &[], &[]));
        assert!(reasons[0].starts_with("orders-0 has no leader to copy from."));
    }

    #[test]
    fn offline_replica_is_reported_only_if_it_is_a_target() {
        let offline_target = reasons(partition(1, &[1, 2], &[]));
        assert!(offline_target[0].contains("offline target replica on broker 3"));
        assert!(reasons(partition(2, &[2, 3], &[])).is_empty());
    }

    #[test]
    fn lagging_broker_is_no_cancellation() {
        let name = PartitionName {
            topic: "t".into(),
            index: 0,
        };
        let on = |broker| Plan::from([(name.clone(), vec![broker])]);
        let lagging = |poll| Ok(on(if poll < 3 { 1 } else { 2 }));
        assert_eq!(find_mismatches(&on(2), lagging).ok(), Some(vec![]));
        assert_eq!(
            find_mismatches(&on(3), lagging).ok(),
            Some(vec!["t-0".into()])
        );
    }
}
