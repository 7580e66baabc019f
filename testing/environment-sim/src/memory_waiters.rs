//! Connections that wait for request memory.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Wake, Waker};

use crate::process::LinkId;

/// The connections that can resume reading because a [`server::Budget`] has freed memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryWaiters(Arc<Mutex<BTreeSet<LinkId>>>);

struct LinkWaker {
    waiters: MemoryWaiters,
    link: LinkId,
}

impl Wake for LinkWaker {
    fn wake(self: Arc<Self>) {
        self.waiters.woken().insert(self.link);
    }
}

impl MemoryWaiters {
    fn woken(&self) -> MutexGuard<'_, BTreeSet<LinkId>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn waker(&self, link: LinkId) -> Waker {
        let waiters = self.clone();
        Arc::new(LinkWaker { waiters, link }).into()
    }

    pub(crate) fn pop_woken(&self) -> Option<LinkId> {
        self.woken().pop_first()
    }
}
