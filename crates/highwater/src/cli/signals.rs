//! Handles Ctrl-C, SIGTERM, SIGHUP and the Enter key for long-running commands.

use std::io::{self, BufRead as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use environment_os::ExitReason;

use super::Failure;
use super::arguments::WithParentCommand;

/// A second signal within this time counts as a duplicate of the first.
const DUPLICATE_SIGNAL_WINDOW: Duration = Duration::from_millis(300);

/// Records whether the user has asked the command to stop.
#[derive(Clone, Debug, Default)]
pub(crate) struct StopSignal {
    requested: Arc<AtomicBool>,
}

impl StopSignal {
    /// Installs the signal handlers. The first signal requests a stop, and a second one exits
    /// immediately. A duplicate is ignored, such as a signal sent to both the process and its
    /// group.
    pub(crate) fn listen() -> Self {
        let stop = Self::default();
        let requested = Arc::clone(&stop.requested);
        let (installing, installed) = channel::<()>();
        thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build();
            // Without a runtime, signals keep their default action and terminate the process.
            let Ok(runtime) = runtime else { return };
            let handle_signals = async {
                loop {
                    // If the handlers cannot be installed, the default action applies.
                    if ExitReason::wait_for_signal().await.is_err() {
                        return;
                    }
                    if requested.swap(true, Ordering::Relaxed) {
                        std::process::exit(130);
                    }
                    tokio::time::sleep(DUPLICATE_SIGNAL_WINDOW).await;
                }
            };
            // The first poll installs the handlers.
            runtime.block_on(async {
                tokio::join!(biased; handle_signals, async { drop(installing) })
            });
        });
        // Until the sender is dropped, a signal would terminate the process.
        let _ = installed.recv();
        stop
    }

    pub(crate) fn is_requested(&self) -> bool {
        self.requested.load(Ordering::Relaxed)
    }
}

/// Returns a channel that receives a message for each line of standard input.
pub(super) fn watch_enter_key() -> Receiver<()> {
    let (sender, receiver) = channel();
    thread::spawn(move || {
        for line in io::stdin().lock().lines() {
            if line.is_err() || sender.send(()).is_err() {
                break;
            }
        }
    });
    receiver
}

/// Arranges for this process to receive SIGTERM when its parent exits. Returns `false` if the
/// parent has already exited.
pub(crate) fn stop_with_parent(parent: u32) -> bool {
    use rustix::process::{Signal, getppid, set_parent_process_death_signal};
    // A failure is ignored: the process then outlives its parent, but a signal can still stop it.
    let _ = set_parent_process_death_signal(Some(Signal::TERM));
    let current_parent = getppid().map(rustix::process::Pid::as_raw_nonzero);
    current_parent.is_some_and(|current_parent| u32::try_from(current_parent.get()) == Ok(parent))
}

/// Replaces this process with a program that is terminated when the parent exits. The program runs
/// in a new session, so Ctrl-C reaches only the parent.
pub(crate) fn run_with_parent(command: &WithParentCommand) -> Result<(), Failure> {
    use std::os::unix::process::CommandExt as _;
    let _ = rustix::process::setsid();
    if !stop_with_parent(command.parent) {
        return Ok(());
    }
    let mut program = std::process::Command::new(&command.program);
    Err(program.args(&command.arguments).exec().into())
}
