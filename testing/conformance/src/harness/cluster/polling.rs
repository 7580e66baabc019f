//! Polls a cluster until a condition holds.

use std::time::{Duration, Instant};

use super::Admin;
use crate::Failure;

impl Admin {
    /// Waits until the ISR of every partition of a topic contains all replicas.
    pub fn wait_until_in_sync(&self, topic: &str, timeout: Duration) -> Result<(), Failure> {
        until(timeout, "all replicas are in sync", || {
            let partitions = self.topic(topic)?.partitions;
            match partitions
                .iter()
                .find(|view| view.isr.len() < view.replicas.len())
            {
                Some(view) => Err(format!("{view:?}")),
                None => Ok(Some(())),
            }
        })
    }
}

/// Calls `probe` until it returns a value, retrying on errors. On timeout, the failure includes
/// `condition` and the last attempt's error.
pub fn until<T>(
    timeout: Duration,
    condition: &str,
    mut probe: impl FnMut() -> Result<Option<T>, Failure>,
) -> Result<T, Failure> {
    let deadline = Instant::now() + timeout;
    loop {
        let last_error = match probe() {
            Ok(Some(value)) => return Ok(value),
            Ok(None) => String::new(),
            Err(reason) => format!(" ({reason})"),
        };
        if Instant::now() > deadline {
            return Err(format!(
                "not within {} s: {condition}{last_error}",
                timeout.as_secs()
            ));
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Calls `check` repeatedly for `time`, and fails on its first error.
pub fn check_repeatedly(
    time: Duration,
    mut check: impl FnMut() -> Result<(), Failure>,
) -> Result<(), Failure> {
    let deadline = Instant::now() + time;
    while Instant::now() < deadline {
        check()?;
        std::thread::sleep(Duration::from_millis(50));
    }
    Ok(())
}
