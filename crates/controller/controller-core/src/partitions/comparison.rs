//! Ranks the logs of a partition by the reports of their brokers.

use types::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};

/// A broker's report of its log end for a leaderless partition, or for one that it cannot lead in
/// the current epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogReport {
    /// The broker's epoch when it sent the report.
    pub broker_epoch: BrokerEpoch,
    /// The partition's leader epoch when the log was read.
    pub leader_epoch: LeaderEpoch,
    /// The epoch of the last record; negative if the log is empty or has no epochs.
    pub last_epoch: LeaderEpoch,
    /// The log end offset; negative if the log must not lead.
    pub end_offset: Offset,
    /// Whether files of the log were lost, or may have been replaced by a backup.
    pub has_lost_files: bool,
    /// Whether the broker had a newer copy of the log in a directory that is now missing.
    pub is_old_duplicate: bool,
    /// Whether the log's directory is back after a run without it.
    pub has_returned: bool,
    /// Whether the replica was replacing this log with a copy of its leader's. The log may be
    /// corrupt or outdated, so only an unclean election can choose it.
    pub is_being_copied: bool,
}

impl LogReport {
    /// Returns whether the log may have lost flushed records. A log that was never written cannot
    /// be told from one on a new disk.
    pub(super) fn may_be_lost(self) -> bool {
        self.has_lost_files || self.is_old_duplicate || self.end_offset <= Offset::ZERO
    }
}

/// Returns the replica that is most likely to have all committed records.
///
/// A log without a report wins if it is the last leader's, or if the best reported one may be lost.
pub(super) fn most_complete_replica(
    logs: &[(BrokerId, Option<LogReport>)],
    last_leader: Option<BrokerId>,
) -> Option<BrokerId> {
    let mut unknown = logs.iter().filter(|it| it.1.is_none()).map(|it| it.0);
    if unknown.clone().any(|replica| Some(replica) == last_leader) {
        return last_leader;
    }
    match best_report(logs, last_leader) {
        Some((replica, report)) if !report.may_be_lost() => Some(replica),
        best => unknown.next().or(best.map(|(replica, _)| replica)),
    }
}

/// Returns the report with the highest last epoch, then the highest end offset. Ties go to a log
/// with all its files, then to one with records, then to the last leader and the first replica.
fn best_report(
    logs: &[(BrokerId, Option<LogReport>)],
    last_leader: Option<BrokerId>,
) -> Option<(BrokerId, LogReport)> {
    let reports = (logs.iter())
        .filter_map(|&(replica, report)| Some((replica, report?)))
        .filter(|(_, report)| report.end_offset >= Offset::ZERO);
    let highest_epoch = reports.clone().map(|(_, it)| it.last_epoch).max()?;
    reports.rev().max_by_key(|(replica, report)| {
        // A log that retention has emptied has no epoch, so only its end offset is compared.
        let has_epoch = report.last_epoch >= LeaderEpoch(0);
        let is_newest = !has_epoch || report.last_epoch == highest_epoch;
        (
            is_newest,
            report.end_offset,
            !report.has_lost_files,
            has_epoch,
            Some(*replica) == last_leader,
        )
    })
}
