//! Integration tests for logs and log directories. They form one binary, so that the support code
//! is compiled once.

#![allow(clippy::unwrap_used, reason = "tests")]

mod append;
mod checkpoints;
mod compaction;
mod corrupt_epochs;
// RENAME cuts truncation
mod cuts;
mod derived_state;
mod directory;
mod flush;
mod kafka;
mod kafka_compaction;
mod lost_files;
mod lost_segments;
// RENAME misplaced misdirected_writes
mod misplaced;
mod model;
mod new_logs;
mod old_formats;
mod open_files;
mod previous_segments;
mod read;
mod recovery;
mod reservation;
mod restart;
mod restored;
mod retention;
mod scrub;
mod support;
// RENAME times time_lookup
mod times;
