//! Runs the planner in the client, and prints its plan.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use balancer_core::{BrokerOutcome, Goals, Load, Move, Obstacle, ObstacleKind, Options, Plan};
use client::lag::format_duration;
use client::{ClientError, Cluster, Resource};
use serde_json::{Value, json};
use settings::{BalancerConfig, BalancerMode};
use types::{BrokerId, TopicPartition};

use super::{override_config, status};
use crate::cli::failure::REJECTED;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize};

/// Maximum number of moves in the table. JSON output has all of them.
const MOVES_LISTED_MAX: usize = 50;

/// The work to plan in addition to the drains.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Drain,
    /// Replace all replicas that are currently lost.
    Repair,
    Balance,
}

/// The plan that the controller is expected to make.
pub(super) struct Preview {
    pub(super) plan: Plan,
    /// The brokers whose lost replicas [`Scope::Repair`] replaces.
    pub(super) repaired_brokers: BTreeSet<BrokerId>,
    /// The throttle for each broker and direction.
    bytes_per_second: u64,
    /// The remote sizes of the tiered partitions that move. Remote data is not copied.
    remote_bytes: BTreeMap<TopicPartition, u64>,
}

impl Preview {
    /// Plans for the current cluster, with the brokers in `without` draining as well.
    pub(super) fn compute(
        cluster: &mut Cluster,
        scope: Scope,
        without: &[i32],
    ) -> Result<Self, Failure> {
        let mut input = cluster.balancer_input()?;
        // Settings from a properties file are visible only on an individual broker.
        let broker = Resource::Broker(cluster.any_broker()?);
        let mut config = override_config(&BalancerConfig::default(), &broker, cluster)?;
        // Only the cluster-wide setting can select a higher mode.
        config.mode = config.mode.min(BalancerMode::Advise);
        config = override_config(&config, &Resource::AllBrokers, cluster)?;
        let known: Vec<i32> = input.brokers.iter().map(|broker| broker.id.0).collect();
        if let Some(id) = without.iter().find(|id| !known.contains(id)) {
            let known = humanize::list(&known);
            return Err(Failure::new(
                REJECTED,
                format!("broker {id} is not registered. Known brokers: {known}"),
                "`highwater cluster describe` shows the brokers.",
            ));
        }
        let repaired_brokers = match scope {
            Scope::Repair => find_brokers_with_lost_replicas(&input),
            Scope::Drain | Scope::Balance => BTreeSet::new(),
        };
        for broker in &mut input.brokers {
            broker.repair_now = repaired_brokers.contains(&broker.id);
            broker.draining =
                without.contains(&broker.id.0) || config.drain_brokers.contains(&broker.id);
        }
        for topic in &mut input.topics {
            topic.excluded = config.exclude_topics.contains(topic.name.as_str());
        }
        let goals = match scope {
            Scope::Drain | Scope::Repair => Goals::Drain,
            Scope::Balance => Goals::All,
        };
        let options = Options {
            repair_after: config.repair_after,
            repairs_automatically: config.mode >= BalancerMode::Repair,
            ..Options::new(goals)
        };
        let plan = balancer_core::plan(&input, &options);
        Ok(Self {
            // The sizes are informational, and need a permission that planning does not.
            remote_bytes: query_remote_bytes(cluster, &plan).unwrap_or_default(),
            plan,
            repaired_brokers,
            bytes_per_second: config.bytes_per_second,
        })
    }

    pub(super) fn permanent_obstacles(&self) -> impl Iterator<Item = &Obstacle> {
        let obstacles = self.plan.obstacles.iter();
        obstacles.filter(|obstacle| !obstacle.kind.is_temporary())
    }

    /// Returns whether the plan may lack moves because replicas are still catching up.
    pub(super) fn is_paused(&self) -> bool {
        let mut obstacles = self.plan.obstacles.iter();
        obstacles.any(|obstacle| obstacle.kind == ObstacleKind::OutOfSync)
    }

    /// Returns the number of moves that create a replica.
    pub(super) fn count_copying_moves(&self) -> usize {
        let moves = self.plan.moves.iter();
        moves.filter(|it| it.added().next().is_some()).count()
    }

    /// Returns how long the busiest broker needs at the throttled rate.
    fn estimate_duration(&self) -> Duration {
        let brokers = self.plan.brokers.iter();
        let busiest = brokers.map(|it| it.bytes_in.max(it.bytes_out)).max();
        Duration::from_secs(busiest.unwrap_or(0).div_ceil(self.bytes_per_second.max(1)))
    }

    pub(super) fn summarize(&self) -> String {
        let mut text = match self.plan.moves.len() {
            0 => "no moves".to_owned(),
            count => humanize::count(count, "move"),
        };
        if self.plan.bytes() > 0 {
            text.push_str(&format!(
                ", {} to copy, about {} at {}/s per broker",
                humanize::bytes(self.plan.bytes()),
                format_duration(self.estimate_duration()),
                humanize::bytes(self.bytes_per_second)
            ));
        }
        if let remote @ 1.. = self.remote_bytes.values().sum() {
            let remote = humanize::bytes(remote);
            text.push_str(&format!("; {remote} in remote storage is not copied"));
        }
        if self.plan.ongoing_moves > 0 {
            let ongoing = self.plan.ongoing_moves;
            text.push_str(&format!("; {ongoing} already in progress"));
        }
        text
    }

    pub(super) fn print(&self, output: &Output) -> Result<(), Failure> {
        match output.is_json() {
            true => output.print_json(&self.as_json()),
            false => output::print_text(&self.as_text()),
        }
    }

    /// Returns the plan in the format of Kafka's reassignment tool, which ignores the extra fields.
    pub(super) fn as_json(&self) -> Value {
        let partition = |planned: &Move| {
            json!({
                "topic": planned.partition.topic.as_str(),
                "partition": planned.partition.partition.0,
                "replicas": ids_as_json(&planned.to),
                "current": ids_as_json(&planned.from),
                "reason": planned.reason.name(),
                "bytes": planned.bytes,
                "remote_bytes": self.remote_bytes.get(&planned.partition),
            })
        };
        let load =
            |it: Load| json!({"replicas": it.replicas, "leaders": it.leaders, "bytes": it.bytes});
        let broker = |it: &BrokerOutcome| {
            json!({
                "broker": it.id.0,
                "draining": it.draining,
                "before": load(it.before),
                "after": load(it.after),
            })
        };
        json!({
            "version": 1,
            "partitions": self.plan.moves.iter().map(partition).collect::<Value>(),
            "bytes": self.plan.bytes(),
            "estimated_seconds": self.estimate_duration().as_secs(),
            "ongoing_moves": self.plan.ongoing_moves,
            "brokers": self.plan.brokers.iter().map(broker).collect::<Value>(),
            "obstacles": self.plan.obstacles,
        })
    }

    fn as_text(&self) -> String {
        let mut text = String::new();
        let moves = &self.plan.moves;
        if !moves.is_empty() {
            let mut rows: Vec<_> = moves.iter().take(MOVES_LISTED_MAX).map(move_row).collect();
            let mut columns = vec!["partition", "replicas", "target", "reason", "copies"];
            if !self.remote_bytes.is_empty() {
                columns.push("remote");
                for (row, planned) in rows.iter_mut().zip(moves) {
                    let bytes = self.remote_bytes.get(&planned.partition).copied();
                    row.push(bytes.map(humanize::bytes).into());
                }
            }
            text.push_str(&output::format_table(&columns, &rows));
            if moves.len() > rows.len() {
                let omitted = moves.len() - rows.len();
                text.push_str(&format!("and {omitted} more; -o json lists all moves\n"));
            }
            text.push('\n');
        }
        let rows: Vec<_> = self.plan.brokers.iter().map(broker_row).collect();
        let columns = ["broker", "replicas", "leads", "size"];
        text.push_str(&output::format_table(&columns, &rows));
        text.push_str(&format!("\n{}\n", self.summarize()));
        text + &status::format_obstacles(&self.plan.obstacles)
    }
}

fn query_remote_bytes(
    cluster: &mut Cluster,
    plan: &Plan,
) -> Result<BTreeMap<TopicPartition, u64>, ClientError> {
    let moved = || plan.moves.iter().map(|planned| &planned.partition);
    let names: BTreeSet<String> = moved().map(|it| it.topic.to_string()).collect();
    if names.is_empty() {
        return Ok(BTreeMap::new());
    }
    let topics = cluster.topics(Some(&Vec::from_iter(names)))?;
    let tiers = cluster.tier_statuses(&topics)?;
    let sizes = moved().filter_map(|it| {
        let status = tiers.get(it.topic.as_str())?.get(&it.partition.0)?;
        Some((it.clone(), status.remote_bytes))
    });
    Ok(sizes.collect())
}

fn find_brokers_with_lost_replicas(input: &balancer_core::Cluster) -> BTreeSet<BrokerId> {
    let down = input.brokers.iter().filter(|it| it.down_for.is_some());
    let down: BTreeSet<BrokerId> = down.map(|it| it.id).collect();
    let mut brokers = BTreeSet::new();
    for partition in input.topics.iter().flat_map(|topic| &topic.partitions) {
        brokers.extend(partition.replicas.iter().filter(|id| down.contains(id)));
        brokers.extend(partition.failed.iter().map(|it| it.broker));
    }
    brokers
}

fn ids_as_json(ids: &[BrokerId]) -> Value {
    ids.iter().map(|id| id.0).collect()
}

fn move_row(planned: &Move) -> Vec<Value> {
    let copies = planned.added().next().is_some();
    vec![
        planned.partition.to_string().into(),
        ids_as_json(&planned.from),
        ids_as_json(&planned.to),
        planned.reason.name().into(),
        copies.then(|| humanize::bytes(planned.bytes)).into(),
    ]
}

fn broker_row(broker: &BrokerOutcome) -> Vec<Value> {
    let change = |format: fn(Load) -> String| -> Value {
        match (format(broker.before), format(broker.after)) {
            (before, after) if before == after => before.into(),
            (before, after) => format!("{before} -> {after}").into(),
        }
    };
    vec![
        broker.id.0.into(),
        change(|load| load.replicas.to_string()),
        change(|load| load.leaders.to_string()),
        change(|load| humanize::bytes(load.bytes)),
    ]
}

#[cfg(test)]
mod tests {
    use balancer_core::Reason;
    use types::{PartitionIndex, TopicName};

    use super::*;
    use views::reassignment::plan::parse;

    /// Returns a plan that moves `count` partitions of 1 MB from broker 1 to broker 2.
    fn preview(count: u16) -> Preview {
        let planned = |index| Move {
            partition: TopicPartition {
                topic: TopicName::trusted("orders"),
                partition: PartitionIndex(i32::from(index)),
            },
            from: vec![BrokerId(1)],
            to: vec![BrokerId(2)],
            reason: Reason::Drain,
            bytes: 1_000_000,
        };
        let load = Load {
            replicas: count.into(),
            leaders: count.into(),
            bytes: u64::from(count) * 1_000_000,
        };
        let outcome = |id, before: Load, after: Load| BrokerOutcome {
            id: BrokerId(id),
            draining: id == 1,
            before,
            after,
            bytes_in: after.bytes,
            bytes_out: before.bytes,
        };
        let empty = Load::default();
        Preview {
            plan: Plan {
                moves: (0..count).map(planned).collect(),
                brokers: vec![outcome(1, load, empty), outcome(2, empty, load)],
                ..Plan::default()
            },
            repaired_brokers: BTreeSet::new(),
            bytes_per_second: 10_000,
            remote_bytes: BTreeMap::new(),
        }
    }

    #[test]
    fn text_shows_moves_loads_and_duration() {
        assert_eq!(
            preview(1).as_text(),
            "PARTITION  REPLICAS  TARGET  REASON  COPIES\n\
             orders-0   1         2       drain   1.0 MB\n\n\
             BROKER  REPLICAS  LEADS   SIZE\n\
             1       1 -> 0    1 -> 0  1.0 MB -> 0 bytes\n\
             2       0 -> 1    0 -> 1  0 bytes -> 1.0 MB\n\n\
             1 move, 1.0 MB to copy, about 1m40s at 10.0 KB/s per broker\n"
        );
    }

    #[test]
    fn remote_size_is_shown_but_does_not_count_as_copied() {
        let mut preview = preview(1);
        let partition = preview.plan.moves[0].partition.clone();
        preview.remote_bytes.insert(partition, 5_000_000_000);
        let text = preview.as_text();
        assert!(text.contains("drain   1.0 MB  5.0 GB\n"), "{text}");
        assert!(text.contains("1.0 MB to copy, about 1m40s"), "{text}");
        assert!(text.contains("5.0 GB in remote storage is not copied"));
    }

    #[test]
    fn long_plan_is_abbreviated_in_text_and_complete_in_json() {
        let preview = preview(60);
        assert!(preview.as_text().contains("\nand 10 more;"));
        let (plan, _) = parse(&preview.as_json().to_string()).expect("a reassignment plan");
        assert_eq!(plan.into_values().collect::<Vec<_>>(), vec![[2]; 60]);
    }
}
