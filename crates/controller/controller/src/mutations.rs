//! The quotas of partitions that clients create and delete (KIP-599).

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::{ConfigResourceType, Image, QuotaEntity, Record, SortedMap};
use protocol::{ErrorCode, Text};
use quota_core::{Allowance, ClientLimits, MutationQuota, QuotaType, Windows};
use settings::BrokerConfig;
use types::TopicId;

/// The quotas, as the metadata say, and what clients have used.
#[derive(Debug, Default)]
pub(crate) struct Mutations {
    pub(crate) quota: MutationQuota,
    /// What the limits were taken from.
    known: SortedMap<(QuotaEntity, Arc<str>), f64>,
}

impl Mutations {
    pub(crate) fn new(node: Option<&BrokerConfig>) -> Self {
        let windows = node.map_or_else(Windows::default, |node| Windows {
            count: node.quotas.mutations.count,
            span: node.quotas.mutations.span,
        });
        Self {
            quota: MutationQuota::new(windows),
            ..Self::default()
        }
    }

    /// Takes the quotas of new metadata.
    pub(crate) fn follow(&mut self, image: &Image) {
        let quotas = image.security_and_quotas();
        if quotas.client_quotas.is_same(&self.known) {
            return;
        }
        let limits = ClientLimits::of(quotas, QuotaType::ControllerMutation);
        self.quota.set_limits(limits);
        self.known = quotas.client_quotas.clone();
    }
}

/// Topics that a quota does not let a client change now.
#[derive(Debug, Default)]
pub(crate) struct RefusedTopics {
    ids: BTreeSet<TopicId>,
    names: BTreeSet<String>,
}

/// What a decision changes in one topic.
struct Change {
    id: TopicId,
    name: String,
    partitions: usize,
}

impl RefusedTopics {
    /// Takes tokens for each topic that records change, and takes those records out for which there are none. What is decided
    /// about one topic does not depend on the others.
    pub(crate) fn take_out(
        image: &Image,
        records: &mut Vec<Record>,
        allowance: &mut Allowance,
    ) -> Self {
        let mut refused = Self::default();
        for change in changes(image, records) {
            if !allowance.take(change.partitions) {
                refused.ids.insert(change.id);
                refused.names.insert(change.name);
            }
        }
        if !refused.ids.is_empty() {
            records.retain(|record| !refused.concerns(record));
        }
        refused
    }

    fn concerns(&self, record: &Record) -> bool {
        match record {
            Record::Topic(record) => self.ids.contains(&record.topic_id),
            Record::Partition(record) => self.ids.contains(&record.topic_id),
            Record::RemoveTopic(record) => self.ids.contains(&record.topic_id),
            Record::Config(record) => {
                let is_of_topic = record.resource_type == ConfigResourceType::TOPIC.0;
                is_of_topic && self.names.contains(record.resource_name.as_str())
            }
            _ => false,
        }
    }

    /// The error of a topic in an answer, and what is said of it. None if the topic was not refused.
    pub(crate) fn error(&self, name: &str) -> Option<(i16, Option<Text>)> {
        const WHY: &str = "The client has used its quota of partitions that it may create and delete \
            (controller_mutation_rate). Try again after the throttle time.";
        let code = ErrorCode::ThrottlingQuotaExceeded.code();
        self.names.contains(name).then(|| (code, Some(WHY.into())))
    }
}

/// The topics that records change. All records of a topic are next to each other.
fn changes(image: &Image, records: &[Record]) -> Vec<Change> {
    let name = |id: TopicId| {
        let topic = image.topics().by_id(id);
        topic.map_or_else(String::new, |topic| topic.name.to_string())
    };
    let mut changes: Vec<Change> = Vec::new();
    for record in records {
        match record {
            Record::Topic(record) => changes.push(Change {
                id: record.topic_id,
                name: record.name.to_string(),
                partitions: 0,
            }),
            Record::Partition(record) => match changes.last_mut() {
                Some(last) if last.id == record.topic_id => last.partitions += 1,
                _ => changes.push(Change {
                    id: record.topic_id,
                    name: name(record.topic_id),
                    partitions: 1,
                }),
            },
            Record::RemoveTopic(record) => {
                let topic = image.topics().by_id(record.topic_id);
                changes.push(Change {
                    id: record.topic_id,
                    name: name(record.topic_id),
                    partitions: topic.map_or(0, |topic| topic.partition_count()),
                });
            }
            _ => {}
        }
    }
    changes
}
