//! Keeps the history stamps of the log directories, with which the controller detects a rollback of
//! the metadata.

use metadata::{HistoryStamp, Image, StampCheck};
use replicas::locked;

use super::Lifecycle;

fn fork_message(evidence: &str) -> String {
    format!(
        "the log directories were used with another copy of the cluster's metadata: {evidence}. No \
         log was changed. If the directories or the controllers come from a drill or a clone, put \
         the right ones back. If both are right, as after an undone restore, run `highwater \
         cluster declare-restore FILE` with this broker's properties file: its logs may then \
         replace those of the other replicas"
    )
}

impl Lifecycle {
    pub(super) fn history_stamp(&self) -> Option<HistoryStamp> {
        *locked(&self.stamp)
    }

    /// Returns an error message if `image` does not belong to the log directories.
    pub(crate) fn check_history(&self, image: &Image) -> Result<(), String> {
        match self.history_stamp().map(|it| image.check_stamp(it)) {
            Some(StampCheck::OtherOrigin { expected, found }) => Err(format!(
                "the log directories belong to the metadata history {expected}, but the \
                 controllers have the history {found}: their metadata was created anew, or \
                 restored from before release 0.4.0. No log was changed. If only one controller \
                 is new, stop it and run `highwater storage rejoin -c FILE` there. Otherwise \
                 restore the controllers' data, or run `highwater cluster declare-restore \
                 --new-metadata FILE` with this broker's properties file to continue with their \
                 topics, users and ACLs"
            )),
            Some(StampCheck::Contained | StampCheck::RecordedRollback) => {
                self.check_other_stamps(image)
            }
            _ => Ok(()),
        }
    }

    /// Fails if the metadata explains the newest stamp, but not that of another directory.
    fn check_other_stamps(&self, image: &Image) -> Result<(), String> {
        let is_current = || {
            let own = image.broker(self.shared.id);
            own.is_some_and(|it| it.incarnation_id == self.registration.incarnation)
                && image.is_in_recorded_term()
        };
        let mut others = self.registration.other_stamps.iter();
        let forked = others.find(|(_, stamp)| {
            let check = image.check_stamp(*stamp);
            matches!(check, StampCheck::NewRollback | StampCheck::UnknownRestore)
                && image.lacks_applied_changes(*stamp)
                && is_current()
        });
        forked.map_or(Ok(()), |(path, _)| {
            let evidence = format!(
                "{} has applied changes that the controllers lack",
                path.display()
            );
            Err(fork_message(&evidence))
        })
    }

    /// Returns an error message if the log directories were used with another copy of the
    /// metadata. The image may be behind, so this only explains a rejected registration.
    pub(super) fn describe_fork(&self) -> Option<String> {
        let (stamp, image) = (self.history_stamp()?, self.shared.image.load());
        let evidence = if image.check_stamp(stamp) == StampCheck::UnknownRestore {
            format!(
                "they know restore number {}, but the controllers' latest is {}",
                stamp.declared_rollback,
                image.last_rollback()
            )
        } else if image.is_forked_from(self.shared.id, stamp, &self.registration.lineage) {
            format!(
                "they lack the end of this broker's run in epoch {}, which the controllers know",
                image.directory_history(self.shared.id).run
            )
        } else {
            return None;
        };
        Some(fork_message(&evidence))
    }

    /// Stamps the log directories with `image`, which must contain this broker's registration. A
    /// stamp that shows a rollback stays until the controller has recorded one.
    pub(super) fn advance_history(&self, image: &Image) {
        let previous = self.history_stamp();
        let Some(stamp) = image.stamp().filter(|it| Some(*it) != previous) else {
            return;
        };
        if let Some(previous) = previous {
            // The next term may show that the previous one ended below the stamp.
            if !image.is_in_recorded_term() {
                return;
            }
            match image.check_stamp(previous) {
                StampCheck::NewRollback
                | StampCheck::UnknownRestore
                | StampCheck::OtherOrigin { .. } => return,
                StampCheck::RecordedRollback => tracing::warn!(
                    name: "the metadata was rolled back",
                    "the cluster's metadata was restored, and may lack changes that this broker \
                     had applied: see `highwater cluster health`"
                ),
                StampCheck::Contained => {}
            }
        }
        *locked(&self.stamp) = Some(stamp);
        for (_, directory) in self.replicas.online_directories() {
            directory.set_history_stamp(stamp.to_string());
        }
    }
}
