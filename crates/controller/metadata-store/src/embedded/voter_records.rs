//! The control records with which Kafka tracks a dynamic quorum (KIP-853).
//!
//! Highwater takes the voters from its settings, and falls back to these records if none are
//! configured. Snapshots preserve the records because Kafka needs them if it is started on the same
//! directory.

use std::io;
use std::path::Path;

use bytes::Bytes;
use codec::Message as _;
use environment::Disk;
use protocol::records::control::VotersRecord;
use records::{Batch, ControlRecordType};
use types::Offset;

/// The `KRaftVersion` and `KRaftVoters` records of a log and its snapshot, with their offsets.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct VoterRecords(Vec<(Offset, ControlRecordType, Bytes)>);

impl VoterRecords {
    /// Collects the voter records of `batch`, if any, under the offset `at`.
    pub(crate) fn collect_from(&mut self, batch: &Batch, at: Offset) {
        if !batch.header().is_control() {
            return;
        }
        // A control batch is never compressed.
        let records = batch.records(0).into_iter().flatten().flatten();
        for record in records {
            let kind = record.key.as_deref().and_then(ControlRecordType::from_key);
            let kind = kind.filter(|kind| {
                matches!(
                    kind,
                    ControlRecordType::KRaftVersion | ControlRecordType::KRaftVoters
                )
            });
            if let (Some(kind), Some(value)) = (kind, record.value) {
                self.0.push((at, kind, Bytes::copy_from_slice(&value)));
            }
        }
    }

    /// Discards the records at or above `to`.
    pub(crate) fn truncate(&mut self, to: Offset) {
        self.0.retain(|(at, ..)| *at < to);
    }

    /// Returns the records that a snapshot ending at `end` must contain: the latest version record,
    /// then the latest voters record.
    pub(crate) fn latest_before(&self, end: Offset) -> Vec<(ControlRecordType, Bytes)> {
        let kinds = [
            ControlRecordType::KRaftVersion,
            ControlRecordType::KRaftVoters,
        ];
        let last = kinds.into_iter().filter_map(|record_type| {
            let mut newest_first = self.0.iter().rev();
            let record = newest_first.find(|(at, kind, _)| *at < end && *kind == record_type)?;
            Some((record_type, record.2.clone()))
        });
        last.collect()
    }
}

/// Reads the voters that Kafka or `kafka-storage.sh format` stored in a metadata log directory,
/// without modifying it. Returns an empty record if there are none.
///
/// Fails if a file cannot be read or the latest voters record is corrupt.
pub fn stored_voters(disk: &dyn Disk, directory: &Path) -> io::Result<VotersRecord> {
    let entries = match disk.list(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(VotersRecord::default()),
        entries => entries?,
    };
    let mut names: Vec<String> = entries.into_iter().map(|entry| entry.name).collect();
    names.sort();
    let newest_snapshot = names.iter().rfind(|name| name.ends_with(".checkpoint"));
    let segments = names.iter().filter(|name| name.ends_with(".log"));
    let mut records = VoterRecords::default();
    for name in newest_snapshot.into_iter().chain(segments) {
        let content = Bytes::from(disk.read(&directory.join(name))?);
        // The log may end with a torn write. Recovery handles that when the log is opened.
        let batches = Batch::split_lenient(content).map_while(Result::ok);
        for batch in batches.take_while(|batch| batch.verify_crc().is_ok()) {
            records.collect_from(&batch, Offset::ZERO);
        }
    }
    let newest = records.latest_before(Offset::MAX).into_iter();
    let mut newest = newest.filter(|(kind, _)| *kind == ControlRecordType::KRaftVoters);
    let Some((_, value)) = newest.next() else {
        return Ok(VotersRecord::default());
    };
    VotersRecord::from_bytes(value, 0).map_err(|error| {
        let message = format!(
            "{}: cannot decode the voters record: {error}",
            directory.display()
        );
        io::Error::new(io::ErrorKind::InvalidData, message)
    })
}
