//! `highwater transaction`: lists, describes and aborts transactions.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use client::{Cluster, PartitionName, TransactionState};
use serde_json::{Value, json};

use super::arguments::{Confirmation, TransactionCommand};
use super::confirm::{self, Prompt};
use super::output::{self, Output};
use super::{Failure, humanize};

/// Committed offsets by group, topic and partition.
type CommittedOffsets = BTreeMap<String, BTreeMap<String, BTreeMap<i32, i64>>>;

pub(crate) fn run(
    command: &TransactionCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        TransactionCommand::List { open } => {
            let transactions = cluster.transactions(*open)?;
            let rows = transactions.iter().map(|transaction| -> Vec<Value> {
                vec![
                    transaction.id.as_str().into(),
                    transaction.state.as_str().into(),
                    open_duration_seconds(transaction).into(),
                    transaction.partitions.len().into(),
                    transaction.coordinator.into(),
                ]
            });
            let columns = [
                "transaction",
                "state",
                "open seconds",
                "partitions",
                "coordinator",
            ];
            output.print_rows(&columns, rows.collect())
        }
        TransactionCommand::Describe { name } => describe(name, cluster, output),
        TransactionCommand::Abort { name, confirmation } => {
            abort(name, *confirmation, cluster, output)
        }
    }
}

fn abort(
    name: &str,
    confirmation: Confirmation,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    if confirmation.dry_run {
        cluster.disable_internal_topic_creation();
    }
    // Fail for an unknown transactional ID, which InitProducerId would otherwise create.
    let transaction = cluster.transaction(name)?;
    let state = match open_duration_seconds(&transaction) {
        Some(seconds) => {
            let partitions = humanize::count(transaction.partitions.len(), "partition");
            format!("open for {seconds} s in {partitions}")
        }
        None => "no transaction is open".to_owned(),
    };
    if confirmation.dry_run {
        let text = format!("would abort the transaction of {name} and fence its producer: {state}");
        return output.print_result(&text, &json!({"aborted": name, "dry_run": true}));
    }
    let prompt = Prompt::new("Abort the transaction and fence its producer?");
    let prompt = prompt.detail(format!("{name}: {state}"));
    confirm::ask(cluster, confirmation.yes, |_| Ok(Some(prompt)))?;
    cluster.abort_transaction(name)?;
    let sentence = format!("aborted the transaction of {name} and fenced its producer");
    output.print_result(&sentence, &json!({"aborted": name}))
}

/// Returns the age of the open transaction in seconds, or `None` if there is none.
fn open_duration_seconds(transaction: &TransactionState) -> Option<i64> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |now| i64::try_from(now.as_millis()).unwrap_or(i64::MAX));
    let started = transaction.started_ms?;
    Some(now.saturating_sub(started).max(0) / 1000)
}

fn describe(name: &str, cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let transaction = cluster.transaction(name)?;
    let mut committed = CommittedOffsets::new();
    if !transaction.partitions.is_empty() {
        for group in cluster.list_groups()? {
            let offsets = cluster.committed_offsets(&group.name)?;
            committed.insert(group.name, offsets);
        }
    }
    let columns = [
        "topic",
        "partition",
        "first",
        "stable",
        "end",
        "holds back",
        "waiting groups",
    ];
    let mut rows = Vec::new();
    for PartitionName { topic, index } in &transaction.partitions {
        rows.push(partition_row(
            cluster,
            &transaction,
            &committed,
            topic,
            *index,
        )?);
    }
    if output.is_json() {
        return output.print_json(&json!({
            "transaction": name,
            "state": transaction.state,
            "open_seconds": open_duration_seconds(&transaction),
            "timeout_ms": transaction.timeout_ms,
            "producer_id": transaction.producer_id,
            "producer_epoch": transaction.producer_epoch,
            "coordinator": transaction.coordinator,
            "partitions": output::rows_to_objects(&columns, rows),
        }));
    }
    let open = match open_duration_seconds(&transaction) {
        Some(seconds) => format!(
            " for {seconds} s (timeout {} s)",
            transaction.timeout_ms / 1000
        ),
        None => String::new(),
    };
    let mut text = format!(
        "transaction {name}: {}{open}, producer {} epoch {}, coordinator {}\n",
        transaction.state,
        transaction.producer_id,
        transaction.producer_epoch,
        transaction.coordinator
    );
    if !rows.is_empty() {
        text.push_str(&output::format_table(&columns, &rows));
    }
    output::print_text(&text)
}

/// Returns the table row that shows how the transaction blocks consumers of one partition.
fn partition_row(
    cluster: &mut Cluster,
    transaction: &TransactionState,
    committed: &CommittedOffsets,
    topic: &str,
    partition: i32,
) -> Result<Vec<Value>, Failure> {
    let ends = cluster.readable_offsets(topic, partition)?;
    let first = cluster.transaction_start(topic, partition, transaction.producer_id)?;
    let blocks_consumers = first.is_some_and(|first| first == ends.stable);
    let blocked_records = if blocks_consumers {
        ends.end - ends.stable
    } else {
        0
    };
    let waiting = match blocks_consumers {
        true => groups_committed_at(committed, topic, partition, ends.stable),
        false => Vec::new(),
    };
    Ok(vec![
        topic.into(),
        partition.into(),
        first.map_or(Value::Null, Value::from),
        ends.stable.into(),
        ends.end.into(),
        blocked_records.into(),
        waiting.into(),
    ])
}

/// Returns the groups whose committed offset in the partition equals `offset`.
fn groups_committed_at(
    committed: &CommittedOffsets,
    topic: &str,
    partition: i32,
    offset: i64,
) -> Vec<String> {
    let waiting = committed.iter().filter(|(_, topics)| {
        let offsets = topics.get(topic);
        let at = offsets.and_then(|offsets| offsets.get(&partition));
        at == Some(&offset)
    });
    waiting.map(|(group, _)| group.clone()).collect()
}
