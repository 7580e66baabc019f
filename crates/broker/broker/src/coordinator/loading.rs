//! Rebuilds a coordinator's state by replaying its partition.
//!
//! Only committed records are read. Right after an election, the high watermark may still be below
//! the log end offset. Loading continues until it reaches the log end offset from the start of the
//! leadership, so the coordinator never serves stale state.

use std::sync::Arc;
use std::time::Duration;

use records::{Batch, ControlRecordType, Record};
use replica_core::Isolation;
use replicas::partitions::{ConsumerOptions, HostedPartition, ReadFailure, ReadRequest, Reader};
use replicas::runtime::context::Context;
use replicas::runtime::shared::{ImageView, Shared};
use types::{LeaderEpoch, Offset};

use super::StoredShard;
use crate::api::error_map;

/// Delay between loading steps, which is also how often a lagging high watermark is polled.
pub(super) const LOAD_STEP_INTERVAL: Duration = Duration::from_millis(10);
/// Maximum decompressed size of a batch.
const DECOMPRESSED_BYTES_MAX: u64 = 256 << 20;

pub(super) enum LoadProgress {
    Incomplete,
    Loaded,
}

/// Replays a partition into a shard.
pub(super) struct ShardLoader<S> {
    shard: S,
    /// Next offset to read, or `None` before the first step.
    next_offset: Option<Offset>,
    /// Log end offset at the start of the leadership.
    end_offset: Offset,
}

impl<S: StoredShard> ShardLoader<S> {
    pub(super) fn new(shard: S) -> Self {
        Self {
            shard,
            next_offset: None,
            end_offset: Offset::ZERO,
        }
    }

    pub(super) fn into_shard(self) -> S {
        self.shard
    }

    pub(super) fn load_next_chunk(
        &mut self,
        cx: &mut Context<'_>,
        shared: &Shared,
        partition: &Arc<HostedPartition>,
    ) -> Result<LoadProgress, String> {
        if self.next_offset.is_none() {
            let state = partition.lock();
            // An elected replica declines the leadership while its log may lack records.
            if state.replica.leader().is_none() {
                return Ok(LoadProgress::Incomplete);
            }
            let offsets = state.replica.offsets();
            self.next_offset = Some(offsets.log_start);
            self.end_offset = offsets.log_end;
        }
        let offset = self.next_offset.unwrap_or_default();
        if offset >= self.end_offset {
            return Ok(LoadProgress::Loaded);
        }
        let request = ReadRequest {
            reader: Reader::Consumer(ConsumerOptions {
                isolation: Isolation::ReadUncommitted,
                from_follower: false,
                is_repair: false,
            }),
            offset,
            // Limit each step so that the thread can do other work in between.
            max_bytes: S::storage_config(&shared.config).read_bytes_max,
            min_one_batch: true,
            current_leader_epoch: LeaderEpoch::NONE,
            last_fetched_epoch: LeaderEpoch::NONE,
            last_batch_crc: None,
        };
        let image = shared.image.load();
        let view = ImageView(&image);
        let read = match partition.read(cx.now, &request, None, None, &view, &mut cx.effects) {
            Ok(read) => read,
            Err(ReadFailure::OutOfRange { log_start, .. }) if offset < log_start => {
                self.next_offset = Some(log_start);
                return Ok(self.progress());
            }
            Err(ReadFailure::Log(error)) => return Err(error.to_string()),
            Err(failure) => return Err(error_map::read_error(&failure).name().to_owned()),
        };
        let bytes = read
            .records
            .into_bytes()
            .map_err(|error| error.to_string())?;
        for batch in Batch::split_stored(bytes) {
            self.replay_batch(&batch.map_err(|error| error.to_string())?)?;
        }
        Ok(self.progress())
    }

    fn progress(&self) -> LoadProgress {
        if self.next_offset >= Some(self.end_offset) {
            LoadProgress::Loaded
        } else {
            LoadProgress::Incomplete
        }
    }

    fn replay_batch(&mut self, batch: &Batch) -> Result<(), String> {
        let header = *batch.header();
        batch.verify_crc().map_err(|error| error.to_string())?;
        if header.lost_offsets().is_some() {
            self.shard.on_lost_records();
        }
        for record in batch
            .records(DECOMPRESSED_BYTES_MAX)
            .map_err(|error| error.to_string())?
        {
            let record = record.map_err(|error| error.to_string())?;
            if header.is_control() {
                let kind = record.key.as_deref().and_then(ControlRecordType::from_key);
                let is_committed = kind == Some(ControlRecordType::Commit);
                self.shard
                    .on_transaction_end(header.producer_id, is_committed);
            } else if let Some(mut record) = decode::<S>(record) {
                self.shard.on_decoded(&mut record, header.leader_epoch);
                let transaction = header.is_transactional().then_some(header.producer_id);
                self.shard.replay(&record, transaction);
            }
        }
        self.next_offset = Some(header.next_offset());
        Ok(())
    }
}

/// Decodes a record. Corrupt and unknown records are skipped, so that one of them cannot block the
/// whole partition.
fn decode<S: StoredShard>(record: Record) -> Option<S::Record> {
    match S::decode(record.key?, record.value) {
        Ok(Some(decoded)) => Some(decoded),
        Ok(None) => {
            tracing::debug!(offset = %record.offset, "ignoring a record of unknown type in {}",
                S::TOPIC);
            None
        }
        Err(error) => {
            tracing::warn!(offset = %record.offset, %error, "ignoring a corrupt record in {}",
                S::TOPIC);
            None
        }
    }
}
