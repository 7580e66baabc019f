//! The two places in which the driver's tasks run.

use std::sync::Arc;

use tokio::runtime::Handle;

use crate::data_threads::DataThreads;

#[derive(Clone)]
pub(super) enum Executor {
    /// The control thread, whose tasks must never wait for a disk.
    Control(Handle),
    Data(Arc<DataThreads>),
}

impl Executor {
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        match self {
            Self::Control(runtime) => drop(runtime.spawn(task)),
            Self::Data(threads) => threads.spawn(task),
        }
    }

    /// Returns the runtime with which the tasks' sockets and timers are registered.
    pub(super) fn reactor(&self) -> &Handle {
        match self {
            Self::Control(runtime) => runtime,
            Self::Data(threads) => threads.reactor(),
        }
    }
}
