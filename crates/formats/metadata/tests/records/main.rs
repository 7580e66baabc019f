//! Tests of the encoding and replay of metadata records.

mod golden;
mod kafka;
mod levels;
mod replay;
