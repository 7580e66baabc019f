//! Decides whether a replica may lead although it has lost files, or has an unfinished copy of a
//! former leader's log.
//!
//! Such a replica first reports its loss. It becomes electable again, as a last resort, only if the
//! partition has no leader. A controller that compares no logs may prefer it to an intact replica,
//! so under that one it also needs `unclean.leader.election.enable`, and waits for live replicas.

use metadata::{INCOMPLETE_DIRECTORY, Image, LOST_DIRECTORY, PartitionRegistration};
use partition_log::LogError;
use types::BrokerId;

use super::log_copy::RestoreState;
use super::{HostedPartition, PartitionState};
use crate::Replicas;

impl Replicas {
    /// Returns whether a replica that lacks records must decline leadership, because its followers
    /// would delete them too.
    pub(crate) fn must_decline_leadership(
        &self,
        hosted: &HostedPartition,
        image: &Image,
        registration: &PartitionRegistration,
    ) -> Result<bool, LogError> {
        let id = self.shared.id;
        let mut state = hosted.lock();
        state.check_missing_directory(id, registration)?;
        let is_leader = registration.leader == id;
        state.is_last_resort_leader &= state.lacks_records() && state.accepts_election(image);
        if state.copy.restore == RestoreState::Failed && registration.has_other_leader(id) {
            state.copy.restore = RestoreState::NotReported;
        }
        if !state.lacks_records() {
            return Ok(false);
        }
        let may_lead = (registration.replicas == [id] && !state.log.was_removed())
            || (is_leader && state.is_last_resort_leader)
            || (is_leader && !self.can_block_leadership(image) && state.accepts_election(image));
        // Leading with the unfinished copy would discard the previous log.
        if may_lead && !state.can_restore_previous_log() {
            if state.log.is_incomplete() {
                state.end_copy_early()?;
            }
            state.is_rewound |= registration.replicas == [id]
                && state.waits_for_remote_storage()
                && !state.log.was_removed();
            state.log.ignore_lost_files();
            return Ok(false);
        }
        state.is_last_resort_leader &= !registration.has_leader();
        state.check_last_resort(id, image, registration);
        Ok(is_leader)
    }

    /// Returns whether a directory assignment can block a replica from leading. If the metadata has
    /// no directories, that needs a controller of this release, which records the broker's run.
    pub(crate) fn can_block_leadership(&self, image: &Image) -> bool {
        image
            .broker(self.shared.id)
            .is_some_and(|it| !it.log_dirs.is_empty() || image.has_recorded_run(it.id))
    }
}

impl PartitionState {
    /// Makes a replica that lacks records electable, unless it must wait.
    pub(crate) fn check_last_resort(
        &mut self,
        local: BrokerId,
        image: &Image,
        partition: &PartitionRegistration,
    ) {
        // A leader can add a replica to the ISR before it sees that the log was emptied.
        let is_trusted_copy = self.log.is_incomplete() && partition.counts_as_complete(local);
        self.is_last_resort_leader |= self.lacks_records()
            && !is_trusted_copy
            && self.copy.restore != RestoreState::Failed
            && !partition.has_leader()
            && is_known_incomplete(image, partition, local)
            && self.accepts_election(image)
            && (image.controller_compares_logs() || !has_intact_peer(image, partition, local));
    }

    /// Removes the marker of a lost log that may lead. The only replica of a tiered partition keeps
    /// it until the log has been compared with the uploaded records.
    pub(super) fn confirm_loss(
        &mut self,
        partition: &PartitionRegistration,
    ) -> Result<(), LogError> {
        match partition.replicas.len() == 1 && self.waits_for_remote_storage() {
            true => Ok(()),
            false => self.log.clear_ignored_lost_files(),
        }
    }

    /// Returns whether the election of an incomplete log follows from a comparison, or from the
    /// operator's choice.
    fn accepts_election(&self, image: &Image) -> bool {
        image.controller_compares_logs() || self.settings.topic.unclean_leader_election_enable
    }
}

/// Returns whether another replica is live, and not known to lack files. One that a
/// reassignment is still adding may be complete too.
fn has_intact_peer(image: &Image, partition: &PartitionRegistration, local: BrokerId) -> bool {
    let peers = partition.replicas.iter().filter(|it| **it != local);
    peers
        .filter_map(|&id| image.broker(id).zip(partition.directory(id)))
        .any(|(broker, directory)| {
            // A withdrawal ends when the partition has no leader.
            broker.is_active()
                && (directory == LOST_DIRECTORY || broker.has_online_directory(directory))
        })
}

/// Returns whether the metadata shows that a replica lacks records.
pub(crate) fn is_known_incomplete(
    image: &Image,
    partition: &PartitionRegistration,
    id: BrokerId,
) -> bool {
    match image.level().has_directories() {
        true => partition.directory(id) == Some(INCOMPLETE_DIRECTORY),
        false => !partition.counts_as_complete(id),
    }
}

#[cfg(test)]
mod tests {
    use metadata::records::RegisterBrokerRecord;
    use metadata::{Record, replay};
    use types::{ControllerEpoch, DirectoryId, Offset};

    use super::*;

    #[test]
    fn fenced_or_failed_peer_is_not_intact() {
        let [online, failed] = [1000, 1001].map(DirectoryId::from_u128);
        let (local, peer) = (BrokerId(1), BrokerId(2));
        for (fenced, directory, is_new, is_intact) in [
            (false, online, false, true),
            (false, LOST_DIRECTORY, false, true),
            (true, online, false, false),
            (false, failed, false, false),
            (false, INCOMPLETE_DIRECTORY, false, false),
            (false, online, true, true),
        ] {
            let record = RegisterBrokerRecord {
                broker_id: peer.0,
                fenced,
                log_dirs: vec![online],
                ..RegisterBrokerRecord::default()
            };
            let (image, _) = replay(
                &Image::empty(),
                Offset(1),
                ControllerEpoch(1),
                &[Record::RegisterBroker(record)],
            )
            .unwrap();
            let partition = PartitionRegistration {
                replicas: [local, peer].into_iter().collect(),
                directories: [INCOMPLETE_DIRECTORY, directory].into_iter().collect(),
                adding_replicas: is_new.then_some(peer).into_iter().collect(),
                ..PartitionRegistration::default()
            };
            assert_eq!(
                has_intact_peer(&image, &partition, local),
                is_intact,
                "{partition:?}"
            );
        }
    }
}
