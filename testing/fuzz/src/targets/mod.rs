//! The fuzz targets. Each has an input generator, a parser and an allocation limit.

mod batches;
mod credential_files;
mod log_directories;
mod messages;
mod metadata_records;
mod oauth;
mod scram;
mod state_files;
mod znodes;

use bytes::Bytes;

use crate::mutation::Random;

/// A parser, or a component that uses several.
pub(crate) struct Target {
    pub(crate) name: &'static str,
    /// Description for the help text.
    pub(crate) about: &'static str,
    /// Generates a corrupt input.
    pub(crate) generate: fn(&mut Random) -> Vec<u8>,
    /// Parses an input and returns whether it was accepted. Panics if an invariant is violated.
    pub(crate) parse: fn(&Bytes) -> bool,
    /// Allocation limit per input byte.
    pub(crate) alloc_per_input_byte: usize,
    /// Allocation limit in addition to the part that depends on the input size.
    pub(crate) base_alloc_bytes: usize,
}

pub(crate) const TARGETS: [&Target; 14] = [
    &messages::MESSAGES,
    &batches::BATCHES,
    &metadata_records::RECORDS,
    &state_files::PRODUCER_SNAPSHOTS,
    &state_files::LEADER_EPOCHS,
    &state_files::PROPERTIES,
    &znodes::ZNODES,
    &log_directories::CLOSED_DIRECTORY,
    &log_directories::KILLED_DIRECTORY,
    &scram::SCRAM,
    &oauth::TOKENS,
    &oauth::KEY_SETS,
    &credential_files::JAAS,
    &credential_files::JKS,
];

/// Parses a golden file, whose lines consist of a name, a version and hexadecimal bytes.
pub(crate) fn parse_golden_file(text: &'static str) -> Vec<(&'static str, i16, Vec<u8>)> {
    let digit = |pair: &[u8]| {
        let pair = std::str::from_utf8(pair).unwrap_or_default();
        u8::from_str_radix(pair, 16).unwrap_or_default()
    };
    let parse = |line: &'static str| {
        let mut words = line.split(' ');
        let name = words.next()?;
        let version = words.next()?.parse().ok()?;
        let bytes = words.next().unwrap_or_default().as_bytes();
        Some((name, version, bytes.chunks(2).map(digit).collect()))
    };
    text.lines().filter_map(parse).collect()
}
