//! Writes to a tiered topic while brokers are killed and the store is down. Every record must then
//! be read back exactly, and no object may be orphaned, before or after the topic is deleted.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use super::client::{Client, EARLIEST, LATEST};
use super::workload::{self, Writer, record_count};
use super::{TIERING_SETTINGS, TIMEOUT, list_bucket, orphans, temporary_directory, tiered_topic};
use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, PartitionView, Store, check_repeatedly, until};
use crate::report::Outcome;
use crate::tools::{Minio, MinioServer};

const TOPIC: &str = "orders.v1_eu-west";
const REPLICAS: [i32; 3] = [0, 1, 2];
const LOCAL_RETENTION_BYTES_MAX: u64 = 100_000_000;
const SEGMENT_BYTES_MIN: u64 = 1 << 20;
/// The minimum length of the outage, in which several uploads fail.
const OUTAGE: Duration = Duration::from_secs(1);
const READ_INTERVAL: Duration = Duration::from_millis(50);
/// The value of the shared end offset that stops the background reader.
const STOP: i64 = -1;

#[derive(Clone, Copy, Debug)]
enum Fault {
    KillLeader,
    RestartBroker,
    KillStore,
    RestartStore,
}

/// Each fault follows this percentage of the records.
const SCHEDULE: [(i64, Fault); 8] = [
    (15, Fault::KillLeader),
    (30, Fault::RestartBroker),
    (40, Fault::KillStore),
    (45, Fault::KillLeader),
    (50, Fault::RestartBroker),
    (55, Fault::RestartStore),
    (70, Fault::KillLeader),
    (90, Fault::RestartBroker),
];

struct Test {
    cluster: Cluster,
    server: MinioServer,
    bytes: u64,
}

pub fn run(kind: &BrokerKind, minio: &Minio, store: Store, bytes: u64) -> Outcome {
    let run = || {
        let dir = temporary_directory()?;
        let server = minio.start(dir.path())?;
        // This is also the age at which an upload counts as abandoned, so it grows with segments.
        let scan_ms = (bytes / 250_000).clamp(3000, 20_000);
        let layout = Layout::combined(REPLICAS.len())
            .with_store(store)
            .with_setting(TIERING_SETTINGS)
            .with_setting(&Minio::broker_settings(server.address))
            .with_setting("min.insync.replicas=2")
            .with_setting("rlmm.config.remote.log.metadata.topic.num.partitions=1")
            .with_setting("highwater.remote.keep.deleted.ms=500")
            .with_setting(&format!(
                "highwater.remote.orphan.scan.interval.ms={scan_ms}"
            ));
        let cluster = Cluster::start(kind, &layout)?;
        let mut test = Test {
            cluster,
            server,
            bytes,
        };
        test.run()
            .map_err(|it| format!("{it}; the logs are in {}", test.cluster.keep()))
    };
    let name = format!(
        "tiering, {store:?}: {} MB amid kills and an outage",
        bytes / 1_000_000
    );
    Outcome::of(name, run())
}

impl Test {
    fn run(&mut self) -> Result<(), Failure> {
        let local_bytes = LOCAL_RETENTION_BYTES_MAX.min(self.bytes / 25);
        let segment_bytes = SEGMENT_BYTES_MIN.max(local_bytes / 4);
        let topic = tiered_topic(TOPIC, &REPLICAS, segment_bytes, local_bytes);
        self.cluster.admin().create_topic(&topic)?;
        let mut writer = Writer::new(&mut self.cluster, TOPIC)?;
        let (reader, end) = (Client::new(&mut self.cluster, TOPIC)?, AtomicI64::new(0));
        std::thread::scope(|scope| {
            let reading = scope.spawn(|| read_repeatedly(reader, &end));
            let written = self.write_amid_faults(&mut writer, &end);
            end.store(STOP, Ordering::Relaxed);
            reading
                .join()
                .map_err(|_| "the reader panicked")?
                .and(written)
        })?;
        self.cluster.admin().wait_until_in_sync(TOPIC, TIMEOUT)?;
        // Retention deletes whole segments, and never the active one.
        let local_bytes_max = local_bytes + 2 * segment_bytes;
        let Writer {
            mut client,
            end_offset,
            ..
        } = writer;
        client.wait_until_remote(end_offset - record_count(local_bytes_max))?;
        self.wait_for_local_retention(local_bytes_max)?;
        let offsets = client.list_offset(EARLIEST)?..client.list_offset(LATEST)?;
        if offsets != (0..end_offset) {
            return Err(format!(
                "wrote {end_offset} records, but the offsets are {offsets:?}"
            ));
        }
        workload::read(&mut client, offsets)?;
        let objects = orphans::wait_until_none(&mut self.cluster, &self.server)?;
        println!("read {end_offset} records back; the catalogue names all {objects} objects");
        self.cluster.admin().delete_topic(TOPIC)?;
        orphans::wait_until_empty(|| list_bucket(&self.server))?;
        self.check_logs()
    }

    fn write_amid_faults(&mut self, writer: &mut Writer, end: &AtomicI64) -> Result<(), Failure> {
        let (total, mut killed) = (record_count(self.bytes), -1);
        for (percent, fault) in SCHEDULE {
            writer.write_until(total * percent / 100)?;
            end.store(writer.end_offset, Ordering::Relaxed);
            match fault {
                Fault::KillLeader => {
                    // The first kill must not precede the first upload. A later leader may keep
                    // its segments while the store is down.
                    if killed < 0 {
                        writer.client.wait_until_remote(1)?;
                    }
                    let admin = self.cluster.admin();
                    let has_quorum = |view: &PartitionView| view.isr.len() > 1;
                    killed = admin
                        .wait_for_partition(TOPIC, TIMEOUT, "a follower", has_quorum)?
                        .leader;
                    self.cluster.node(killed)?.kill();
                }
                Fault::RestartBroker => self.cluster.node(killed)?.start()?,
                Fault::KillStore => {
                    // A follower that has fallen behind the local log needs the store to catch up.
                    self.cluster.admin().wait_until_in_sync(TOPIC, TIMEOUT)?;
                    self.server.kill();
                }
                Fault::RestartStore => {
                    check_repeatedly(OUTAGE, || self.check_running())?;
                    self.server.restart()?;
                }
            }
            println!("{percent} %: {fault:?}");
        }
        writer.write_until(total)
    }

    fn wait_for_local_retention(&mut self, bytes_max: u64) -> Result<(), Failure> {
        until(TIMEOUT, "every replica applies local retention", || {
            for id in REPLICAS {
                let segments = self.cluster.node(id)?.segments(TOPIC, 0)?;
                let sizes = segments
                    .iter()
                    .filter_map(|path| Some(path.metadata().ok()?.len()));
                let bytes: u64 = sizes.sum();
                if bytes > bytes_max {
                    return Err(format!("broker {id} has {bytes} bytes"));
                }
            }
            Ok(Some(()))
        })
    }

    fn check_running(&mut self) -> Result<(), Failure> {
        REPLICAS
            .iter()
            .try_for_each(|&id| self.cluster.node(id)?.check_not_exited())
    }

    fn check_logs(&mut self) -> Result<(), Failure> {
        for id in REPLICAS {
            let log = self.cluster.node(id)?.log_text();
            let is_failure =
                |it: &&str| it.contains("panicked") || it.contains(Minio::SECRET_ACCESS_KEY);
            if let Some(line) = log.lines().find(is_failure) {
                return Err(format!("broker {id} logged: {line}"));
            }
        }
        self.check_running()
    }
}

/// Reads the offsets below `end` again and again. A fetch may fail, but must never return wrong
/// records or `OFFSET_OUT_OF_RANGE`.
fn read_repeatedly(mut client: Client, end: &AtomicI64) -> Result<(), Failure> {
    let mut offset = 0;
    loop {
        match end.load(Ordering::Relaxed) {
            STOP => return Ok(()),
            end if offset >= end => offset = 0,
            _ => {}
        }
        if let Ok(fetched) = client.try_fetch(offset)? {
            workload::verify(&fetched, offset)?;
            offset = fetched.next_offset;
        }
        std::thread::sleep(READ_INTERVAL);
    }
}
