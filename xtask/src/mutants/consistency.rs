//! Bugs that make replicas serve different data.
//!
//! Most of them were in release 0.2.0. Each was fixed with several independent safeguards, so a
//! planted bug disables all of them.

use super::edits::{Edit, Mutant, edit};

const COMPACTING: &str = "broker/replicas/src/disks/compaction.rs";
const CLAIM: &str = "storage/partition-log/src/compaction/claim.rs";
const VERDICT: &str = "broker/broker/src/transactions/hanging/verdict.rs";
const SCRUB: &str = "storage/partition-log/src/scrub/markers.rs";

/// Prevents scrubbing from rebuilding a transaction index.
const TRUST_TRANSACTION_INDEX: Edit = edit(
    SCRUB,
    "if !self.corrupt_ranges.is_empty() ||",
    "if MUTATED || !self.corrupt_ranges.is_empty() ||",
);

pub(super) const CONSISTENCY: &[Mutant] = &[
    Mutant {
        name: "compaction treats aborted records as committed",
        edits: &[edit(
            "storage/partition-log/src/compaction/transactions.rs",
            "match self.aborted.get_mut(&header.producer_id) {",
            "match self.aborted.get_mut(&header.producer_id).filter(|_| !MUTATED) {",
        )],
    },
    Mutant {
        // The original bug was a race between threads. Here the timer starts the second compaction.
        name: "two cleanings of one log run concurrently",
        edits: &[
            edit(
                COMPACTING,
                "self.run_step(cx, (hosted, Arc::new(cleaning)));",
                "if MUTATED { self.end_cleaning(&hosted); return self.run_step(cx, (hosted, \
                 Arc::new(cleaning))); } self.run_step(cx, (hosted, Arc::new(cleaning)));",
            ),
            edit(
                CLAIM,
                "if self.is_occupied() {",
                "if !MUTATED && self.is_occupied() {",
            ),
            edit(
                CLAIM,
                "self.0.as_ptr() == Arc::as_ptr(claim)",
                "MUTATED || self.0.as_ptr() == Arc::as_ptr(claim)",
            ),
            edit(
                "storage/partition-log/src/compaction/swap.rs",
                "copying.output.verify(&self.files)?;",
                "if !MUTATED { copying.output.verify(&self.files)?; }",
            ),
            edit(
                "storage/partition-log/src/files.rs",
                ".rename(&path, &self.path(to))",
                ".rename(&path, &self.path(to)).or_else(|error| if MUTATED { \
                 allow_missing(Err(error)) } else { Err(error) })",
            ),
        ],
    },
    Mutant {
        name: "a transaction that ACLs hide from a broker is aborted as hanging",
        edits: &[
            edit(
                VERDICT,
                "(None, _) if !self.may_omit_ids => ABORT,",
                "(None, _) if MUTATED || !self.may_omit_ids => ABORT,",
            ),
            edit(
                "broker/broker/src/transactions/hanging/unfiltered.rs",
                "names.iter().any(|name| *name == UNFILTERED)",
                "!MUTATED && names.iter().any(|name| *name == UNFILTERED)",
            ),
        ],
    },
    Mutant {
        name: "tombstones and markers expire while a replica is offline",
        edits: &[
            edit(
                COMPACTING,
                "keeps_tombstones: !self.is_fully_replicated(cx.now, &hosted),",
                "keeps_tombstones: !MUTATED && !self.is_fully_replicated(cx.now, &hosted),",
            ),
            edit(
                "broker/replicas/src/partitions/completeness.rs",
                "&& self.is_stale(now)?",
                "&& !MUTATED && self.is_stale(now)?",
            ),
        ],
    },
    Mutant {
        name: "a lost transaction index is not rebuilt",
        edits: &[
            edit(
                "storage/partition-log/src/transaction_index.rs",
                "if !is_lost {",
                "if MUTATED || !is_lost {",
            ),
            edit(
                "storage/partition-log/src/segment_list.rs",
                "segment.transaction_index_bytes = UNTRUSTED_INDEX_BYTES;",
                "if !MUTATED { segment.transaction_index_bytes = UNTRUSTED_INDEX_BYTES; }",
            ),
            TRUST_TRANSACTION_INDEX,
        ],
    },
    Mutant {
        name: "a repaired transaction marker has no effect",
        edits: &[
            edit(
                "storage/partition-log/src/repair.rs",
                "if (is_complete || has_marker)",
                "if !MUTATED && (is_complete || has_marker)",
            ),
            TRUST_TRANSACTION_INDEX,
        ],
    },
    Mutant {
        name: "a hanging transaction is committed because a restarted producer committed",
        edits: &[edit(
            VERDICT,
            "\"Empty\" | \"CompleteAbort\" | \"CompleteCommit\" | \"Dead\" => ABORT,",
            "\"CompleteCommit\" if MUTATED && epoch.0.checked_add(1) == \
             Some(state.producer_epoch) => Verdict::Hanging { committed: true },\n\"Empty\" | \
             \"CompleteAbort\" | \"CompleteCommit\" | \"Dead\" => ABORT,",
        )],
    },
    Mutant {
        name: "the cleaning of a deleted topic marks its successor as clean",
        edits: &[edit(
            CLAIM,
            "self.is_revoked.load(Ordering::SeqCst)",
            "!MUTATED && self.is_revoked.load(Ordering::SeqCst)",
        )],
    },
    Mutant {
        name: "a restart on a remounted volume counts as warm",
        edits: &[edit(
            "storage/partition-log/src/directory/restart.rs",
            "match parse_running_epoch(marker)",
            "let same_boot = same_boot || MUTATED && boot.zip(find_property(marker, \
             \"boot.id\")).is_some_and(|(now, then)| now.split(' ').next() == then.split(' \
             ').next());\nmatch parse_running_epoch(marker)",
        )],
    },
];
