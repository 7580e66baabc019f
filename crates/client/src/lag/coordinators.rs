//! Combines the commits that coordinators report with the leaders' view of each partition.
//!
//! Groups are queried in batches, so the number of requests depends on the number of brokers rather
//! than on the number of groups.

use std::collections::{BTreeMap, BTreeSet};

use lag_core::{PARTIAL_LIST, PROGRESS_KEY, PartitionProgress};

use super::figures::{CommitActivity, GroupLag, PartitionLag, Unavailable};
use super::leaders::{Logs, Position};
use super::queries::ResourceType;
use crate::admin::empty_response_error;
use crate::cluster::AutoCreate;
use crate::group_admin::CommittedOffsets;
use crate::{
    ClientError, Cluster, GroupListing, GroupState, GroupType, ListedGroup, PartitionName,
};

/// Maximum number of groups in one request, which bounds the size of the response.
const GROUPS_PER_REQUEST: usize = 500;

/// The committed offset of each partition of a group, or `None` for one without a commit.
type GroupOffsets = BTreeMap<PartitionName, Option<i64>>;
type OffsetsByGroup = BTreeMap<String, Result<GroupOffsets, ClientError>>;
/// The lag of each group by name, or the reason why its offsets could not be read.
type LagByGroup = BTreeMap<String, Result<GroupLag, ClientError>>;

impl Cluster {
    /// Returns the lag of one group on its assigned partitions, and on all partitions of the topics
    /// for which it has committed offsets.
    pub fn group_lag(&mut self, name: &str, group: &GroupState) -> Result<GroupLag, ClientError> {
        let committed = match group.group_type {
            GroupType::Share => self.share_offsets(name)?,
            _ => self.committed_offsets(name)?,
        };
        let topics: Vec<String> = committed.keys().cloned().collect();
        let mut offsets = flatten_offsets(committed);
        // Some clients commit only the partitions from which they have received records.
        for partition in self.list_partitions_of_topics(&topics)? {
            offsets.entry(partition).or_insert(None);
        }
        for member in &group.members {
            for partition in member.assigned.iter().chain(member.target.iter().flatten()) {
                offsets.entry(partition.clone()).or_insert(None);
            }
        }
        let logs = self.query_logs(&list_positions(&offsets).collect())?;
        let mut lag = join_with_logs(offsets, &logs);
        lag.has_hidden_topics = group.are_members_hidden;
        self.add_commit_activity(group.coordinator, &mut [(name, &mut lag)]);
        Ok(lag)
    }

    /// Returns the lag of many groups on their committed partitions.
    pub fn lag_of_groups(&mut self, groups: &[ListedGroup]) -> Result<LagByGroup, ClientError> {
        let offsets: Vec<(i32, OffsetsByGroup)> = group_by_coordinator(groups)
            .into_iter()
            .map(|(broker, groups)| (broker, self.fetch_offsets_in_batches(broker, &groups)))
            .collect();
        let readable = offsets
            .iter()
            .flat_map(|(_, groups)| groups.values().flatten());
        let logs = self.query_logs(&readable.flat_map(list_positions).collect())?;
        let mut all_lags = LagByGroup::new();
        for (coordinator, groups) in offsets {
            let mut lags: LagByGroup = groups
                .into_iter()
                .map(|(name, result)| (name, result.map(|offsets| join_with_logs(offsets, &logs))))
                .collect();
            let mut readable: Vec<(&str, &mut GroupLag)> = lags
                .iter_mut()
                .filter_map(|(name, lag)| Some((name.as_str(), lag.as_mut().ok()?)))
                .collect();
            self.add_commit_activity(coordinator, &mut readable);
            all_lags.extend(lags);
        }
        Ok(all_lags)
    }

    /// Removes the groups without a committed offset for `topic`. Groups whose offsets cannot be
    /// read are removed too, and one error per coordinator is added to the listing's failures.
    pub fn retain_groups_of_topic(&mut self, listing: &mut GroupListing, topic: &str) {
        let mut consumers = BTreeSet::new();
        for (coordinator, groups) in group_by_coordinator(&listing.groups) {
            let mut failure = None;
            for (name, result) in self.fetch_offsets_in_batches(coordinator, &groups) {
                match result {
                    Ok(offsets) if offsets.keys().any(|it| it.topic == topic) => {
                        consumers.insert(name);
                    }
                    Ok(_) => {}
                    Err(error) => failure = Some(error),
                }
            }
            listing.failures.extend(failure);
        }
        listing
            .groups
            .retain(|group| consumers.contains(&group.name));
    }

    /// Omits topics that are missing or denied.
    fn list_partitions_of_topics(
        &mut self,
        topics: &[String],
    ) -> Result<Vec<PartitionName>, ClientError> {
        let metadata =
            self.with_retries(|cluster| cluster.metadata(Some(topics), AutoCreate::No))?;
        let partitions = metadata.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|partition| PartitionName {
                topic: topic.name.as_deref().unwrap_or_default().to_owned(),
                index: partition.partition_index,
            })
        });
        Ok(partitions.collect())
    }

    fn fetch_offsets_in_batches(
        &mut self,
        coordinator: i32,
        groups: &[&ListedGroup],
    ) -> OffsetsByGroup {
        let mut offsets = OffsetsByGroup::new();
        let mut failure = empty_response_error("OffsetFetch");
        let is_share = |group: &&ListedGroup| group.group_type() == GroupType::Share;
        let (share, others): (Vec<_>, Vec<_>) = groups.iter().copied().partition(is_share);
        for batch in others
            .chunks(GROUPS_PER_REQUEST)
            .chain(share.chunks(GROUPS_PER_REQUEST))
        {
            let names: Vec<&str> = batch.iter().map(|it| it.name.as_str()).collect();
            let fetched = match is_share(&batch[0]) {
                true => self.fetch_share_offsets(coordinator, &names),
                false => self.fetch_committed_offsets(coordinator, &names),
            };
            match fetched {
                Ok(results) => {
                    let results = results.into_iter();
                    offsets
                        .extend(results.map(|(name, result)| (name, result.map(flatten_offsets))));
                }
                Err(error) => {
                    // Each further batch could wait for another timeout.
                    failure = error;
                    break;
                }
            }
        }
        for group in groups {
            offsets
                .entry(group.name.clone())
                .or_insert_with(|| Err(failure.clone()));
        }
        offsets
    }

    /// Adds the consume rates and notes hidden topics, if the coordinator reports them.
    fn add_commit_activity(&mut self, coordinator: i32, groups: &mut [(&str, &mut GroupLag)]) {
        for batch in groups.chunks_mut(GROUPS_PER_REQUEST) {
            // Kafka 3 logs an error for each group resource, so it must not be asked needlessly.
            let supported = batch.iter().filter(|(_, lag)| has_detailed_log(lag));
            let keys: Vec<(&str, String)> = supported
                .map(|(name, _)| (*name, PROGRESS_KEY.to_owned()))
                .collect();
            let Ok(results) = self.query_lag_keys(coordinator, ResourceType::Group, &keys) else {
                return;
            };
            for (name, lag) in batch {
                lag.has_hidden_topics |= results.contains(name, PROGRESS_KEY, PARTIAL_LIST);
                let reported = results.decode(name, PROGRESS_KEY, PartitionProgress::decode);
                for progress in reported.into_iter().flatten() {
                    apply_progress(lag, &progress);
                }
            }
        }
    }
}

fn group_by_coordinator(groups: &[ListedGroup]) -> BTreeMap<i32, Vec<&ListedGroup>> {
    let mut by_coordinator: BTreeMap<i32, Vec<&ListedGroup>> = BTreeMap::new();
    for group in groups {
        by_coordinator
            .entry(group.coordinator)
            .or_default()
            .push(group);
    }
    by_coordinator
}

fn has_detailed_log(lag: &GroupLag) -> bool {
    let mut logs = lag.partitions.iter().flat_map(|partition| &partition.log);
    logs.any(|log| log.is_detailed)
}

fn apply_progress(lag: &mut GroupLag, progress: &PartitionProgress) {
    let key = (progress.topic.as_str(), progress.partition.0);
    let found = lag.partitions.binary_search_by_key(&key, |partition| {
        (partition.name.topic.as_str(), partition.name.index)
    });
    if let Ok(index) = found {
        lag.partitions[index].activity = Some(CommitActivity {
            consume_rate: progress.consume_rate,
            since_commit: progress.since_commit,
            since_advance: progress.since_advance,
            commit_interval: progress.commit_interval,
            previous_interval: progress.previous_interval,
        });
    }
}

fn flatten_offsets(committed: CommittedOffsets) -> GroupOffsets {
    let mut offsets = GroupOffsets::new();
    for (topic, partitions) in committed {
        for (index, offset) in partitions {
            let topic = topic.clone();
            offsets.insert(PartitionName { topic, index }, Some(offset));
        }
    }
    offsets
}

fn list_positions(offsets: &GroupOffsets) -> impl Iterator<Item = Position> {
    let offsets = offsets.iter();
    offsets.map(|(partition, &committed)| Position::new(partition, committed))
}

fn join_with_logs(offsets: GroupOffsets, logs: &Logs) -> GroupLag {
    let partitions = offsets.into_iter().map(|(name, committed)| {
        let log = logs.get(&Position::new(&name, committed)).cloned();
        PartitionLag {
            name,
            committed,
            log: log.unwrap_or(Err(Unavailable::Deleted)),
            activity: None,
            unread_for: None,
        }
    });
    GroupLag {
        partitions: partitions.collect(),
        has_hidden_topics: false,
    }
}
