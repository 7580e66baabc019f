//! The znode `/highwater`, which every commit of records replaces.
//!
//! Its zxid therefore shows which znodes another program has written since. It names the partitions
//! whose znodes were written before, because they can no longer be told apart by their zxids.

use std::collections::BTreeSet;

use bytes::Bytes;
use environment::Stat;
use metadata::Position;
use serde_json::{Value, json};
use types::{ControllerEpoch, Offset, PartitionIndex};

use super::cache::history;
use super::content::{
    integer_field, json_bytes, parse_object, parse_versioned, read_commit, read_state,
};
use super::{ZnodeCache, paths};

/// Maximum size of the list of partitions, so that it fits into any write.
const LIST_BYTES_MAX: usize = 32 << 10;
const WILDCARD: &str = "*";
/// The data of `/highwater` after an import or a migration has replaced the metadata.
pub(crate) const NO_LOG_END: Bytes = Bytes::from_static(br#"{"version":1}"#);

/// The partitions whose znodes another program has written, each as `TOPIC/PARTITION`, and
/// the topics whose own znode it has written.
#[derive(Debug, Default)]
pub(crate) struct ReplacedPartitions {
    names: BTreeSet<String>,
    bytes: usize,
}

impl ReplacedPartitions {
    pub(crate) fn insert(&mut self, partition: String) {
        let bytes = partition.len() + r#""","#.len();
        if self.names.insert(partition) {
            self.bytes += bytes;
        }
        if self.bytes > LIST_BYTES_MAX {
            self.names = [WILDCARD.to_owned()].into();
            self.bytes = LIST_BYTES_MAX;
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.names.is_empty()
    }
}

/// The log end as a new controller finds it.
#[derive(Debug)]
pub(crate) struct LogEnd {
    /// The end of the served log after the last commit of records.
    pub(crate) position: Position,
    /// The zxid of that commit.
    zxid: i64,
    topic_count: usize,
    replaced: BTreeSet<String>,
    has_foreign_settings: bool,
    /// Whether a controller of an earlier release, which stores no log end, has committed since.
    is_obsolete: bool,
    /// The epoch of the new controller.
    reader: ControllerEpoch,
}

/// Returns a number that grows with every commit. An election raises both the epoch and the
/// `version` of `/highwater/commit`.
pub(crate) fn count_commits(version: i32, epoch: ControllerEpoch) -> i64 {
    i64::from(version) - i64::from(epoch.0)
}

fn to_json(
    position: Position,
    commit_count: i64,
    topic_count: usize,
    replaced: &BTreeSet<String>,
    has_foreign_settings: bool,
) -> Value {
    let (epoch, offset) = (position.epoch.0, position.offset.0);
    let mut json = json!({"version": 1, "controller_epoch": epoch, "end_offset": offset});
    json["commit_count"] = json!(commit_count);
    json["topic_count"] = json!(topic_count);
    if !replaced.is_empty() {
        json["replaced_partitions"] = json!(replaced);
    }
    if has_foreign_settings {
        json["foreign_settings"] = json!(true);
    }
    json
}

impl LogEnd {
    /// `has_foreign_settings` means that the controller has yet to apply or undo such a write.
    pub(crate) fn encode(
        position: Position,
        commit_count: i64,
        topic_count: usize,
        replaced: &ReplacedPartitions,
        has_foreign_settings: bool,
    ) -> Bytes {
        json_bytes(&to_json(
            position,
            commit_count,
            topic_count,
            &replaced.names,
            has_foreign_settings,
        ))
    }

    /// Encodes this log end with only a new `commit_count`, so that a commit neither hides the
    /// writes of other programs nor passes for one of an earlier release. Returns `None` if this
    /// log end is obsolete.
    pub(crate) fn renew(&self, commit_count: i64) -> Option<Bytes> {
        let mut json = to_json(
            self.position,
            commit_count,
            self.topic_count,
            &self.replaced,
            self.has_foreign_settings,
        );
        json["zxid"] = json!(self.zxid);
        (!self.is_obsolete).then(|| json_bytes(&json))
    }

    /// Returns the log end that stands in for a lost one. Every znode was written after it.
    fn lost(reader: ControllerEpoch) -> Self {
        Self {
            position: Position {
                epoch: ControllerEpoch(reader.0 - 1),
                offset: Offset(i64::MAX),
            },
            zxid: 0,
            topic_count: 0,
            replaced: BTreeSet::new(),
            has_foreign_settings: false,
            is_obsolete: false,
            reader,
        }
    }

    /// Returns `None` for [`NO_LOG_END`], and if only earlier releases have committed.
    pub(crate) fn read(cache: &ZnodeCache, reader: ControllerEpoch) -> Option<Self> {
        let (data, stat) = cache.get(paths::HIGHWATER_ROOT)?;
        if parse_object(data).is_err() {
            // A controller stores a log end together with its term.
            return history(cache)?.stamp().map(|_| Self::lost(reader));
        }
        let mut object = parse_versioned(data, 1).ok()?;
        let replaced = object.remove("replaced_partitions");
        let replaced = replaced.and_then(|it| serde_json::from_value(it).ok());
        // A commit has replaced it, so version 0 shows that the whole tree is a copy.
        let zxid = match stat.version {
            0 => 0,
            _ => (stat.modified_zxid).min(integer_field(&object, "zxid").unwrap_or(i64::MAX)),
        };
        let epoch = ControllerEpoch(integer_field(&object, "controller_epoch").ok()?);
        let current_count = cache
            .get(paths::COMMIT)
            .and_then(|(data, stat)| Some(count_commits(stat.version, read_commit(data).ok()??.0)));
        let has_later_commit =
            integer_field(&object, "commit_count").is_ok_and(|it| Some(it) < current_count);
        Some(Self {
            position: Position {
                epoch,
                offset: Offset(integer_field(&object, "end_offset").ok()?),
            },
            zxid,
            topic_count: integer_field(&object, "topic_count").unwrap_or(0),
            replaced: replaced.unwrap_or_default(),
            has_foreign_settings: object.contains_key("foreign_settings"),
            is_obsolete: epoch.next() < reader && has_later_commit,
            reader,
        })
    }

    /// Returns whether another program has written the znode of a topic or of settings.
    pub(super) fn precedes(&self, stat: &Stat) -> bool {
        stat.modified_zxid > self.zxid && !self.is_obsolete
    }

    pub(super) fn has_foreign_settings(&self) -> bool {
        self.has_foreign_settings && !self.is_obsolete
    }

    /// Returns how many topics another program has removed, if the tree has `found` topics.
    pub(super) fn missing_topics(&self, found: usize) -> usize {
        match self.is_obsolete {
            true => 0,
            false => self.topic_count.saturating_sub(found),
        }
    }

    pub(super) fn lists_topic(&self, topic: &str) -> bool {
        self.lists(topic) && !self.is_obsolete
    }

    fn lists(&self, name: &str) -> bool {
        self.replaced.contains(name) || self.replaced.contains(WILDCARD)
    }

    /// Returns whether another program has written the znodes of a partition that has a state.
    pub(super) fn reveals_replacement(
        &self,
        cache: &ZnodeCache,
        topic: &str,
        index: PartitionIndex,
    ) -> bool {
        let Some((state, stat)) = cache.get(&paths::state(topic, index)) else {
            return false;
        };
        let extras = cache.get(&paths::partition_extras(topic, index));
        let zxid = (stat.modified_zxid).max(extras.map_or(0, |(_, it)| it.modified_zxid));
        let is_listed = !self.replaced.is_empty() && self.lists(&format!("{topic}/{index}"));
        // A controller in between ran an earlier release, or has already corrected the partition.
        let is_in_between = |writer| self.position.epoch < writer && writer < self.reader;
        (zxid > self.zxid || is_listed)
            && !read_state(state).is_ok_and(|it| is_in_between(it.controller_epoch))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether partition 0 of `topic` is replaced, if it was written with the log end.
    fn is_replaced(topic: &str, log_end: &Bytes, version: i32) -> bool {
        let stat = Stat {
            modified_zxid: 7,
            version,
            ..Stat::default()
        };
        let index = PartitionIndex(0);
        let cache = ZnodeCache::from([
            (paths::HIGHWATER_ROOT.into(), (log_end.clone(), stat)),
            (paths::state(topic, index), (Bytes::new(), stat)),
        ]);
        let end = LogEnd::read(&cache, Position::default().epoch.next()).expect("valid");
        end.reveals_replacement(&cache, topic, index)
    }

    #[test]
    fn list_that_is_too_long_stands_for_all_names() {
        for (count, expected) in [(10, [true, false]), (10_000, [true, true])] {
            let mut replaced = ReplacedPartitions::default();
            (0..count).for_each(|index| replaced.insert(format!("orders/{index}")));
            let data = LogEnd::encode(Position::default(), 0, 0, &replaced, false);
            assert!(data.len() < LIST_BYTES_MAX);
            let found = ["orders", "other"].map(|topic| is_replaced(topic, &data, 1));
            assert_eq!(found, expected);
            let cache = [(paths::HIGHWATER_ROOT.into(), (data, Stat::default()))].into();
            let end = LogEnd::read(&cache, ControllerEpoch(1)).expect("valid");
            assert_eq!(end.lists_topic("other"), expected[1]);
        }
    }

    #[test]
    fn tree_that_was_copied_in_one_transaction_is_replaced() {
        let data = LogEnd::encode(
            Position::default(),
            0,
            0,
            &ReplacedPartitions::default(),
            false,
        );
        assert!(is_replaced("orders", &data, 0));
        assert!(!is_replaced("orders", &data, 1));
    }
}
