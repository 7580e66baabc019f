//! The panic hook.

use std::panic::{self, PanicHookInfo};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{process, thread};

use crate::scope::is_recoverable;

/// The exit code of any Rust program whose main thread panics.
const EXIT_CODE: i32 = 101;
/// Time after which the process exits even if the panic has not been reported.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);

static IS_EXITING: AtomicBool = AtomicBool::new(false);

/// The consequence of a panic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Severity {
    /// Only the current request fails.
    Recoverable,
    /// The process exits as soon as the panic has been reported.
    Fatal,
}

/// Makes panics fatal. `report` is called for every panic, on the panicking thread.
pub fn install_hook(report: impl Fn(&PanicHookInfo<'_>, Severity) + Send + Sync + 'static) {
    panic::set_hook(Box::new(move |panic| {
        if is_recoverable() {
            return report(panic, Severity::Recoverable);
        }
        IS_EXITING.store(true, Ordering::SeqCst);
        // `report` may need a lock that this thread holds. If no thread can be started, that small
        // risk is better than an exit without a message.
        let _ = thread::Builder::new().spawn(|| {
            thread::sleep(REPORT_TIMEOUT);
            process::exit(EXIT_CODE);
        });
        report(panic, Severity::Fatal);
        process::exit(EXIT_CODE);
    }));
}

/// Never returns if another thread is reporting a fatal panic. Must be called before any step that
/// declares a shutdown clean.
pub fn block_if_exiting() {
    while IS_EXITING.load(Ordering::SeqCst) {
        thread::park();
    }
}
