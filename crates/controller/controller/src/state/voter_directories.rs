//! Records the directory of each voter of a static quorum, whose voter set has only IDs. A later
//! leader can then tell a voter from its former disk, even while the voter is down.

use metadata::{ConfigResource, Image};
use metadata_store::{Effects, FetchedLog, LogFetch};
use quorum_core::{FetchPlan, ReplicaKey};
use types::{BrokerId, DirectoryId, Now};

use super::State;
use crate::job::{DecisionContext, FollowUp, Job, JobResult};

impl State {
    /// Passes a new fetch to the store, and records the directory of a voter that it accepts.
    pub(crate) fn fetch_log(
        &mut self,
        now: Now,
        fetch: &mut LogFetch,
        effects: &mut Effects,
    ) -> FetchedLog {
        let store = self.store.embedded();
        let voters = store.and_then(|it| Some([it.static_voter(&fetch.request)?, it.own_key()]));
        fetch.recorded_directory =
            voters.and_then(|[it, _]| recorded_directory(&self.image, it.id));
        let fetched = self.store.as_store_mut().fetch(now, fetch, effects);
        if let Some(voters @ [sender, own]) = voters
            && self.is_active()
            && !matches!(fetched.outcome, FetchPlan::Rejected(_))
            && (fetch.recorded_directory != Some(sender.directory)
                || !is_recorded(&self.image, &own))
        {
            self.driver
                .push(Box::new(RecordDirectories(voters)), now.instant);
        }
        fetched
    }
}

#[derive(Debug)]
struct RecordDirectories([ReplicaKey; 2]);

impl Job for RecordDirectories {
    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let changed = self.0.iter().filter(|it| !is_recorded(context.image, it));
        let records = changed.map(|it| {
            ConfigResource::internal().record(&setting_name(it.id), Some(it.directory.to_string()))
        });
        JobResult::without_reply(records.collect(), FollowUp::Nothing)
    }
}

fn setting_name(voter: BrokerId) -> String {
    format!("highwater.history.voter.{voter}")
}

fn recorded_directory(image: &Image, voter: BrokerId) -> Option<DirectoryId> {
    image.internal_value(&setting_name(voter))?.parse().ok()
}

fn is_recorded(image: &Image, voter: &ReplicaKey) -> bool {
    recorded_directory(image, voter.id) == Some(voter.directory)
}
