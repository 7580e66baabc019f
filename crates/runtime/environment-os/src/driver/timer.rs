//! A dedicated thread per node that calls `tick` when it is due, so that neither a slow disk nor
//! busy connections can delay it.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::{self, Thread};
use std::time::Duration;

use types::Instant;

use super::shared::Shared;

#[derive(Debug)]
pub(super) struct Timer {
    next_tick_nanos: AtomicU64,
    tick_started_nanos: AtomicU64,
    thread: OnceLock<Thread>,
    stopped: AtomicBool,
}

impl Default for Timer {
    fn default() -> Self {
        Self {
            next_tick_nanos: AtomicU64::new(Instant::NEVER.0),
            tick_started_nanos: AtomicU64::new(Instant::NEVER.0),
            thread: OnceLock::new(),
            stopped: AtomicBool::new(false),
        }
    }
}

impl Timer {
    pub(super) fn wake_at(&self, at: Instant) {
        if self.next_tick_nanos.fetch_min(at.0, Ordering::SeqCst) > at.0 {
            self.unpark();
        }
    }

    /// Returns the start of the running tick, or `NEVER` between ticks.
    pub(super) fn tick_started_at(&self) -> Instant {
        Instant(self.tick_started_nanos.load(Ordering::Relaxed))
    }

    pub(super) fn stop(&self) {
        self.stopped.store(true, Ordering::SeqCst);
        self.unpark();
    }

    fn unpark(&self) {
        // If the thread is not registered yet, `start` unparks it afterwards.
        if let Some(thread) = self.thread.get()
            && thread.id() != thread::current().id()
        {
            thread.unpark();
        }
    }
}

pub(super) fn start(shared: &Arc<Shared>, node: usize) -> io::Result<()> {
    let running = shared.clone();
    let name = format!("{}-timer", shared.node(node).name);
    let handle = thread::Builder::new()
        .name(name)
        .spawn(move || run(&running, node))?;
    let timer = &shared.node(node).timer;
    let _ = timer.thread.set(handle.thread().clone());
    timer.unpark();
    Ok(())
}

fn run(shared: &Arc<Shared>, node: usize) {
    let hosted = shared.node(node);
    let timer = &hosted.timer;
    let thread = thread::current();
    let mut out = Vec::new();
    while !timer.stopped.load(Ordering::SeqCst) {
        let now = shared.now();
        let due = Instant(timer.next_tick_nanos.load(Ordering::SeqCst));
        if due <= now.instant {
            timer
                .next_tick_nanos
                .store(Instant::NEVER.0, Ordering::SeqCst);
            let started = &timer.tick_started_nanos;
            started.store(now.instant.0, Ordering::Relaxed);
            fail_stop::injection_point(thread.name().unwrap_or_default());
            hosted.node.tick(now, &mut out);
            shared.execute(node, &mut out, None);
            started.store(Instant::NEVER.0, Ordering::Relaxed);
        } else if due == Instant::NEVER {
            thread::park();
        } else {
            thread::park_timeout(due.since(now.instant).min(Duration::from_secs(3600)));
        }
    }
}
