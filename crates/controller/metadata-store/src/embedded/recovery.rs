//! Rebuilds a quorum whose majority is lost, from the log of one stopped controller.

use std::path::PathBuf;
use std::sync::Arc;

use environment::Disk;
use metadata::records::{AbortTransactionRecord, BrokerRegistrationChangeRecord};
use metadata::{Image, Position, Record, Rollback, replay};
use partition_log::PartitionLog;
use quorum_core::{ElectionState, EpochHistory, LogPosition, LogView as _, Membership, ReplicaKey};
use types::{BrokerId, DirectoryId, LeaderEpoch, Now, Timestamp};

use super::history_file::StoredHistory;
use super::log::{MetadataLog, leader_change_record};
use super::opening::has_voting_rights;
use super::state::{StateFiles, VoterOverrides};
use super::voter_records::{version_record, voters_record};
use super::{EmbeddedError, Voter};

/// Epochs to skip, because the lost majority may have held elections that no survivor saw.
const EPOCH_GAP: i32 = 1_000;
const RECORDS_PER_BATCH: usize = 5_000;

/// The metadata log of a stopped controller.
#[derive(Debug)]
pub struct StoppedLog {
    log: MetadataLog,
    directory: PathBuf,
    files: StateFiles,
    election: ElectionState,
    overrides: VoterOverrides,
    may_vote: bool,
    /// The result of all records, whether or not they are known to be committed.
    image: Image,
    /// The metadata before the last batch.
    previous_image: Image,
}

impl StoppedLog {
    pub fn open(
        disk: Arc<dyn Disk>,
        log: PartitionLog,
        directory: PathBuf,
        now: Now,
    ) -> Result<Self, EmbeddedError> {
        let files = StateFiles::new(directory.clone());
        let election = files.load_election(&*disk)?.unwrap_or_default();
        let state = files.load_membership(&*disk)?;
        let overrides = state.as_ref().and_then(|it| it.overrides);
        let overrides = overrides.unwrap_or_default();
        let stored = StoredHistory::load(&*disk, &directory)?;
        let (mut log, snapshot) =
            MetadataLog::load(disk, log, directory.clone(), &stored.history, now)?;
        if let Some(start) = overrides.ignores_voters_before {
            log.ignore_voters_before(start);
        }
        let records = snapshot.into_iter().flat_map(|(_, records)| records);
        let mut previous_image = Image::empty();
        let image = Image::from_snapshot(Position::default(), records).and_then(|image| {
            log.unreported().try_fold(image, |image, batch| {
                previous_image = image.clone();
                Ok(replay(&image, batch.base_offset, batch.epoch, &batch.records)?.0)
            })
        });
        Ok(Self {
            image: image.map_err(|error| EmbeddedError::Corrupt(error.to_string()))?,
            previous_image,
            overrides,
            may_vote: has_voting_rights(state.as_ref().map(|it| &it.membership), &election, &log)
                && !stored.is_beyond(log.end().offset),
            log,
            directory,
            files,
            election,
        })
    }

    /// Returns the end of the log. Of several logs, the one with the highest end is the most
    /// complete.
    #[must_use]
    pub fn end(&self) -> LogPosition {
        self.log.end()
    }

    #[must_use]
    pub fn history(&self) -> &EpochHistory {
        &self.log.history
    }

    /// Returns whether the controller would vote, which it does not after it has lost records.
    #[must_use]
    pub fn may_vote(&self) -> bool {
        self.may_vote
    }

    /// Returns whether the log was prepared for a migration, and lacks ZooKeeper's metadata.
    #[must_use]
    pub fn awaits_migration(&self) -> bool {
        self.image.migration_state() == metadata::MigrationState::Prepared
    }

    /// Returns the highest epoch that the controller has seen.
    #[must_use]
    pub fn epoch(&self) -> LeaderEpoch {
        self.election.epoch.max(self.end().epoch)
    }

    /// Returns when the last record was written, unless it is in the snapshot.
    #[must_use]
    pub fn last_written_at(&self) -> Option<Timestamp> {
        self.log.unreported().last().map(|batch| batch.written_at)
    }

    /// Returns the recorded voters, which are empty in a static quorum.
    #[must_use]
    pub fn voters(&self) -> Vec<ReplicaKey> {
        Vec::from_iter(self.log.voters.latest().iter().map(|it| it.key))
    }

    /// Returns the key with which the controller votes, given the ID of its directory.
    #[must_use]
    pub fn voting_key(&self, id: BrokerId, directory: DirectoryId) -> ReplicaKey {
        let (actual, last_used) = (ReplicaKey { id, directory }, self.overrides.directory_id);
        let directory = self.log.voters.voting_directory(actual, last_used);
        ReplicaKey { id, directory }
    }

    /// Returns the earlier metadata if the log ends with the shutdown of `broker`, and that is not
    /// known to be committed. An active controller writes it if it is stopped just after the others
    /// have failed. It would leave all partitions to the lost brokers.
    fn image_before_failed_shutdown(&self, broker: BrokerId) -> Option<&Image> {
        let is_shutdown = self.previous_image.is_active(broker)
            && self.image.broker(broker)?.in_controlled_shutdown;
        let is_committed = self.log.committed().offset == self.end().offset;
        (is_shutdown && !is_committed).then_some(&self.previous_image)
    }

    /// Returns the records of a rollback. They fence all brokers at once, so that every complete
    /// replica stays a candidate, whichever brokers were lost.
    fn rollback_records(&self, survivor: BrokerId, now: Timestamp) -> Vec<Record> {
        let reason = Some("Quorum recovery".into());
        let abort = self
            .image
            .open_transaction()
            .map(|_| AbortTransactionRecord { reason }.into());
        let mut records = Vec::from_iter(abort);
        let rollback = Rollback::after(self.image.highest_skipped_epoch(), now);
        let before_shutdown = self.image_before_failed_shutdown(survivor);
        for topic in self.image.topics().iter() {
            for (&index, partition) in topic.partitions.iter() {
                let earlier = before_shutdown.and_then(|it| it.partition(topic.id, index));
                let was_in_sync = earlier.is_some_and(|it| it.in_sync.contains(&survivor));
                records.extend(partition.replacement_record((topic.id, index), |after| {
                    let mut candidates = after.in_sync.iter().chain(&after.eligible_leaders);
                    let is_left_out =
                        after.replicas.contains(&survivor) && !candidates.any(|id| *id == survivor);
                    if was_in_sync && is_left_out && after.has_leader() {
                        after.in_sync.push(survivor);
                    }
                    after.remove_leader(self.image.eligible_leader_replicas_enabled());
                    after.leader_epoch = rollback.next_leader_epoch(after.leader_epoch);
                }));
            }
        }
        let unfenced = self.image.brokers().values().filter(|it| !it.fenced);
        records.extend(unfenced.map(|broker| {
            Record::from(BrokerRegistrationChangeRecord {
                broker_id: broker.id.0,
                broker_epoch: broker.epoch.0,
                fenced: 1,
                ..BrokerRegistrationChangeRecord::default()
            })
        }));
        records.extend(rollback.records(&self.image, survivor));
        self.image.level().restrict_all(records)
    }

    /// Makes `survivor` the only voter, in an epoch above `highest_epoch`. Can be repeated after a
    /// crash.
    pub fn make_sole_voter(
        mut self,
        survivor: &Voter,
        cluster_id: &str,
        highest_epoch: LeaderEpoch,
        now: Now,
    ) -> Result<(), EmbeddedError> {
        let (id, epoch) = (
            survivor.key.id,
            LeaderEpoch(highest_epoch.0.saturating_add(EPOCH_GAP)),
        );
        let disk = Arc::clone(&self.log.disk);
        let election = ElectionState {
            epoch,
            leader: Some(id),
            voted: Some(survivor.key),
        };
        StoredHistory::remove_if_beyond(&*disk, &self.directory, self.end().offset)?;
        self.files.store_election(&*disk, election, None)?;
        // No voter has granted this epoch, so it must not replace the records of any other log.
        self.log
            .append_control(epoch, &[leader_change_record(id, &[id], &[])], now)?;
        for batch in self
            .rollback_records(id, now.wall)
            .chunks(RECORDS_PER_BATCH)
        {
            self.log.append(epoch, batch.to_vec(), now)?;
        }
        // Kafka rejects a log in which several voters change in one record.
        let mut voters = vec![survivor.clone()];
        voters.extend(
            self.log
                .voters
                .latest()
                .iter()
                .filter(|it| it.key.id != id)
                .cloned(),
        );
        let shrinking = (1..=voters.len())
            .rev()
            .map(|count| voters_record(&voters[..count]));
        let records = Vec::from_iter([version_record()].into_iter().chain(shrinking));
        self.log.append_control(epoch, &records, now)?;
        self.log.close()?;
        let membership = Membership {
            cluster_id: Some(cluster_id.to_owned()),
            is_cluster_id_committed: true,
            has_voting_rights: true,
        };
        let overrides = VoterOverrides {
            directory_id: Some(survivor.key.directory),
            ..VoterOverrides::default()
        };
        Ok(self
            .files
            .store_membership(&*disk, &membership, overrides)?)
    }
}
