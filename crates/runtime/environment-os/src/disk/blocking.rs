//! Keeps a flush on a data thread from delaying the other connections of that thread.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs `flush`. On a data thread (a worker of the multi-threaded runtime), first moves the
/// worker's other tasks to a new thread.
pub(super) fn run_blocking<T>(flush: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(flush),
        _ => flush(),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;
    use std::time::Duration;

    use tokio::runtime::Builder;

    use super::*;

    #[test]
    fn blocking_flush_does_not_stall_other_tasks() {
        let runtime = Builder::new_multi_thread().worker_threads(1).build();
        let runtime = runtime.expect("a runtime");
        let flush = runtime.spawn(async {
            let (sender, receiver) = channel();
            tokio::spawn(async move { sender.send(()) });
            // The timeout only keeps a failing test from hanging.
            run_blocking(|| receiver.recv_timeout(Duration::from_secs(60)))
        });
        assert_eq!(runtime.block_on(flush).expect("no panic"), Ok(()));
    }

    #[test]
    fn run_blocking_works_on_single_threaded_runtime() {
        let runtime = Builder::new_current_thread().build().expect("a runtime");
        assert_eq!(runtime.block_on(async { run_blocking(|| 1) }), 1);
    }
}
