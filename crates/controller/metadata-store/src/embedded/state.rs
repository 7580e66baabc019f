//! Reads and writes a voter's two state files: Kafka's `quorum-state` (epoch, leader and vote) and
//! Highwater's `voter-state` (membership).

use std::io;
use std::path::{Path, PathBuf};

use environment::Disk;
use quorum_core::{ElectionState, Membership};
use serde_json::{Value, json};
use types::{BrokerId, LeaderEpoch};

const QUORUM_STATE_FILE: &str = "quorum-state";
const VOTER_STATE_FILE: &str = "voter-state";

#[derive(Clone, Debug)]
pub(crate) struct StateFiles {
    directory: PathBuf,
}

fn corrupt_file_error(path: &Path, reason: &str) -> io::Error {
    let message = format!(
        "{} is corrupt: {reason}. A controller that votes twice could elect two leaders, so this \
         one does not start. Restore the file, or move the whole directory away: this controller \
         then copies the metadata log from the others",
        path.display()
    );
    io::Error::new(io::ErrorKind::InvalidData, message)
}

impl StateFiles {
    pub(crate) fn new(directory: PathBuf) -> Self {
        Self { directory }
    }

    fn load(&self, disk: &dyn Disk, name: &str) -> io::Result<Option<(PathBuf, Value)>> {
        let path = self.directory.join(name);
        let content = match disk.read(&path) {
            Ok(content) => content,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let value = serde_json::from_slice(&content);
        let value = value.map_err(|error| corrupt_file_error(&path, &error.to_string()))?;
        Ok(Some((path, value)))
    }

    /// Loads the election state, or returns `None` for a new directory.
    pub(crate) fn load_election(&self, disk: &dyn Disk) -> io::Result<Option<ElectionState>> {
        let Some((path, value)) = self.load(disk, QUORUM_STATE_FILE)? else {
            return Ok(None);
        };
        let number = |field: &str, default: Option<i32>| {
            let number = match value.get(field) {
                None => default,
                Some(number) => number
                    .as_i64()
                    .and_then(|number| i32::try_from(number).ok()),
            };
            number
                .ok_or_else(|| corrupt_file_error(&path, &format!("it has no number \"{field}\"")))
        };
        let node = |id: i32| (id >= 0).then_some(BrokerId(id));
        Ok(Some(ElectionState {
            epoch: LeaderEpoch(number("leaderEpoch", None)?),
            leader: node(number("leaderId", Some(-1))?),
            voted: node(number("votedId", Some(-1))?),
        }))
    }

    /// Durably writes the election state in Kafka's format for a static quorum.
    pub(crate) fn store_election(
        &self,
        disk: &dyn Disk,
        election: ElectionState,
        voters: impl Iterator<Item = BrokerId>,
    ) -> io::Result<()> {
        let id = |node: Option<BrokerId>| node.unwrap_or(BrokerId::NONE).0;
        let voters: Vec<_> = voters
            .map(|voter| format!("{{\"voterId\":{voter}}}"))
            .collect();
        let content = format!(
            "{{\"clusterId\":\"\",\"leaderId\":{},\"leaderEpoch\":{},\"votedId\":{},\"\
             appliedOffset\":0,\"currentVoters\":[{}],\"data_version\":0}}",
            id(election.leader),
            election.epoch,
            id(election.voted),
            voters.join(",")
        );
        disk.write_atomically(&self.directory.join(QUORUM_STATE_FILE), content.as_bytes())
    }

    /// Loads the membership, or returns `None` if the file does not exist.
    pub(crate) fn load_membership(&self, disk: &dyn Disk) -> io::Result<Option<Membership>> {
        let Some((path, value)) = self.load(disk, VOTER_STATE_FILE)? else {
            return Ok(None);
        };
        let flag = |field: &str| {
            let flag = value.get(field).and_then(Value::as_bool);
            flag.ok_or_else(|| corrupt_file_error(&path, &format!("it has no flag \"{field}\"")))
        };
        Ok(Some(Membership {
            cluster_id: value
                .get("clusterId")
                .and_then(Value::as_str)
                .map(str::to_owned),
            is_cluster_id_committed: flag("settled")?,
            has_voting_rights: flag("full")?,
        }))
    }

    /// Durably writes the membership.
    pub(crate) fn store_membership(
        &self,
        disk: &dyn Disk,
        membership: &Membership,
    ) -> io::Result<()> {
        let content = json!({
            "version": 1,
            "clusterId": membership.cluster_id,
            "settled": membership.is_cluster_id_committed,
            "full": membership.has_voting_rights,
        });
        disk.write_atomically(
            &self.directory.join(VOTER_STATE_FILE),
            content.to_string().as_bytes(),
        )
    }
}
