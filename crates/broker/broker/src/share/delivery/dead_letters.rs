//! Writes undeliverable records to a group's dead-letter topic (KIP-1191).
//!
//! A record stays `Archiving` until its dead letter is committed, so a new leader writes it again
//! if necessary. Temporary failures are retried without limit. If the topic is unusable, the record
//! is archived without a dead letter, as in Kafka, because it would otherwise block its partition.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metadata::{Image, Topic};
use protocol::ErrorCode;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use records::{Batch, BatchBuilder, Compression, Record};
use replica_core::Isolation;
use replicas::partitions::{ReadFailure, ShareReadRequest};
use replicas::runtime::context::Context;
use settings::DeliveryConfig;
use share_core::{DeadLetter, DeadLetterCause};
use types::{LeaderEpoch, Offset, PartitionIndex, TopicName};

use super::partitions::Slot;
use crate::discovery::topic_creation;
use crate::share::calls::ProduceBatches;
use crate::share::client::is_temporary;
use crate::share::{PartitionKey, Shares};

pub(super) const LETTERS_PER_JOB_MAX: usize = 500;
/// The size at which a batch of dead letters ends. A larger letter has a batch of its own.
const BATCH_BYTES_MAX: usize = 256 * 1024;
const READ_BYTES_MAX: u64 = 1 << 20;
const DECOMPRESSED_BYTES_MAX: u64 = 256 << 20;
const RETRY_DELAY: Duration = Duration::from_secs(1);
const ENABLE_KEY: &str = "errors.deadletterqueue.group.enable";

/// The next dead letters of one share partition.
pub(super) struct DeadLetterJob {
    pub(super) group: Arc<str>,
    pub(super) key: PartitionKey,
    pub(super) serial: u64,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) letters: Vec<DeadLetter>,
    pub(super) config: Arc<DeliveryConfig>,
    pub(super) reduction: Reduction,
}

/// How a copied record is made to fit into the dead-letter topic. Each step includes the earlier
/// ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Reduction {
    None,
    Compressed,
    WithoutValue,
    WithoutKey,
}

enum Failure {
    Temporary,
    /// The reason and the remedy.
    Permanent(String),
}

impl DeadLetterJob {
    /// Runs the job on an offload thread, because it reads and decompresses records.
    pub(super) fn start(self, shares: &Arc<Shares>, cx: &mut Context<'_>) {
        let this = Arc::clone(shares);
        shares
            .replicas
            .offload(cx, move |_, cx| self.run(&this, cx));
    }

    fn run(mut self, shares: &Arc<Shares>, cx: &mut Context<'_>) {
        let image = shares.shared.image.load_full();
        let prepared = self.find_topic(shares, cx, &image).and_then(|topic| {
            let count = i32::try_from(topic.partition_count()).unwrap_or(1).max(1);
            let destination = (topic.id, PartitionIndex(self.key.1.0 % count));
            Ok((destination, self.build_batch(shares, cx, &image)?))
        });
        let (destination, batch) = match prepared {
            Ok(prepared) => prepared,
            Err(failure) => return self.finish(shares, cx, Err(failure)),
        };
        let group = Arc::clone(&self.group);
        let batches = [(destination, batch)].into();
        shares.send_all::<ProduceBatches>(cx, &group, batches, |shares, cx, results| {
            self.on_produced(shares, cx, results.into_values().find_map(Result::err));
        });
    }

    fn on_produced(self, shares: &Arc<Shares>, cx: &mut Context<'_>, error: Option<ErrorCode>) {
        let result = match error {
            None => Ok(()),
            Some(error) if is_temporary(error) => Err(Failure::Temporary),
            Some(ErrorCode::MessageTooLarge) => return self.retry_smaller(shares, cx),
            // One record without a key makes a compacted topic reject the whole batch.
            Some(ErrorCode::InvalidRecord) if self.letters.len() > 1 => {
                return self.retry_smaller(shares, cx);
            }
            Some(error) => Err(Failure::Permanent(format!(
                "its leader responds with {}; brokers need Write on the topic, and a compacted \
                 topic needs keys",
                error.name()
            ))),
        };
        self.finish(shares, cx, result);
    }

    /// Halves a rejected batch, or reduces its only letter.
    fn retry_smaller(mut self, shares: &Arc<Shares>, cx: &mut Context<'_>) {
        if self.letters.len() > 1 {
            self.letters.truncate(self.letters.len() / 2);
        } else if self.config.copies_dead_letters && self.reduction < Reduction::WithoutKey {
            self.reduction = match self.reduction {
                Reduction::None => Reduction::Compressed,
                Reduction::Compressed => Reduction::WithoutValue,
                Reduction::WithoutValue | Reduction::WithoutKey => Reduction::WithoutKey,
            };
        } else {
            let reason = "a dead letter is too large; raise max.message.bytes of the topic";
            return self.finish(shares, cx, Err(Failure::Permanent(reason.to_owned())));
        }
        self.start(shares, cx);
    }

    fn find_topic<'a>(
        &self,
        shares: &Shares,
        cx: &mut Context<'_>,
        image: &'a Image,
    ) -> Result<&'a Topic, Failure> {
        let unusable = |reason: &str| Err(Failure::Permanent(reason.to_owned()));
        let Some(name) = &self.config.dead_letter_topic else {
            return unusable("the group no longer has a dead-letter topic");
        };
        let config = shares.shared.live_config(image).share_group;
        if !name.starts_with(&config.dead_letter_prefix) || name.starts_with("__") {
            let prefix = &config.dead_letter_prefix;
            return unusable(&format!(
                "its name must start with {prefix:?} (errors.deadletterqueue.topic.name.prefix)"
            ));
        }
        let is_enabled = image.topic_config(name).and_then(|it| it.get(ENABLE_KEY));
        match (image.topic(name), TopicName::new(name)) {
            (Some(topic), _)
                if is_enabled.is_some_and(|it| it.trim().eq_ignore_ascii_case("true")) =>
            {
                Ok(topic)
            }
            (Some(_), _) => unusable(&format!("the topic needs {ENABLE_KEY}=true")),
            (None, Err(error)) => unusable(&error.to_string()),
            (None, Ok(_)) if !config.creates_dead_letter_topics => unusable(
                "the topic does not exist; create it, or set \
                 errors.deadletterqueue.auto.create.topics.enable=true",
            ),
            (None, Ok(_)) => {
                let failure = topic_creation::last_error(&shares.discovery, name);
                topic_creation::create_topics(&shares.discovery, cx, vec![new_topic(name)], None);
                match failure.filter(|it| !is_temporary(*it)) {
                    Some(error) => unusable(&format!("it cannot be created ({})", error.name())),
                    None => Err(Failure::Temporary),
                }
            }
        }
    }

    /// Builds a batch of the first letters, and removes the others from the job.
    fn build_batch(
        &mut self,
        shares: &Shares,
        cx: &mut Context<'_>,
        image: &Image,
    ) -> Result<Bytes, Failure> {
        let source = image.topics().by_id(self.key.0).ok_or(Failure::Temporary)?;
        let originals = match self.config.copies_dead_letters {
            true => self.read_originals(shares, cx)?,
            false => BTreeMap::new(),
        };
        let mut builder = BatchBuilder::new(Offset::ZERO);
        if self.reduction > Reduction::None {
            builder = builder.compression(Compression::Lz4);
        }
        let partition = self.key.1.0.to_string();
        let mut count = 0;
        for letter in &self.letters {
            let original = originals.get(&letter.offset);
            let key = original.and_then(|it| it.key.as_deref());
            let key = key.filter(|_| self.reduction < Reduction::WithoutKey);
            let value = original.and_then(|it| it.value.as_deref());
            let value = value.filter(|_| self.reduction < Reduction::WithoutValue);
            let size = key.map_or(0, <[u8]>::len) + value.map_or(0, <[u8]>::len);
            if count > 0 && builder.size_in_bytes() + size > BATCH_BYTES_MAX {
                break;
            }
            let (offset, deliveries) =
                (letter.offset.to_string(), letter.delivery_count.to_string());
            let message = match letter.cause {
                DeadLetterCause::Rejected => "Offset rejected by client.",
                DeadLetterCause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
            };
            let headers = [
                ("__dlq.errors.topic", source.name.as_str()),
                ("__dlq.errors.partition", &partition),
                ("__dlq.errors.offset", &offset),
                ("__dlq.errors.group", &self.group),
                ("__dlq.errors.delivery.count", &deliveries),
                ("__dlq.errors.message", message),
            ];
            builder.append(
                cx.now.wall,
                key,
                value,
                &headers.map(|(name, it)| (name.as_bytes(), Some(it.as_bytes()))),
            );
            count += 1;
        }
        self.letters.truncate(count);
        Ok(builder.build())
    }

    /// Reads the records of the first letters, and removes the others from the job. Records that
    /// were deleted or cannot be decoded are missing from the result.
    fn read_originals(
        &mut self,
        shares: &Shares,
        cx: &mut Context<'_>,
    ) -> Result<BTreeMap<Offset, Record>, Failure> {
        let hosted = shares
            .replicas
            .partitions
            .get(self.key.0, self.key.1)
            .ok_or(Failure::Temporary)?;
        let (first, last) = (
            self.letters[0].offset,
            self.letters[self.letters.len() - 1].offset,
        );
        let request = ShareReadRequest {
            leader_epoch: self.leader_epoch,
            offsets: first..last.next(),
            isolation: Isolation::ReadUncommitted,
            max_bytes: READ_BYTES_MAX,
            min_one_batch: true,
            watcher: None,
        };
        let read = shares.replicas.read_for_share_group(cx, &hosted, &request);
        let (bytes, mut end) = match read {
            Ok(read) if read.next_offset > first => (
                read.records.into_bytes().map_err(|_| Failure::Temporary)?,
                read.next_offset,
            ),
            Err(ReadFailure::OutOfRange { log_start, .. }) => (Bytes::new(), log_start),
            _ => return Err(Failure::Temporary),
        };
        let batches = Batch::split_stored(bytes)
            .flatten()
            .filter(|it| it.verify_crc().is_ok());
        let records = batches.filter_map(|it| it.records(DECOMPRESSED_BYTES_MAX).ok());
        let (mut originals, mut size) = (BTreeMap::new(), 0);
        for record in records.flat_map(|it| it.map_while(Result::ok)) {
            if self
                .letters
                .binary_search_by_key(&record.offset, |it| it.offset)
                .is_ok()
            {
                if size > BATCH_BYTES_MAX {
                    end = record.offset;
                    break;
                }
                size += record.value.as_ref().map_or(0, Bytes::len);
                originals.insert(record.offset, record);
            }
        }
        self.letters.retain(|it| it.offset < end);
        Ok(originals)
    }

    fn finish(self, shares: &Arc<Shares>, cx: &mut Context<'_>, result: Result<(), Failure>) {
        let count = self.letters.len() as u64;
        match result {
            Ok(()) => {
                shares.counters.dead_letters.add(count);
                if self.reduction >= Reduction::WithoutValue {
                    tracing::warn!(
                        group = ?self.group, topic = %self.key.0, partition = self.key.1.0,
                        offset = %self.letters[0].offset, reduction = ?self.reduction,
                        "a dead letter lacks the record's value, which is too large: raise \
                         max.message.bytes of the dead-letter topic"
                    );
                }
            }
            Err(Failure::Permanent(reason)) => {
                shares.counters.dropped_dead_letters.add(count);
                let name = self.config.dead_letter_topic.as_deref().unwrap_or_default();
                tracing::error!(
                    group = ?self.group, dead_letter_topic = ?name, topic = %self.key.0,
                    partition = self.key.1.0, first_offset = %self.letters[0].offset, count,
                    "archiving records without writing them to the dead-letter topic: {reason}"
                );
            }
            Err(Failure::Temporary) => {
                let at = cx.now.instant + RETRY_DELAY;
                return shares.run_at(cx, at, move |shares, cx| self.archive(shares, cx, &[]));
            }
        }
        self.archive(shares, cx, &self.letters);
    }

    /// Ends the job. The partition starts another one if letters remain.
    fn archive(&self, shares: &Arc<Shares>, cx: &mut Context<'_>, letters: &[DeadLetter]) {
        shares.with_group(cx, &self.group, |group, turn| {
            if group.check_leadership(self.key, turn).is_ok()
                && let Some(active) = group
                    .slot_mut(self.key, self.serial)
                    .and_then(Slot::active_mut)
            {
                active.is_writing_dead_letters = false;
                active.records.archive(letters);
                group.changed.insert(self.key);
            }
        });
    }
}

fn new_topic(name: &str) -> CreatableTopic {
    let configs = [
        (ENABLE_KEY, "true"),
        ("message.timestamp.type", "CreateTime"),
    ];
    let configs = configs.map(|(name, value)| CreatableTopicConfig {
        name: name.into(),
        value: Some(value.into()),
    });
    CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        configs: configs.into(),
        ..CreatableTopic::default()
    }
}
