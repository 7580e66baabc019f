//! Exports search results in the format of `highwater consume -o json`.

use std::io::{self, Write as _};

use client::{Cluster, TopicReader};

use super::decode::DECODED_BYTES_MAX;
use super::query::RecordQuery;
use super::record::RecordView;
use super::scan::{Limits, ScanStop};
use super::search::{RecordPage, page_limits, search_source};
use crate::Failure;
use crate::failure::{FAILED, USAGE};

const RECORDS_MAX: usize = 10_000;
const RECORD_BYTES_MAX: usize = 5 << 20;
const FILE_BYTES_MAX: usize = 8 << 20;
const REMEDY: &str = "Export fewer records, or use `highwater consume -o json`.";

/// Returns the matching records in full, one per line. A file cannot show that records are missing,
/// so the export fails if any cannot be included.
pub fn export(cluster: &mut Cluster, query: &RecordQuery) -> Result<Vec<u8>, Failure> {
    let defaults = page_limits(None, DECODED_BYTES_MAX)?;
    let entries = query.limit.unwrap_or(defaults.entries);
    if !(1..=RECORDS_MAX).contains(&entries) {
        let message = format!("limit is {entries}, but must be from 1 to {RECORDS_MAX}");
        return Err(Failure::new(USAGE, message, REMEDY));
    }
    let limits = Limits {
        entries,
        page_bytes: RECORD_BYTES_MAX,
        ..defaults
    };
    let mut reader = TopicReader::open(cluster, &query.topic, query.isolation.into())?;
    let page = search_source(&mut reader, query, limits)?;
    let fail = |reason| Failure::new(FAILED, format!("cannot export: {reason}"), REMEDY);
    if let Some(reason) = find_omission(&page, entries) {
        return Err(fail(reason));
    }
    write_lines(&page.records).map_err(|_| {
        fail(format!(
            "the file exceeds the limit of {} MiB",
            FILE_BYTES_MAX >> 20
        ))
    })
}

fn find_omission(page: &RecordPage, requested: usize) -> Option<String> {
    if let Some(group) = page.unavailable.first() {
        return Some(format!("a partition is unavailable: {}", group.reason));
    }
    if let Some(batch) = page.skipped.first() {
        return Some(batch.reason.clone());
    }
    if let Some(record) = page.records.iter().find(|it| it.header_count.is_some()) {
        return Some(format!(
            "the headers at offset {} exceed 4 MiB in memory",
            record.offset
        ));
    }
    let limit = match page.stop {
        ScanStop::End => return None,
        ScanStop::PageFull => "5 MiB of records",
        ScanStop::ByteLimit => "256 MiB scanned",
        ScanStop::TimeLimit => "5 seconds",
        ScanStop::Throttled => "your quota",
    };
    let count = page.records.len();
    (count < requested)
        .then(|| format!("the limit of {limit} was reached after {count} of {requested} records"))
}

fn write_lines(records: &[RecordView<'_>]) -> io::Result<Vec<u8>> {
    let mut file = vec![0; FILE_BYTES_MAX];
    let mut unused = file.as_mut_slice();
    for record in records {
        serde_json::to_writer(&mut unused, record)?;
        unused.write_all(b"\n")?;
    }
    let length = FILE_BYTES_MAX - unused.len();
    file.truncate(length);
    Ok(file)
}
