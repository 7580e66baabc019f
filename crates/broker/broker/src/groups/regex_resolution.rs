//! Finds the topics that match a group's regular expressions, in steps of bounded cost.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;

use authorizer_core::{Origin, Requester};
use group_core::{JobResult, RegexJob};
use metadata::Image;
use settings::BrokerConfig;
use types::TopicName;

use super::pattern::TopicPattern;
use crate::api::access::{Access, Operation, Resource, authorizer};

/// The worst-case number of automaton steps after which a resolution yields to other groups. That
/// is a few hundred milliseconds for the slowest patterns, and far less for typical ones.
const STEP_COST_MAX: usize = 20_000_000;
/// The cost of visiting and authorizing one topic, in automaton steps.
const TOPIC_COST: usize = 200;

/// A [`RegexJob`] in progress.
pub(super) struct RegexResolution {
    job: RegexJob,
    image: Arc<Image>,
    /// The member whose ACLs apply.
    requester: Requester,
    /// The index of the current expression in `job.regexes`.
    regex_index: usize,
    /// The topic at which the current expression resumes, or `None` to start at the first.
    next_topic: Option<TopicName>,
    matches: BTreeMap<Arc<str>, BTreeSet<TopicName>>,
}

impl RegexResolution {
    /// Returns `None` if ACLs apply but the job names no client. The group then keeps its topics
    /// until it repeats the job.
    pub(super) fn new(job: RegexJob, config: &BrokerConfig, image: Arc<Image>) -> Option<Self> {
        let requester = match authorizer(config) {
            Some(_) => Requester::client(job.requester.as_ref()?.downcast_ref::<Origin>()?.clone()),
            None => Requester::Trusted,
        };
        Some(Self {
            job,
            image,
            requester,
            regex_index: 0,
            next_topic: None,
            matches: BTreeMap::new(),
        })
    }

    /// Matches one expression against as many topics as [`STEP_COST_MAX`] allows.
    pub(super) fn run_step(mut self, config: &BrokerConfig) -> ControlFlow<JobResult, Self> {
        if let Some(regex) = self.job.regexes.get(self.regex_index).cloned() {
            self.next_topic = self.match_topics(config, regex);
            if self.next_topic.is_none() {
                self.regex_index += 1;
            }
        }
        if self.regex_index < self.job.regexes.len() {
            ControlFlow::Continue(self)
        } else {
            ControlFlow::Break(self.job.finish(self.matches))
        }
    }

    /// Returns the topic at which to resume, or `None` once all topics have been checked.
    fn match_topics(&mut self, config: &BrokerConfig, regex: Arc<str>) -> Option<TopicName> {
        // Every step compiles the pattern again, so that waiting jobs hold no automata in memory.
        let pattern = match TopicPattern::compile(&regex) {
            Ok(pattern) => pattern,
            // Kafka has accepted and stored a pattern that exceeds this broker's limits.
            Err(error) => {
                tracing::warn!(
                    group = ?self.job.group, %error,
                    "a stored regular expression is invalid and matches no topics"
                );
                return None;
            }
        };
        let access = Access::from_config(config, &self.requester, &self.image);
        let matching = self.matches.entry(regex).or_default();
        let first = self.next_topic.as_ref().map_or("", TopicName::as_str);
        let mut cost = 0;
        for topic in self.image.topics().iter_from(first) {
            if cost >= STEP_COST_MAX {
                return Some(topic.name.clone());
            }
            let name = topic.name.as_str();
            cost += TOPIC_COST + pattern.matching_cost(name);
            if pattern.matches(name)
                && access.is_allowed(Operation::Describe, Resource::topic(name))
            {
                matching.insert(topic.name.clone());
            }
        }
        None
    }
}
