//! Decodes a fetch response and filters aborted records as a `read_committed` consumer does.

use std::collections::{BTreeMap, BTreeSet};

use history::Value;
use protocol::messages::fetch::FetchResponse;
use records::{Batch, ControlRecordType};
use types::ProducerId;

use crate::clients::Failure;
use crate::clients::wire::{check_error_code, missing_field};

const INFLATED_BYTES_MAX: u64 = 1 << 20;

/// A record or a transaction marker in a fetch response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LogEntry {
    pub(crate) offset: i64,
    pub(crate) producer: ProducerId,
    pub(crate) content: Content,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Content {
    Record {
        key: Option<u64>,
        /// `None` for a tombstone.
        value: Option<Value>,
        /// False if the response lists the record's transaction as aborted.
        is_delivered: bool,
    },
    Marker {
        committed: bool,
    },
}

#[derive(Debug)]
pub(super) struct FetchedData {
    pub(super) entries: Vec<LogEntry>,
    pub(super) log_start: i64,
    pub(super) high_watermark: i64,
    pub(super) last_stable: i64,
    /// The offset after the last batch.
    pub(super) end: Option<i64>,
}

fn malformed(error: impl std::fmt::Display) -> Failure {
    Failure::Unexpected(error.to_string())
}

/// Decodes the response to a fetch of one partition at offset `from`.
pub(super) fn decode_committed_fetch(
    response: FetchResponse,
    from: i64,
) -> Result<FetchedData, Failure> {
    check_error_code(response.error_code)?;
    let mut partitions = response.responses.into_iter().flat_map(|it| it.partitions);
    let partition = partitions
        .next()
        .ok_or_else(|| missing_field("partition"))?;
    check_error_code(partition.error_code)?;
    let mut aborted_by_first_offset: BTreeMap<i64, Vec<ProducerId>> = BTreeMap::new();
    for transaction in partition.aborted_transactions.unwrap_or_default() {
        let producers = aborted_by_first_offset
            .entry(transaction.first_offset)
            .or_default();
        producers.push(ProducerId(transaction.producer_id));
    }
    let (mut entries, mut end) = (Vec::new(), None);
    let mut aborted: BTreeSet<ProducerId> = BTreeSet::new();
    let bytes = partition.records.unwrap_or_default().into_bytes();
    for batch in Batch::split_lenient(bytes.map_err(malformed)?) {
        let batch = batch.map_err(malformed)?;
        let header = *batch.header();
        let producer = header.producer_id;
        end = Some(header.next_offset().0);
        while let Some(first) = aborted_by_first_offset.first_entry()
            && *first.key() <= header.last_offset().0
        {
            aborted.extend(first.remove());
        }
        for record in batch.records(INFLATED_BYTES_MAX).map_err(malformed)? {
            let record = record.map_err(malformed)?;
            let key = record.key.as_deref();
            let content = if header.is_control() {
                let kind = key.and_then(ControlRecordType::from_key);
                let committed = kind != Some(ControlRecordType::Abort);
                if !committed {
                    aborted.remove(&producer);
                }
                Content::Marker { committed }
            } else {
                Content::Record {
                    key: key.and_then(|key| key.try_into().ok().map(u64::from_be_bytes)),
                    value: record.value.as_deref().and_then(Value::parse),
                    is_delivered: !(header.is_transactional() && aborted.contains(&producer)),
                }
            };
            let offset = record.offset.0;
            entries.extend((offset >= from).then_some(LogEntry {
                offset,
                producer,
                content,
            }));
        }
    }
    Ok(FetchedData {
        entries,
        log_start: partition.log_start_offset,
        high_watermark: partition.high_watermark,
        last_stable: partition.last_stable_offset,
        end,
    })
}
