//! Passes replies and close requests to the task of an accepted connection.

use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Waker;

use environment::Reply;
use fail_stop::Mutex;
use types::Instant;

#[derive(Debug, Default)]
pub(super) struct Mailbox {
    state: Mutex<MailboxState>,
    /// When the last request arrived, on the driver's clock.
    last_used: AtomicU64,
}

#[derive(Debug, Default)]
struct MailboxState {
    replies: Vec<(u64, Reply)>,
    waker: Option<Waker>,
    closing: bool,
}

impl Mailbox {
    pub(super) fn deliver(&self, sequence: u64, reply: Reply) {
        self.update(|state| state.replies.push((sequence, reply)));
    }

    fn update(&self, change: impl FnOnce(&mut MailboxState)) {
        let waker = {
            let mut state = self.state.lock();
            change(&mut state);
            state.waker.take()
        };
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    pub(super) fn mark_used(&self, now: Instant) {
        self.last_used.store(now.0, Ordering::Relaxed);
    }

    pub(super) fn last_used(&self) -> u64 {
        self.last_used.load(Ordering::Relaxed)
    }

    /// Makes the task close the connection once the available responses are sent.
    pub(super) fn close(&self) {
        self.update(|state| state.closing = true);
    }

    pub(super) fn is_closing(&self) -> bool {
        self.state.lock().closing
    }

    /// Moves the delivered replies into `replies`. If there are none, registers `waker` for the
    /// next one. Returns whether the connection must be closed once its responses are sent.
    pub(super) fn take_replies(&self, replies: &mut Vec<(u64, Reply)>, waker: &Waker) -> bool {
        let mut state = self.state.lock();
        replies.append(&mut state.replies);
        state.waker = replies.is_empty().then(|| waker.clone());
        state.closing
    }
}
