//! `highwater topic describe`: shows each partition's replicas and health, and the broker failures
//! that the topic tolerates.

use client::{Cluster, FailureTolerance, PartitionHealth, PartitionState, TopicState};
use serde_json::{Value, json};

use crate::cli::arguments::DescribeCommand;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize};

/// A topic with its `min.insync.replicas`.
struct TopicDescription {
    topic: TopicState,
    min_in_sync: usize,
}

pub(crate) fn run(
    command: &DescribeCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let names = (!command.names.is_empty()).then_some(command.names.as_slice());
    let topics = describe_topics(cluster, names)?;
    if output.is_json() {
        let topics = topics.iter().filter_map(|it| it.as_json(command));
        return output.print_json(&topics.collect::<Vec<_>>().into());
    }
    let descriptions: Vec<String> = topics.iter().filter_map(|it| it.as_text(command)).collect();
    if descriptions.is_empty() && command.is_filtered() {
        return output::print_text("no partition matches the filter\n");
    }
    output::print_text(&descriptions.join("\n"))
}

fn describe_topics(
    cluster: &mut Cluster,
    names: Option<&[String]>,
) -> Result<Vec<TopicDescription>, Failure> {
    let topics = cluster.with_adding_replicas(|cluster| cluster.describe_topics(names))?;
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let min_isr_by_topic = cluster.min_in_sync(&names)?;
    let described = topics.into_iter().map(|topic| TopicDescription {
        min_in_sync: min_isr_by_topic.get(&topic.name).copied().unwrap_or(1),
        topic,
    });
    Ok(described.collect())
}

impl DescribeCommand {
    fn is_filtered(&self) -> bool {
        self.unavailable || self.under_replicated || self.under_min_isr || self.at_min_isr
    }

    /// Returns whether a partition matches any of the filters. Without filters, all partitions
    /// match.
    fn matches(&self, health: PartitionHealth<'_>) -> bool {
        !self.is_filtered()
            || (self.unavailable && health.is_offline())
            || (self.under_replicated && health.is_under_replicated())
            || (self.under_min_isr && health.is_under_min_in_sync())
            || (self.at_min_isr && health.is_at_min_in_sync())
    }
}

impl TopicDescription {
    fn health<'a>(&self, partition: &'a PartitionState) -> PartitionHealth<'a> {
        PartitionHealth {
            partition,
            min_in_sync: self.min_in_sync,
        }
    }

    fn matching_partitions<'a>(&'a self, command: &'a DescribeCommand) -> Vec<&'a PartitionState> {
        let partitions = self.topic.partitions.iter();
        partitions
            .filter(|partition| command.matches(self.health(partition)))
            .collect()
    }

    fn failure_tolerance(&self) -> Option<FailureTolerance> {
        let partitions = self.topic.partitions.iter();
        FailureTolerance::minimum(
            partitions.map(|partition| self.health(partition).failure_tolerance()),
        )
    }

    fn as_text(&self, command: &DescribeCommand) -> Option<String> {
        let partitions = self.matching_partitions(command);
        if partitions.is_empty() && command.is_filtered() {
            return None;
        }
        let replicas = self
            .topic
            .partitions
            .iter()
            .map(PartitionState::replication_factor);
        let mut text = format!(
            "topic {}: {}, {}, min.insync.replicas={}, id {}\n",
            self.topic.name,
            humanize::count(self.topic.partitions.len(), "partition"),
            humanize::count(replicas.max().unwrap_or(0), "replica"),
            self.min_in_sync,
            self.topic.id,
        );
        if let Some(tolerance) = self.failure_tolerance() {
            text.push_str(&format!("{}\n", tolerance.summary()));
        }
        let columns = [
            "partition",
            "leader",
            "epoch",
            "replicas",
            "in sync",
            "eligible",
            "offline",
            "state",
        ];
        let row = |it: &&PartitionState| -> Vec<Value> {
            vec![
                it.index.into(),
                humanize::broker(it.leader),
                it.leader_epoch.into(),
                it.replicas.clone().into(),
                it.in_sync.clone().into(),
                it.eligible.clone().into(),
                it.offline.clone().into(),
                self.health(it).label().into(),
            ]
        };
        let rows: Vec<Vec<Value>> = partitions.iter().map(row).collect();
        text.push_str(&output::format_table(&columns, &rows));
        Some(text)
    }

    fn as_json(&self, command: &DescribeCommand) -> Option<Value> {
        let matching = self.matching_partitions(command);
        if matching.is_empty() && command.is_filtered() {
            return None;
        }
        let partitions = matching.iter().map(|it| {
            json!({
                "topic": self.topic.name,
                "partition": it.index,
                "leader": humanize::broker(it.leader),
                "leader_epoch": it.leader_epoch,
                "replicas": it.replicas,
                "in_sync": it.in_sync,
                "eligible": it.eligible,
                "last_known_eligible": it.last_known_eligible,
                "offline": it.offline,
                "state": self.health(it).label(),
            })
        });
        let tolerance = self.failure_tolerance().map(
            |it| json!({"writes": it.writes, "reads": it.reads, "acknowledged": it.acknowledged}),
        );
        Some(json!({
            "name": self.topic.name,
            "id": self.topic.id,
            "internal": self.topic.internal,
            "min_in_sync_replicas": self.min_in_sync,
            "survives": tolerance,
            "partitions": partitions.collect::<Vec<_>>(),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::fixtures::partition;

    fn sample_description() -> TopicDescription {
        let mut second = partition(-1, &[], &[2, 3]);
        second.index = 1;
        TopicDescription {
            topic: TopicState {
                name: "orders".to_owned(),
                id: "Ab".to_owned(),
                internal: false,
                partitions: vec![partition(1, &[1, 2, 3], &[]), second],
            },
            min_in_sync: 2,
        }
    }

    fn command() -> DescribeCommand {
        DescribeCommand {
            names: Vec::new(),
            under_replicated: false,
            unavailable: false,
            under_min_isr: false,
            at_min_isr: false,
        }
    }

    #[test]
    fn text_shows_partitions_and_failure_tolerance() {
        let text = sample_description()
            .as_text(&command())
            .expect("all are wanted");
        assert_eq!(
            text,
            "topic orders: 2 partitions, 3 replicas, min.insync.replicas=2, id Ab\n\
             Broker failures tolerated: writes unavailable, reads unavailable, data 1\n\
             PARTITION  LEADER  EPOCH  REPLICAS  IN SYNC  ELIGIBLE  OFFLINE  STATE\n\
             0          1       4      1,2,3     1,2,3    -         -        good\n\
             1          -       4      1,2,3     -        2,3       1,2,3    offline\n"
        );
    }

    #[test]
    fn filters_select_partitions_by_state() {
        let described = sample_description();
        let indexes = |command: &DescribeCommand| -> Vec<i32> {
            let matching = described.matching_partitions(command);
            matching.iter().map(|partition| partition.index).collect()
        };
        assert_eq!(indexes(&command()), [0, 1]);
        let unavailable = DescribeCommand {
            unavailable: true,
            ..command()
        };
        assert_eq!(indexes(&unavailable), [1]);
        let at_min = DescribeCommand {
            at_min_isr: true,
            ..command()
        };
        assert!(indexes(&at_min).is_empty());
        assert_eq!(described.as_text(&at_min), None);
        assert_eq!(described.as_json(&at_min), None);
    }

    #[test]
    fn json_includes_elr_and_failure_tolerance() {
        let value = sample_description()
            .as_json(&command())
            .expect("all are wanted");
        let offline = &value["partitions"][1];
        assert_eq!(offline["leader"], Value::Null);
        assert_eq!(offline["eligible"], json!([2, 3]));
        assert_eq!(value["survives"]["acknowledged"], 1);
        assert_eq!(value["survives"]["writes"], Value::Null);
    }
}
