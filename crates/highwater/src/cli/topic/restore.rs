//! `highwater topic restore`: brings back the uploaded records of a deleted topic.

use std::thread;
use std::time::Duration;

use client::{ClientError, Cluster, TopicState, TopicTiers};
use serde_json::Value;
use views::topics::restore::{self, RestoreRequest, RestoredPartition, TopicRestore};

use crate::cli::arguments::RestoreCommand;
use crate::cli::failure::PARTIAL;
use crate::cli::output::{self, Output};
use crate::cli::progress::{WaitProgress, WaitReason};
use crate::cli::{Failure, humanize};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The number of polls after which a leader that reports nothing is mentioned.
const QUIET_POLLS: u64 = 20;
/// Maximum number of gaps in a table cell. JSON output has all of them.
const GAPS_LISTED_MAX: usize = 3;

pub(super) fn run(
    command: &RestoreCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let request = RestoreRequest {
        source: command.name.clone(),
        source_id: command.topic_id,
        target: command.target.as_ref().unwrap_or(&command.name).clone(),
        replication_factor: command.replication_factor.unwrap_or(-1),
        configs: command.configs.clone(),
        dry_run: command.dry_run,
    };
    let plan = restore::start(cluster, &request)?;
    if plan.resumed && (command.replication_factor.is_some() || !command.configs.is_empty()) {
        output::print_warning("resuming an earlier restore, which keeps its replicas and settings");
    }
    if plan.dry_run {
        return print(&plan, output);
    }
    let restored = wait_for_leaders(&plan, cluster)
        .and_then(|()| restore::finish(cluster, &plan))
        .map_err(|it| it.with_progress(PARTIAL, "run the command again to resume the restore"))?;
    print(&restored, output)?;
    let pairs = restored.partitions.iter().zip(&plan.partitions);
    let incomplete = pairs.filter(|(restored, planned)| !restored.covers(planned));
    let incomplete: Vec<i32> = incomplete.map(|(it, _)| it.partition).collect();
    if incomplete.is_empty() {
        return Ok(());
    }
    let partitions = humanize::nodes("partition", &incomplete);
    Err(Failure::new(
        PARTIAL,
        format!("not all catalogued records were restored in {partitions}"),
        "Their objects are missing or corrupt, or an unclean election discarded them. The logs of \
         the leaders name the segments.",
    ))
}

/// Waits until the leader of each partition has finished, or another command has completed the
/// restore.
fn wait_for_leaders(plan: &TopicRestore, cluster: &mut Cluster) -> Result<(), Failure> {
    let total = plan.partitions.len();
    let mut progress = WaitProgress::new();
    for poll in 0_u64.. {
        thread::sleep(POLL_INTERVAL);
        // A broker may not know the new topic or its settings yet.
        let is_early = poll < QUIET_POLLS;
        let (topic, tiers) = match query_leaders(&plan.topic, cluster) {
            Err(error) if is_early && error.is_transient() => continue,
            result => result?,
        };
        let restores = || tiers.values().filter_map(|status| status.restore);
        let finished = restores().filter(|it| it.is_finished).count();
        if finished == total
            || (!is_early && restore::pending_source(cluster, &plan.topic)?.is_none())
        {
            break;
        }
        let copied: u64 = restores().map(|it| it.copied_bytes).sum();
        let bytes: u64 = plan.partitions.iter().map(|it| it.bytes).sum();
        let summary = format!(
            "restored {finished} of {}, copied {} of {}",
            humanize::count(total, "partition"),
            humanize::bytes(copied),
            humanize::bytes(bytes)
        );
        progress.show(copied, bytes, summary);
        if !is_early {
            progress.explain(find_wait_reasons(&topic, &tiers));
        }
    }
    progress.finish("all partitions have finished");
    Ok(())
}

fn query_leaders(
    name: &str,
    cluster: &mut Cluster,
) -> Result<(TopicState, TopicTiers), ClientError> {
    let topic = views::topics::find(cluster, name)?;
    let mut tiers = cluster.tier_statuses(std::slice::from_ref(&topic))?;
    Ok((topic, tiers.remove(name).unwrap_or_default()))
}

/// Returns one reason for each kind of obstacle, which names the first partition affected.
fn find_wait_reasons(topic: &TopicState, tiers: &TopicTiers) -> Vec<WaitReason> {
    let mut reasons: Vec<WaitReason> = Vec::new();
    for partition in &topic.partitions {
        let (key, text) = match tiers.get(&partition.index).map(|it| &it.problem) {
            Some(Some(problem)) => (problem.kind.as_str(), problem.message.clone()),
            Some(None) => continue,
            None if partition.leader < 0 => ("no leader", "it has no leader".to_owned()),
            None => (
                "no status",
                format!(
                    "its leader, broker {}, reports no progress. It may be unreachable, or run \
                     Kafka or an earlier release",
                    partition.leader
                ),
            ),
        };
        if reasons.iter().all(|reason| reason.key != key) {
            let text = format!("{}-{}: {text}", topic.name, partition.index);
            reasons.push(WaitReason::new(key, text));
        }
    }
    reasons
}

fn print(restore: &TopicRestore, output: &Output) -> Result<(), Failure> {
    match output.is_json() {
        true => output.print_view(restore),
        false => output::print_text(&as_text(restore)),
    }
}

fn as_text(restore: &TopicRestore) -> String {
    let verb = match (restore.dry_run, restore.resumed) {
        (true, true) => "would resume restoring",
        (true, false) => "would restore",
        (false, _) => "restored",
    };
    let (source, topic) = (&restore.source, &restore.topic);
    let mut text = format!("{verb} {} ({}) as {topic}\n", source.name, source.label());
    let columns = ["partition", "offsets", "size", "newest record", "missing"];
    let rows: Vec<_> = restore.partitions.iter().map(partition_row).collect();
    text.push_str(&output::format_table(&columns, &rows));
    text.push_str(
        "Records after these offsets had not been uploaded, and are lost. The original settings \
         and the offsets of consumer groups are not restored.\n",
    );
    if source.deleted_at.is_none() {
        text.push_str(
            "The brokers have not recorded the deletion, so the topic may have had more \
             partitions, without uploaded records. `highwater topic alter-partitions` adds them.\n",
        );
    }
    if restore.undecodable_records > 0 {
        let count = restore.undecodable_records;
        text.push_str(&format!(
            "Catalogue records that could not be decoded: {count}\n"
        ));
    }
    for other in &restore.alternatives {
        let label = other.label();
        text.push_str(&format!(
            "--topic-id can select another {}: {label}\n",
            other.name
        ));
    }
    text
}

fn partition_row(partition: &RestoredPartition) -> Vec<Value> {
    let format_range = |start: i64, end: i64| format!("{start} to {}", end.saturating_sub(1));
    let offsets = partition.start_offset.zip(partition.end_offset);
    let gaps = partition.missing.iter().take(GAPS_LISTED_MAX);
    let gaps = gaps.map(|gap| format_range(gap.start_offset, gap.end_offset));
    let mut missing: Vec<String> = gaps.collect();
    if let more @ 1.. = partition.missing.len().saturating_sub(GAPS_LISTED_MAX) {
        missing.push(format!("and {more} more"));
    }
    match (partition.purged, offsets) {
        (true, None) => missing.push("all: the objects have been deleted".to_owned()),
        (false, None) => missing.push("all: no segment is in remote storage".to_owned()),
        (_, Some(_)) => {}
    }
    vec![
        partition.partition.into(),
        offsets.map(|(start, end)| format_range(start, end)).into(),
        humanize::bytes(partition.bytes).into(),
        partition.timestamp_max.map(humanize::timestamp).into(),
        (!missing.is_empty()).then(|| missing.join(", ")).into(),
    ]
}

#[cfg(test)]
mod tests {
    use views::topics::restore::{DeletedTopic, OffsetRange};

    use super::*;

    #[test]
    fn report_names_gaps_and_empty_partitions() {
        let empty = RestoredPartition {
            partition: 1,
            start_offset: None,
            end_offset: None,
            missing: Vec::new(),
            segments: 0,
            bytes: 0,
            timestamp_max: None,
            purged: true,
        };
        let with_gap = RestoredPartition {
            partition: 0,
            start_offset: Some(10),
            end_offset: Some(50),
            missing: vec![OffsetRange {
                start_offset: 30,
                end_offset: 40,
            }],
            segments: 2,
            bytes: 2000,
            timestamp_max: Some(0),
            purged: false,
        };
        let restore = TopicRestore {
            topic: "copy".to_owned(),
            source: DeletedTopic {
                name: "orders".to_owned(),
                id: "Ab".to_owned(),
                deleted_at: None,
            },
            alternatives: Vec::new(),
            partitions: vec![with_gap, empty],
            undecodable_records: 0,
            resumed: false,
            dry_run: true,
        };
        let text = as_text(&restore);
        let expected = "would restore orders (id Ab) as copy\n\
            PARTITION  OFFSETS   SIZE     NEWEST RECORD             MISSING\n\
            0          10 to 49  2.0 KB   1970-01-01T00:00:00.000Z  30 to 39\n\
            1          -         0 bytes  -                         all: the objects have been";
        assert!(text.starts_with(expected), "{text}");
    }
}
