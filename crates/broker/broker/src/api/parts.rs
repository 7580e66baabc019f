//! Responses whose parts complete at different times.

use std::sync::Arc;

use replicas::locked;
use replicas::runtime::sync::Mutex;

/// Collects the parts of a response from several coordinators.
pub(crate) struct ResponseParts<T> {
    /// The parts and the number that are still outstanding. A leaf lock.
    state: Mutex<(Vec<T>, usize)>,
}

impl<T> ResponseParts<T> {
    pub(crate) fn new(parts: Vec<T>) -> Arc<Self> {
        let outstanding = parts.len();
        Arc::new(Self {
            state: Mutex::new((parts, outstanding)),
        })
    }

    /// Completes the part at `index`. Returns all parts once the last one is complete.
    pub(crate) fn complete(&self, index: usize, change: impl FnOnce(&mut T)) -> Option<Vec<T>> {
        let (parts, outstanding) = &mut *locked(&self.state);
        parts.get_mut(index).map(change);
        *outstanding -= 1;
        (*outstanding == 0).then(|| std::mem::take(parts))
    }
}

/// The result for one partition of a request that may wait for replication or a flush.
pub(crate) struct PartitionResult<T> {
    pub(crate) response: T,
    /// Whether `response` is provisional because the partition's outcome is still pending.
    pub(crate) is_waiting: bool,
}

impl<T> PartitionResult<T> {
    pub(crate) fn complete(response: T) -> Self {
        Self {
            response,
            is_waiting: false,
        }
    }

    pub(crate) fn waiting(response: T) -> Self {
        Self {
            response,
            is_waiting: true,
        }
    }
}
