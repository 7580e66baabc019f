//! Subscriptions by regular expression. The broker matches the expressions in a background job, and
//! the group stores the matching topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use lag_core::RebalanceCause;
use types::{Timestamp, TopicName};

use super::jobs::{JobId, JobOutput};
use super::step::ConsumerStep;
use crate::{ConsumerRecord, GroupId, GroupJob, JobResult, Requester, ResolvedRegex};

/// Minimum time between two resolutions of a group's expressions, as in Kafka.
const REFRESH_INTERVAL_MIN: Duration = Duration::from_secs(10);

/// A request to find the topics that match a group's regular expressions.
#[derive(Debug)]
pub struct RegexJob {
    pub group: GroupId,
    pub regexes: Vec<Arc<str>>,
    /// The member whose heartbeat has started the job. Only topics that it may describe can match.
    pub requester: Option<Requester>,
    pub(super) id: JobId,
    version: i64,
    timestamp: Timestamp,
}

impl RegexJob {
    /// Builds the job's result from the topics that match each expression. An expression that is
    /// missing from `matches` matches nothing.
    #[must_use]
    pub fn finish(self, mut matches: BTreeMap<Arc<str>, BTreeSet<TopicName>>) -> JobResult {
        let resolved = self.regexes.into_iter().map(|regex| {
            let resolved = ResolvedRegex {
                topics: matches.remove(&regex).unwrap_or_default(),
                version: self.version,
                timestamp: self.timestamp,
            };
            (regex, resolved)
        });
        JobResult {
            group: self.group,
            id: self.id,
            output: JobOutput::Regexes(resolved.collect()),
        }
    }
}

impl ConsumerStep<'_> {
    /// Queues a job that resolves all expressions of the group, if that is due.
    pub(super) fn refresh_regexes(&mut self, requester: Option<&Requester>) {
        if !self.is_regex_refresh_due() {
            return;
        }
        let Some(pending) = self.reserve_job() else {
            return;
        };
        self.group.regex_job = Some(pending);
        self.jobs.push(GroupJob::Regex(RegexJob {
            group: self.id.clone(),
            regexes: self.group.index.regexes.keys().cloned().collect(),
            requester: requester.cloned(),
            id: pending.id,
            version: self.cluster.version(),
            timestamp: self.now.wall,
        }));
    }

    fn is_regex_refresh_due(&self) -> bool {
        let subscribed = &self.group.index.regexes;
        if subscribed.is_empty() || self.is_job_running(self.group.regex_job) {
            return false;
        }
        // All expressions are resolved together, so any of them represents the last refresh.
        let resolved = &self.group.latest.regexes;
        let Some(last) = resolved.values().next() else {
            return true;
        };
        // A version above the current one comes from the metadata log of another cluster.
        let is_current = (self.regex_version_min..=self.cluster.version()).contains(&last.version);
        self.has_elapsed(REFRESH_INTERVAL_MIN, last.timestamp)
            && (subscribed.keys().len() != resolved.len()
                || !is_current
                || self.has_elapsed(self.settings.regex_refresh_interval, last.timestamp))
    }

    /// Stores the result of a [`RegexJob`], and starts a rebalance if it changes a subscription.
    pub(super) fn write_resolved_regexes(&mut self, regexes: Vec<(Arc<str>, ResolvedRegex)>) {
        let stored: Vec<Arc<str>> = self.group.latest.regexes.keys().cloned().collect();
        for regex in &stored {
            self.delete_regex_if_unused(regex);
        }
        let mut needs_rebalance = false;
        for (regex, resolved) in regexes {
            if !self.group.index.regexes.contains(&regex) {
                continue;
            }
            needs_rebalance |= self.changes_subscriptions(&regex, &resolved);
            self.write(ConsumerRecord::Regex(regex, Some(resolved.into())));
            // A change must be in the same batch as its epoch, or its rebalance could be lost.
            if self.is_batch_full() && std::mem::take(&mut needs_rebalance) {
                self.bump_epoch(RebalanceCause::MetadataChanged, None);
            }
            self.end_batch_if_full();
        }
        if needs_rebalance {
            self.bump_epoch(RebalanceCause::MetadataChanged, None);
        } else {
            self.group.is_metadata_current = false;
            self.refresh_metadata();
        }
    }

    fn changes_subscriptions(&self, regex: &str, resolved: &ResolvedRegex) -> bool {
        let Some(previous) = self.group.latest.regexes.get(regex) else {
            // Even an expression without matches needs a rebalance if its members have left
            // partitions behind that others subscribe to.
            return !resolved.topics.is_empty() || !self.group.index.topics.is_empty();
        };
        // The deletion of a topic has already caused a rebalance through the metadata hash.
        let mut changed = previous.topics.symmetric_difference(&resolved.topics);
        changed.any(|topic| self.cluster.topic_id(topic).is_some())
    }

    pub(super) fn delete_regex_if_unused(&mut self, regex: &Arc<str>) {
        let is_stored = self.group.latest.regexes.contains_key(regex);
        if is_stored && !self.group.index.regexes.contains(regex) {
            self.write(ConsumerRecord::Regex(Arc::clone(regex), None));
        }
    }
}
