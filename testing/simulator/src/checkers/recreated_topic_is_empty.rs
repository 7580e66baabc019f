//! A recreated topic does not inherit the records of its predecessor.

use std::collections::BTreeMap;

use types::{TopicId, TopicName};

use super::{ClusterView, RECREATED_COMPACTED_TOPIC};

/// The topic IDs that each name has had, oldest first.
#[derive(Debug, Default)]
pub(super) struct RecreatedTopicIsEmpty {
    ids_by_name: BTreeMap<TopicName, Vec<TopicId>>,
}

impl RecreatedTopicIsEmpty {
    /// Checks that recreated topics are empty. Except for [`RECREATED_COMPACTED_TOPIC`] they have
    /// no producers, so any record must come from the deleted topic.
    pub(super) fn check(&mut self, view: &ClusterView<'_>, violations: &mut Vec<String>) {
        for image in view.nodes.iter().filter_map(|node| node.image.as_ref()) {
            for topic in image.topics().iter() {
                let ids = self.ids_by_name.entry(topic.name.clone()).or_default();
                if !ids.contains(&topic.id) {
                    ids.push(topic.id);
                }
            }
        }
        for node in &view.nodes {
            for replica in node.replicas.iter().filter(|it| it.log_end.0 > 0) {
                let ids = self.ids_by_name.get(&replica.name.topic);
                let later = ids.and_then(|ids| ids.get(1..)).unwrap_or_default();
                let has_producers = replica.name.topic.as_str() == RECREATED_COMPACTED_TOPIC;
                if later.contains(&replica.topic_id) && !has_producers {
                    violations.push(format!(
                        "a recreated topic is empty: {} on broker {} ends at {}",
                        replica.name, node.id.0, replica.log_end.0
                    ));
                }
            }
        }
    }
}
