//! Logs and their directories. The tests are one program, so that their common code is compiled once.

#![allow(clippy::unwrap_used, reason = "tests")]

mod checkpoints;
mod compaction;
mod corrupt_epochs;
mod cuts;
mod derived_state;
mod kafka;
mod kafka_compaction;
mod log;
mod lost_files;
mod lost_segments;
mod misplaced;
mod model;
mod new_logs;
mod old_formats;
mod open_files;
mod previous_segments;
mod recovery;
mod reservation;
mod restored;
mod scrub;
mod support;
mod times;
