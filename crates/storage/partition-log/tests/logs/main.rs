//! Integration tests for logs and log directories. They form one binary, so that the support code
//! is compiled once.

#![allow(clippy::unwrap_used, reason = "tests")]

mod append;
mod bulk_close;
mod checkpoints;
mod compaction;
mod copied;
mod corrupt_epochs;
mod deleted_topics;
mod derived_state;
mod directory;
mod failed_rollbacks;
mod flush;
mod foreign_files;
mod freezing;
mod imported_logs;
mod kafka;
mod kafka_compaction;
mod lost_files;
mod lost_markers;
mod lost_segments;
mod misdirected_writes;
mod missing_files;
mod model;
mod moves;
mod new_logs;
mod old_formats;
mod open_files;
mod previous_segments;
mod random_mistakes;
mod read;
mod recovery;
mod removal;
mod reservation;
mod restart;
mod restored;
mod retention;
mod scrub;
mod skipped_gaps;
mod support;
mod tail_copy;
mod tiering;
mod time_lookup;
mod truncation;
mod unread;
