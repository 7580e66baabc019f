//! Opens a quorum member from its metadata directory.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use environment::Disk;
use partition_log::PartitionLog;
use quorum_core::{
    ElectionState, LogView as _, Membership, Quorum, QuorumSettings, ReplicaKey, VoterSet,
};
use types::{DirectoryId, Now};

use super::address_checks::AddressChecks;
use super::addresses::Addresses;
use super::conflicts::Conflicts;
use super::epoch_repair::repair_last_epoch;
use super::history_file::{HistoryWriter, StoredHistory};
use super::log::MetadataLog;
use super::missing_voters::MissingVoters;
use super::non_voters::NonVoterChecks;
use super::own_entry::OwnEntry;
use super::scrubbing::ScrubState;
use super::state::{StateFiles, VoterOverrides, VoterState};
use super::state_writer::StateWriter;
use super::voter_changes::VoterChanges;
use super::{
    Embedded, EmbeddedError, EmbeddedSettings, checkpoint, earlier_release, snapshot_event,
};
use crate::Effects;

impl Embedded {
    /// Opens a quorum member and reports its latest snapshot in `effects`.
    ///
    /// Fails if the directory is corrupt, is incomplete or belongs to another cluster.
    pub fn open(
        settings: EmbeddedSettings,
        disk: Arc<dyn Disk>,
        mut log: PartitionLog,
        now: Now,
        effects: &mut Effects,
    ) -> Result<Self, EmbeddedError> {
        let directory = settings.directory.clone();
        let files = StateFiles::new(directory.clone());
        let formatted = checkpoint::read_bootstrap_metadata(&*disk, &directory)?;
        let stored = StoredHistory::load(&*disk, &directory)?;
        let election = files.load_election(&*disk)?;
        if let Some(election) = election {
            repair_last_epoch(&mut log, election.epoch, now)?;
        }
        let (mut log, snapshot) = MetadataLog::load(disk, log, directory, &stored.history, now)?;
        let lost = stored.beyond_log(&settings.directory, log.end().offset);
        let (quorum, overrides) =
            recover_quorum(&settings, &files, election, &mut log, lost.is_none(), now)?;
        let durable_epoch = quorum.epoch();
        let scrubbing = ScrubState::new(settings.scrub_interval, now.instant);
        let mut member = Self {
            metadata_version: None,
            conflicts: Conflicts::new(&settings, stored.is_claimed, now.instant),
            history_writer: HistoryWriter::new(&log.disk, &settings.directory, lost),
            snapshot_history: None,
            address_checks: AddressChecks::default(),
            non_voter_checks: NonVoterChecks::default(),
            settings,
            scrubbing,
            quorum,
            log,
            bootstrap_metadata: formatted,
            files,
            overrides,
            addresses: Addresses::default(),
            changes: VoterChanges::default(),
            own_entry: OwnEntry::default(),
            pending_commits: VecDeque::new(),
            state_writer: StateWriter::new(durable_epoch),
            pending_snapshot: None,
            snapshot_retry_at: now.instant,
            next_file_check: now.instant,
            is_rewrite_pending: false,
            unsent_fetches: Vec::new(),
            in_flight_flush: None,
            flush_began_at: now.instant,
            next_job_number: 0,
            missing_voters: MissingVoters::default(),
            calls: BTreeMap::new(),
            next_call: 0,
            response_payload: None,
            elected_epoch: None,
            campaigning: false,
            failed: false,
        };
        member.detect_moved_quorum();
        if let Some((at, records)) = snapshot {
            member.update_metadata_version(&records);
            effects.events.push(snapshot_event(at, records));
        }
        Ok(member)
    }
}

/// Restores the member's state machine from the state files and the log.
fn recover_quorum(
    settings: &EmbeddedSettings,
    files: &StateFiles,
    election: Option<ElectionState>,
    log: &mut MetadataLog,
    has_committed_records: bool,
    now: Now,
) -> Result<(Quorum, VoterOverrides), EmbeddedError> {
    let stored = files.load_membership(&*log.disk)?;
    let may_bootstrap = !log.has_no_data() || settings.existing_partition_dir.is_none();
    if !may_bootstrap {
        handle_lost_log(settings)?;
    }
    if election.is_none() {
        log.create_directory(&settings.directory)?;
    }
    let election = recover_election(election.unwrap_or_default(), log);
    let overrides = apply_overrides(stored.as_ref(), settings, log);
    let is_stored =
        (stored.as_ref()).map_or(log.has_no_data(), |it| it.overrides == Some(overrides));
    let membership = stored.map(|it| it.membership);
    let mut membership = recover_membership(membership, settings, &election, log)?;
    membership.has_voting_rights &= may_bootstrap;
    if !is_stored {
        files.store_membership(&*log.disk, &membership, overrides)?;
    }
    membership.has_voting_rights &= has_committed_records;
    let directory_id = overrides.directory_id.unwrap_or(settings.directory_id);
    let settings = quorum_settings(
        settings,
        directory_id,
        may_bootstrap && has_committed_records,
    );
    let quorum = Quorum::new(settings, election, membership, log, now.instant);
    Ok((quorum, overrides))
}

fn quorum_settings(
    settings: &EmbeddedSettings,
    directory: DirectoryId,
    may_bootstrap: bool,
) -> QuorumSettings {
    QuorumSettings {
        node: settings.node,
        directory,
        voters: VoterSet::of_ids(settings.voters.keys().copied()),
        bootstrap_servers: settings.bootstrap_servers.keys().copied().collect(),
        election_timeout: settings.election_timeout,
        election_backoff_max: settings.election_backoff_max,
        fetch_timeout: settings.fetch_timeout,
        retry_backoff: settings.retry_backoff,
        proposed_cluster_id: settings.proposed_cluster_id.clone(),
        may_bootstrap,
        seed: settings.seed,
    }
}

/// Handles an empty metadata log on a node that has partitions. Fails if there is no other voter to
/// copy the log from, because starting would create a new cluster.
fn handle_lost_log(settings: &EmbeddedSettings) -> Result<(), EmbeddedError> {
    let directory = settings.directory.clone();
    let partition = settings.existing_partition_dir.clone().unwrap_or_default();
    if settings.voters.keys().eq([&settings.node]) {
        return Err(EmbeddedError::LogLost {
            directory,
            partition,
        });
    }
    if settings.voters.is_empty() {
        tracing::info!("the metadata log is empty: copying it from the other controllers");
        return Ok(());
    }
    tracing::error!(
        directory = %directory.display(), partition = %partition.display(),
        "the metadata log is empty, but log.dirs has partitions: the log was lost, and this \
         controller copies it from the others. If none of them has it, restore this directory from \
         the -stray directory that `storage rejoin` has left, or from a backup"
    );
    Ok(())
}

/// A directory created by Kafka has no `voter-state` file. The node may vote if it has a log or a
/// stored vote, because either shows that the directory was not wiped.
pub(super) fn has_voting_rights(
    stored: Option<&Membership>,
    election: &ElectionState,
    log: &MetadataLog,
) -> bool {
    election.voted.is_some() || stored.map_or(!log.has_no_data(), |it| it.has_voting_rights)
}

/// Recovers the membership from the state file, the log and the node's settings.
fn recover_membership(
    stored: Option<Membership>,
    settings: &EmbeddedSettings,
    election: &ElectionState,
    log: &MetadataLog,
) -> Result<Membership, EmbeddedError> {
    let membership = Membership {
        has_voting_rights: has_voting_rights(stored.as_ref(), election, log),
        ..stored.unwrap_or_default()
    };
    let Some(expected) = settings.cluster_id.clone() else {
        return Ok(membership);
    };
    match membership.cluster_id {
        Some(found) if membership.is_cluster_id_committed && found != expected => {
            Err(EmbeddedError::ClusterIdMismatch {
                directory: settings.directory.clone(),
                found,
                expected,
            })
        }
        _ => Ok(Membership {
            cluster_id: Some(expected),
            is_cluster_id_committed: true,
            has_voting_rights: membership.has_voting_rights,
        }),
    }
}

fn recover_election(stored: ElectionState, log: &MetadataLog) -> ElectionState {
    let epoch = log.end().epoch;
    if stored.epoch >= epoch {
        return stored;
    }
    // The log has a newer epoch than the state file, so the file was lost. Resume at the log's
    // epoch. Forgetting the vote is safe, as that epoch has already had a leader.
    ElectionState {
        epoch,
        leader: None,
        voted: None,
    }
}

/// Applies the stored overrides to the log, and returns them with the directory ID to vote with.
/// Derives them first if an earlier release used the directory last.
fn apply_overrides(
    stored: Option<&VoterState>,
    settings: &EmbeddedSettings,
    log: &mut MetadataLog,
) -> VoterOverrides {
    let mut overrides = match stored.map(|it| it.overrides) {
        Some(Some(overrides)) => overrides,
        Some(None) => earlier_release::derive_overrides(settings, log),
        None => VoterOverrides::default(),
    };
    if let Some(start) = overrides.ignores_voters_before {
        log.ignore_voters_before(start);
    }
    let actual = ReplicaKey {
        id: settings.node,
        directory: settings.directory_id,
    };
    overrides.directory_id = Some(log.voters.voting_directory(actual, overrides.directory_id));
    overrides
}
