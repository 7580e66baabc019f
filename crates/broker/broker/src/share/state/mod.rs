//! The share coordinator: the record format of `__share_group_state`, and the deletion of its
//! obsolete records. The state machine is in `share-core`.

pub(crate) mod handlers;

use std::sync::Arc;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader};
use metadata::internal_topics::SHARE_GROUP_STATE;
use metadata::{Delta, Image};
use protocol::records::share::{share_snapshot, share_update};
use protocol::records::{CoordinatorKey, decode_value, encode_key, encode_value};
use records::Compression;
use replica_core::ReplicaEffects;
use replicas::Replicas;
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use settings::BrokerConfig;
use share_core::{
    ClusterTopics, ShareKey, ShareStates, Snapshot, StateRecord, StateUpdate, StoreSettings,
};
use types::{LeaderEpoch, LogBranches, Offset, PartitionIndex, Timestamp, TopicId};

use crate::coordinator::{CoordinatorRuntime, StorageConfig, StoredShard};
use crate::records::delete_records::delete_below;

/// The share coordinators of all `__share_group_state` partitions that this broker leads.
pub(crate) type ShareCoordinator = CoordinatorRuntime<ShareStates>;

/// Converts state batches to the `StateBatch` type of a generated module. Each message has its own.
macro_rules! to_wire_batches {
    ($module:ident, $batches:expr) => {
        ($batches.iter())
            .map(|it| $module::StateBatch {
                first_offset: it.first.0,
                last_offset: it.last.0,
                delivery_state: it.state.code(),
                delivery_count: it.delivery_count,
            })
            .collect()
    };
}

macro_rules! from_wire_batches {
    ($batches:expr) => {
        ($batches.iter())
            .map(|it| share_core::StateBatch {
                first: types::Offset(it.first_offset),
                last: types::Offset(it.last_offset),
                state: share_core::DeliveryState::from_code(it.delivery_state),
                delivery_count: it.delivery_count,
            })
            .collect()
    };
}

pub(super) use {from_wire_batches, to_wire_batches};

pub(crate) fn new(config: &BrokerConfig) -> ShareStates {
    ShareStates::new(StoreSettings {
        updates_per_snapshot: config.share_group.updates_per_snapshot,
        prune_interval: config.share_group.prune_interval,
    })
}

pub(crate) struct KnownTopics(Arc<Image>);

impl ClusterTopics for KnownTopics {
    fn partition_count(&self, topic: TopicId) -> usize {
        self.0
            .topics()
            .by_id(topic)
            .map_or(0, |it| it.partition_count())
    }

    fn branches(&self, key: &ShareKey) -> LogBranches {
        let partition = self.0.partition(key.topic, key.partition);
        partition.map(|it| it.branches.clone()).unwrap_or_default()
    }

    fn may_lack_topics(&self) -> bool {
        self.0.has_unaccepted_rollback()
    }
}

fn share_key(group: &str, topic: TopicId, partition: i32) -> ShareKey {
    ShareKey {
        group: group.into(),
        topic,
        partition: PartitionIndex(partition),
    }
}

fn snapshot_value(state: &Snapshot) -> share_snapshot::ShareSnapshotValue {
    share_snapshot::ShareSnapshotValue {
        snapshot_epoch: state.snapshot_epoch,
        state_epoch: state.state_epoch,
        leader_epoch: state.leader_epoch.0,
        writer_epoch: state.writer_epoch.0,
        log_epochs: Vec::from_iter(state.log_epochs.iter().map(|(epoch, start)| {
            share_snapshot::LogEpoch {
                epoch: epoch.0,
                start_offset: start.0,
            }
        })),
        start_offset: state.start_offset.0,
        delivery_complete_count: state.complete_count,
        create_timestamp: state.created_at.0,
        write_timestamp: state.written_at.0,
        state_batches: to_wire_batches!(share_snapshot, state.batches),
    }
}

fn snapshot(value: share_snapshot::ShareSnapshotValue) -> Snapshot {
    Snapshot {
        snapshot_epoch: value.snapshot_epoch,
        state_epoch: value.state_epoch,
        leader_epoch: LeaderEpoch(value.leader_epoch),
        writer_epoch: LeaderEpoch(value.writer_epoch),
        log_epochs: (value.log_epochs.iter())
            .map(|it| (LeaderEpoch(it.epoch), Offset(it.start_offset)))
            .collect(),
        start_offset: Offset(value.start_offset),
        complete_count: value.delivery_complete_count,
        created_at: Timestamp(value.create_timestamp),
        written_at: Timestamp(value.write_timestamp),
        batches: from_wire_batches!(value.state_batches),
    }
}

impl StoredShard for ShareStates {
    const TOPIC: &'static str = SHARE_GROUP_STATE;
    const CONTENT_DESCRIPTION: &'static str = "share partitions";

    type Metadata = KnownTopics;

    fn storage_config(config: &BrokerConfig) -> StorageConfig {
        let config = &config.share_group;
        StorageConfig {
            compression: Compression::from_id(config.compression_codec)
                .unwrap_or(Compression::None),
            read_bytes_max: config.load_buffer_bytes,
            commit_timeout: config.write_timeout,
        }
    }

    fn encode(record: &StateRecord) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let (StateRecord::Snapshot(key, _) | StateRecord::Update { key, .. }) = record;
        let (group_id, topic_id, partition) = ((*key.group).into(), key.topic, key.partition.0);
        match record {
            StateRecord::Snapshot(_, state) => {
                let key = share_snapshot::ShareSnapshotKey {
                    group_id,
                    topic_id,
                    partition,
                };
                let value = state
                    .as_ref()
                    .map(|it| encode_value(&snapshot_value(it), 0));
                Ok((encode_key(&key)?, value.transpose()?))
            }
            StateRecord::Update {
                snapshot_epoch,
                leader_epoch,
                writer_epoch,
                update,
                ..
            } => {
                let key = share_update::ShareUpdateKey {
                    group_id,
                    topic_id,
                    partition,
                };
                let value = share_update::ShareUpdateValue {
                    snapshot_epoch: *snapshot_epoch,
                    leader_epoch: leader_epoch.0,
                    writer_epoch: writer_epoch.0,
                    start_offset: update.start_offset.0,
                    delivery_complete_count: update.complete_count,
                    state_batches: to_wire_batches!(share_update, update.batches),
                };
                Ok((encode_key(&key)?, Some(encode_value(&value, 0)?)))
            }
        }
    }

    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<StateRecord>, DecodeError> {
        let reader = &mut Reader::trusting(key);
        Ok(match (reader.i16("key")?, value) {
            (share_snapshot::ShareSnapshotKey::TYPE, value) => {
                let key =
                    <share_snapshot::ShareSnapshotKey as protocol::Message>::decode(reader, 0)?;
                let state = value.map(decode_value).transpose()?.map(snapshot);
                Some(StateRecord::Snapshot(
                    share_key(&key.group_id, key.topic_id, key.partition),
                    state,
                ))
            }
            (share_update::ShareUpdateKey::TYPE, Some(value)) => {
                let key = <share_update::ShareUpdateKey as protocol::Message>::decode(reader, 0)?;
                let value: share_update::ShareUpdateValue = decode_value(value)?;
                Some(StateRecord::Update {
                    key: share_key(&key.group_id, key.topic_id, key.partition),
                    snapshot_epoch: value.snapshot_epoch,
                    leader_epoch: LeaderEpoch(value.leader_epoch),
                    writer_epoch: LeaderEpoch(value.writer_epoch),
                    update: StateUpdate {
                        start_offset: Offset(value.start_offset),
                        complete_count: value.delivery_complete_count,
                        batches: from_wire_batches!(value.state_batches),
                    },
                })
            }
            _ => None,
        })
    }

    fn initial_metadata(_: &Shared) -> KnownTopics {
        KnownTopics(Arc::new(Image::empty()))
    }

    fn next_metadata(_: &KnownTopics, _: &Shared, image: &Arc<Image>, _: &Delta) -> KnownTopics {
        KnownTopics(Arc::clone(image))
    }

    fn set_metadata(&mut self, _: &KnownTopics, current: &Arc<KnownTopics>) {
        self.set_topics(current.clone());
    }

    fn has_work(&self) -> bool {
        Self::has_work(self)
    }
}

/// Writes the snapshots that are due, and deletes the records that committed ones have replaced.
pub(crate) fn prune(
    shared: &Shared,
    replicas: &Replicas,
    coordinator: &ShareCoordinator,
    cx: &mut Context<'_>,
) {
    let mut work = Vec::new();
    coordinator.for_each_with_work(cx, |leadership, states| {
        work.push((
            leadership,
            states.take_prune_request(),
            states.take_obsolete_end(),
        ));
    });
    for (leadership, is_due, obsolete_end) in work {
        let topic = shared.image.load().topics().id_of(SHARE_GROUP_STATE);
        let Some(partition) =
            topic.and_then(|it| replicas.partitions.get(it, leadership.partition))
        else {
            continue;
        };
        if is_due {
            let log_end = partition.lock().replica.offsets().log_end;
            coordinator.write_in_epoch(cx, leadership, |states, step| {
                states.write_snapshots(log_end, step)
            });
        }
        let Some(end) = obsolete_end else { continue };
        replicas.offload(cx, move |_, cx| {
            let deleted = partition.change(cx.now, &mut cx.effects, |hosted| {
                let is_leading = hosted.replica.leader_epoch() == leadership.epoch;
                let deleted = is_leading.then(|| delete_below(hosted, cx.now, end.0));
                (deleted, ReplicaEffects::default())
            });
            if let Some(Err(failure)) = deleted {
                let partition = &partition.name;
                tracing::debug!(%partition, ?failure, "cannot delete obsolete share group state");
            }
        });
    }
}
