//! Blocks a flush, so that a test can act while a file is being written.

use std::path::Path;
use std::sync::Mutex;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Duration;

use super::ROOT;

/// Turns a deadlock into a test failure. A passing test never waits this long.
const DEADLOCK_TIMEOUT: Duration = Duration::from_secs(60);

/// Holds the channels that signal a blocked flush and release it.
#[derive(Default)]
pub struct FlushGate(Mutex<Option<(Sender<()>, Receiver<()>)>>);

impl FlushGate {
    /// Runs `write` on another thread, blocks it in its first flush of the log directory, and then
    /// runs `meanwhile`. The flush continues when `meanwhile` returns or calls its argument.
    pub fn while_flush_blocked(
        &self,
        write: impl FnOnce() + Send,
        meanwhile: impl FnOnce(&dyn Fn()),
    ) {
        let ((arrive, arrived), (release, released)) = (channel(), channel());
        *self.0.lock().unwrap() = Some((arrive, released));
        thread::scope(|scope| {
            scope.spawn(write);
            arrived.recv_timeout(DEADLOCK_TIMEOUT).unwrap();
            let release = move || release.send(()).unwrap_or_default();
            meanwhile(&release);
            release();
        });
    }

    pub(super) fn wait_if_armed(&self, directory: &Path) {
        let is_root = directory == Path::new(ROOT);
        let armed = self.0.lock().unwrap().take_if(|_| is_root);
        if let Some((arrive, released)) = armed {
            arrive.send(()).unwrap();
            let released = released.recv_timeout(DEADLOCK_TIMEOUT);
            assert!(released.is_ok(), "the test waited for the blocked flush");
        }
    }
}
