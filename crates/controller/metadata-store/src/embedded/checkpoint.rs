//! Snapshot files in Kafka's format: `%020d-%010d.checkpoint` contains record batches between a
//! header and a footer.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use codec::Message as _;
use environment::{Disk, File, Job, OpenMode};
use metadata::Record;
use metadata::records::UserScramCredentialRecord;
use protocol::records::control::{SnapshotFooterRecord, SnapshotHeaderRecord};
use quorum_core::LogPosition;
use records::{Batch, BatchBuilder, ControlRecordType};
use types::{ControllerEpoch, LeaderEpoch, Offset, Timestamp};

use super::voter_records::{ControlRecord, decode_voters, version_record, voters_record};
use super::{EmbeddedError, Voter};
use crate::{decode_batch, encode_batch};

const SUFFIX: &str = ".checkpoint";
const PART_SUFFIX: &str = ".part";
/// Maximum number of records per snapshot batch.
const RECORDS_PER_BATCH: usize = 1_000;

/// The snapshots in a metadata log directory.
#[derive(Clone, Debug)]
pub(crate) struct Checkpoints {
    directory: PathBuf,
    /// Sorted by ascending offset.
    snapshots: Vec<LogPosition>,
    /// The size of the newest snapshot.
    latest_bytes: u64,
}

/// Makes a written snapshot durable under its final name.
#[derive(Debug)]
pub(crate) struct SnapshotCommit {
    disk: Arc<dyn Disk>,
    file: Arc<dyn File>,
    directory: PathBuf,
    part_path: PathBuf,
    path: PathBuf,
}

impl Job for SnapshotCommit {
    fn file(&self) -> Option<&Arc<dyn File>> {
        None
    }

    fn run(&self) -> io::Result<()> {
        self.file.sync_data()?;
        // A job that is retried after running out of file descriptors may already have renamed the
        // file.
        if self.disk.exists(&self.part_path) || !self.disk.exists(&self.path) {
            self.disk.rename(&self.part_path, &self.path)?;
        }
        self.disk.sync_dir(&self.directory)
    }
}

fn file_name(snapshot: LogPosition) -> String {
    format!("{:020}-{:010}{SUFFIX}", snapshot.offset.0, snapshot.epoch.0)
}

fn parse_file_name(name: &str) -> Option<LogPosition> {
    let (offset, epoch) = name.strip_suffix(SUFFIX)?.split_once('-')?;
    if offset.len() != 20 || epoch.len() != 10 {
        return None;
    }
    Some(LogPosition {
        offset: Offset(offset.parse().ok()?),
        epoch: LeaderEpoch(epoch.parse().ok()?),
    })
}

fn control_batch(
    at: Offset,
    epoch: LeaderEpoch,
    now: Timestamp,
    kind: ControlRecordType,
    value: &[u8],
) -> Bytes {
    let mut builder = BatchBuilder::new(at).leader_epoch(epoch).control();
    builder.append(now, Some(&kind.key()), Some(value), &[]);
    builder.build()
}

/// Encodes a snapshot and passes each batch to `append`. `voters` are the control records of a
/// dynamic quorum.
pub(crate) fn snapshot_batches(
    epoch: LeaderEpoch,
    written_at: Timestamp,
    voters: &[ControlRecord],
    records: &mut dyn Iterator<Item = Record>,
    append: &mut dyn FnMut(&Bytes) -> io::Result<()>,
) -> io::Result<()> {
    let header = SnapshotHeaderRecord {
        last_contained_log_timestamp: written_at.0,
        ..SnapshotHeaderRecord::default()
    };
    let header = header.to_bytes(0).map_err(io::Error::other)?;
    let kind = ControlRecordType::SnapshotHeader;
    append(&control_batch(
        Offset::ZERO,
        epoch,
        written_at,
        kind,
        &header,
    ))?;
    let mut next = Offset::ZERO.next();
    for (kind, value) in voters {
        append(&control_batch(next, epoch, written_at, *kind, value))?;
        next = next.next();
    }
    loop {
        let chunk: Vec<Record> = records.take(RECORDS_PER_BATCH).collect();
        if chunk.is_empty() {
            break;
        }
        append(&encode_batch(
            next,
            ControllerEpoch(epoch.0),
            written_at,
            &chunk,
        ))?;
        next = next + i64::try_from(chunk.len()).unwrap_or(i64::MAX);
    }
    let footer = SnapshotFooterRecord::default();
    let footer = footer.to_bytes(0).map_err(io::Error::other)?;
    let kind = ControlRecordType::SnapshotFooter;
    append(&control_batch(next, epoch, written_at, kind, &footer))
}

impl Checkpoints {
    /// Lists the snapshots in a directory and deletes unfinished ones.
    pub(crate) fn load(disk: &dyn Disk, directory: &Path) -> io::Result<Self> {
        let entries = match disk.list(directory) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => return Err(error),
        };
        let mut checkpoints = Self {
            directory: directory.to_owned(),
            snapshots: Vec::new(),
            latest_bytes: 0,
        };
        for entry in entries {
            if entry.name.ends_with(PART_SUFFIX) {
                disk.remove_file(&directory.join(&entry.name))?;
            } else if let Some(snapshot) = parse_file_name(&entry.name) {
                checkpoints.add(disk, snapshot)?;
            }
        }
        Ok(checkpoints)
    }

    /// Returns the latest snapshot. The file for offset 0, written by `kafka-storage.sh format`,
    /// does not count; see [`read_bootstrap_metadata`].
    pub(crate) fn latest(&self) -> Option<LogPosition> {
        let latest = self.snapshots.last().copied();
        latest.filter(|latest| latest.offset > Offset::ZERO)
    }

    /// Returns whether the file of the latest snapshot is known to be missing or to have another
    /// size.
    pub(crate) fn is_latest_lost(&self, disk: &dyn Disk) -> bool {
        self.latest()
            .is_some_and(|it| match disk.file_len(&self.path(it)) {
                Ok(len) => len != self.latest_bytes,
                Err(error) => error.kind() == io::ErrorKind::NotFound,
            })
    }

    /// Reads the voters from the newest file, even if it is the one for offset 0.
    pub(crate) fn voters(&self, disk: &dyn Disk) -> io::Result<Option<Vec<Voter>>> {
        let Some(path) = self.snapshots.last().map(|newest| self.path(*newest)) else {
            return Ok(None);
        };
        latest_voters(&read_snapshot(disk, &path)?, &path)
    }

    fn path(&self, snapshot: LogPosition) -> PathBuf {
        self.directory.join(file_name(snapshot))
    }

    fn part_path(&self, snapshot: LogPosition) -> PathBuf {
        self.directory
            .join(format!("{}{PART_SUFFIX}", file_name(snapshot)))
    }

    /// Opens a snapshot, or returns `None` if it does not exist.
    pub(crate) fn open(
        &self,
        disk: &dyn Disk,
        snapshot: LogPosition,
    ) -> io::Result<Option<Arc<dyn File>>> {
        if !self.snapshots.contains(&snapshot) {
            return Ok(None);
        }
        disk.open(&self.path(snapshot), OpenMode::Read).map(Some)
    }

    pub(crate) fn read(&self, disk: &dyn Disk, snapshot: LogPosition) -> io::Result<Vec<Record>> {
        let path = self.path(snapshot);
        decode_records(&read_snapshot(disk, &path)?, &path)
    }

    pub(crate) fn verify(&self, disk: &dyn Disk, snapshot: LogPosition) -> io::Result<()> {
        read_snapshot(disk, &self.path(snapshot)).map(drop)
    }

    /// Writes a snapshot under a temporary name, without flushing it.
    pub(crate) fn write(
        &self,
        disk: &Arc<dyn Disk>,
        snapshot: LogPosition,
        written_at: Timestamp,
        voters: &[ControlRecord],
        records: &mut dyn Iterator<Item = Record>,
    ) -> io::Result<SnapshotCommit> {
        let file = disk.open(&self.part_path(snapshot), OpenMode::Truncate)?;
        let mut position = 0;
        snapshot_batches(snapshot.epoch, written_at, voters, records, &mut |batch| {
            file.write_all_at(&[batch], position)?;
            position += batch.len() as u64;
            Ok(())
        })?;
        Ok(self.commit_job(disk, snapshot, file))
    }

    /// Writes one chunk of a snapshot that is being fetched.
    pub(crate) fn write_part(
        &self,
        disk: &dyn Disk,
        snapshot: LogPosition,
        position: u64,
        bytes: &[u8],
    ) -> io::Result<()> {
        let mode = if position == 0 {
            OpenMode::Truncate
        } else {
            OpenMode::ReadWrite
        };
        disk.open(&self.part_path(snapshot), mode)?
            .write_all_at(&[bytes], position)
    }

    /// Verifies a fully fetched snapshot, makes it durable, registers it and returns its content.
    pub(crate) fn finish_fetched_snapshot(
        &mut self,
        disk: &Arc<dyn Disk>,
        snapshot: LogPosition,
    ) -> Result<(Vec<Record>, Option<Vec<Voter>>), EmbeddedError> {
        let path = self.part_path(snapshot);
        let batches = read_snapshot(&**disk, &path).map_err(|error| match error.kind() {
            io::ErrorKind::InvalidData => EmbeddedError::InvalidRecords(error.to_string()),
            _ => EmbeddedError::Io(error),
        })?;
        let content = (
            decode_records(&batches, &path)?,
            latest_voters(&batches, &path)?,
        );
        let file = disk.open(&path, OpenMode::ReadWrite)?;
        self.commit_job(disk, snapshot, file).run()?;
        self.add(&**disk, snapshot)?;
        Ok(content)
    }

    fn commit_job(
        &self,
        disk: &Arc<dyn Disk>,
        snapshot: LogPosition,
        file: Arc<dyn File>,
    ) -> SnapshotCommit {
        SnapshotCommit {
            disk: Arc::clone(disk),
            file,
            directory: self.directory.clone(),
            part_path: self.part_path(snapshot),
            path: self.path(snapshot),
        }
    }

    /// Registers a snapshot that is durable.
    pub(crate) fn add(&mut self, disk: &dyn Disk, snapshot: LogPosition) -> io::Result<()> {
        let bytes = disk.file_len(&self.path(snapshot))?;
        self.snapshots.retain(|existing| *existing != snapshot);
        self.snapshots.push(snapshot);
        self.snapshots.sort_by_key(|snapshot| snapshot.offset);
        if self.snapshots.last() == Some(&snapshot) {
            self.latest_bytes = bytes;
        }
        Ok(())
    }

    /// Removes all but the newest snapshot.
    pub(crate) fn remove_older_snapshots(&mut self, disk: &dyn Disk) -> io::Result<()> {
        while self.snapshots.len() > 1 {
            let oldest = self.snapshots.remove(0);
            match disk.remove_file(&self.path(oldest)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed?,
            }
        }
        Ok(())
    }
}

fn latest_voters(batches: &[Batch], path: &Path) -> io::Result<Option<Vec<Voter>>> {
    let mut latest = None;
    for batch in batches {
        let sets = decode_voters(batch).map_err(|error| invalid_data(path, &error))?;
        latest = sets.into_iter().last().or(latest);
    }
    Ok(latest.map(|(_, voters)| voters))
}

fn invalid_data(path: &Path, reason: &dyn std::fmt::Display) -> io::Error {
    let message = format!("{}: {reason}", path.display());
    io::Error::new(io::ErrorKind::InvalidData, message)
}

/// Reads the batches of a file and verifies their checksums.
fn read_batches(disk: &dyn Disk, path: &Path) -> io::Result<Vec<Batch>> {
    let batches = Batch::split(Bytes::from(disk.read(path)?));
    let checked = batches.map(|batch| {
        let batch = batch.map_err(|error| invalid_data(path, &error))?;
        batch
            .verify_crc()
            .map_err(|error| invalid_data(path, &error))?;
        Ok(batch)
    });
    checked.collect()
}

/// Like [`read_batches`], but also fails if the file is incomplete.
fn read_snapshot(disk: &dyn Disk, path: &Path) -> io::Result<Vec<Batch>> {
    let batches = read_batches(disk, path)?;
    match batches.last().and_then(ControlRecordType::of_batch) {
        Some(ControlRecordType::SnapshotFooter) => Ok(batches),
        _ => Err(invalid_data(path, &"the snapshot ends before its footer")),
    }
}

fn decode_records(batches: &[Batch], path: &Path) -> io::Result<Vec<Record>> {
    let mut records = Vec::new();
    for batch in batches {
        let batch = decode_batch(batch).map_err(|error| invalid_data(path, &error))?;
        records.extend(batch.records);
    }
    Ok(records)
}

/// Initial metadata that `kafka-storage.sh format` wrote for a new cluster. Empty if the tool was
/// not used.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct BootstrapMetadata {
    /// Initial feature levels, by name.
    pub features: BTreeMap<String, i16>,
    /// Initial SCRAM credentials, from `--add-scram`.
    pub scram_users: Vec<UserScramCredentialRecord>,
}

/// Durably writes the first voter set of a new quorum to the snapshot file for offset 0, as
/// `kafka-storage.sh format` does.
pub fn write_initial_voters(
    disk: &dyn Disk,
    directory: &Path,
    voters: &[Voter],
    now: Timestamp,
) -> io::Result<()> {
    let (first, mut content) = (LogPosition::default(), Vec::new());
    let control = [version_record(), voters_record(voters)];
    snapshot_batches(
        first.epoch,
        now,
        &control,
        &mut std::iter::empty(),
        &mut |batch| {
            content.extend_from_slice(batch);
            Ok(())
        },
    )?;
    let missing = Vec::from_iter(directory.ancestors().take_while(|it| !disk.exists(it)));
    disk.create_dir_all(directory)?;
    for parent in missing.iter().filter_map(|it| it.parent()) {
        let is_relative_root = parent.as_os_str().is_empty();
        disk.sync_dir(if is_relative_root {
            Path::new(".")
        } else {
            parent
        })?;
    }
    disk.write_atomically(&directory.join(file_name(first)), &content)
}

/// Reads the output of `kafka-storage.sh format`. Up to Kafka 4.3 it is in `bootstrap.checkpoint`
/// next to the log directory; later releases write it to the snapshot file for offset 0.
pub(crate) fn read_bootstrap_metadata(
    disk: &dyn Disk,
    directory: &Path,
) -> io::Result<BootstrapMetadata> {
    let first = LogPosition {
        offset: Offset::ZERO,
        epoch: LeaderEpoch(0),
    };
    let paths = [
        directory.parent().map(|it| it.join("bootstrap.checkpoint")),
        Some(directory.join(file_name(first))),
    ];
    let mut formatted = BootstrapMetadata::default();
    for path in paths.into_iter().flatten() {
        if !formatted.features.is_empty() {
            break;
        }
        let records = match read_batches(disk, &path) {
            Ok(batches) => decode_records(&batches, &path)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => return Err(error),
        };
        for record in records {
            match record {
                Record::FeatureLevel(feature) => {
                    let name = feature.name.as_str().to_owned();
                    formatted.features.insert(name, feature.feature_level);
                }
                Record::UserScramCredential(user) => formatted.scram_users.push(user),
                _ => {}
            }
        }
    }
    Ok(formatted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_names_match_kafka_format() {
        let snapshot = LogPosition {
            offset: Offset(1234),
            epoch: LeaderEpoch(7),
        };
        assert_eq!(
            file_name(snapshot),
            "00000000000000001234-0000000007.checkpoint"
        );
        assert_eq!(parse_file_name(&file_name(snapshot)), Some(snapshot));
        assert_eq!(parse_file_name("bootstrap.checkpoint"), None);
    }

    fn feature(name: &str, feature_level: i16) -> Record {
        metadata::records::FeatureLevelRecord {
            name: name.into(),
            feature_level,
        }
        .into()
    }

    /// Encodes a snapshot file with the given voter records and metadata records.
    fn encode_snapshot(voters: &[ControlRecord], records: &[Record]) -> Vec<u8> {
        let mut content = Vec::new();
        let mut records = records.iter().cloned();
        let append = &mut |batch: &Bytes| {
            content.extend_from_slice(batch);
            Ok(())
        };
        snapshot_batches(LeaderEpoch(0), Timestamp(7), voters, &mut records, append)
            .expect("in memory");
        content
    }

    #[test]
    fn snapshot_keeps_initial_voters() {
        let (disk, directory) = (environment_sim::SimDisk::new(), Path::new("/log"));
        let key = quorum_core::ReplicaKey {
            id: types::BrokerId(1),
            directory: types::Uuid::from_u128(1000),
        };
        let listener = crate::VoterListener::new("CONTROLLER", "one", 9093);
        let voters = vec![Voter::new(key, vec![listener])];
        write_initial_voters(&disk, directory, &voters, Timestamp(7)).expect("written");
        let mut checkpoints = Checkpoints::load(&disk, directory).expect("readable");
        assert_eq!(checkpoints.latest(), None);
        let stored = checkpoints.voters(&disk).expect("readable");
        assert_eq!(stored.as_ref(), Some(&voters));
        let at = LogPosition {
            offset: Offset(9),
            epoch: LeaderEpoch(0),
        };
        let mut records = [feature("metadata.version", 30)].into_iter();
        let history = crate::embedded::voter_records::VoterHistory::of_snapshot(stored);
        let kept = history.snapshot_records(at.offset);
        let shared: Arc<dyn Disk> = Arc::new(disk.clone());
        let commit = checkpoints.write(&shared, at, Timestamp(8), &kept, &mut records);
        commit.and_then(|commit| commit.run()).expect("written");
        checkpoints.add(&disk, at).expect("it exists");
        checkpoints.remove_older_snapshots(&disk).expect("removed");
        assert_eq!(checkpoints.latest(), Some(at));
        assert_eq!(checkpoints.voters(&disk).expect("readable"), Some(voters));
        assert_eq!(checkpoints.read(&disk, at).expect("readable").len(), 1);
    }

    #[test]
    fn bootstrap_metadata_is_read_from_either_location() {
        let alice = UserScramCredentialRecord {
            name: "alice".into(),
            mechanism: 1,
            iterations: 4096,
            ..UserScramCredentialRecord::default()
        };
        let records = [
            feature("metadata.version", 27),
            feature("group.version", 1),
            alice.clone().into(),
        ];
        for path in [
            "/data/bootstrap.checkpoint",
            "/data/log/00000000000000000000-0000000000.checkpoint",
        ] {
            let (disk, directory) = (environment_sim::SimDisk::new(), Path::new("/data/log"));
            disk.create_dir_all(directory).expect("a directory");
            let read = || read_bootstrap_metadata(&disk, directory).expect("readable");
            assert_eq!(read(), BootstrapMetadata::default());
            disk.write_atomically(Path::new(path), &encode_snapshot(&[], &records))
                .expect("written");
            let found = [("group.version", 1), ("metadata.version", 27)];
            let expected = BootstrapMetadata {
                features: found.map(|(name, level)| (name.to_owned(), level)).into(),
                scram_users: vec![alice.clone()],
            };
            assert_eq!(read(), expected);
            let mut corrupt = encode_snapshot(&[], &records);
            corrupt[100] ^= 1;
            disk.write_atomically(Path::new(path), &corrupt)
                .expect("written");
            assert!(read_bootstrap_metadata(&disk, directory).is_err(), "{path}");
        }
    }
}
