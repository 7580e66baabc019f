//! Remembers which brokers may have been restored from a backup.
//!
//! After a crash, the last leader of a partition has all flushed records, so an election need not
//! wait for ever for the other replicas. After a restore it may lack any record. Only its first
//! registration shows the difference, so the metadata keeps that while a partition depends on it.
//!
//! A broker is also *outdated* if no restore explains its older files. The newer ones may still
//! exist, so a partition that has only outdated replicas waits for them.

use std::collections::BTreeSet;

use metadata::{
    BrokerRegistration, DirectoryAge, DirectoryHistory, Image, PartitionRegistration, Record, Run,
    StampCheck, UNASSIGNED_DIRECTORY,
};
use types::{BrokerEpoch, BrokerId, DirectoryId, Timestamp};

use super::heartbeat::Heartbeat;
use super::register::BrokerRegistrationRequest;

/// Returns the records that store what a registration shows about the broker's files.
pub(super) fn registration_records(
    image: &Image,
    request: &BrokerRegistrationRequest,
    stamp: StampCheck,
    now: Timestamp,
) -> Vec<Record> {
    let (id, is_rolled_back) = (request.id, stamp != StampCheck::Contained);
    let predecessor = image.broker(id);
    if !is_rolled_back && predecessor.is_some_and(|it| it.incarnation_id == request.incarnation_id)
    {
        // Another release's controller may have accepted its first registration.
        let record = request.stamp.and_then(|_| {
            image.directory_history_record(id, |it| {
                it.set_reporter(request.incarnation_id, &request.log_dirs)
            })
        });
        return Vec::from_iter(record);
    }
    let previous = request
        .previous_broker_epoch
        .unwrap_or(BrokerEpoch::UNRECORDED);
    let is_mismatch =
        predecessor.is_some_and(|it| ![it.epoch, BrokerEpoch::UNRECORDED].contains(&previous));
    let has_replaced_files = is_mismatch && previous != BrokerEpoch::NONE;
    let own = image.directory_history_record(id, |history| {
        let stays_restored = !history.age.is_current() && is_awaited_leader(image, id);
        history.age = match predecessor.and_then(|it| age_if_exchanged(image, request, it, history))
        {
            Some(age) if !is_rolled_back && !image.has_unaccepted_rollback() => age,
            None if !(is_rolled_back || has_replaced_files || stays_restored) => {
                DirectoryAge::Current
            }
            _ => DirectoryAge::Restored,
        };
        if request.stored_runs.is_some() && history.reporter != request.incarnation_id {
            history.missing_directories = predecessor
                .filter(|_| !is_rolled_back)
                .map_or_else(Vec::new, |it| missing_directories(request, it, history));

            history.run = predecessor.map_or(history.run, |it| history.last_run(it));
            history.set_reporter(request.incarnation_id, &request.log_dirs);
        }
        if is_mismatch || is_rolled_back {
            // A snapshot that is restored after a reboot looks like a machine crash.
            history.restored_at = now;
        }
    });
    let mut records = Vec::from_iter(own);
    if stamp == StampCheck::NewRollback {
        for &other in image.brokers().keys().filter(|it| **it != id) {
            records.extend(
                image.directory_history_record(other, |it| it.age = DirectoryAge::Restored),
            );
        }
    }
    records
}

/// Returns the record that stores a broker's run, and makes its directories current once it is in
/// all its ISRs.
pub(super) fn heartbeat_record(
    image: &Image,
    broker: &BrokerRegistration,
    heartbeat: &Heartbeat,
) -> Option<Record> {
    let is_in_sync = || {
        let mut hosted = partitions(image).filter(|it| it.replicas.contains(&broker.id));
        hosted.all(|it| it.has_leader() && it.in_sync.contains(&broker.id))
    };
    image.directory_history_record(broker.id, |history| {
        let is_catching_up = !matches!(history.age, DirectoryAge::Current | DirectoryAge::Restored);
        if (is_catching_up || !history.missing_directories.is_empty())
            && image.is_active(broker.id)
            && is_in_sync()
        {
            history.missing_directories.clear();
            if is_catching_up {
                history.age = DirectoryAge::Current;
            }
        }
        if heartbeat.has_stored_run {
            history.rollback = image.last_rollback();
            history.run = broker.epoch;
            // The shutdown of newer directories is still needed to tell them from their snapshots.
            if heartbeat.wants_shutdown && history.age.newer_epoch().is_none() {
                history.shutdown = broker.epoch;
            }
        }
        if let Some(progress) = heartbeat.run_progress {
            history.stored_run = Some(Run {
                incarnation: broker.incarnation_id,
                progress,
                has_stopped: history.shutdown == broker.epoch,
            });
        }
    })
}

/// Returns the directories of earlier runs that `request` lacks. The result includes
/// [`UNASSIGNED_DIRECTORY`] if logs may be missing from an unknown directory: after an import from
/// ZooKeeper, or if the directories may have been emptied.
fn missing_directories(
    request: &BrokerRegistrationRequest,
    predecessor: &BrokerRegistration,
    history: &DirectoryHistory,
) -> Vec<DirectoryId> {
    let former = history.directories_of(predecessor);
    let is_missing = |id: &DirectoryId| !request.log_dirs.contains(id);
    let known = former.iter().chain(&history.missing_directories).copied();
    let mut missing = BTreeSet::from_iter(known.filter(is_missing));
    if predecessor.epoch == BrokerEpoch::UNRECORDED
        || looks_new(request) && !former.iter().any(is_missing)
    {
        missing.insert(UNASSIGNED_DIRECTORY);
    }
    Vec::from_iter(missing)
}

/// Returns whether the directories have no record of an earlier run. That is true of new
/// directories, and of those that Kafka has left after a crash.
fn looks_new(request: &BrokerRegistrationRequest) -> bool {
    request.previous_broker_epoch == Some(BrokerEpoch::NONE)
        && request
            .stored_runs
            .as_ref()
            .is_some_and(|it| it.epochs.iter().all(|it| *it <= BrokerEpoch::UNRECORDED))
}

/// Returns the age of the directories of `request`, unless they are simply the predecessor's.
fn age_if_exchanged(
    image: &Image,
    request: &BrokerRegistrationRequest,
    predecessor: &BrokerRegistration,
    history: &DirectoryHistory,
) -> Option<DirectoryAge> {
    let former = history.directories_of(predecessor);
    let is_known = |id: &DirectoryId| match predecessor.log_dirs.is_empty() {
        true => {
            former.contains(id)
                || former.is_empty()
                    && (predecessor.epoch == BrokerEpoch::UNRECORDED || !looks_new(request))
        }
        false => predecessor.log_dirs.contains(id),
    };
    let has_other_disks = !request.log_dirs.iter().any(is_known);
    let stored = request.stored_runs.iter().flat_map(|it| &it.epochs);
    // A directory that the predecessor lacked may just have been offline.
    let known = stored
        .zip(&request.log_dirs)
        .filter(|(_, id)| has_other_disks || is_known(id))
        .map(|(epoch, _)| *epoch);
    let epochs = known.clone().filter(|it| *it > BrokerEpoch::UNRECORDED);
    let (oldest, newest) = (epochs.clone().min(), epochs.max());
    // The broker may have kept running after such a copy was made.
    let is_live_copy = request.previous_broker_epoch == Some(BrokerEpoch::COPIED);
    let awaited = history.age.newer_epoch();
    if awaited.is_some() && has_never_caught_up(image, request.id) {
        return Some(match oldest == awaited && !is_live_copy {
            true => DirectoryAge::Returned,
            false => history.age,
        });
    }
    let last_run = history.last_run(predecessor);
    if has_other_disks {
        return Some(DirectoryAge::Replaced(last_run));
    }
    let is_older = match last_run == predecessor.epoch {
        true => oldest.is_some_and(|it| it != predecessor.epoch),
        // The predecessor may have stored its epoch in only some directories, or in none.
        false => newest.is_some_and(|it| it != predecessor.epoch && it < last_run),
    };
    // The predecessor has replaced Kafka's traces with its own run.
    let predates_migration = history.describes(predecessor)
        && history.run == predecessor.epoch
        && known.clone().any(|it| it == BrokerEpoch::UNRECORDED);
    if is_live_copy || is_older || predates_migration {
        return Some(DirectoryAge::Outdated(last_run));
    }
    let is_waiting = || {
        partitions(image)
            .any(|it| it.replicas.contains(&request.id) && it.has_no_complete_replica())
    };
    (history.age == DirectoryAge::Returned && is_waiting()).then_some(DirectoryAge::Returned)
}

/// Returns whether a broker's logs are not known to have been complete in its latest run.
fn has_never_caught_up(image: &Image, broker: BrokerId) -> bool {
    let replicated =
        || partitions(image).filter(|it| it.replicas.len() > 1 && it.replicas.contains(&broker));
    let is_complete = |it: &PartitionRegistration| {
        it.in_sync.contains(&broker) || it.eligible_leaders.contains(&broker)
    };
    is_awaited_leader(image, broker)
        || !replicated().any(is_complete) && replicated().any(|it| !it.has_leader())
}

/// Returns whether a broker was the last leader of a partition that has no complete replica.
fn is_awaited_leader(image: &Image, broker: BrokerId) -> bool {
    partitions(image).any(|it| it.has_no_complete_replica() && it.last_leader() == Some(broker))
}

pub(super) fn partitions(image: &Image) -> impl Iterator<Item = &PartitionRegistration> {
    image
        .topics()
        .iter()
        .flat_map(|it| it.partitions.values())
        .map(|it| &**it)
}
