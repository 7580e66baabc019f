//! The topics of the soak test and their cleanup policies.

use std::fmt;

use protocol::Uuid;

use crate::harness::cluster::NewTopic;

/// `retention.ms` of the topics that delete by age.
pub(super) const RETENTION_MS: i64 = 15_000;
/// `delete.retention.ms` of the compacted topics. Some faults keep a replica offline for longer
/// than this.
const TOMBSTONE_RETENTION_MS: i64 = 2_000;

/// A topic with three replicas per partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Topic {
    pub(super) name: &'static str,
    pub(super) partitions: i32,
    pub(super) is_compacted: bool,
    pub(super) has_retention: bool,
    pub(super) is_tiered: bool,
}

/// A topic that keeps every record. Each transaction writes to it, which reveals whether the
/// transaction was committed.
pub(super) const LEDGER: Topic = Topic::new("soak-ledger", 3);
/// Holds the long transactions, which would otherwise block the last stable offset of other topics.
pub(super) const LONG_TRANSACTIONS: Topic = Topic::new("soak-long", 3);
pub(super) const TABLE: Topic = Topic::new("soak-table", 6).compacted();
pub(super) const EVENTS: Topic = Topic::new("soak-events", 2).with_retention();
pub(super) const WINDOW: Topic = Topic::new("soak-window", 2).compacted().with_retention();
/// A tiered topic that keeps every record, so that the final reads are mostly remote.
pub(super) const ARCHIVE: Topic = Topic::new("soak-archive", 2).tiered();
/// A tiered topic whose remote segments expire.
pub(super) const RECENT: Topic = Topic::new("soak-recent", 1).tiered().with_retention();
/// The topic of the share group, which has its own producers and checker.
pub(super) const QUEUE: Topic = Topic::new("soak-queue", 2);
/// Repeatedly deleted and recreated during the run.
pub(super) const CHURN: Topic = Topic::new("soak-churn", 1).compacted();
pub(super) const OFFSETS: Topic = Topic::new("__consumer_offsets", 2).compacted();
pub(super) const TRANSACTIONS: Topic = Topic::new("__transaction_state", 2).compacted();

/// The topics whose records the history tracks.
pub(super) const TRACKED_TOPICS: [Topic; 7] = [
    LEDGER,
    LONG_TRANSACTIONS,
    TABLE,
    EVENTS,
    WINDOW,
    ARCHIVE,
    RECENT,
];
/// The topics that the coordinators write.
pub(super) const INTERNAL_TOPICS: [Topic; 2] = [OFFSETS, TRANSACTIONS];

impl Topic {
    const fn new(name: &'static str, partitions: i32) -> Self {
        Self {
            name,
            partitions,
            is_compacted: false,
            has_retention: false,
            is_tiered: false,
        }
    }

    const fn compacted(self) -> Self {
        Self {
            is_compacted: true,
            ..self
        }
    }

    const fn with_retention(self) -> Self {
        Self {
            has_retention: true,
            ..self
        }
    }

    const fn tiered(self) -> Self {
        Self {
            is_tiered: true,
            ..self
        }
    }

    /// Returns the definition with which the topic is created.
    pub(super) fn definition(self) -> NewTopic {
        let (policy, segment_ms) = match (self.is_compacted, self.has_retention) {
            (true, true) => ("compact,delete", "20"),
            (true, false) => ("compact", "20"),
            (false, true) => ("delete", "500"),
            (false, false) if self.is_tiered => ("delete", "500"),
            // Segments of these topics are never removed, so each one costs file descriptors.
            (false, false) => ("delete", "10000"),
        };
        let retention_ms = if self.has_retention { RETENTION_MS } else { -1 };
        let topic = NewTopic::auto_assigned(self.name, self.partitions, 3)
            .with_config("cleanup.policy", policy)
            .with_config("segment.ms", segment_ms)
            .with_config("retention.ms", &retention_ms.to_string())
            .with_config("delete.retention.ms", &TOMBSTONE_RETENTION_MS.to_string());
        match self.is_tiered {
            true => topic
                .with_config("remote.storage.enable", "true")
                .with_config("local.retention.ms", "1000"),
            false => topic,
        }
    }

    pub(super) fn partitions(self, topic_id: Uuid) -> impl Iterator<Item = Partition> {
        (0..self.partitions).map(move |index| Partition {
            topic: self,
            topic_id,
            index,
        })
    }
}

/// A partition of one incarnation of a topic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Partition {
    pub(super) topic: Topic,
    pub(super) topic_id: Uuid,
    pub(super) index: i32,
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic.name, self.index)
    }
}

/// Returns the partitions that belong to one of `topics`.
pub(super) fn partitions_of(partitions: &[Partition], topics: &[Topic]) -> Vec<Partition> {
    let selected = partitions
        .iter()
        .filter(|partition| topics.contains(&partition.topic));
    selected.copied().collect()
}
