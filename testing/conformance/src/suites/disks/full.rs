//! A full file system: the broker rejects writes until space is freed, and keeps serving everything
//! else.

use std::path::PathBuf;
use std::time::Duration;

use protocol::ErrorCode;

use super::{admin, produce, read_all};
use crate::Failure;
use crate::harness::brokers::{Broker, BrokerKind, check_small_disk_support};
use crate::harness::cluster::{NewTopic, until};
use crate::report::Outcome;

const DISK_BYTES: u64 = 24 << 20;
/// Size of a file that is deleted later to free space.
const FILLER_BYTES: usize = 4 << 20;
/// Large enough to fill the disk quickly, but below the maximum message size.
const RECORD_BYTES: usize = 512 << 10;
/// More records than fit on the disk.
const RECORDS_MAX: usize = 64;
/// Timeout for writes to resume after space is freed.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Fills the disk twice: with the default reserved space (`highwater.disk.reserve.bytes`) and with
/// none.
pub(super) fn suite(kind: &BrokerKind) -> Vec<Outcome> {
    let with_reserve =
        "disks: a full disk rejects writes, and accepts them again when a topic is deleted";
    let without_reserve = "disks: a disk that is full to its last byte loses nothing";
    if let Err(reason) = check_small_disk_support() {
        return [with_reserve, without_reserve]
            .map(|name| Outcome::impossible(name, &reason))
            .into();
    }
    vec![
        Outcome::of(with_reserve, rejects_writes_then_recovers(kind)),
        Outcome::of(without_reserve, survives_without_reserve(kind)),
    ]
}

fn start_broker(kind: &BrokerKind, setting: &str) -> Result<Broker, Failure> {
    // Remove deleted logs almost immediately.
    let settings = [
        "log.segment.delete.delay.ms=100",
        "log.initial.task.delay.ms=500",
        "log.retention.check.interval.ms=500",
        "offsets.topic.num.partitions=1",
        setting,
    ];
    let broker = Broker::start_on_small_disk(kind.clone(), &settings, DISK_BYTES)?;
    for topic in ["kept", "dropped"] {
        admin(&broker).create_topic(&NewTopic::auto_assigned(topic, 1, 1))?;
    }
    Ok(broker)
}

/// Writes until the broker rejects a record, which must be with a retriable error. Returns the
/// number of accepted records.
fn produce_until_full(broker: &Broker, topic: &str) -> Result<i64, Failure> {
    let value = vec![b'v'; RECORD_BYTES];
    for accepted in 0..RECORDS_MAX {
        match produce(broker, topic, &value)? {
            0 => {}
            code if code == ErrorCode::KafkaStorageError.code() => {
                return i64::try_from(accepted).map_err(|error| error.to_string());
            }
            code => return Err(format!("rejected with error {code}")),
        }
    }
    Err(format!("{RECORDS_MAX} records fit on the disk"))
}

fn wait_until_writable(broker: &Broker, topic: &str) -> Result<(), Failure> {
    let value = vec![b'v'; RECORD_BYTES];
    until(TIMEOUT, "writes are accepted again", || {
        match produce(broker, topic, &value)? {
            0 => Ok(Some(())),
            code => Err(format!("error {code}")),
        }
    })
}

/// Checks that the topic has all acknowledged records and no rejected ones.
fn check_record_count(broker: &Broker, topic: &str, accepted: i64) -> Result<(), Failure> {
    let stored = read_all(broker, topic)?;
    if stored == accepted {
        Ok(())
    } else {
        Err(format!(
            "{topic}: {accepted} records were acknowledged, {stored} are there"
        ))
    }
}

fn rejects_writes_then_recovers(kind: &BrokerKind) -> Result<(), Failure> {
    let mut broker = start_broker(kind, "")?;
    let value = vec![b'v'; RECORD_BYTES];
    for _ in 0..4 {
        if produce(&broker, "kept", &value)? != 0 {
            return Err("a record was rejected although the disk has space".to_owned());
        }
    }
    let dropped = produce_until_full(&broker, "dropped")?;
    let kept = 4 + produce_until_full(&broker, "kept")?;
    // Metadata operations and reads still work.
    let admin = admin(&broker);
    admin.create_topic(&NewTopic::auto_assigned("made-while-full", 1, 1))?;
    admin.delete_topic("made-while-full")?;
    admin.topic("kept")?;
    check_record_count(&broker, "dropped", dropped)?;
    check_record_count(&broker, "kept", kept)?;
    admin.delete_topic("dropped")?;
    wait_until_writable(&broker, "kept")?;
    check_record_count(&broker, "kept", kept + 1)?;
    broker.stop()
}

fn survives_without_reserve(kind: &BrokerKind) -> Result<(), Failure> {
    let mut broker = start_broker(kind, "highwater.disk.reserve.bytes=0")?;
    let filler = private_log_dir(&broker)?.join("filler");
    let written = std::fs::write(&filler, vec![0; FILLER_BYTES]);
    written.map_err(|error| format!("{}: {error}", filler.display()))?;
    let accepted = produce_until_full(&broker, "kept")?;
    // Write ever smaller records until not even one byte fits.
    let mut more = 0;
    for value in [&[b'v'; 64 << 10][..], &[b'v'; 4 << 10], b"v"] {
        while produce(&broker, "kept", value)? == 0 {
            more += 1;
        }
    }
    check_record_count(&broker, "kept", accepted + more)?;
    std::fs::remove_file(&filler).map_err(|error| error.to_string())?;
    wait_until_writable(&broker, "kept")?;
    check_record_count(&broker, "kept", accepted + more + 1)?;
    broker.stop()
}

/// Returns the path of the log directory in the broker's private mount namespace.
fn private_log_dir(broker: &Broker) -> Result<PathBuf, Failure> {
    let id = broker.process_id().ok_or("the broker does not run")?;
    let data = broker.data_dir();
    let below_root = data.strip_prefix("/").map_err(|error| error.to_string())?;
    Ok(PathBuf::from(format!("/proc/{id}/root")).join(below_root))
}
