//! `highwater topic describe`: shows each partition's replicas and health, and the broker failures
//! that the topic tolerates.

use client::Cluster;
use serde_json::Value;
use views::topics::{self, PartitionDescription, PartitionFilter, TopicDescription};

use crate::cli::arguments::DescribeCommand;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize};

pub(crate) fn run(
    command: &DescribeCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let names = (!command.names.is_empty()).then_some(command.names.as_slice());
    let filter = PartitionFilter {
        unavailable: command.unavailable,
        under_replicated: command.under_replicated,
        under_min_isr: command.under_min_isr,
        at_min_isr: command.at_min_isr,
    };
    let topics = topics::describe(cluster, names, filter)?;
    if output.is_json() {
        return output.print_view(&topics);
    }
    if topics.is_empty() && !filter.selects_all() {
        return output::print_text("no partition matches the filter\n");
    }
    let descriptions: Vec<String> = topics.iter().map(format_topic).collect();
    output::print_text(&descriptions.join("\n"))
}

fn format_topic(topic: &TopicDescription) -> String {
    let mut text = format!(
        "topic {}: {}, {}, min.insync.replicas={}, id {}\n",
        topic.name,
        humanize::count(topic.partition_count, "partition"),
        humanize::count(topic.replication_factor, "replica"),
        topic.min_in_sync_replicas,
        topic.id,
    );
    if let Some(tolerance) = topic.tolerance {
        text.push_str(&format!("{}\n", tolerance.summary()));
    }
    let mut columns = vec![
        "partition",
        "leader",
        "epoch",
        "replicas",
        "in sync",
        "eligible",
        "offline",
        "state",
    ];
    if topic.tiered {
        columns.extend(["local", "remote", "upload lag"]);
    }
    let row = |it: &PartitionDescription| -> Vec<Value> {
        let mut row = vec![
            it.partition.into(),
            it.leader.into(),
            it.leader_epoch.into(),
            it.replicas.clone().into(),
            it.in_sync.clone().into(),
            it.eligible.clone().into(),
            it.offline.clone().into(),
            it.state.into(),
        ];
        if let Some(storage) = &it.storage {
            let sizes = [
                storage.local_bytes,
                storage.remote_bytes,
                storage.upload_lag_bytes,
            ];
            row.extend(sizes.map(|bytes| humanize::bytes(bytes).into()));
        }
        row.resize(columns.len(), Value::Null);
        row
    };
    let rows: Vec<Vec<Value>> = topic.partitions.iter().map(row).collect();
    text.push_str(&output::format_table(&columns, &rows));
    text
}

#[cfg(test)]
mod tests {
    use client::TopicState;
    use serde_json::json;
    use views::fixtures::partition;

    use super::*;

    fn describe(filter: PartitionFilter) -> Option<TopicDescription> {
        let mut second = partition(-1, &[], &[2, 3]);
        second.index = 1;
        let topic = TopicState {
            name: "orders".to_owned(),
            id: "Ab".to_owned(),
            internal: false,
            partitions: vec![partition(1, &[1, 2, 3], &[]), second],
        };
        TopicDescription::new(&topic, 2, filter)
    }

    #[test]
    fn text_shows_partitions_and_failure_tolerance() {
        let text = format_topic(&describe(PartitionFilter::default()).unwrap());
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
        let indexes = |filter| -> Vec<i32> {
            let matching = describe(filter).unwrap().partitions;
            matching.iter().map(|it| it.partition).collect()
        };
        let all = PartitionFilter::default();
        assert_eq!(indexes(all), [0, 1]);
        let unavailable = PartitionFilter {
            unavailable: true,
            ..all
        };
        assert_eq!(indexes(unavailable), [1]);
        let at_min = PartitionFilter {
            at_min_isr: true,
            ..all
        };
        assert!(describe(at_min).is_none());
    }

    #[test]
    fn json_includes_elr_and_failure_tolerance() {
        let value = views::to_json(&describe(PartitionFilter::default()));
        let offline = &value["partitions"][1];
        assert_eq!(offline["leader"], Value::Null);
        assert_eq!(offline["eligible"], json!([2, 3]));
        assert_eq!(value["survives"]["acknowledged"], 1);
        assert_eq!(value["survives"]["writes"], Value::Null);
    }
}
