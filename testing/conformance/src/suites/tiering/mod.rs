//! Tiered storage with real processes: against MinIO, and against Kafka with Aiven's plugin.

pub mod aiven;
pub mod benchmarks;
mod client;
pub mod diagnoses;
pub mod load;
mod orphans;
mod proxy;
mod workload;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;

use crate::harness::cluster::NewTopic;
use crate::tools::MinioServer;
use crate::{Failure, target};

/// Timeout for every condition. It is generous so that the tests pass on an overloaded machine.
const TIMEOUT: Duration = Duration::from_secs(240);

/// Enables tiering with short intervals, on Highwater and on Kafka.
const TIERING_SETTINGS: &str = "\
    remote.log.storage.system.enable=true\n\
    remote.log.manager.task.interval.ms=200\n\
    remote.log.manager.task.retry.backoff.max.ms=1000\n\
    log.retention.check.interval.ms=200\n\
    log.initial.task.delay.ms=200\n\
    log.segment.delete.delay.ms=200";

/// Creates a directory next to those of the brokers, because `/tmp` may be small.
fn temporary_directory() -> Result<TempDir, Failure> {
    let parent = target().join("brokers");
    let created = std::fs::create_dir_all(&parent).and_then(|()| TempDir::new_in(&parent));
    created.map_err(|error| format!("{}: {error}", parent.display()))
}

/// Returns the relative path and size of every file below `root`, except a store's claims. Files
/// may change meanwhile.
fn list_files(root: &Path) -> Result<BTreeMap<String, u64>, Failure> {
    let (mut files, mut pending) = (BTreeMap::new(), vec![String::new()]);
    while let Some(directory) = pending.pop() {
        let entries = match std::fs::read_dir(root.join(&directory)) {
            Err(error) if directory.is_empty() => return Err(format!("{root:?}: {error}")),
            entries => entries.into_iter().flatten().flatten(),
        };
        for entry in entries {
            let path = format!("{directory}{}", entry.file_name().to_string_lossy());
            match entry.metadata() {
                _ if format!("{path}/").ends_with(remote_format::claims::PREFIX) => {}
                Ok(metadata) if metadata.is_dir() => pending.push(path + "/"),
                Ok(metadata) => drop(files.insert(path, metadata.len())),
                Err(_) => {}
            }
        }
    }
    Ok(files)
}

/// Returns the keys in MinIO's bucket, without relying on the client under test.
fn list_bucket(server: &MinioServer) -> Result<BTreeSet<String>, Failure> {
    // Each object is a directory with this file.
    let files = list_files(&server.bucket_directory())?.into_keys();
    Ok(files
        .filter_map(|path| Some(path.strip_suffix("/xl.meta")?.to_owned()))
        .collect())
}

/// Returns a tiered topic with one partition that keeps all records.
fn tiered_topic(name: &str, replicas: &[i32], segment_bytes: u64, local_bytes: u64) -> NewTopic {
    NewTopic::with_assignment(name, &[replicas])
        .with_config("remote.storage.enable", "true")
        .with_config("retention.ms", "-1")
        .with_config("segment.bytes", &segment_bytes.to_string())
        .with_config("local.retention.bytes", &local_bytes.to_string())
}
