//! The tagged fields of a `__transaction_state` record that describe markers.

use codec::Text;
use protocol::records::transaction::transaction_log::{StoredLateMarkers, StoredMarker};
use transaction_core::{
    Decision, LateMarkers, LogPosition, Producer, TransactionRecord, TransactionVersion,
    WrittenLateMarker, WrittenMarker,
};
use types::{
    LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, TopicName, TopicPartition,
};

/// Returns the positions of a record's own markers, and then those of the late ones.
pub(super) fn encode_written(record: &TransactionRecord) -> Vec<StoredMarker> {
    let late = record.late_markers.iter().map(|it| StoredMarker {
        late_producer_id: it.producer_id.0,
        late_committed: it.is_commit,
        ..encode_marker(&it.marker)
    });
    let own = record.markers.iter().map(encode_marker);
    own.chain(late).collect()
}

pub(super) fn decode_written<'a>(
    stored: impl Iterator<Item = &'a StoredMarker>,
) -> (Vec<WrittenMarker>, Vec<WrittenLateMarker>) {
    let (mut own, mut late) = (Vec::new(), Vec::new());
    for it in stored {
        let marker = decode_marker(it);
        match ProducerId(it.late_producer_id) {
            ProducerId::NONE => own.push(marker),
            producer_id => late.push(WrittenLateMarker {
                producer_id,
                is_commit: it.late_committed,
                marker,
            }),
        }
    }
    (own, late)
}

fn encode_marker(marker: &WrittenMarker) -> StoredMarker {
    StoredMarker {
        topic_id: marker.partition.0,
        partition_index: marker.partition.1.0,
        leader_epoch: marker.position.leader_epoch.0,
        offset: marker.position.offset.0,
        first_offset: marker.first.offset.0,
        first_epoch: marker.first.leader_epoch.0,
        ..StoredMarker::default()
    }
}

fn decode_marker(marker: &StoredMarker) -> WrittenMarker {
    WrittenMarker {
        partition: (marker.topic_id, PartitionIndex(marker.partition_index)),
        position: LogPosition {
            leader_epoch: LeaderEpoch(marker.leader_epoch),
            offset: Offset(marker.offset),
        },
        first: LogPosition {
            leader_epoch: LeaderEpoch(marker.first_epoch),
            offset: Offset(marker.first_offset),
        },
    }
}

/// Returns an entry for each run of partitions with the same topic and decision.
pub(super) fn encode_late(markers: &LateMarkers) -> Vec<StoredLateMarkers> {
    let markers = Vec::from_iter(markers);
    let runs = markers.chunk_by(|a, b| (&a.0.topic, a.1) == (&b.0.topic, b.1));
    let encoded = runs.map(|run| {
        let (first, decision) = run[0];
        let producer = decision.map_or(Producer::NONE, |it| it.producer);
        StoredLateMarkers {
            topic: Text::from(first.topic.as_str()),
            partitions: run.iter().map(|(it, _)| it.partition.0).collect(),
            producer_id: producer.id.0,
            producer_epoch: producer.epoch.0,
            committed: decision.is_some_and(|it| it.is_commit),
            transaction_version: decision.map_or(0, |it| it.version.0),
        }
    });
    encoded.collect()
}

pub(super) fn decode_late(stored: &[StoredLateMarkers]) -> LateMarkers {
    let mut markers = LateMarkers::new();
    for run in stored {
        let decision = Decision {
            producer: Producer {
                id: ProducerId(run.producer_id),
                epoch: ProducerEpoch(run.producer_epoch),
            },
            is_commit: run.committed,
            version: TransactionVersion(run.transaction_version),
        };
        let decision = Some(decision).filter(|it| it.producer != Producer::NONE);
        let topic = TopicName::trusted(&run.topic);
        markers.extend(run.partitions.iter().map(|index| {
            let (topic, partition) = (topic.clone(), PartitionIndex(*index));
            (TopicPartition { topic, partition }, decision)
        }));
    }
    markers
}
