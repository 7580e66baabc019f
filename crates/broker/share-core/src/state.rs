//! The durable state of a share partition, and how updates are merged into it.

use std::collections::BTreeMap;
use std::sync::Arc;

use types::{Offset, PartitionIndex, TopicId};

/// Identifies a share partition.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ShareKey {
    pub group: Arc<str>,
    pub topic: TopicId,
    pub partition: PartitionIndex,
}

impl ShareKey {
    /// Returns the text whose hash selects the partition of `__share_group_state`.
    #[must_use]
    pub fn coordinator_key(&self) -> String {
        format!("{}:{}:{}", self.group, self.topic, self.partition.0)
    }
}

/// The stored state of a record. An acquired record is stored as it was before it was acquired.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DeliveryState {
    Available,
    Acknowledged,
    /// Will not be delivered again, but has yet to be written to the dead-letter topic.
    Archiving,
    Archived,
}

impl DeliveryState {
    /// Converts Kafka's code. Unknown states become available, so that no record is lost.
    #[must_use]
    pub fn from_code(code: i8) -> Self {
        match code {
            2 => Self::Acknowledged,
            3 => Self::Archiving,
            4 => Self::Archived,
            _ => Self::Available,
        }
    }

    #[must_use]
    pub fn code(self) -> i8 {
        match self {
            Self::Available => 0,
            Self::Acknowledged => 2,
            Self::Archiving => 3,
            Self::Archived => 4,
        }
    }

    pub(crate) fn is_final(self) -> bool {
        matches!(self, Self::Acknowledged | Self::Archived)
    }
}

/// Consecutive offsets with the same state. Both ends are included.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StateBatch {
    pub first: Offset,
    pub last: Offset,
    pub state: DeliveryState,
    pub delivery_count: i16,
}

/// A change that the leader of a share partition stores.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateUpdate {
    /// All records below this offset are complete. [`Offset::NONE`] leaves it unchanged.
    pub start_offset: Offset,
    /// Number of complete records at or above the start offset, or -1 if it is unknown.
    pub complete_count: i32,
    pub batches: Vec<StateBatch>,
}

/// Returns the sorted, disjoint batches at or above `start`.
///
/// Where batches overlap, the one that is further along wins. The order of updates is therefore
/// irrelevant, and a delayed retry cannot undo an acknowledgement.
pub(crate) fn merge_batches(
    batches: impl IntoIterator<Item = StateBatch>,
    start: Offset,
) -> Vec<StateBatch> {
    let mut boundaries = Vec::new();
    for batch in batches {
        let (first, end) = (batch.first.max(start).0, batch.last.0.saturating_add(1));
        if first < end {
            let progress = (batch.state, batch.delivery_count);
            boundaries.extend([(first, progress, 1), (end, progress, -1)]);
        }
    }
    boundaries.sort_unstable();
    let mut open: BTreeMap<(DeliveryState, i16), i32> = BTreeMap::new();
    let mut merged: Vec<StateBatch> = Vec::new();
    let mut position = i64::MIN;
    for (offset, progress, change) in boundaries {
        if let Some(&(state, delivery_count)) =
            open.keys().next_back().filter(|_| position < offset)
        {
            let batch = StateBatch {
                first: Offset(position),
                last: Offset(offset - 1),
                state,
                delivery_count,
            };
            push_batch(&mut merged, batch);
        }
        position = offset;
        let count = open.entry(progress).or_default();
        *count += change;
        if *count == 0 {
            open.remove(&progress);
        }
    }
    merged
}

/// Appends a batch, or extends the last one if the new one continues it.
pub(crate) fn push_batch(batches: &mut Vec<StateBatch>, batch: StateBatch) {
    match batches.last_mut() {
        Some(last)
            if last.last.next() == batch.first
                && (last.state, last.delivery_count) == (batch.state, batch.delivery_count) =>
        {
            last.last = batch.last;
        }
        _ => batches.push(batch),
    }
}
