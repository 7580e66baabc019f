//! The transaction coordinator's settings and the record format of `__transaction_state`.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader, Text};
use metadata::internal_topics::TRANSACTION_STATE;
use metadata::{Delta, Image, PartitionRegistration};
use protocol::Message;
use protocol::records::transaction::transaction_log::{
    PartitionsSchema, TransactionLogKey, TransactionLogValue,
};
use protocol::records::{CoordinatorKey, encode_key, encode_value, read_value};
use records::Compression;
use replicas::runtime::shared::Shared;
use settings::BrokerConfig;
use transaction_core::{
    LossEpochs, Producer, ProducerIds, RecoveredCommits, State, Transaction, TransactionRecord,
    TransactionSettings, TransactionVersion, Transactions,
};
use types::{
    EpochSet, LeaderEpoch, PartitionIndex, ProducerEpoch, ProducerId, Timestamp, TopicName,
    TopicPartition,
};

use super::stored_markers::{decode_late, decode_written, encode_late, encode_written};
use crate::coordinator::{StorageConfig, StoredShard};

/// Maximum time that a response waits for its record to be committed.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) fn new(config: &BrokerConfig, ids: Box<dyn ProducerIds>) -> Transactions {
    let transactions = &config.transactions;
    let settings = TransactionSettings {
        timeout_ms_max: transactions.timeout_ms_max,
        timeout_check_interval: transactions.timeout_check_interval,
        expiration: transactions.id_expiration,
        expiration_check_interval: transactions.id_expiration_check_interval,
    };
    Transactions::new(settings, ids)
}

/// The settings that depend on the cluster metadata.
pub(crate) struct ClusterSettings {
    version: TransactionVersion,
    expiration: Duration,
}

impl StoredShard for Transactions {
    const TOPIC: &'static str = TRANSACTION_STATE;
    const CONTENT_DESCRIPTION: &'static str = "transactions";

    type Metadata = ClusterSettings;

    fn storage_config(config: &BrokerConfig) -> StorageConfig {
        StorageConfig {
            compression: Compression::None,
            read_bytes_max: config.transactions.load_buffer_bytes as usize,
            commit_timeout: COMMIT_TIMEOUT,
        }
    }

    fn encode(record: &TransactionRecord) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let key = encode_key(&TransactionLogKey {
            transactional_id: Text::from(record.id.as_str()),
        })?;
        let has_tags = record.version >= TransactionVersion::TAGGED_FIELDS;
        let value = record.value.as_ref();
        let value = value.map(|value| encode_log_value(value, record, has_tags));
        Ok((key, value.transpose()?))
    }

    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<TransactionRecord>, DecodeError> {
        let mut reader = Reader::trusting(key);
        if reader.i16("key")? != TransactionLogKey::TYPE {
            return Ok(None);
        }
        let key = TransactionLogKey::decode(&mut reader, 0)?;
        let value = value.map(decode_log_value).transpose()?;
        let (markers, late_markers) = decode_written(value.iter().flat_map(|it| &it.markers));
        let value = match value.map(decode_transaction) {
            Some(None) => return Ok(None),
            value => value.flatten(),
        };
        Ok(Some(TransactionRecord {
            id: (&*key.transactional_id).into(),
            markers,
            late_markers,
            value: value.map(Arc::new),
            version: TransactionVersion::INITIAL,
        }))
    }

    fn initial_metadata(shared: &Shared) -> ClusterSettings {
        ClusterSettings {
            version: TransactionVersion(0),
            expiration: shared.config.transactions.id_expiration,
        }
    }

    fn next_metadata(
        previous: &ClusterSettings,
        shared: &Shared,
        image: &Arc<Image>,
        delta: &Delta,
    ) -> ClusterSettings {
        ClusterSettings {
            version: TransactionVersion(image.transaction_version().unwrap_or_default()),
            expiration: match delta.changes_broker_settings() {
                true => shared.live_config(image).transactions.id_expiration,
                false => previous.expiration,
            },
        }
    }

    fn set_metadata(&mut self, _: &ClusterSettings, current: &Arc<ClusterSettings>) {
        self.set_version(current.version);
        self.set_expiration(current.expiration);
    }

    fn set_partition(&mut self, partition: &PartitionRegistration) {
        self.set_loss_epochs(LossEpochs {
            branch: partition.branch_epoch(),
            rewind: partition.last_rewind.epoch,
        });
    }

    fn on_decoded(&self, record: &mut TransactionRecord, epoch: LeaderEpoch) {
        self.infer_reconciled_epoch(record, epoch);
    }

    fn on_lost_records(&mut self) {
        self.replay_lost_records();
    }

    fn has_work(&self) -> bool {
        self.has_markers() || self.has_lookup()
    }
}

/// Version 0 has no tagged fields, so Highwater's follow it as a second value, which Kafka ignores.
fn encode_log_value(
    transaction: &Transaction,
    record: &TransactionRecord,
    has_tags: bool,
) -> Result<Bytes, EncodeError> {
    let recovered = transaction.recovered_commits.as_deref();
    let with_own_fields = |base| TransactionLogValue {
        markers: encode_written(record),
        branch_epoch: transaction.branch_epoch.0,
        reconciled_epoch: transaction.reconciled_epoch.0,
        recovered_producer_id: recovered.map_or(ProducerId::NONE, |it| it.producer_id).0,
        recovered_epochs: recovered.map_or_else(Vec::new, |it| it.epochs.bounds().to_vec()),
        late_markers: encode_late(&transaction.late_markers),
        ..base
    };
    let value = to_log_value(transaction, has_tags);
    if has_tags {
        return encode_value(&with_own_fields(value), 1);
    }
    let first = encode_value(&value, 0)?;
    let mut second = with_own_fields(TransactionLogValue::default());
    if second == TransactionLogValue::default() {
        return Ok(first);
    }
    second.previous_producer_id = transaction.previous_producer_id.0;
    Ok([first, encode_value(&second, 1)?].concat().into())
}

fn decode_log_value(bytes: Bytes) -> Result<TransactionLogValue, DecodeError> {
    let mut reader = Reader::trusting(bytes);
    let mut next = || read_value::<TransactionLogValue>(&mut reader);
    let mut value = next()?;
    if let Ok(second) = next() {
        value.markers = second.markers;
        value.branch_epoch = second.branch_epoch;
        value.reconciled_epoch = second.reconciled_epoch;
        value.recovered_producer_id = second.recovered_producer_id;
        value.recovered_epochs = second.recovered_epochs;
        value.late_markers = second.late_markers;
        value.previous_producer_id = second.previous_producer_id;
    }
    Ok(value)
}

fn to_log_value(transaction: &Transaction, has_tags: bool) -> TransactionLogValue {
    let mut topics: Vec<PartitionsSchema> = Vec::new();
    for partition in &transaction.partitions {
        match topics.last_mut() {
            Some(topic) if *topic.topic == *partition.topic.as_str() => {
                topic.partition_ids.push(partition.partition.0);
            }
            _ => topics.push(PartitionsSchema {
                topic: Text::from(partition.topic.as_str()),
                partition_ids: vec![partition.partition.0],
            }),
        }
    }
    let value = TransactionLogValue {
        producer_id: transaction.producer.id.0,
        producer_epoch: transaction.producer.epoch.0,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: transaction.state.code(),
        transaction_partitions: (transaction.state != State::Empty).then_some(topics),
        transaction_last_update_timestamp_ms: transaction.updated_at.0,
        transaction_start_timestamp_ms: transaction.started_at.0,
        ..TransactionLogValue::default()
    };
    if !has_tags {
        return value;
    }
    TransactionLogValue {
        previous_producer_id: transaction.previous_producer_id.0,
        next_producer_id: transaction.next_producer_id.0,
        client_transaction_version: transaction.client_version.0,
        ..value
    }
}

/// Converts a stored value. Returns `None` if its state code is unknown.
fn decode_transaction(value: TransactionLogValue) -> Option<Transaction> {
    let topics = value.transaction_partitions.into_iter().flatten();
    let partitions = topics.flat_map(|topic| {
        let name = TopicName::trusted(&topic.topic);
        let partitions = topic.partition_ids.into_iter();
        partitions.map(move |index| TopicPartition {
            topic: name.clone(),
            partition: PartitionIndex(index),
        })
    });
    Some(Transaction {
        producer: Producer {
            id: ProducerId(value.producer_id),
            epoch: ProducerEpoch(value.producer_epoch),
        },
        last_epoch: ProducerEpoch::NONE,
        previous_producer_id: ProducerId(value.previous_producer_id),
        next_producer_id: ProducerId(value.next_producer_id),
        branch_epoch: LeaderEpoch(value.branch_epoch),
        reconciled_epoch: LeaderEpoch(value.reconciled_epoch),
        recovered_commits: RecoveredCommits::shared(
            ProducerId(value.recovered_producer_id),
            EpochSet::from_bounds(&value.recovered_epochs),
        ),
        late_markers: decode_late(&value.late_markers),
        timeout_ms: value.transaction_timeout_ms,
        state: State::from_code(value.transaction_status)?,
        partitions: partitions.collect(),
        started_at: Timestamp(value.transaction_start_timestamp_ms),
        updated_at: Timestamp(value.transaction_last_update_timestamp_ms),
        client_version: TransactionVersion(value.client_transaction_version),
    })
}

#[cfg(test)]
mod tests {
    use transaction_core::{Decision, LogPosition, WrittenLateMarker, WrittenMarker};

    use super::*;

    fn ongoing_transaction() -> Transaction {
        let partition = |topic, index| TopicPartition {
            topic: TopicName::trusted(topic),
            partition: PartitionIndex(index),
        };
        let decision = Decision {
            producer: Producer {
                id: ProducerId(7),
                epoch: ProducerEpoch(2),
            },
            is_commit: true,
            version: TransactionVersion::EPOCH_BUMP,
        };
        Transaction {
            producer: Producer {
                id: ProducerId(7),
                epoch: ProducerEpoch(3),
            },
            branch_epoch: LeaderEpoch(7),
            reconciled_epoch: LeaderEpoch(9),
            recovered_commits: RecoveredCommits::shared(
                ProducerId(6),
                EpochSet::from_bounds(&[1, 4]),
            ),
            late_markers: [
                (partition("c", 0), None),
                (partition("c", 1), Some(decision)),
                (partition("c", 2), Some(decision)),
            ]
            .into(),
            last_epoch: ProducerEpoch::NONE,
            previous_producer_id: ProducerId(7),
            next_producer_id: ProducerId::NONE,
            timeout_ms: 60_000,
            state: State::Ongoing,
            partitions: [partition("a", 0), partition("a", 2), partition("b", 1)].into(),
            started_at: Timestamp(100),
            updated_at: Timestamp(200),
            client_version: TransactionVersion::EPOCH_BUMP,
        }
    }

    #[test]
    fn transaction_records_round_trip() {
        let position = LogPosition {
            leader_epoch: LeaderEpoch(3),
            offset: types::Offset(8),
        };
        let marker = WrittenMarker {
            partition: (types::TopicId::from_u128(5), PartitionIndex(1)),
            position,
            first: position,
        };
        let late = WrittenLateMarker {
            producer_id: ProducerId(0),
            is_commit: true,
            marker,
        };
        for value in [Some(ongoing_transaction()), None] {
            let record = TransactionRecord {
                id: "t".into(),
                markers: Vec::from_iter(value.as_ref().map(|_| marker)),
                late_markers: Vec::from_iter(value.as_ref().map(|_| late)),
                value: value.map(Arc::new),
                version: TransactionVersion::EPOCH_BUMP,
            };
            let (key, value) = Transactions::encode(&record).expect("encodes");
            let read = Transactions::decode(key, value).expect("decodes");
            let read = read.expect("known");
            let version = record.version;
            assert_eq!(TransactionRecord { version, ..read }, record);
        }
    }

    #[test]
    fn transaction_version_0_writes_record_without_tagged_fields() {
        let record = TransactionRecord {
            id: "t".into(),
            markers: Vec::new(),
            late_markers: Vec::new(),
            value: Some(Arc::new(ongoing_transaction())),
            version: TransactionVersion::INITIAL,
        };
        let (_, value) = Transactions::encode(&record).expect("encodes");
        let value = value.expect("a value");
        assert_eq!(&value[..2], [0, 0]);
        let value = decode_log_value(value).expect("decodes");
        assert_eq!(value.client_transaction_version, 0);
        assert_eq!((value.branch_epoch, value.reconciled_epoch), (7, 9));
        assert_eq!(
            (value.recovered_producer_id, value.recovered_epochs),
            (6, vec![1, 4])
        );
    }

    #[test]
    fn unknown_record_types_and_states_are_skipped() {
        let record = |status| {
            let value = TransactionLogValue {
                transaction_status: status,
                ..TransactionLogValue::default()
            };
            encode_value(&value, 1).expect("encodes")
        };
        let known = Bytes::from_static(&[0, 0, 0, 1, b't']);
        let unknown = Bytes::from_static(&[0, 9, 0, 1, b't']);
        for (key, status, is_known) in
            [(&known, 4, true), (&known, 99, false), (&unknown, 4, false)]
        {
            let read = Transactions::decode(key.clone(), Some(record(status)));
            assert_eq!(read.expect("decodes").is_some(), is_known);
        }
    }
}
