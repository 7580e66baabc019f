//! Voter sets in the simulation: a dynamic quorum, its changes, and the check of majorities.

use quorum_core::{ChangeError, ReplicaKey, VoterChange, VoterSet};
use types::{BrokerId, DirectoryId, Instant, Offset};

use super::{Simulation, offset};

impl Simulation {
    /// Creates `members` members, of which the first `voters` are formatted as a dynamic quorum.
    pub(crate) fn dynamic(members: i32, voters: i32, seed: u64) -> Self {
        let mut simulation = Self::new(members, seed);
        let keys = (1..=voters).map(|id| simulation.key(BrokerId(id)));
        simulation.initial_voters = Some(keys.collect());
        simulation
    }

    pub(crate) fn key(&self, id: BrokerId) -> ReplicaKey {
        let directory = self.members[&id].directory;
        ReplicaKey { id, directory }
    }

    /// Gives a stopped member an empty disk with a new directory ID.
    pub(crate) fn replace_disk(&mut self, id: BrokerId) {
        let log = &self.members[&id].log;
        (self.replaced_disks).push((self.key(id), log.entries[..log.flushed].to_vec()));
        self.wipe(id);
        let member = self.members.get_mut(&id).expect("a member");
        member.directory = DirectoryId::from_u128(2_000 + self.replaced_disks.len() as u128);
        member.lost_length = 0;
    }

    /// Updates the voter sets of a member's log from its records.
    pub(super) fn index_voter_sets(&mut self, id: BrokerId) {
        let key = self.key(id);
        let initial = self.initial_voters.clone().filter(|it| it.contains(key));
        let log = &mut self.members.get_mut(&id).expect("a member").log;
        let recorded = log
            .entries
            .iter()
            .enumerate()
            .filter_map(|(at, (_, number))| {
                Some((offset(at), self.voter_records.get(number)?.clone()))
            });
        log.voter_sets = Vec::from_iter(
            initial
                .map(|it| (Offset::NONE, it))
                .into_iter()
                .chain(recorded),
        );
    }

    /// Returns the voter sets that are committed or may still become so.
    pub(crate) fn possible_voter_sets(&self) -> Vec<VoterSet> {
        let committed = self.committed.iter().rev();
        let committed = committed.filter_map(|(_, number)| self.voter_records.get(number));
        let latest = committed.chain(&self.initial_voters).take(1);
        let in_logs = self.members.values().flat_map(|it| &it.log.voter_sets);
        let uncommitted = in_logs.filter(|(at, _)| *at >= offset(self.committed.len()));
        latest
            .chain(uncommitted.map(|(_, set)| set))
            .cloned()
            .collect()
    }

    /// Makes `leader` append a change if it accepts it. Replicas that have caught up after `since`
    /// count as alive.
    pub(crate) fn change_voters(
        &mut self,
        leader: BrokerId,
        change: VoterChange,
        since: Instant,
    ) -> Result<(), ChangeError> {
        let member = self.members.get_mut(&leader).expect("a member");
        let quorum = member.quorum.as_ref().ok_or(ChangeError::NotLeader)?;
        quorum.check_change(change, since)?;
        let voters = match change {
            VoterChange::Add(new) => quorum.voters().keys().chain([new]).collect(),
            VoterChange::Remove(old) => quorum.voters().keys().filter(|it| *it != old).collect(),
        };
        let committed = offset(self.committed.len());
        assert!(
            member.log.voter_sets.iter().all(|(at, _)| *at < committed),
            "{leader} changes the voters before the previous change is committed"
        );
        assert!(
            self.committed
                .iter()
                .any(|(epoch, _)| *epoch == quorum.epoch()),
            "{leader} changes the voters before it has committed a record"
        );
        member.log.entries.push((quorum.epoch(), self.next_record));
        self.voter_records.insert(self.next_record, voters);
        self.next_record += 1;
        self.call_member(leader, |quorum, log, now, out| {
            quorum.on_appended(now, log, out)
        });
        self.flush_later(leader);
        Ok(())
    }

    /// Asserts that a majority of the leader's voters has flushed its records up to `to`.
    pub(super) fn check_majority(&self, leader: BrokerId, to: usize) {
        let log = &self.members[&leader].log;
        let configured = VoterSet::of_ids(self.voters.iter().copied());
        let voters = log.voter_sets.last().map_or(&configured, |(_, set)| set);
        let holds = |voter: &ReplicaKey| {
            let member = &self.members[&voter.id];
            let has =
                member.log.flushed >= to && member.log.entries.get(..to) == log.entries.get(..to);
            // The member may have acknowledged the records before it lost its directory.
            let mut replaced = self.replaced_disks.iter();
            let is_same_disk = !voter.has_directory() || voter.directory == member.directory;
            is_same_disk && (has || member.lost_length >= to)
                || replaced.any(|(key, entries)| key == voter && entries.len() >= to)
        };
        let count = voters.keys().filter(holds).count();
        assert!(
            count > voters.len() / 2,
            "only {count} hold {to}\n{}",
            self.describe()
        );
    }
}
