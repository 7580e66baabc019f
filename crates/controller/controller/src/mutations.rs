//! The controller mutation quota, which limits partition creations and deletions (KIP-599).

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::{ConfigResourceType, Image, QuotaEntity, Record, SortedMap};
use protocol::{ErrorCode, Text};
use quota_core::{Allowance, ClientLimits, MutationQuota, QuotaType, Windows};
use settings::BrokerConfig;
use types::TopicId;

/// The configured mutation quotas and each client's usage.
#[derive(Debug, Default)]
pub(crate) struct MutationQuotas {
    pub(crate) quota: MutationQuota,
    /// The quota metadata that the current limits were built from.
    applied_quotas: SortedMap<(QuotaEntity, Arc<str>), f64>,
}

impl MutationQuotas {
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

    /// Updates the limits if the quotas in `image` have changed.
    pub(crate) fn update(&mut self, image: &Image) {
        let quotas = image.security_and_quotas();
        if quotas.client_quotas.ptr_eq(&self.applied_quotas) {
            return;
        }
        let limits = ClientLimits::from_metadata(quotas, QuotaType::ControllerMutation);
        self.quota.set_limits(limits);
        self.applied_quotas = quotas.client_quotas.clone();
    }
}

/// Topics whose changes were rejected because the client exceeded its quota.
#[derive(Debug, Default)]
pub(crate) struct ThrottledTopics {
    ids: BTreeSet<TopicId>,
    names: BTreeSet<String>,
}

/// The number of partitions that a decision creates or deletes in one topic.
struct TopicMutation {
    id: TopicId,
    name: String,
    partitions: usize,
}

impl ThrottledTopics {
    /// Charges `allowance` for each changed topic and removes the records of the topics that exceed
    /// it. This is safe because the decisions about different topics are independent.
    pub(crate) fn remove_over_quota(
        image: &Image,
        records: &mut Vec<Record>,
        allowance: &mut Allowance,
    ) -> Self {
        let mut throttled = Self::default();
        for change in topic_mutations(image, records) {
            if !allowance.take(change.partitions) {
                throttled.ids.insert(change.id);
                throttled.names.insert(change.name);
            }
        }
        if !throttled.ids.is_empty() {
            records.retain(|record| !throttled.is_for_throttled_topic(record));
        }
        throttled
    }

    fn is_for_throttled_topic(&self, record: &Record) -> bool {
        match record {
            Record::Topic(record) => self.ids.contains(&record.topic_id),
            Record::Partition(record) => self.ids.contains(&record.topic_id),
            Record::RemoveTopic(record) => self.ids.contains(&record.topic_id),
            Record::Config(record) => {
                let is_topic_config = record.resource_type == ConfigResourceType::TOPIC.0;
                is_topic_config && self.names.contains(record.resource_name.as_str())
            }
            _ => false,
        }
    }

    /// Returns the error code and message for a topic, or `None` if it was not rejected.
    pub(crate) fn error(&self, name: &str) -> Option<(i16, Option<Text>)> {
        const QUOTA_MESSAGE: &str = "The client has used its quota of partitions that it may \
            create and delete (controller_mutation_rate). Try again after the throttle time.";
        let code = ErrorCode::ThrottlingQuotaExceeded.code();
        self.names
            .contains(name)
            .then(|| (code, Some(QUOTA_MESSAGE.into())))
    }
}

/// Groups `records` by topic. The records of one topic must be adjacent.
fn topic_mutations(image: &Image, records: &[Record]) -> Vec<TopicMutation> {
    let name = |id: TopicId| {
        let topic = image.topics().by_id(id);
        topic.map_or_else(String::new, |topic| topic.name.to_string())
    };
    let mut changes: Vec<TopicMutation> = Vec::new();
    for record in records {
        match record {
            Record::Topic(record) => changes.push(TopicMutation {
                id: record.topic_id,
                name: record.name.to_string(),
                partitions: 0,
            }),
            Record::Partition(record) => match changes.last_mut() {
                Some(last) if last.id == record.topic_id => last.partitions += 1,
                _ => changes.push(TopicMutation {
                    id: record.topic_id,
                    name: name(record.topic_id),
                    partitions: 1,
                }),
            },
            Record::RemoveTopic(record) => {
                let topic = image.topics().by_id(record.topic_id);
                changes.push(TopicMutation {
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
