//! Remembers which brokers may have been restored from a backup.
//!
//! After a crash, the last leader of a partition has all flushed records, so an election need not
//! wait for ever for the other replicas. After a restore it may lack any record. Only its first
//! registration shows the difference, so the metadata keeps that while a partition depends on it.
//!
//! A broker is also *outdated* if no restore explains its older files. The newer ones may still
//! exist, so a partition that has only outdated replicas waits for them.

use metadata::{
    BrokerRegistration, DirectoryAge, Image, PartitionRegistration, Record, StampCheck,
    restore_time_record,
};
use types::{BrokerEpoch, BrokerId, Timestamp};

use super::register::BrokerRegistrationRequest;

/// Returns the records that store what a registration shows about the broker's files.
pub(super) fn update_records(
    image: &Image,
    request: &BrokerRegistrationRequest,
    stamp: StampCheck,
    now: Timestamp,
) -> Vec<Record> {
    let (id, is_rolled_back) = (request.id, stamp != StampCheck::Contained);
    let predecessor = image.broker(id);
    if !is_rolled_back && predecessor.is_some_and(|it| it.incarnation_id == request.incarnation_id)
    {
        return Vec::new();
    }
    let previous = request
        .previous_broker_epoch
        .unwrap_or(BrokerEpoch::UNRECORDED);
    let is_mismatch =
        predecessor.is_some_and(|it| ![it.epoch, BrokerEpoch::UNRECORDED].contains(&previous));
    let before = image.directory_age(id);
    let awaited = predecessor.and_then(|it| awaited_epoch(image, request, it, before));
    let has_replaced_files = is_mismatch && previous != BrokerEpoch::NONE;
    let stays_restored = !before.is_current() && is_awaited_leader(image, id);
    let age = match awaited {
        Some(epoch) if !is_rolled_back && !image.has_unaccepted_rollback() => {
            DirectoryAge::Outdated(epoch)
        }
        None if !(is_rolled_back || has_replaced_files || stays_restored) => DirectoryAge::Current,
        _ => DirectoryAge::Restored,
    };
    let mut records = Vec::from_iter(image.directory_age_record(id, age));
    if !request.directory_epochs.is_empty() {
        records.extend(image.expected_run_records(id, request.incarnation_id));
    }
    if is_mismatch || is_rolled_back {
        // A snapshot that is restored after a reboot looks like a machine crash.
        records.push(restore_time_record(id, now));
    }
    if stamp == StampCheck::NewRollback {
        let others = image.brokers().keys().filter(|it| **it != id);
        records.extend(
            others.filter_map(|it| image.directory_age_record(*it, DirectoryAge::Restored)),
        );
    }
    records
}

/// Returns the record that ends a broker's outdated state, once it is in all its ISRs.
pub(super) fn caught_up_record(image: &Image, broker: BrokerId) -> Option<Record> {
    let DirectoryAge::Outdated(epoch) = image.directory_age(broker) else {
        return None;
    };
    let mut hosted = partitions(image).filter(|it| it.replicas.contains(&broker));
    let is_in_sync = hosted.all(|it| it.has_leader() && it.in_sync.contains(&broker));
    is_in_sync.then(|| image.directory_age_record(broker, DirectoryAge::CaughtUp(epoch)))?
}

/// Returns the epoch of directories that are newer than those of `request`, if any may exist.
/// `age` is that of the predecessor's directories.
fn awaited_epoch(
    image: &Image,
    request: &BrokerRegistrationRequest,
    predecessor: &BrokerRegistration,
    age: DirectoryAge,
) -> Option<BrokerEpoch> {
    let (id, before) = (request.id, age.newer_epoch());
    // A directory that the predecessor lacked may just have been offline, so its epoch counts only
    // if the broker has none of the predecessor's directories.
    let has_other_disks = !request
        .log_dirs
        .iter()
        .any(|it| predecessor.log_dirs.contains(it));
    let epochs = request
        .log_dirs
        .iter()
        .zip(&request.directory_epochs)
        .filter(|(directory, _)| has_other_disks || predecessor.log_dirs.contains(directory));
    let epochs = epochs
        .map(|it| *it.1)
        .filter(|it| *it > BrokerEpoch::UNRECORDED);
    let (oldest, newest) = (epochs.clone().min(), epochs.max());
    // The broker may have kept running after such a copy was made.
    let is_live_copy = request.previous_broker_epoch == Some(BrokerEpoch::COPIED);
    let replicated =
        || partitions(image).filter(|it| it.replicas.len() > 1 && it.replicas.contains(&id));
    // Directories that have caught up with other replicas are the newer ones from then on.
    let is_awaiting = before.is_some() && (age.is_outdated() || replicated().next().is_none());
    if is_awaiting && oldest == before && !is_live_copy {
        return None;
    }
    // The predecessor's directories cannot be better if they were never known to be complete.
    let never_caught_up = || {
        let is_complete = |it: &PartitionRegistration| {
            it.in_sync.contains(&id) || it.eligible_leaders.contains(&id)
        };
        is_awaited_leader(image, id)
            || !replicated().any(is_complete) && replicated().any(|it| !it.has_leader())
    };
    let last_run = image.last_run_epoch(predecessor);
    let is_older = is_live_copy
        || match last_run == predecessor.epoch {
            true => oldest.is_some_and(|it| it != predecessor.epoch),
            // The predecessor may have stored its epoch in only some directories, or in none.
            false => newest.is_some_and(|it| it != predecessor.epoch && it < last_run),
        };
    before
        .filter(|_| age.is_outdated() && never_caught_up())
        .or_else(|| (is_older && !(has_other_disks && never_caught_up())).then_some(last_run))
}

/// Returns whether a broker was the last leader of a partition that has no complete replica.
fn is_awaited_leader(image: &Image, broker: BrokerId) -> bool {
    partitions(image).any(|it| it.has_no_complete_replica() && it.last_leader() == Some(broker))
}

fn partitions(image: &Image) -> impl Iterator<Item = &PartitionRegistration> {
    image
        .topics()
        .iter()
        .flat_map(|it| it.partitions.values())
        .map(|it| &**it)
}
