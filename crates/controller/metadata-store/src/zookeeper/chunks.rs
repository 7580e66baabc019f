//! Splits changes into writes that fit ZooKeeper's size limit.

use environment::Write;
use metadata::{Image, Record, replay};
use types::{ControllerEpoch, Offset, TopicId};

use super::znodes::shared::SharedZnodes;
use super::znodes::{ExistingPaths, ImageChange, WritePlan, plan_writes};

/// Maximum size of a write: half of ZooKeeper's default limit (`jute.maxbuffer`).
const WRITE_BYTES_MAX: usize = 512 << 10;
/// Maximum size of a write that cannot be split further. Larger changes cannot be stored.
pub(super) const UNSPLITTABLE_WRITE_BYTES_MAX: usize = 1_000_000;
/// Maximum size of a group of independent writes. The session times out unless each group arrives
/// within a third of its timeout, so this suits links of 20 kB/s and more.
const GROUP_BYTES_MAX: usize = 32 << 10;
/// Estimated size of one znode operation, excluding its path and data.
const OPERATION_OVERHEAD_BYTES: usize = 48;

/// Records of a commit that go into one write.
pub(super) struct Chunk<'a> {
    pub(super) records: &'a [Record],
    pub(super) remaining: &'a [Record],
    pub(super) incomplete_topic: Option<TopicId>,
    /// Whether the chunk cannot be split further.
    pub(super) is_minimal: bool,
}

/// Returns the index near `limit` at which to split `records`. A topic is never separated from its
/// configuration.
pub(super) fn split_index(records: &[Record], limit: usize) -> usize {
    let is_config = |record: &&Record| matches!(record, Record::Config(_));
    let is_topic = |index: usize| matches!(records.get(index), Some(Record::Topic(_)));
    let configs = records.iter().skip(1).take_while(is_config).count();
    let min_count = if is_topic(0) { 1 + configs } else { 1 };
    let before = records.get(..limit).unwrap_or(records);
    let back = before.iter().rev().take_while(is_config).count();
    let splits = records.get(limit).as_ref().is_some_and(is_config);
    match before.len().checked_sub(back + 1) {
        Some(topic) if splits && is_topic(topic) => topic.max(min_count),
        _ => before.len().max(min_count),
    }
}

/// The state against which a write is planned.
pub(super) struct PlanningState<'a> {
    pub(super) image: &'a Image,
    pub(super) existing_paths: &'a ExistingPaths,
    pub(super) shared: &'a SharedZnodes,
    pub(super) offset: Offset,
    pub(super) epoch: ControllerEpoch,
}

impl PlanningState<'_> {
    /// Returns the resulting image and the plan for a chunk. Fails if the chunk does not fit into
    /// one write.
    pub(super) fn plan_chunk(&self, chunk: &Chunk<'_>) -> Result<(Image, WritePlan), String> {
        let (records, epoch) = (chunk.records, self.epoch);
        let replayed = replay(self.image, self.offset, epoch, records);
        let (after, delta) = replayed.map_err(|error| error.to_string())?;
        let change = ImageChange {
            before: self.image,
            after: &after,
            delta: &delta,
            records,
            remaining: chunk.remaining,
            incomplete_topic: chunk.incomplete_topic,
            epoch,
            shared: self.shared,
        };
        let planned = plan_writes(&change, self.existing_paths)?;
        if !planned.marked_for_deletion.is_empty() && records.len() > 1 {
            return Err("a large topic needs a separate write to be deleted".to_owned());
        }
        let bytes: usize = planned.writes.iter().map(estimated_size).sum();
        let limit = if chunk.is_minimal {
            UNSPLITTABLE_WRITE_BYTES_MAX
        } else {
            WRITE_BYTES_MAX
        };
        if bytes > limit {
            return Err(format!(
                "{bytes} bytes exceed ZooKeeper's limit of {limit} bytes for one write \
                 (jute.maxbuffer)"
            ));
        }
        Ok((after, planned))
    }
}

/// Splits independent writes into groups that ZooKeeper accepts as one transaction each.
pub(super) fn split_by_size(writes: Vec<Write>) -> Vec<Vec<Write>> {
    let (mut groups, mut bytes) = (Vec::<Vec<Write>>::new(), 0);
    for write in writes {
        let size = estimated_size(&write);
        bytes += size;
        match groups.last_mut() {
            Some(group) if bytes <= GROUP_BYTES_MAX => group.push(write),
            _ => {
                bytes = size;
                groups.push(vec![write]);
            }
        }
    }
    groups
}

fn estimated_size(write: &Write) -> usize {
    let data = match write {
        Write::Create { data, .. }
        | Write::CreateSequential { data, .. }
        | Write::Set { data, .. } => data.len(),
        Write::Delete { .. } | Write::Check { .. } => 0,
    };
    OPERATION_OVERHEAD_BYTES + write.path().len() + data
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_group_passes_slow_link_before_session_times_out() {
        let (bytes_per_second, session_timeout_secs) = (20_000, 6);
        let writes = Vec::from_iter((0..5_000).map(|index| Write::Set {
            path: format!("/brokers/topics/orders/partitions/{index}/state"),
            data: vec![0; 100].into(),
            version: None,
        }));
        let groups = split_by_size(writes.clone());
        assert_eq!(groups.concat(), writes);
        for group in groups {
            let bytes: usize = group.iter().map(estimated_size).sum();
            assert!(bytes < bytes_per_second * session_timeout_secs / 3);
        }
    }
}
