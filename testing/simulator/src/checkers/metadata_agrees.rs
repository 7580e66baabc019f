//! Controllers at the same metadata position have the same image, and deleted topics never
//! reappear.

use std::collections::{BTreeMap, BTreeSet};

use metadata::{Image, Position, Record};
use types::{BrokerId, TopicId};

use super::ClusterView;

/// The metadata observed at recent positions.
#[derive(Debug, Default)]
pub(super) struct MetadataAgrees {
    records: BTreeMap<Position, Vec<Record>>,
    checked_images: BTreeSet<(Position, BrokerId)>,
    newest_position: Option<Position>,
    topics: BTreeSet<TopicId>,
    deleted_topics: BTreeSet<TopicId>,
}

const POSITIONS_MAX: usize = 64;

impl MetadataAgrees {
    pub(super) fn check(&mut self, view: &ClusterView<'_>, violations: &mut Vec<String>) {
        for node in &view.nodes {
            let Some(image) = &node.image else { continue };
            let position = image.position();
            if !self.checked_images.insert((position, node.id)) {
                continue;
            }
            let records = image.to_records();
            let expected = self
                .records
                .entry(position)
                .or_insert_with(|| records.clone());
            if *expected != records {
                violations.push(format!(
                    "metadata agrees: controller {} differs from another at {position:?}",
                    node.id.0
                ));
            }
            if self.records.len() > POSITIONS_MAX {
                self.records.pop_first();
                self.checked_images.pop_first();
            }
            if Some(position) > self.newest_position {
                self.newest_position = Some(position);
                self.check_topics(image, violations);
            }
        }
    }

    fn check_topics(&mut self, image: &Image, violations: &mut Vec<String>) {
        let topics: BTreeSet<TopicId> = image.topics().iter().map(|topic| topic.id).collect();
        for topic in topics.intersection(&self.deleted_topics) {
            violations.push(format!(
                "deleted topics stay deleted: topic {topic} reappeared"
            ));
        }
        self.deleted_topics.extend(self.topics.difference(&topics));
        self.topics = topics;
    }
}
