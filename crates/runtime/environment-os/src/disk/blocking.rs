//! Keeps a flush on a data thread from delaying the other connections of that thread.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs `flush`. On a data thread, the other tasks are first moved to a replacement thread.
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
    fn other_tasks_run_while_the_only_data_thread_flushes() {
        let runtime = Builder::new_multi_thread().worker_threads(1).build();
        let runtime = runtime.expect("a runtime");
        let flush = runtime.spawn(async {
            let (sender, receiver) = channel();
            tokio::spawn(async move { sender.send(()) });
            // The timeout only ends a failing test.
            run_blocking(|| receiver.recv_timeout(Duration::from_secs(60)))
        });
        assert_eq!(runtime.block_on(flush).expect("no panic"), Ok(()));
    }

    #[test]
    fn control_thread_flushes_directly() {
        let runtime = Builder::new_current_thread().build().expect("a runtime");
        assert_eq!(runtime.block_on(async { run_blocking(|| 1) }), 1);
    }
}
