//! Waits for conditions in other processes.

use std::process::Command;
use std::time::{Duration, Instant};

/// Time after which a test is considered hung.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(90);
/// Keeps a waiting test from competing with its nodes for the CPU.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Calls `attempt` until it succeeds. Panics with the last error after [`TIMEOUT`].
#[track_caller]
pub(crate) fn retry<T>(mut attempt: impl FnMut() -> Result<T, String>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => assert!(Instant::now() < deadline, "timed out: {error}"),
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Calls `poll` until it returns a value.
#[track_caller]
pub(crate) fn wait_for<T>(description: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    retry(|| poll().ok_or_else(|| description.to_owned()))
}

#[track_caller]
pub(crate) fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    wait_for(description, || condition().then_some(()));
}

/// Waits until every partition of `topic` can be read. A broker lists a partition before it has
/// created the log. `client` is the binary with its connection settings.
#[track_caller]
pub(crate) fn wait_for_logs(mut client: Command, topic: &str) {
    client.args(["consume", topic, "--until", "latest"]);
    retry(|| match client.output().expect("a process") {
        output if output.status.success() => Ok(()),
        output => Err(format!("{output:?}")),
    });
}
