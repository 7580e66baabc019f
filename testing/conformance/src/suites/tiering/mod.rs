//! Tiered storage with real processes: against MinIO, and against Kafka with Aiven's plugin.

pub mod aiven;
pub mod benchmarks;
mod client;
pub mod contract;
pub mod diagnoses;
pub mod load;
mod orphans;
mod proxy;
mod workload;

use std::net::SocketAddr;
use std::time::Duration;

use environment_os::OsStore;
use settings::{BrokerConfig, Properties};
use tempfile::TempDir;

use crate::harness::cluster::NewTopic;
use crate::tools::Minio;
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

/// Returns the settings that select MinIO's bucket.
fn s3_settings(endpoint: SocketAddr) -> String {
    format!(
        "highwater.remote.url=s3://{}/cluster\n\
         highwater.remote.endpoint=http://{endpoint}\n\
         highwater.remote.region={}\n\
         highwater.remote.access.key.id={}\n\
         highwater.remote.secret.access.key={}",
        Minio::BUCKET,
        Minio::REGION,
        Minio::ACCESS_KEY_ID,
        Minio::SECRET_ACCESS_KEY
    )
}

/// Opens the store that a broker with these settings would use.
fn open_store(settings: &str) -> Result<OsStore, Failure> {
    let properties = Properties::parse(&format!("{TIERING_SETTINGS}\n{settings}"));
    let properties = properties.map_err(|error| error.to_string())?;
    let report = BrokerConfig::check(&properties, "localhost");
    let config = report.config.and_then(|config| config.object_store);
    OsStore::open(&config.ok_or(format!("{:?}", report.errors))?, &|_| None)
}

/// Creates a directory next to those of the brokers, because `/tmp` may be small.
fn temporary_directory() -> Result<TempDir, Failure> {
    let parent = target().join("brokers");
    let created = std::fs::create_dir_all(&parent).and_then(|()| TempDir::new_in(&parent));
    created.map_err(|error| format!("{}: {error}", parent.display()))
}

/// Returns a tiered topic with one partition that keeps all records.
fn tiered_topic(name: &str, replicas: &[i32], segment_bytes: u64, local_bytes: u64) -> NewTopic {
    NewTopic::with_assignment(name, &[replicas])
        .with_config("remote.storage.enable", "true")
        .with_config("retention.ms", "-1")
        .with_config("segment.bytes", &segment_bytes.to_string())
        .with_config("local.retention.bytes", &local_bytes.to_string())
}
