//! Describes records that a partition lacks, but that may still exist on this broker's machine.
//! `highwater cluster health` prints these lines as warnings.

use std::collections::BTreeSet;

use metadata::Topic;
use partition_log::{SizeDifference, Stray, TailCause};

use crate::Replicas;
use crate::partitions::substitutes::Cause;

impl Replicas {
    /// Returns a line `PARTITION KIND DESCRIPTION` for each stray and missing log of a topic.
    pub fn describe_strays(&self, topic: &Topic) -> Vec<String> {
        let matches = |it: &Stray| match it.topic_id == Some(topic.id) {
            true => it.tail.is_some() || !it.expires,
            false => it.name.topic == topic.name && it.tail.is_none() && !it.expires,
        };
        let directories = self.online_directories();
        let strays = directories.iter().flat_map(|(_, it)| it.strays(matches));
        strays
            .filter_map(|it| self.describe_stray(topic, &it))
            .chain(self.describe_missing_logs(topic))
            .chain(self.describe_differences(topic))
            .collect()
    }

    /// Describes the replicas that have other records than a leader.
    fn describe_differences(&self, topic: &Topic) -> impl Iterator<Item = String> {
        topic.partitions.iter().filter_map(|(&index, _)| {
            let hosted = self.partitions.get(topic.id, index)?;
            let state = hosted.lock_unless_stalled()?;
            let description = match (state.ignored_log_start(), state.log.differences().next()) {
                (Some(start), _) => {
                    format!("it has records below offset {start} that the leader lacks")
                }
                (None, Some((id, SizeDifference::Larger))) => {
                    format!("it has records that broker {id} lacks")
                }
                (None, Some((id, SizeDifference::Smaller))) => {
                    format!("it lacks records that broker {id} has")
                }
                (None, None) if state.starts_after_leader() && !state.needs_copy() => {
                    let start = state.log.log_start_offset();
                    format!("it lacks the records below offset {start} that the leader has")
                }
                (None, None) => return None,
            };
            Some(format!("{index} set_aside_difference {description}"))
        })
    }

    /// Describes the logs that may be elsewhere: on another volume, in a backup or on a broker.
    fn describe_missing_logs(&self, topic: &Topic) -> BTreeSet<String> {
        let (image, id) = (self.shared.image.load(), self.shared.id);
        let is_outdated = image.directory_age(id).is_outdated();
        let mut lines = BTreeSet::new();
        for (&index, partition) in topic.partitions.iter() {
            let (key, is_hosted) = ((topic.id, index), partition.replicas.contains(&id));
            let is_waiting = is_hosted && partition.has_no_complete_replica();
            let substitutes = self
                .substitutes
                .all(key)
                .into_iter()
                .filter(|it| it.is_last_copy || is_waiting && it.is_old_duplicate());
            let causes = substitutes
                .map(|it| it.cause)
                .chain((is_waiting && is_outdated).then_some(Cause::OlderCopy));
            lines.extend(
                causes
                    .map(Cause::warning)
                    .map(|(kind, text)| format!("{index} {kind} {text}")),
            );
            if !is_hosted && self.substitutes.was_moved(key) {
                lines.insert(format!(
                    "{index} set_aside_moved it was moved to another broker"
                ));
            }
        }
        lines
    }

    fn describe_stray(&self, topic: &Topic, stray: &Stray) -> Option<String> {
        let (index, path) = (stray.name.partition, stray.path.display());
        if let Some(tail) = &stray.tail {
            let (kind, reason) = match tail.cause {
                TailCause::LostElection => ("set_aside", "were lost in an election"),
                TailCause::PreviousLog => ("set_aside", "may differ from the partition's"),
                _ if !stray.expires => ("set_aside", "may be missing from the partition"),
                TailCause::Precaution | TailCause::AbandonedCopy(_) => {
                    ("set_aside_precaution", "may have been committed")
                }
            };
            return Some(format!(
                "{index} {kind} its former offsets {} to {} {reason}, and are kept in {path}",
                tail.offsets.start,
                tail.offsets.end.0 - 1,
            ));
        }
        if stray.topic_id != Some(topic.id) {
            return Some(format!(
                "{index} set_aside a log with files of another topic is kept in {path}"
            ));
        }
        let is_offline = topic.partition(index).is_some_and(|it| !it.has_leader());
        let is_needed = is_offline || self.removed_logs.is_needed((topic.id, index));
        let remedy = match stray.is_unassigned && is_needed {
            true => {
                ". If no replica has them, add this broker to the replicas with `highwater topic \
                 reassign`"
            }
            false if self.removed_logs.is_overdue(&stray.path) => {
                " until the leader confirms them: see the leader's warnings, or upgrade it"
            }
            false if stray.removal.is_some_and(|it| !it.is_pinned) => {
                return Some(format!(
                    "{index} set_aside_unconfirmed its former log is kept in {path} until the \
                     leader confirms that it has the records"
                ));
            }
            false => "",
        };
        Some(format!(
            "{index} set_aside its former log may have records that the partition lacks, and is \
             kept in {path}{remedy}"
        ))
    }
}
