//! A tiered topic whose older records, including an aborted transaction, are only in the object
//! store.

use std::time::Duration;

use super::data::{cli, cli_json, create_topic, query, summarize_records};
use super::transactions::{begin_with_key, end};
use crate::Failure;
use crate::clients::transactor::TransactionResult;
use crate::harness::cluster::{Cluster, until};

/// The object store, relative to the cluster's directory.
pub(super) const STORE_DIRECTORY: &str = "store";
const TOPIC: &str = "tiered";
const ABORTED_TXN_ID: &str = "tiered-aborted";
/// Number of batches that the release writes. Each starts a segment.
const BATCHES: usize = 4;
const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) fn enable(cluster: &mut Cluster) -> Result<(), Failure> {
    let store = cluster.dir().join(STORE_DIRECTORY);
    std::fs::create_dir_all(&store).map_err(|error| error.to_string())?;
    cluster.node(0)?.append_setting(&format!(
        "remote.log.storage.system.enable=true\n\
         highwater.remote.url=file://{}\n\
         remote.log.manager.task.interval.ms=100\n\
         log.retention.check.interval.ms=100\n\
         log.initial.task.delay.ms=0\n\
         rlmm.config.remote.log.metadata.topic.num.partitions=2\n\
         rlmm.config.remote.log.metadata.topic.replication.factor=1\n\
         rlmm.config.remote.log.metadata.topic.min.isr=1",
        store.display()
    ))
}

pub(super) fn fill(cluster: &Cluster) -> Result<(), Failure> {
    let settings = [
        "remote.storage.enable=true",
        "retention.ms=-1",
        "local.retention.bytes=1",
        "segment.ms=1",
    ];
    create_topic(cluster, TOPIC, &settings)?;
    begin_with_key(cluster, ABORTED_TXN_ID, TOPIC, "key")?;
    end(cluster, ABORTED_TXN_ID, TransactionResult::Abort)?;
    (0..BATCHES).try_for_each(|number| write_batch(cluster, number))?;
    check_committed_records(cluster, BATCHES)
}

pub(super) fn snapshot(cluster: &Cluster) -> Result<String, Failure> {
    Ok(summarize_records(cluster, TOPIC)? + &query(cluster, &["topic", "config", TOPIC])?)
}

/// Uploads the release's last segment, and reads it together with the earlier ones.
pub(super) fn resume(cluster: &Cluster) -> Result<(), Failure> {
    write_batch(cluster, BATCHES)?;
    check_committed_records(cluster, BATCHES + 1)
}

fn batch_text(number: usize) -> String {
    let lines = (0..50).map(|record| format!("record {record} of batch {number}"));
    Vec::from_iter(lines).join("\n") + "\n"
}

/// Writes a batch, and waits until all earlier records have been deleted locally.
fn write_batch(cluster: &Cluster, number: usize) -> Result<(), Failure> {
    let read_offset = |pointer: &str| {
        let partition = cli_json(cluster, &["explain", TOPIC])?;
        let offset = partition.pointer(pointer).and_then(|it| it.as_i64());
        offset.ok_or_else(|| format!("{pointer} is missing in {partition}"))
    };
    let end_offset = read_offset("/replicas/0/log_end_offset")?;
    cli(cluster, &["produce", TOPIC], batch_text(number))?;
    until(TIMEOUT, "the earlier segments are only remote", || {
        Ok((read_offset("/storage/local_start_offset")? >= end_offset).then_some(()))
    })
}

fn check_committed_records(cluster: &Cluster, batches: usize) -> Result<(), Failure> {
    let consume = [
        "consume",
        TOPIC,
        "--from-beginning",
        "-e",
        "--read-committed",
    ];
    let actual = cli(cluster, &consume, String::new())?.text();
    match actual == (0..batches).map(batch_text).collect::<String>() {
        true => Ok(()),
        false => Err(format!("the committed records of {TOPIC} are:\n{actual}")),
    }
}
