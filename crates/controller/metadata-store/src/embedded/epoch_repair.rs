//! Repairs a corrupt leader epoch in the last batch of the metadata log.
//!
//! No checksum covers the epoch, and log recovery can check it only against later batches. With a
//! higher epoch, an outdated voter would win the next election.

use partition_log::{PartitionLog, ReadRequest};
use records::{Batch, BatchHeader};
use types::{LeaderEpoch, Now};

use super::EmbeddedError;

/// Gives the last batch the epoch of its predecessor if it cannot start one: the voter has seen no
/// epoch above `highest_seen`, and every leader begins with a control batch.
pub(super) fn repair_last_epoch(
    log: &mut PartitionLog,
    highest_seen: LeaderEpoch,
    now: Now,
) -> Result<(), EmbeddedError> {
    let &[.., previous, last] = log.epochs()?.entries() else {
        return Ok(());
    };
    if last.epoch <= highest_seen {
        return Ok(());
    }
    let end = log.log_end_offset();
    let read = log.read(&ReadRequest {
        from: last.start_offset,
        up_to: end,
        bytes_max: 1,
        at_least_one: true,
    })?;
    let batch = Batch::parse_first(&read.records.into_bytes()?).ok();
    let is_corrupt = |it: &Batch| !it.header().is_control() && it.header().next_offset() == end;
    let Some(batch) = batch.filter(is_corrupt) else {
        return Ok(());
    };
    tracing::warn!(
        "the last batch of the metadata log has the corrupt epoch {}: changing it to {}",
        last.epoch,
        previous.epoch
    );
    let header = BatchHeader {
        leader_epoch: previous.epoch,
        ..*batch.header()
    };
    log.truncate_to(last.start_offset, now)?;
    log.append_as_follower(&[batch.with_header(header)], now)?;
    Ok(())
}
