//! Numbers the bugs, and names the histories that must find each.

use std::fmt;

use super::edits::Mutant;
use super::{
    availability, balancer, consistency, disks, groups, many_logs, migration, min_isr, mistakes,
    permissions, share_and_streams, table, tiering, timeline, transactions, voters,
};
use Finder::{Features, Test};

/// The histories that must find a bug.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Finder {
    /// The simulator's histories with exactly these features. Each feature makes them slower.
    Features(&'static [&'static str]),
    /// The tests whose names contain `name`, which run seeded histories of their own.
    Test {
        /// The name of an integration test, or `lib` for the unit tests.
        target: &'static str,
        name: &'static str,
    },
}

impl fmt::Display for Finder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Features([]) => f.write_str("no features"),
            Features(names) => f.write_str(&names.join(",")),
            Test { name, .. } => f.write_str(name),
        }
    }
}

const TABLES: &[(&[Mutant], Finder)] = &[
    (table::MUTANTS, Features(&[])),
    (transactions::TRANSACTIONS, Features(&["transactions"])),
    (
        transactions::RETRIES,
        Test {
            target: "lib",
            name: "retry_is_confirmed_only_after_a_commit",
        },
    ),
    (permissions::PERMISSIONS, Features(&["permissions"])),
    (consistency::CONSISTENCY, Features(&["table"])),
    (availability::AVAILABILITY, Features(&["availability"])),
    (disks::DISKS, Features(&[])),
    (groups::GROUPS, Features(&["consumer-groups"])),
    (balancer::BALANCER, Features(&["balancer"])),
    (timeline::TIMELINE, Features(&[])),
    (many_logs::MANY_LOGS, Features(&[])),
    (
        voters::VOTERS,
        Test {
            target: "quorum",
            name: "voters_change_amid_random_faults",
        },
    ),
    (
        voters::SECOND_QUORUM,
        Test {
            target: "clusters",
            name: "voters::second_quorum",
        },
    ),
    (
        voters::BROKER_FETCHES,
        Test {
            target: "clusters",
            name: "broker_with_ids_of_voter_does_not_count_towards_majority",
        },
    ),
    (
        voters::DIRECTORIES_AND_ADDRESSES,
        Test {
            target: "clusters",
            name: "voters::",
        },
    ),
    (
        voters::MODEL,
        Test {
            target: "quorum",
            name: "quorum_is_safe_in_every_state_within_bounds",
        },
    ),
    (
        migration::MIGRATION,
        Test {
            target: "clusters",
            name: "cluster_migrates_amid_random_faults",
        },
    ),
    (
        share_and_streams::SHARE_AND_STREAMS,
        Features(&["share-group"]),
    ),
    (tiering::TIERING, Features(&["tiering"])),
    (
        min_isr::MIN_ISR,
        Test {
            target: "replication",
            name: "changed_minimum",
        },
    ),
    (
        min_isr::STATIC_VALUES,
        Test {
            target: "clusters",
            name: "minimum_in_some_files_applies",
        },
    ),
    (
        mistakes::MODEL,
        Test {
            target: "replication",
            name: "lost_disks",
        },
    ),
    (
        mistakes::REPLACED_DISKS,
        Test {
            target: "clusters",
            name: "replaced_disks::",
        },
    ),
    (
        mistakes::RESTORES,
        Test {
            target: "clusters",
            name: "restores::",
        },
    ),
];

/// The bugs that need other features than their table, by the start of their names.
const FEATURES_BY_NAME: &[(&str, &[&str])] = &[
    ("KAFKA-7128", &["rare-faults"]),
    ("KIP-279", &["rare-faults"]),
    ("KIP-903", &["stale-expansions"]),
    ("a voter votes twice", &["rare-faults"]),
    ("coordinators respond", &["classic-group"]),
    ("offset commits from", &["classic-group"]),
    ("retention deletes", &["retention"]),
    ("time-based retention", &["retention"]),
    ("size-based retention", &["retention"]),
    ("compaction deletes", &["compaction"]),
    ("compacted segments", &["compaction"]),
    // Only the index of a closed segment is trusted after a crash.
    (
        "the transaction index is not flushed",
        &["transactions", "offsets-compaction"],
    ),
    ("a transaction is closed", &["transaction-retention"]),
    ("a transaction that ACLs", &["table", "restricted-brokers"]),
    ("a repaired transaction marker", &["corrupt-markers"]),
    ("a hanging transaction", &["table", "unclean-elections"]),
    ("the cleaning of a deleted topic", &["compaction"]),
    (
        "a controller that no broker",
        &["availability", "zookeeper"],
    ),
    ("directory move", &["log-directories"]),
    ("stop check", &["stop-checks"]),
    ("KIP-1071", &["streams-group"]),
    (
        "KIP-405: the segments of another",
        &["tiering", "unclean-elections"],
    ),
];

pub(super) struct Bug {
    /// The position in the catalog, starting at 1.
    pub(super) number: usize,
    pub(super) mutant: &'static Mutant,
    pub(super) finder: Finder,
}

impl Bug {
    /// Returns whether `filter` is the bug's number, or else a part of its name.
    pub(super) fn matches(&self, filter: &str) -> bool {
        match filter.parse::<usize>() {
            Ok(number) => number == self.number,
            Err(_) => self.mutant.name.contains(filter),
        }
    }
}

pub(super) fn all_bugs() -> impl Iterator<Item = Bug> {
    let mutants = TABLES
        .iter()
        .chain(super::lost_records::TABLES)
        .chain(super::provenance::TABLES)
        .chain(super::surviving_copies::TABLES)
        .chain(super::removed_logs::TABLES)
        .chain(super::unexpected_files::TABLES)
        .chain(super::foreign_state::TABLES)
        .chain(super::fingerprints::TABLES)
        .chain(super::added_segments::TABLES)
        .chain(super::clocks::TABLES)
        .chain(super::zookeeper_tools::TABLES)
        .chain(super::restored_znodes::TABLES)
        .chain(super::postponed_logs::TABLES)
        .chain(super::startup_state::TABLES)
        .chain(super::substitutes::TABLES)
        .chain(super::returning_files::TABLES)
        .chain(super::log_copies::TABLES)
        .chain(super::lost_state::TABLES)
        .chain(super::rewinds::TABLES)
        .chain(super::restores::TABLES)
        .chain(super::restored_catalogue::TABLES)
        .chain(super::imported_logs::TABLES)
        .chain(super::retention_defaults::TABLES)
        .chain(super::start_offsets::TABLES)
        .chain(super::outdated_settings::TABLES)
        .chain(super::abandoned_copies::TABLES)
        .chain(super::accepted_losses::TABLES)
        .chain(super::churn::TABLES)
        .flat_map(|(table, finder)| table.iter().map(|it| (it, *finder)));
    (1..).zip(mutants).map(|(number, (mutant, finder))| {
        let own = FEATURES_BY_NAME
            .iter()
            .find(|(start, _)| mutant.name.starts_with(start));
        let finder = own.map_or(finder, |(_, features)| Features(features));
        Bug {
            number,
            mutant,
            finder,
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn features_are_assigned_only_to_existing_bugs() {
        for (start, _) in FEATURES_BY_NAME {
            assert!(
                all_bugs().any(|it| it.mutant.name.starts_with(start)),
                "{start}"
            );
        }
    }
}
