//! Remembers which brokers may have been restored from a backup.
//!
//! After a crash, the last leader of a partition has all flushed records, so an election need not
//! wait for ever for the other replicas. After a restore it may lack any record. Only its first
//! registration shows the difference, so the metadata keeps that while a partition depends on it.
//!
//! A broker is also *outdated* if no restore explains its older files. The newer ones may still
//! exist, so a partition that has only outdated replicas waits for them.

use metadata::{BrokerRegistration, Image, PartitionRegistration, Record, restore_time_record};
use types::{BrokerEpoch, BrokerId, Timestamp};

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
    restored.retain(|it| *it != id || is_awaited_leader(image, id));
    let predecessor = image
        .broker(id)
        .filter(|it| it.incarnation_id != request.incarnation_id);
    let previous = request
        .previous_broker_epoch
        .unwrap_or(BrokerEpoch::UNRECORDED);
    let is_mismatch =
        predecessor.is_some_and(|it| ![it.epoch, BrokerEpoch::UNRECORDED].contains(&previous));
    if is_mismatch || history != History::Intact {
        // A snapshot that is restored after a reboot looks like a machine crash.
        records.push(restore_time_record(id, now));
    }
    if history != History::Intact || image.has_unaccepted_rollback() {
        outdated.remove(&id);
    } else if let Some(predecessor) = predecessor {
        let awaited = awaited_epoch(image, request, predecessor, outdated.remove(&id));
        outdated.extend(awaited.map(|epoch| (id, epoch)));
    }
    if is_mismatch && previous != BrokerEpoch::NONE
        || history != History::Intact
        || outdated.contains_key(&id)
    {
        restored.insert(id);
    }
    if history == History::NewRollback {
        restored.extend(image.brokers().keys());
        outdated.clear();
    }
    records.extend(image.restored_brokers_record(&restored));
    records.extend(image.outdated_brokers_record(&outdated));
    records
}

/// Returns the epoch of directories that are newer than those of `request`, if any may exist.
/// `before` is the result for `predecessor`.
fn awaited_epoch(
    image: &Image,
    request: &BrokerRegistrationRequest,
    predecessor: &BrokerRegistration,
    before: Option<BrokerEpoch>,
) -> Option<BrokerEpoch> {
    let id = request.id;
    // Beside a directory that the predecessor had, another one was merely offline.
    let has_other_disks = !request
        .log_dirs
        .iter()
        .any(|it| predecessor.log_dirs.contains(it));
    let epochs = request
        .log_dirs
        .iter()
        .zip(&request.directory_epochs)
        .filter(|(directory, _)| has_other_disks || predecessor.log_dirs.contains(directory));
    let oldest = epochs
        .map(|it| *it.1)
        .filter(|it| *it > BrokerEpoch::UNRECORDED)
        .min();
    if before.is_some() && oldest == before {
        return None;
    }
    // The predecessor's directories cannot be better if they were never known to be complete.
    let never_caught_up = || {
        let replicated =
            || partitions(image).filter(|it| it.replicas.len() > 1 && it.replicas.contains(&id));
        let is_complete = |it: &PartitionRegistration| {
            it.in_sync.contains(&id) || it.eligible_leaders.contains(&id)
        };
        is_awaited_leader(image, id)
            || !replicated().any(is_complete) && replicated().any(|it| !it.has_leader())
    };
    let is_older = oldest.is_some_and(|it| it != predecessor.epoch);
    before.filter(|_| never_caught_up()).or_else(|| {
        (is_older && !(has_other_disks && never_caught_up())).then_some(predecessor.epoch)
    })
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
