//! Kills the coordinator of a stable group, and checks that no member's epoch or assignment
//! changes.

use conformance::Failure;
use conformance::harness::brokers::BrokerKind;
use conformance::harness::cluster::{Cluster, Layout, NewTopic};
use conformance::harness::goal::{Goal, Verdict};

use super::group::{ConnectedMembers, RunningGroup};
use super::{Options, STEP_TIMEOUT, plan_topics};
use crate::brokers::highwater;

const GROUP_ID: &str = "failover";
/// The number of heartbeats that each member must complete after the kill. The first may have been
/// in flight, and a rebalance that the second one triggers reaches the members with the third.
const OBSERVED_HEARTBEATS: usize = 3;

struct Outcome {
    /// The number of members whose epoch or assignment changed, even temporarily.
    changed_members: usize,
    /// Whether the new coordinator describes the group as stable at the same epoch.
    has_same_epoch: bool,
}

impl Outcome {
    fn describe(&self) -> String {
        let epoch = if self.has_same_epoch {
            "unchanged"
        } else {
            "changed"
        };
        format!(
            "{} members changed, group epoch {epoch}",
            self.changed_members
        )
    }
}

pub(super) fn run(options: &Options) -> Result<(), Failure> {
    println!("the coordinator of {} members is killed", options.members);
    let reference = options.reference()?;
    let outcome = observe_failover(&highwater(), options.members)?;
    if let Some(kind) = reference {
        observe_failover(&kind, options.members)?;
    }
    let verdict = Verdict::from_bool(outcome.changed_members == 0 && outcome.has_same_epoch);
    let figure = "rebalance after a coordinator failover";
    println!("{}", Goal::new(figure, "none", outcome.describe(), verdict));
    Ok(())
}

fn observe_failover(kind: &BrokerKind, member_count: usize) -> Result<Outcome, Failure> {
    let mut cluster = start_cluster(kind)?;
    let (admin, topics) = (cluster.admin(), plan_topics(member_count));
    for (topic, partitions) in &topics {
        admin.create_topic(&NewTopic::auto_assigned(topic, *partitions, 3))?;
    }
    let members = ConnectedMembers::connect(&cluster.bootstrap(), GROUP_ID, &topics, member_count)?;
    let mut group = members.join()?;
    let epoch = group.wait_until_stable()?.epoch;
    admin.wait_until_in_sync("__consumer_offsets", STEP_TIMEOUT)?;
    let changes_before = group.read_statuses(|status| status.changes);

    cluster.node(admin.coordinator(GROUP_ID)?)?.kill();
    let heartbeats_before = group.read_statuses(|status| status.heartbeats);
    let have_all_resumed = |group: &RunningGroup| {
        let heartbeats = group.read_statuses(|status| status.heartbeats);
        let mut counts = heartbeats.iter().zip(&heartbeats_before);
        counts
            .all(|(now, before)| now - before >= OBSERVED_HEARTBEATS)
            .then_some(())
    };
    group.wait_until(
        "all members send heartbeats to the new coordinator",
        have_all_resumed,
    )?;

    let changes = group.read_statuses(|status| status.changes);
    let counts = changes.iter().zip(&changes_before);
    let outcome = Outcome {
        changed_members: counts.filter(|(now, before)| now != before).count(),
        has_same_epoch: group.is_described_as_stable(epoch)?,
    };
    group.leave()?;
    println!("  {}: {}", kind.name(), outcome.describe());
    Ok(outcome)
}

/// Starts three brokers in different racks. Racks are an input of the assignment, so a coordinator
/// that forgot the rack of the killed broker would rebalance.
fn start_cluster(kind: &BrokerKind) -> Result<Cluster, Failure> {
    let mut cluster = Cluster::prepare(kind, &Layout::combined(3))?;
    for id in cluster.brokers() {
        cluster
            .node(id)?
            .append_setting(&format!("broker.rack=rack-{id}"))?;
    }
    cluster.launch()?;
    Ok(cluster)
}
