//! Records the [`Rewind`]s and [`LogBranch`]es that brokers report in their heartbeats.

use std::collections::BTreeMap;

use metadata::{Image, Record, Rewind};
use types::{BrokerId, LeaderEpoch, LogBranch, Timestamp};

use super::recovery::PartitionKey;

/// The partitions to rewind. Each request applies only in its leader epoch, so it can be repeated.
pub(crate) type RewindRequests = BTreeMap<PartitionKey, LeaderEpoch>;

pub(crate) type BranchReports = BTreeMap<PartitionKey, (LogBranch, Timestamp)>;

pub(crate) fn rewind_records(
    image: &Image,
    broker: BrokerId,
    requests: &RewindRequests,
    time: Timestamp,
) -> Vec<Record> {
    let records = requests.iter().filter_map(|(&key, &epoch)| {
        let partition = image
            .partition(key.0, key.1)
            .filter(|it| it.awaits_rewind(epoch) && it.replicas.contains(&broker))?;
        partition.replacement_record(key, |it| {
            it.last_rewind = Rewind {
                epoch: epoch.next(),
                time,
            };
            // Otherwise the election begins that epoch.
            if it.has_leader() {
                it.leader_epoch = epoch.next();
            }
        })
    });
    records.collect()
}

pub(crate) fn branch_records(
    image: &Image,
    broker: BrokerId,
    reports: &BranchReports,
) -> Vec<Record> {
    let records = reports.iter().filter_map(|(&key, &(branch, time))| {
        let partition = image.partition(key.0, key.1).filter(|it| {
            it.leader == broker && it.awaits_branch() && it.branch_epoch() == branch.epoch
        })?;
        partition.replacement_record(key, |it| {
            it.branches = it.branches.iter().chain([(branch, time)]).collect();
        })
    });
    records.collect()
}
