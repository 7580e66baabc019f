//! Remembers which brokers may have been restored from a backup.
//!
//! After a crash, the last leader of a partition has all flushed records, so an election need not
//! wait for ever for the other replicas. After a restore it may lack any record. Only its first
//! registration shows the difference, so the metadata keeps that while a partition depends on it.

use metadata::{Image, PartitionRegistration, Record, restore_time_record};
use types::{BrokerEpoch, Timestamp};

use super::register::BrokerRegistrationRequest;

/// What the stamp in a registration says about the metadata.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum History {
    Intact,
    RecordedRollback,
    NewRollback,
}

/// Returns the records that store what a registration shows about the broker's files.
pub(super) fn update_records(
    image: &Image,
    request: &BrokerRegistrationRequest,
    history: History,
    now: Timestamp,
) -> Vec<Record> {
    let (id, mut records) = (request.id, Vec::new());
    let (mut restored, mut outdated) = (image.restored_brokers(), image.outdated_brokers());
    let has_led = |it: &PartitionRegistration| it.last_leader() == Some(id);
    restored.retain(|it| *it != id || compared_partitions(image).any(has_led));

    let previous = request.previous_broker_epoch.unwrap_or(BrokerEpoch::NONE);
    let is_newer_copy = outdated.get(&id) == Some(&previous);
    let is_blocked = |it: &PartitionRegistration| {
        it.replicas.contains(&id) && it.replicas.iter().all(|it| outdated.contains_key(it))
    };
    if outdated.contains_key(&id)
        && !compared_partitions(image).any(|it| has_led(it) || is_blocked(it))
    {
        outdated.remove(&id);
    }
    let mismatched_predecessor = image.broker(id).filter(|it| {
        it.incarnation_id != request.incarnation_id
            && ![it.epoch, BrokerEpoch::NONE, BrokerEpoch::UNRECORDED].contains(&previous)
    });
    if mismatched_predecessor.is_some() || history != History::Intact {
        restored.insert(id);
        records.push(restore_time_record(id, now));
    }
    if history == History::NewRollback {
        restored.extend(image.brokers().keys());
        outdated.clear();
    } else if history == History::RecordedRollback
        || is_newer_copy
        || image.has_unaccepted_rollback()
    {
        outdated.remove(&id);
    } else if let Some(predecessor) = mismatched_predecessor
        && previous > BrokerEpoch::UNRECORDED
        // A directory that was offline has an older epoch too.
        && request.log_dirs.iter().all(|it| predecessor.log_dirs.contains(it))
    {
        outdated.entry(id).or_insert(predecessor.epoch);
    }
    records.extend(image.restored_brokers_record(&restored));
    records.extend(image.outdated_brokers_record(&outdated));
    records
}

fn compared_partitions(image: &Image) -> impl Iterator<Item = &PartitionRegistration> {
    let partitions = image.topics().iter().flat_map(|it| it.partitions.values());
    partitions
        .map(|it| &**it)
        .filter(|it| it.has_no_complete_replica())
}
