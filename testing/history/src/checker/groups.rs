//! Checks the partition assignments and committed offsets of consumer groups.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use super::{AnomalyKind, PartitionKey, PartitionName, Report};

#[derive(Default)]
struct Commits {
    /// All offsets that clients have tried to commit.
    requested: BTreeSet<i64>,
    highest_requested: i64,
    /// Whether a client has tried to commit a lower offset than before. The committed offset may
    /// then decrease.
    was_rewound: bool,
    highest_acknowledged: Option<i64>,
    highest_fetched: Option<i64>,
}

#[derive(Default)]
pub(super) struct Groups {
    owners: BTreeMap<(Arc<str>, i32, PartitionKey), Arc<str>>,
    commits: BTreeMap<(Arc<str>, PartitionKey), Commits>,
}

struct GroupPartitionName<'a>(&'a str, &'a PartitionKey);

impl fmt::Display for GroupPartitionName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "group {} of {}", self.0, PartitionName(self.1))
    }
}

impl Groups {
    fn commits(&mut self, group: &Arc<str>, key: &PartitionKey) -> &mut Commits {
        let key = (group.clone(), key.clone());
        self.commits.entry(key).or_default()
    }

    pub(super) fn check_assignment(
        &mut self,
        group: &Arc<str>,
        generation: i32,
        member: &Arc<str>,
        owned: &[PartitionKey],
        report: &mut Report,
    ) {
        for key in owned {
            let assignment = (group.clone(), generation, key.clone());
            let owner = self
                .owners
                .entry(assignment)
                .or_insert_with(|| member.clone());
            if owner != member {
                let evidence = format!("{owner} and {member} in generation {generation}");
                report.add(
                    AnomalyKind::TwoOwners,
                    GroupPartitionName(group, key),
                    evidence,
                );
            }
        }
    }

    pub(super) fn begin_commit(&mut self, group: &Arc<str>, key: &PartitionKey, offset: i64) {
        let commits = self.commits(group, key);
        commits.was_rewound |= offset < commits.highest_requested;
        commits.highest_requested = commits.highest_requested.max(offset);
        commits.requested.insert(offset);
    }

    pub(super) fn acknowledge_commit(&mut self, group: &Arc<str>, key: &PartitionKey, offset: i64) {
        let commits = self.commits(group, key);
        commits.highest_acknowledged = commits.highest_acknowledged.max(Some(offset));
    }

    /// Returns the highest acknowledged commit, or -1 if there is none.
    pub(super) fn acknowledged_offset(&mut self, group: &Arc<str>, key: &PartitionKey) -> i64 {
        self.commits(group, key).highest_acknowledged.unwrap_or(-1)
    }

    /// Checks a fetched offset. `acknowledged` is the highest commit that was acknowledged before
    /// the fetch began.
    pub(super) fn check_fetched_offset(
        &mut self,
        group: &Arc<str>,
        key: &PartitionKey,
        offset: i64,
        acknowledged: i64,
        report: &mut Report,
    ) {
        let commits = self.commits(group, key);
        if offset >= 0 && !commits.requested.contains(&offset) {
            report.add(
                AnomalyKind::PhantomCommit,
                GroupPartitionName(group, key),
                format!("{offset}"),
            );
        }
        if commits.was_rewound {
            return;
        }
        let before = acknowledged.max(commits.highest_fetched.unwrap_or(-1));
        if offset < before {
            let evidence = format!("fetched offset {offset} after {before}");
            report.add(
                AnomalyKind::CommittedOffsetDecreased,
                GroupPartitionName(group, key),
                evidence,
            );
        }
        commits.highest_fetched = commits.highest_fetched.max(Some(offset));
    }
}
