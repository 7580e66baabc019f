//! Remembers which brokers may have been restored from a backup.
//!
//! After a crash, the last leader of a partition has all flushed records, so an election need not
//! wait for ever for the other replicas. After a restore it may lack any record. Only its first
//! registration shows the difference, so the metadata keeps that while a partition depends on it.

use metadata::{ConfigResource, Image, RESTORED_BROKERS, Record};
use types::BrokerId;

/// Returns the record that updates the list for a registration of `broker`, which has shown that
/// the brokers in `restored` may be outdated.
pub(super) fn update_record(
    image: &Image,
    broker: BrokerId,
    restored: &[BrokerId],
) -> Option<Record> {
    let before = image.restored_brokers();
    let mut after = before.clone();
    after.retain(|id| *id != broker || awaits_comparison(image, broker));
    after.extend(restored);
    let ids = Vec::from_iter(after.iter().map(ToString::to_string));
    let value = (!ids.is_empty()).then(|| ids.join(" "));
    (after != before).then(|| ConfigResource::internal().record(RESTORED_BROKERS, value))
}

fn awaits_comparison(image: &Image, broker: BrokerId) -> bool {
    let mut partitions = image.topics().iter().flat_map(|it| it.partitions.values());
    partitions.any(|it| it.has_no_complete_replica() && it.last_leader() == Some(broker))
}
