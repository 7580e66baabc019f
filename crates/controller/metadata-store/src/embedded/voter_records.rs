//! Records with which Kafka keeps a quorum whose voters can change (KIP-853). The voters of a node are those of its settings. Where
//! these name none, and for a Kafka that is started on the directory, the records say who votes.

use std::io;
use std::path::Path;

use bytes::Bytes;
use codec::Message as _;
use environment::Disk;
use protocol::records::control::VotersRecord;
use records::{Batch, ControlRecordType};
use types::Offset;

/// The records of a log and of the snapshot below it, by their offset.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct VoterRecords(Vec<(Offset, ControlRecordType, Bytes)>);

impl VoterRecords {
    /// Takes in a batch, if it has such records. `at` is the offset that counts for it.
    pub(crate) fn read(&mut self, batch: &Batch, at: Offset) {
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

    /// The log ends at `to` now.
    pub(crate) fn truncate(&mut self, to: Offset) {
        self.0.retain(|(at, ..)| *at < to);
    }

    /// What counts below an offset, and is therefore part of a snapshot that ends there: the version, then the voters.
    pub(crate) fn below(&self, end: Offset) -> Vec<(ControlRecordType, Bytes)> {
        let kinds = [
            ControlRecordType::KRaftVersion,
            ControlRecordType::KRaftVoters,
        ];
        let last = kinds.into_iter().filter_map(|wanted| {
            let mut newest_first = self.0.iter().rev();
            let found = newest_first.find(|(at, kind, _)| *at < end && *kind == wanted)?;
            Some((wanted, found.2.clone()))
        });
        last.collect()
    }
}

/// The voters that `kafka-storage.sh format` or a running Kafka has stored in the directory of a metadata log; the default where
/// there are none. Changes nothing.
///
/// # Errors
/// A file cannot be read, or the newest record of voters is damaged.
pub fn stored_voters(disk: &dyn Disk, directory: &Path) -> io::Result<VotersRecord> {
    let entries = match disk.list(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(VotersRecord::default()),
        entries => entries?,
    };
    let mut names: Vec<String> = entries.into_iter().map(|entry| entry.name).collect();
    names.sort();
    let newest_snapshot = names.iter().rfind(|name| name.ends_with(".checkpoint"));
    let segments = names.iter().filter(|name| name.ends_with(".log"));
    let mut found = VoterRecords::default();
    for name in newest_snapshot.into_iter().chain(segments) {
        let content = Bytes::from(disk.read(&directory.join(name))?);
        // The end of the log may be torn. Opening it decides what of that stays.
        let batches = Batch::split_lenient(content).map_while(Result::ok);
        for batch in batches.take_while(|batch| batch.verify_crc().is_ok()) {
            found.read(&batch, Offset::ZERO);
        }
    }
    let newest = found.below(Offset::MAX).into_iter();
    let mut newest = newest.filter(|(kind, _)| *kind == ControlRecordType::KRaftVoters);
    let Some((_, value)) = newest.next() else {
        return Ok(VotersRecord::default());
    };
    VotersRecord::from_bytes(value, 0).map_err(|error| {
        let message = format!("{}: the record of the voters: {error}", directory.display());
        io::Error::new(io::ErrorKind::InvalidData, message)
    })
}
