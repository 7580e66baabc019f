//! The compaction step: writes the same updates to a new compacted topic on both clusters and
//! compares the records that survive cleaning.

use std::collections::BTreeSet;
use std::time::Duration;

use kafka_protocol::messages::ApiKey;
use records::{BatchBuilder, Compression};
use types::{Offset, Timestamp};

use super::clients::Clients;
use super::random::Random;
use super::response::{Exchange, RequestOutcome};
use super::tree::Value;
use crate::Failure;
use crate::clients::partition::{produce, read};
use crate::clients::wire::Connection;
use crate::harness::cluster::{Admin, NewTopic, until};

const UPDATE_BATCHES: usize = 60;
const KEYS: usize = 25;
/// The filler records together exceed a minimum-size segment, which makes all earlier records
/// eligible for cleaning.
const FILLER_COUNT: i64 = 3;
const FILLER_BYTES: usize = 600_000;
/// Timeout for the cleaner to compact the log.
const CLEAN_TIMEOUT: Duration = Duration::from_secs(120);

impl Clients {
    /// Produces the updates for `seed` and waits for the cleaner. Returns the error code of every
    /// batch and the surviving records.
    pub(super) fn compact(&mut self, seed: u64) -> Result<Vec<Exchange>, Failure> {
        let random = &mut Random::new(seed);
        let topic = format!("{}compacted", self.context.prefix);
        // The first broker has the only replica.
        let address = self.brokers.first().ok_or("no broker")?.to_string();
        let admin = Admin::from_addresses(self.brokers.iter().map(ToString::to_string).collect());
        let codec = random.choose(&["producer", "producer", "uncompressed", "gzip", "zstd"]);
        let new = NewTopic::with_assignment(&topic, &[&[0]])
            .with_config("cleanup.policy", "compact")
            .with_config("segment.bytes", "1048576")
            .with_config("min.cleanable.dirty.ratio", "0")
            .with_config("compression.type", codec);
        admin.create_topic(&new)?;
        let mut connection = Connection::open(&address)?;
        let mut codes = Vec::new();
        for number in 0..UPDATE_BATCHES {
            let batch = random_update_batch(
                random,
                self.context.now + i64::try_from(number).unwrap_or(0),
            );
            codes.push(produce(&mut connection, &topic, batch)?);
        }
        let end = read(&address, &topic, Offset(0), |_| {})?;
        for number in 0..FILLER_COUNT {
            let filler: Vec<u8> = (0..FILLER_BYTES / 8)
                .flat_map(|_| random.next().to_be_bytes())
                .collect();
            let mut batch = BatchBuilder::new(Offset(0));
            let key = format!("filler-{number}");
            let now = Timestamp(self.context.now);
            batch.append(now, Some(key.as_bytes()), Some(&filler), &[]);
            codes.push(produce(&mut connection, &topic, batch.build())?);
        }
        let remaining = until(
            CLEAN_TIMEOUT,
            "the log of a compacted topic is clean",
            || {
                let (mut keys, mut remaining, mut is_clean) = (BTreeSet::new(), Vec::new(), true);
                read(&address, &topic, Offset(0), |record| {
                    if record.offset < end {
                        is_clean &= keys.insert(record.key.clone());
                        remaining.push(Value::from_debug(&record));
                    }
                })?;
                Ok(is_clean.then_some(remaining))
            },
        )?;
        admin.delete_topic(&topic)?;
        let codes = codes.into_iter().map(Value::leaf).collect();
        let result = Value::fields([
            ("error_codes", Value::List(codes)),
            ("records", Value::List(remaining)),
        ]);
        Ok(vec![Exchange {
            request: format!("compacted-{:?} v9", ApiKey::Produce),
            outcome: RequestOutcome::Message(result),
        }])
    }
}

/// Returns a random batch of updates, including some tombstones and a few null keys.
fn random_update_batch(random: &mut Random, now: i64) -> bytes::Bytes {
    let codec = random.choose(&Compression::ALL);
    let mut batch = BatchBuilder::new(Offset(0)).compression(codec);
    for _ in 0..=random.below(5) {
        let key = format!("key-{}", random.below(KEYS));
        let value = "v".repeat(random.below(300));
        let key = (!random.chance_percent(1)).then_some(key.as_bytes());
        let value = (!random.chance_percent(15)).then_some(value.as_bytes());
        batch.append(Timestamp(now), key, value, &[(b"header", None)]);
    }
    batch.build()
}
