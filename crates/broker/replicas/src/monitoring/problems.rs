//! Problems of this broker's replicas that the metadata does not show. Metrics count them, and
//! `highwater cluster health` and `highwater explain` query them.

use std::fmt;
use std::ops::Range;

use metadata::{Image, Topic};
use metrics::{Exposition, metric};
use partition_log::{FrozenLog, ImportedGap};
use types::{BrokerId, Offset, PartitionIndex};

use crate::Replicas;
use crate::partitions::HostedPartition;

/// Maximum number of corrupt ranges that a description lists.
const RANGES_LISTED_MAX: usize = 5;

/// All values of [`ReplicaProblem::kind`].
const PROBLEM_KINDS: [&str; 9] = [
    "corrupt",
    "disk_full",
    "disk_slow",
    "diverged",
    "incomplete",
    "leader_unreachable",
    "not_open",
    "rejects_writes",
    "stalled",
];

/// A condition that keeps a replica from serving requests, or from leading.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReplicaProblem {
    /// These offsets are corrupt, or were in a missing segment.
    Corrupt {
        ranges: Vec<Range<Offset>>,
        can_be_skipped: bool,
    },
    /// The replica's volume has no space for records.
    DiskFull,
    /// The replica's log directory is too slow.
    DiskSlow,
    /// The leader lacks the records from `offset` on, and there is no space to set them aside.
    Diverged {
        offset: Offset,
        needed: u64,
        available: u64,
    },
    /// The first gap of an imported log that has not been compared with all other copies.
    ImportedGap(ImportedGap),
    /// The replica lacks committed records, and must copy them from the leader.
    Incomplete,
    /// The replica's leader responds to neither fetches nor probes.
    LeaderUnreachable(BrokerId),
    /// The replica is assigned to this broker, but its log is not open.
    NotOpen,
    /// A compacted segment was replaced by an older one.
    OlderSegment,
    /// The replica cannot append for this reason.
    RejectsWrites(String),
    /// The partition lock has been held for a long time, usually because of blocked I/O.
    Stalled,
}

impl ReplicaProblem {
    /// Returns a stable name for use as a metric label and in responses.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Corrupt { .. } | Self::ImportedGap(_) => "corrupt",
            Self::DiskFull => "disk_full",
            Self::DiskSlow => "disk_slow",
            Self::Diverged { .. } => "diverged",
            Self::Incomplete | Self::OlderSegment => "incomplete",
            Self::LeaderUnreachable(_) => "leader_unreachable",
            Self::NotOpen => "not_open",
            Self::RejectsWrites(_) => "rejects_writes",
            Self::Stalled => "stalled",
        }
    }
}

impl fmt::Display for ReplicaProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Corrupt {
                ranges,
                can_be_skipped,
            } => describe_corruption(f, ranges, *can_be_skipped),
            Self::DiskFull => f.write_str("its volume is full, so it rejects writes"),
            Self::DiskSlow => f.write_str("its disk is too slow"),
            Self::Diverged {
                offset,
                needed,
                available,
            } => write!(
                f,
                "the leader lacks its records from offset {offset} on, and setting them aside \
                 needs {needed} bytes, but only {available} are available. Free space or raise \
                 the limit, or discard the records with `highwater config set brokers \
                 highwater.stray.max.percent=0`"
            ),
            Self::ImportedGap(gap) => describe_imported_gap(f, gap),
            Self::Incomplete => f.write_str("it lacks records, and must copy them from the leader"),
            Self::LeaderUnreachable(leader) => {
                write!(f, "it cannot reach its leader, broker {leader}")
            }
            Self::NotOpen => f.write_str(
                "its log is not open, so it rejects all requests. The broker has logged the cause",
            ),
            Self::OlderSegment => f.write_str(
                "it has an older compacted segment, so deleted keys may be back until it has \
                 copied the leader. That needs min.insync.replicas others in the ISR",
            ),
            Self::RejectsWrites(error) => write!(f, "it rejects writes: {error}"),
            Self::Stalled => f.write_str("it is blocked, probably by a hung disk"),
        }
    }
}

fn describe_corruption(
    f: &mut fmt::Formatter<'_>,
    ranges: &[Range<Offset>],
    can_be_skipped: bool,
) -> fmt::Result {
    let listed = ranges.iter().take(RANGES_LISTED_MAX);
    let listed = listed.map(|it| format!("{} to {}", it.start, it.end.0 - 1));
    write!(f, "offsets {}", listed.collect::<Vec<_>>().join(", "))?;
    if ranges.len() > RANGES_LISTED_MAX {
        f.write_str(" and others")?;
    }
    f.write_str(" are corrupt or missing, and cannot be read")?;
    if can_be_skipped {
        f.write_str(
            ". If no replica or backup can repair them, skip them with `highwater cluster \
             accept-logs --accept-loss` while all replicas are running",
        )?;
    }
    Ok(())
}

fn describe_imported_gap(f: &mut fmt::Formatter<'_>, gap: &ImportedGap) -> fmt::Result {
    let (first, last) = (gap.offsets.start, gap.offsets.end.0 - 1);
    let brokers = Vec::from_iter(gap.replicas.iter().map(|id| format!("broker {id}")));
    let sources = match brokers.is_empty() {
        true => "the object store".to_owned(),
        false => brokers.join(" and "),
    };
    write!(
        f,
        "offsets {first} to {last} were missing when the log was imported, and cannot be read \
         until it is compared with the copies of {sources}. If one of those is gone for good, \
         remove it from the replicas or start it with a new disk, and skip the offsets with \
         `highwater cluster accept-logs --accept-loss`"
    )
}

impl Replicas {
    /// Returns the problems of this broker's replicas of `topic`. Replicas in an offline log
    /// directory are omitted, because the directory itself is reported. Never blocks on a partition
    /// lock that is held by a slow disk operation.
    pub fn problems(&self, topic: &Topic) -> Vec<(PartitionIndex, ReplicaProblem)> {
        let mut problems = Vec::new();
        let unreachable = self.leader_probes.unreachable();
        for (&index, registration) in topic.partitions.iter() {
            if !registration.replicas.contains(&self.shared.id) {
                continue;
            }
            if unreachable.contains(&registration.leader) {
                problems.push((
                    index,
                    ReplicaProblem::LeaderUnreachable(registration.leader),
                ));
            }
            match self.partitions.get(topic.id, index) {
                Some(hosted) => {
                    let replica_problems = self.replica_problems(&hosted).into_iter();
                    problems.extend(replica_problems.map(|problem| (index, problem)));
                }
                None if self.offline_directories.contains_replica(topic.id, index) => {}
                None => problems.push((index, ReplicaProblem::NotOpen)),
            }
        }
        problems
    }

    fn replica_problems(&self, hosted: &HostedPartition) -> Vec<ReplicaProblem> {
        let mut problems = Vec::new();
        if self.full_disks.contains(hosted.directory()) {
            problems.push(ReplicaProblem::DiskFull);
        }
        if self.slow_disks.is_impaired(hosted.directory()) {
            problems.push(ReplicaProblem::DiskSlow);
        }
        let Some(state) = hosted.lock_unless_stalled() else {
            problems.push(ReplicaProblem::Stalled);
            return problems;
        };
        let corrupt = Vec::from_iter(state.log.confirmed_corrupt_ranges());
        if !corrupt.is_empty() {
            problems.push(ReplicaProblem::Corrupt {
                ranges: corrupt,
                can_be_skipped: state.can_skip_corruption(),
            });
        } else if let Some(gap) = state.log.imported_gaps().next() {
            problems.push(ReplicaProblem::ImportedGap(gap));
        }
        if let Some(epoch) = state.epoch_ahead {
            problems.push(ReplicaProblem::RejectsWrites(format!(
                "its log has leader epoch {epoch}, which is ahead of the metadata"
            )));
        }
        if state.needs_remote_recovery {
            problems.push(ReplicaProblem::RejectsWrites(format!(
                "its log may lack uploaded records, and it waits for the catalogue and the object \
                 store. To continue without them, run `highwater config set topic {} \
                 unclean.leader.election.enable=true`",
                hosted.name.topic
            )));
        }
        problems.extend(state.divergence.as_deref().cloned());
        if state.needs_copy() || state.log.has_lost_files() {
            problems.push(ReplicaProblem::Incomplete);
        } else if state.log.has_older_segment() {
            problems.push(ReplicaProblem::OlderSegment);
        }
        if hosted.disk_flags.is_frozen() {
            problems.push(ReplicaProblem::RejectsWrites(
                FrozenLog(state.log.path()).to_string(),
            ));
        } else if let (Some(error), Some(_)) = (&state.append_error, state.replica.leader()) {
            problems.push(ReplicaProblem::RejectsWrites(error.clone()));
        }
        problems
    }

    /// Writes the number of replicas with each kind of problem.
    pub(crate) fn expose_problems(&self, text: &mut Exposition, image: &Image) {
        let problems = image.topics().iter().flat_map(|topic| self.problems(topic));
        let kinds: Vec<&str> = problems.map(|(_, problem)| problem.kind()).collect();
        debug_assert!(kinds.iter().all(|kind| PROBLEM_KINDS.contains(kind)));
        for kind in PROBLEM_KINDS {
            let count = kinds.iter().filter(|kinds| **kinds == kind).count();
            text.labelled(&metric::PROBLEM_REPLICAS, &[kind], count);
        }
    }
}
