//! Kafka with Aiven's plugin and Highwater take turns on one log directory, object store and
//! properties file. Each must read what the other has tiered.

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use records::BatchBuilder;
use types::{Offset, Timestamp};

use super::client::{Client, EARLIEST, LATEST};
use super::{TIERING_SETTINGS, TIMEOUT, list_files, orphans, tiered_topic};
use crate::Failure;
use crate::clients::producer::now_ms;
use crate::clients::transactor::{TransactionResult, Transactor};
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, until};
use crate::report::Outcome;
use crate::tools::{AIVEN_KAFKA_VERSION, aiven_plugin, kafka_4};

const SEGMENT_BYTES: u64 = 1 << 20;
/// About 20 records fill a segment.
const LINES_PER_RECORD: usize = 3000;

const PLAIN: &str = "kafka.plain";
const COMPRESSED: &str = "kafka_zstd";
const OURS: &str = "highwater-plain";

struct Test {
    cluster: Cluster,
    /// The values of each topic in order, and whether a `read_committed` consumer receives them.
    written: BTreeMap<&'static str, Vec<(Bytes, bool)>>,
}

pub fn run(highwater: &BrokerKind) -> Result<Vec<Outcome>, Failure> {
    let (java, plugin) = match (kafka_4(AIVEN_KAFKA_VERSION), aiven_plugin()) {
        (Ok(java), Ok(plugin)) => (java, plugin),
        (Err(missing), _) | (_, Err(missing)) => {
            return Ok(vec![Outcome::skipped("Aiven's plugin", missing)]);
        }
    };
    let kafka = BrokerKind::Kafka(java);
    let mut cluster = Cluster::prepare(&kafka, &Layout::combined(1))?;
    let root = cluster.dir().join("store");
    std::fs::create_dir(&root).map_err(|error| error.to_string())?;
    let settings = plugin_settings(&plugin, &root);
    cluster.node(0)?.append_setting(&settings)?;
    let written = BTreeMap::new();
    let mut test = Test { cluster, written };
    type Step<'a> = (&'a str, &'a dyn Fn(&mut Test) -> Result<(), Failure>);
    let steps: [Step<'_>; 6] = [
        ("Kafka tiers plain and zstd segments", &|test| {
            test.tier_with_kafka(&root)
        }),
        ("Highwater reads Kafka's segments", &|test| {
            test.restart_and_read(highwater)
        }),
        ("Highwater tiers more segments", &|test| {
            [PLAIN, COMPRESSED, OURS]
                .into_iter()
                .try_for_each(|topic| test.write(topic))
        }),
        ("Kafka reads Highwater's segments", &|test| {
            test.restart_and_read(&kafka)
        }),
        ("Kafka continues after Highwater's segments", &|test| {
            test.write(OURS)?;
            test.restart_and_read(highwater)
        }),
        ("Highwater deletes the segments of both", &|test| {
            let admin = test.cluster.admin();
            test.written
                .keys()
                .try_for_each(|topic| admin.delete_topic(topic))?;
            orphans::wait_until_empty(|| Ok(list_files(&root)?.into_keys().collect()))
        }),
    ];
    let mut outcomes = Vec::new();
    for (name, step) in steps {
        let result = step(&mut test);
        let result = result.map_err(|it| format!("{it}; the logs are in {}", test.cluster.keep()));
        let has_failed = result.is_err();
        outcomes.push(Outcome::of(format!("Aiven's plugin: {name}"), result));
        if has_failed {
            break;
        }
    }
    Ok(outcomes)
}

fn plugin_settings(jars: &Path, root: &Path) -> String {
    format!(
        "{TIERING_SETTINGS}\n\
         transaction.state.log.min.isr=1\n\
         highwater.remote.keep.deleted.ms=500\n\
         remote.log.metadata.manager.listener.name=PLAINTEXT\n\
         rlmm.config.remote.log.metadata.topic.num.partitions=5\n\
         rlmm.config.remote.log.metadata.topic.replication.factor=1\n\
         rlmm.config.remote.log.metadata.topic.min.isr=1\n\
         remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager\n\
         remote.log.storage.manager.class.path={}/*\n\
         rsm.config.chunk.size=200000\n\
         rsm.config.key.prefix=cluster/a-\n\
         rsm.config.storage.backend.class=\
         io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage\n\
         rsm.config.storage.root={}",
        jars.display(),
        root.display()
    )
}

impl Test {
    fn tier_with_kafka(&mut self, root: &Path) -> Result<(), Failure> {
        self.cluster.launch()?;
        self.write(PLAIN)?;
        let node = self.cluster.node(0)?;
        node.stop()?;
        node.append_setting("rsm.config.compression.enabled=true")?;
        self.cluster.launch()?;
        self.write(COMPRESSED)?;
        // Without this check, the test could pass although nothing was compressed.
        let objects = list_files(root)?;
        let bytes = |topic| {
            let objects = objects.iter().filter(|(key, _)| key.contains(topic));
            objects.map(|(_, size)| size).sum::<u64>()
        };
        match bytes(COMPRESSED) * 2 < bytes(PLAIN) {
            true => self.read(),
            false => Err(format!("the plugin did not compress: {objects:?}")),
        }
    }

    fn restart_and_read(&mut self, kind: &BrokerKind) -> Result<(), Failure> {
        self.cluster.node(0)?.stop()?;
        self.cluster.set_kind(kind);
        self.cluster.launch()?;
        self.read()
    }

    /// Writes transactions that span segments, and waits until they are only in the store.
    fn write(&mut self, topic: &'static str) -> Result<(), Failure> {
        if !self.written.contains_key(topic) {
            let definition = tiered_topic(topic, &[0], SEGMENT_BYTES, 1);
            self.cluster.admin().create_topic(&definition)?;
        }
        let written = self.written.entry(topic).or_default();
        let mut next_value = |is_visible| {
            let record = written.len();
            let lines = (0..LINES_PER_RECORD).map(|line| format!("{record:08} {line:07}\n"));
            let value: String = lines.collect();
            written.push((value.clone().into(), is_visible));
            value
        };
        let bootstrap = self.cluster.bootstrap();
        let mut long = Transactor::begin(&bootstrap, "long", 600_000)?;
        let mut short = Transactor::begin(&bootstrap, "short", 600_000)?;
        // The abort marker of the long transaction is two segments after its first record.
        for round in 0..12 {
            long.write(topic, &next_value(false))?;
            let is_committed = round % 3 != 0;
            for _ in 0..3 {
                short.write(topic, &next_value(is_committed))?;
            }
            short.end(match is_committed {
                true => TransactionResult::Commit,
                false => TransactionResult::Abort,
            })?;
        }
        long.end(TransactionResult::Abort)?;
        // The same producer now commits, and this record must not be mistaken for an aborted one.
        long.write(topic, &next_value(true))?;
        long.end(TransactionResult::Commit)?;
        let mut client = Client::new(&mut self.cluster, topic)?;
        let transactions_end = client.list_offset(LATEST)?;
        for _ in 0..50 {
            let mut batch = BatchBuilder::new(Offset(0));
            batch.append(
                Timestamp(now_ms()),
                None,
                Some(next_value(true).as_bytes()),
                &[],
            );
            client.produce(&batch.build())?;
        }
        client.wait_until_remote(transactions_end)
    }

    /// Reads every topic with both isolation levels, and looks offsets up by timestamp.
    fn read(&mut self) -> Result<(), Failure> {
        for (topic, written) in &self.written {
            let mut client = Client::new(&mut self.cluster, topic)?;
            // Kafka reports the local start until it has loaded the catalogue.
            until(TIMEOUT, "the log starts at 0", || {
                Ok((client.list_offset(EARLIEST)? == 0).then_some(()))
            })?;
            let mut records = Vec::new();
            for is_read_committed in [true, false] {
                client.is_read_committed = is_read_committed;
                records = client.read_all()?;
                let expected = written.iter().filter(|it| it.1 || !is_read_committed);
                let values = records.iter().map(|record| record.value.as_ref());
                if !values.eq(expected.clone().map(|it| Some(&it.0))) {
                    return Err(format!(
                        "{topic}, read_committed={is_read_committed}: the {} records differ from \
                         the {} expected ones",
                        records.len(),
                        expected.count()
                    ));
                }
            }
            // Transaction markers have timestamps too, so the result may be a marker's offset.
            for pair in records.windows(2).step_by(7) {
                let (before, target) = (&pair[0], &pair[1]);
                let found = client.list_offset(target.timestamp.0)?;
                let is_plausible = before.offset.0 < found && found <= target.offset.0;
                if before.timestamp < target.timestamp && !is_plausible {
                    let offset = target.offset;
                    return Err(format!("{topic}: the timestamp of {offset} led to {found}"));
                }
            }
        }
        Ok(())
    }
}
