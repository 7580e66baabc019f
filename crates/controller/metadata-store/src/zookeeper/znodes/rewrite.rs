//! Undoes another program's changes of a topic's znodes, from the metadata that was last served.

use std::borrow::Cow;
use std::collections::BTreeSet;

use bytes::Bytes;
use environment::{Stat, Write};
use metadata::{Image, PartitionRegistration, Topic};
use types::{ControllerEpoch, PartitionIndex, TopicId};

use super::log_end::LogEnd;
use super::read::{ReadContext, assignment_error};
use super::{WritePlan, ZnodeCache, content, is_deleted, paths};

const PARTITIONS_PER_WRITE_MAX: usize = 200;

pub(crate) struct Rewrite<'a> {
    /// The znodes as they are after `writes`.
    pub(crate) cache: Cow<'a, ZnodeCache>,
    pub(crate) partitions: BTreeSet<(TopicId, PartitionIndex)>,
    pub(crate) writes: Vec<WritePlan>,
    epoch: ControllerEpoch,
    /// The operations of the next write.
    unsent: Vec<Write>,
}

impl<'a> Rewrite<'a> {
    /// Plans the writes of a new controller. `served` is the last image of the controller before
    /// it, without which nothing is rewritten.
    pub(crate) fn plan(
        cache: &'a ZnodeCache,
        context: &ReadContext,
        served: Option<&Image>,
    ) -> Self {
        let mut rewrite = Self {
            cache: Cow::Borrowed(cache),
            partitions: BTreeSet::new(),
            writes: Vec::new(),
            epoch: context.epoch,
            unsent: Vec::new(),
        };
        let Some((image, end)) = served.zip(context.log_end.as_ref()) else {
            return rewrite;
        };
        for topic in image.topics().iter() {
            if !is_deleted(cache, topic.name.as_str()) {
                let changed = changed_partitions(cache, topic, end);
                rewrite.write_topic(topic, &changed);
            }
        }
        rewrite
    }

    fn write_topic(&mut self, topic: &Topic, changed: &[(PartitionIndex, &PartitionRegistration)]) {
        if changed.is_empty() {
            return;
        }
        let name = topic.name.as_str();
        self.require(paths::TOPICS.to_owned());
        self.write(paths::topic(name), content::encode_topic(topic, &[]));
        self.require(paths::partitions(name));
        let extras = content::encode_topic_extras(topic.id);
        self.write(paths::topic_extras(name), extras);
        // An assignment may fill a write.
        self.end_write();
        for part in changed.chunks(PARTITIONS_PER_WRITE_MAX) {
            for &(index, partition) in part {
                self.write_partition(name, index, partition);
                self.partitions.insert((topic.id, index));
            }
            self.end_write();
        }
        self.delete_other_partitions(topic);
    }

    /// Deletes the partitions of an earlier topic with the same name.
    fn delete_other_partitions(&mut self, topic: &Topic) {
        let name = topic.name.as_str();
        let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
        for index in (count..).map(PartitionIndex) {
            for path in [paths::state, paths::partition, paths::partition_extras] {
                let path = path(name, index);
                if self.cache.to_mut().remove(&path).is_some() {
                    let version = None;
                    self.unsent.push(Write::Delete { path, version });
                }
            }
            if self.unsent.is_empty() {
                return;
            }
            self.end_write();
        }
    }

    fn write_partition(
        &mut self,
        topic: &str,
        index: PartitionIndex,
        last: &PartitionRegistration,
    ) {
        let mut partition = last.clone();
        // The partition epoch is the znode's version, which may have gone back.
        partition.leader_epoch.0 = last.leader_epoch.0.saturating_add(1);
        let extras = content::encode_partition_extras(&partition);
        let state = content::encode_state(&partition, self.epoch);
        self.require(paths::partition(topic, index));
        self.write(paths::state(topic, index), state);
        self.write(paths::partition_extras(topic, index), extras);
    }

    fn require(&mut self, path: String) {
        if !self.cache.contains_key(&path) {
            self.write(path, Bytes::new());
        }
    }

    fn write(&mut self, path: String, data: Bytes) {
        let before = self.cache.get(&path).map(|(_, stat)| *stat);
        let after = before.map_or_else(Stat::default, |it| Stat {
            version: it.version.saturating_add(1),
            ..it
        });
        (self.cache.to_mut()).insert(path.clone(), (data.clone(), after));
        self.unsent.push(match before {
            Some(Stat { version, .. }) => Write::Set {
                path,
                data,
                version: Some(version),
            },
            None => Write::Create {
                path,
                data,
                ephemeral: false,
            },
        });
    }

    fn end_write(&mut self) {
        self.writes.push(std::mem::take(&mut self.unsent).into());
    }
}

/// Returns the partitions whose state or assignment another program has replaced or deleted. It may
/// append valid partitions to the assignment, as Kafka's tools do.
fn changed_partitions<'t>(
    cache: &ZnodeCache,
    topic: &'t Topic,
    end: &LogEnd,
) -> Vec<(PartitionIndex, &'t PartitionRegistration)> {
    let name = topic.name.as_str();
    let stored = cache.get(&paths::topic(name));
    let stored = stored.and_then(|(data, _)| content::read_topic(data).ok());
    let stored = stored.filter(|(id, assignments)| {
        let mut added = (0..).zip(assignments).skip(topic.partitions.len());
        *id == Some(topic.id)
            && added.all(|(expected, (index, it))| {
                *index == expected && assignment_error(&it.replicas).is_none()
            })
    });
    let assignments = stored.map(|(_, it)| it).unwrap_or_default();
    let all = topic.partitions.iter().map(|(index, it)| (*index, &**it));
    Vec::from_iter(all.filter(|&(index, partition)| {
        let is_assigned = assignments.get(&index.0).is_some_and(|it| {
            it.replicas == partition.replicas
                && it.adding == partition.adding_replicas
                && it.removing == partition.removing_replicas
        });
        !is_assigned
            || !cache.contains_key(&paths::state(name, index))
            || end.reveals_replacement(cache, name, index)
    }))
}
