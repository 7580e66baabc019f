//! Reads, writes and generates reassignment plans, in the JSON format of Kafka's reassignment tool.

use std::collections::{BTreeMap, BTreeSet};

use client::PartitionName;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::directories::RequestedDirectories;
use super::leaders::spread_leaders;
use crate::humanize;

/// The end of the error for too few brokers, which applies only to the command line.
pub const TOO_FEW_BROKERS_HINT: &str = ": add brokers to --brokers, or lower --replication-factor";

/// The target replicas of each partition, with the preferred leader first.
pub type Plan = BTreeMap<PartitionName, Vec<i32>>;

/// A broker that replicas can be assigned to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct TargetBroker {
    pub(crate) broker: i32,
    pub(crate) rack: Option<String>,
}

/// A plan in the format of Kafka's reassignment tool.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReassignmentPlan {
    /// Always 1.
    pub version: u8,
    pub partitions: Vec<PlannedReplicas>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlannedReplicas {
    pub topic: String,
    pub partition: i32,
    /// The broker IDs, with the preferred leader first.
    pub replicas: Vec<i32>,
}

impl From<&Plan> for ReassignmentPlan {
    fn from(plan: &Plan) -> Self {
        let partitions = plan.iter().map(|(partition, replicas)| PlannedReplicas {
            topic: partition.topic.clone(),
            partition: partition.index,
            replicas: replicas.clone(),
        });
        Self {
            version: 1,
            partitions: partitions.collect(),
        }
    }
}

/// Converts a plan to the JSON format of Kafka's reassignment tool.
pub fn to_json(plan: &Plan) -> Value {
    crate::to_json(&ReassignmentPlan::from(plan))
}

/// Parses a plan in the format of Kafka's reassignment tool.
pub fn parse(text: &str) -> Result<(Plan, RequestedDirectories), String> {
    let value = match serde_json::from_str(text) {
        Ok(value) => value,
        Err(error) => {
            find_embedded_plan(text)?.ok_or_else(|| format!("is not valid JSON: {error}"))?
        }
    };
    if let Some(version) = value.get("version").filter(|version| **version != 1) {
        return Err(format!("has version {version}; only 1 is supported"));
    }
    let partitions = value.get("partitions").and_then(Value::as_array);
    let partitions = partitions.ok_or("has no list named partitions")?;
    let (mut plan, mut directories) = (Plan::new(), RequestedDirectories::default());
    for (index, entry) in partitions.iter().enumerate() {
        let (partition, replicas) =
            entry_from_json(entry).map_err(|reason| format!("partitions[{index}] {reason}"))?;
        let added = directories.add(&partition, &replicas, entry);
        added.map_err(|reason| format!("partitions[{index}] {reason}"))?;
        if plan.insert(partition.clone(), replicas).is_some() {
            return Err(format!(
                "partitions[{index}] names {partition} a second time"
            ));
        }
    }
    match plan.is_empty() {
        true => Err("names no partition".to_owned()),
        false => Ok((plan, directories)),
    }
}

/// Extracts the plan from text that has other lines too, such as the headings that Kafka's tool
/// prints.
fn find_embedded_plan(text: &str) -> Result<Option<Value>, String> {
    let mut plans = Vec::new();
    let mut rest = text;
    while let Some(start) = rest.find('{') {
        rest = &rest[start..];
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<Value>();
        let end = match values.next() {
            Some(Ok(value)) => {
                plans.extend(Some(value).filter(|value| value.get("partitions").is_some()));
                values.byte_offset()
            }
            // The plan is truncated. Do not search its entries for another plan.
            _ => return Ok(None),
        };
        rest = &rest[end..];
    }
    match plans.len() {
        0 | 1 => Ok(plans.pop()),
        count => Err(format!(
            "has {count} plans, like the output of kafka-reassign-partitions.sh --generate: keep \
             only the one to apply"
        )),
    }
}

fn entry_from_json(entry: &Value) -> Result<(PartitionName, Vec<i32>), String> {
    let number = |value: &Value| value.as_i64().and_then(|number| i32::try_from(number).ok());
    let topic = entry.get("topic").and_then(Value::as_str);
    let index = entry.get("partition").and_then(number);
    let name = PartitionName {
        topic: topic.ok_or("has no topic")?.to_owned(),
        index: index.ok_or("has no partition number")?,
    };
    let replicas = entry.get("replicas").and_then(Value::as_array);
    let replicas: Option<Vec<i32>> = replicas.and_then(|all| all.iter().map(number).collect());
    let replicas = replicas.ok_or("has no list of replicas")?;
    check_replicas(&replicas)?;
    Ok((name, replicas))
}

/// Checks that a replica list is not empty and has no duplicates.
pub fn check_replicas(replicas: &[i32]) -> Result<(), String> {
    let distinct: BTreeSet<&i32> = replicas.iter().collect();
    if replicas.is_empty() {
        return Err("has an empty list of replicas".to_owned());
    }
    if distinct.len() < replicas.len() {
        return Err(format!(
            "names a broker twice: {}; each replica needs a different broker",
            humanize::list(replicas)
        ));
    }
    Ok(())
}

/// Spreads partitions evenly over the target brokers, with as few moves as possible.
///
/// Replicas on other brokers move to the least loaded target, preferring an unused rack. Replicas
/// then move one at a time from the most to the least loaded broker, until the counts differ by at
/// most one. Finally, the preferred leaders are balanced. `factor` is the new replication factor,
/// or `None` to keep it.
pub(crate) fn assign_replicas(
    current: &Plan,
    brokers: &[TargetBroker],
    factor: Option<usize>,
) -> Result<Plan, String> {
    let replication_factor = |replicas: &Vec<i32>| factor.unwrap_or(replicas.len());
    let most = current.values().map(replication_factor).max().unwrap_or(0);
    if most > brokers.len() {
        return Err(format!(
            "cannot place {} each on {}{TOO_FEW_BROKERS_HINT}",
            humanize::count(most, "replica"),
            humanize::count(brokers.len(), "broker")
        ));
    }
    let mut builder = PlanBuilder::new(brokers);
    for (partition, replicas) in current {
        let retained = replicas.iter().copied();
        let retained = retained.filter(|replica| builder.counts.contains_key(replica));
        let retained: Vec<i32> = retained.take(replication_factor(replicas)).collect();
        retained
            .iter()
            .for_each(|&broker| builder.count_replica(broker));
        builder.plan.insert(partition.clone(), retained);
    }
    for (partition, replicas) in current {
        builder.add_missing_replicas(partition, replication_factor(replicas));
    }
    builder.balance();
    let mut plan = builder.plan;
    spread_leaders(&mut plan);
    Ok(plan)
}

/// A plan under construction.
struct PlanBuilder<'a> {
    plan: Plan,
    /// Number of replicas assigned to each broker.
    counts: BTreeMap<i32, usize>,
    racks: BTreeMap<i32, Option<&'a str>>,
}

impl<'a> PlanBuilder<'a> {
    fn new(targets: &'a [TargetBroker]) -> Self {
        let racks = targets.iter();
        Self {
            plan: Plan::new(),
            counts: targets.iter().map(|target| (target.broker, 0)).collect(),
            racks: racks
                .map(|target| (target.broker, target.rack.as_deref()))
                .collect(),
        }
    }

    fn count_replica(&mut self, broker: i32) {
        *self.counts.entry(broker).or_default() += 1;
    }

    /// Returns whether none of `others` is in the broker's rack.
    fn is_in_unused_rack(&self, broker: i32, others: impl IntoIterator<Item = i32>) -> bool {
        let rack = |broker| self.racks.get(&broker).copied().flatten();
        let broker_rack = rack(broker);
        broker_rack.is_none() || others.into_iter().all(|other| rack(other) != broker_rack)
    }

    /// Adds replicas to a partition until it has `replication_factor` of them.
    fn add_missing_replicas(&mut self, partition: &PartitionName, replication_factor: usize) {
        loop {
            let Some(replicas) = self.plan.get(partition) else {
                return;
            };
            if replicas.len() >= replication_factor {
                return;
            }
            let free = self.counts.iter();
            let free = free.filter(|(broker, _)| !replicas.contains(broker));
            let best = free.min_by_key(|&(&broker, &count)| {
                (
                    !self.is_in_unused_rack(broker, replicas.iter().copied()),
                    count,
                )
            });
            let Some(broker) = best.map(|(&broker, _)| broker) else {
                return;
            };
            self.count_replica(broker);
            if let Some(replicas) = self.plan.get_mut(partition) {
                replicas.push(broker);
            }
        }
    }

    /// Moves replicas from the most to the least loaded broker until their replica counts differ by
    /// at most one. A move is always possible, because the most loaded broker hosts a partition
    /// that the least loaded one does not.
    fn balance(&mut self) {
        loop {
            let fullest = self.counts.iter().max_by_key(|(_, count)| **count);
            let emptiest = self.counts.iter().min_by_key(|(_, count)| **count);
            let (Some((&from, &most)), Some((&to, &least))) = (fullest, emptiest) else {
                return;
            };
            if most <= least + 1 {
                return;
            }
            let movable = |(_, replicas): &(&PartitionName, &Vec<i32>)| {
                replicas.contains(&from) && !replicas.contains(&to)
            };
            let keeps_racks_distinct = |(_, replicas): &(&PartitionName, &Vec<i32>)| {
                let others = replicas.iter().copied().filter(|&it| it != from);
                self.is_in_unused_rack(to, others)
            };
            let candidates = || self.plan.iter().filter(movable);
            // Prefer moving a follower, so that the leader does not change.
            let follows =
                |(_, replicas): &(&PartitionName, &Vec<i32>)| replicas.first() != Some(&from);
            let chosen = candidates()
                .find(|it| keeps_racks_distinct(it) && follows(it))
                .or_else(|| candidates().find(keeps_racks_distinct))
                .or_else(|| candidates().next());
            let Some(name) = chosen.map(|(name, _)| name.clone()) else {
                return;
            };
            let replicas = self.plan.get_mut(&name);
            if let Some(replica) = replicas.and_then(|it| it.iter_mut().find(|it| **it == from)) {
                *replica = to;
            }
            self.counts.insert(from, most - 1);
            self.counts.insert(to, least + 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from_json(text: &str) -> Result<Plan, String> {
        parse(text).map(|(plan, _)| plan)
    }

    fn partition_name(index: i32) -> PartitionName {
        PartitionName {
            topic: "t".to_owned(),
            index,
        }
    }

    fn target_brokers(racks: &[(i32, &str)]) -> Vec<TargetBroker> {
        let to_target = |&(broker, rack): &(i32, &str)| TargetBroker {
            broker,
            rack: (!rack.is_empty()).then(|| rack.to_owned()),
        };
        racks.iter().map(to_target).collect()
    }

    fn round_robin(partitions: i32, brokers: i32, replicas: i32) -> Plan {
        let replicas_for =
            |index: i32| (0..replicas).map(|it| (index + it) % brokers + 1).collect();
        (0..partitions)
            .map(|index| (partition_name(index), replicas_for(index)))
            .collect()
    }

    fn replicas_per_broker(plan: &Plan) -> BTreeMap<i32, usize> {
        let mut counts = BTreeMap::new();
        for &replica in plan.values().flatten() {
            *counts.entry(replica).or_default() += 1;
        }
        counts
    }

    #[test]
    fn plan_round_trips_through_json() {
        let plan = round_robin(4, 3, 2);
        assert_eq!(from_json(&to_json(&plan).to_string()), Ok(plan));
        let kafka_plan = r#"{"version":1,"partitions":
            [{"topic":"t","partition":0,"replicas":[3,1],"log_dirs":["any","any"]}]}"#;
        assert_eq!(
            from_json(kafka_plan),
            Ok(Plan::from([(partition_name(0), vec![3, 1])]))
        );
    }

    #[test]
    fn invalid_plan_error_names_cause_and_location() {
        let error_for = |text: &str| from_json(text).expect_err("it is wrong");
        assert!(error_for("{").contains("not valid JSON"));
        assert!(error_for("{}").contains("no list named partitions"));
        assert!(error_for(r#"{"version":2,"partitions":[]}"#).contains("only 1 is supported"));
        assert!(error_for(r#"{"partitions":[]}"#).contains("names no partition"));
        let error_for_entry = |entry: &str| error_for(&format!(r#"{{"partitions":[{entry}]}}"#));
        assert!(
            error_for_entry(r#"{"partition":0,"replicas":[1]}"#)
                .contains("partitions[0] has no topic")
        );
        assert!(
            error_for_entry(r#"{"topic":"t","partition":0,"replicas":["1"]}"#)
                .contains("no list of replicas")
        );
        assert!(
            error_for_entry(r#"{"topic":"t","partition":0,"replicas":[]}"#).contains("empty list")
        );
        assert!(
            error_for_entry(r#"{"topic":"t","partition":0,"replicas":[1,2,1]}"#).contains("twice")
        );
        let entry = r#"{"topic":"t","partition":0,"replicas":[1]}"#;
        assert!(error_for_entry(&format!("{entry},{entry}")).contains("t-0 a second time"));
        let directory = r#"{"topic":"t","partition":0,"replicas":[1],"log_dirs":["a"]}"#;
        assert!(error_for_entry(directory).contains("log_dirs"));
    }

    #[test]
    fn plan_file_may_contain_headings_but_only_one_plan() {
        let plan = round_robin(1, 3, 2);
        let json = to_json(&plan).to_string();
        let titled = format!("Proposed partition reassignment configuration\n{json}\n");
        assert_eq!(from_json(&titled), Ok(plan));
        let generated = format!("Current partition replica assignment\n{json}\n\n{titled}");
        let reason = from_json(&generated).expect_err("the plan is ambiguous");
        assert!(reason.contains("has 2 plans"), "{reason}");
        let truncated = titled.trim_end().trim_end_matches('}');
        assert!(
            from_json(truncated)
                .expect_err("cut off")
                .contains("not valid JSON")
        );
    }

    #[test]
    fn balanced_assignment_is_unchanged() {
        let current = round_robin(6, 3, 3);
        let places = target_brokers(&[(1, ""), (2, ""), (3, "")]);
        assert_eq!(assign_replicas(&current, &places, None), Ok(current));
    }

    #[test]
    fn new_broker_gets_its_share_with_minimal_moves() {
        let current = round_robin(12, 3, 2);
        let brokers = target_brokers(&[(1, ""), (2, ""), (3, ""), (4, "")]);
        let plan = assign_replicas(&current, &brokers, None).expect("there is space");
        assert_eq!(
            replicas_per_broker(&plan),
            BTreeMap::from([(1, 6), (2, 6), (3, 6), (4, 6)])
        );
        let moved: usize = plan
            .iter()
            .map(|(partition, replicas)| {
                let before = &current[partition];
                replicas.iter().filter(|it| !before.contains(it)).count()
            })
            .sum();
        assert_eq!(moved, 6);
    }

    #[test]
    fn new_broker_gets_its_share_of_preferred_leaders() {
        let brokers = target_brokers(&[(1, ""), (2, ""), (3, ""), (4, "")]);
        let plan = assign_replicas(&round_robin(12, 3, 3), &brokers, None).expect("enough brokers");
        for broker in 1..=4 {
            let led = plan.values().filter(|replicas| replicas[0] == broker);
            assert_eq!(led.count(), 3, "broker {broker} in {plan:?}");
        }
    }

    #[test]
    fn replication_factor_above_broker_count_is_rejected() {
        let reason = assign_replicas(
            &round_robin(1, 3, 3),
            &target_brokers(&[(1, ""), (2, "")]),
            None,
        );
        assert!(
            reason
                .expect_err("three do not fit on two")
                .contains("3 replicas each")
        );
    }

    #[test]
    fn replicas_are_spread_across_racks() {
        let brokers = target_brokers(&[(1, "a"), (2, "a"), (3, "b"), (4, "b")]);
        let current: Plan = (0..8)
            .map(|index| (partition_name(index), vec![9, 8]))
            .collect();
        let plan = assign_replicas(&current, &brokers, None).expect("there is space");
        for replicas in plan.values() {
            let racks: BTreeSet<bool> = replicas.iter().map(|it| *it <= 2).collect();
            assert_eq!(racks.len(), 2, "{replicas:?}");
        }
    }

    /// For random inputs, each partition gets the requested number of distinct target brokers, and
    /// no broker has more than its share of replicas or of preferred leaders.
    #[test]
    fn random_plans_are_valid_and_balanced() {
        let mut seed = 7_u64;
        let mut random_below = |limit: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            i32::try_from((seed >> 33) % limit).expect("small")
        };
        for _ in 0..500 {
            let brokers = 1 + random_below(6);
            let before = 1 + random_below(6);
            let factor = 1 + random_below(brokers.unsigned_abs().into());
            let current = round_robin(
                1 + random_below(20),
                before,
                1 + random_below(before.unsigned_abs().into()),
            );
            let racks: Vec<(i32, &str)> = (1..=brokers)
                .map(|broker| (broker, if broker % 2 == 0 { "a" } else { "b" }))
                .collect();
            let factor = usize::try_from(factor).expect("small");
            let plan =
                assign_replicas(&current, &target_brokers(&racks), Some(factor)).expect("it fits");
            assert_eq!(plan.len(), current.len());
            for replicas in plan.values() {
                assert_eq!(replicas.len(), factor);
                assert_eq!(check_replicas(replicas), Ok(()));
                assert!(replicas.iter().all(|it| (1..=brokers).contains(it)));
            }
            let counts = replicas_per_broker(&plan);
            let number = usize::try_from(brokers).expect("small");
            let share = (plan.len() * factor).div_ceil(number);
            let most = counts.values().max().copied().unwrap_or(0);
            assert_eq!(most, share, "{plan:?}");
            for broker in 1..=brokers {
                let led = plan.values().filter(|it| it[0] == broker).count();
                let share = plan.len() / number..=plan.len().div_ceil(number);
                assert!(share.contains(&led), "broker {broker} in {plan:?}");
            }
        }
    }
}
