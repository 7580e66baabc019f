//! Repeats a check for the `--wait SECONDS` option.

use std::thread;
use std::time::{Duration, Instant};

use client::Cluster;

use crate::cli::connection::resolve_target;
use crate::cli::{Arguments, Failure};

const RETRY_BACKOFF: Duration = Duration::from_millis(250);
/// Time that a request gets even at the end of the wait, unless `--request-timeout` is lower.
const REQUEST_TIMEOUT_MIN: Duration = Duration::from_secs(5);

/// Runs `check` until its result is final or `seconds` have passed, and returns the last result.
/// Each attempt connects anew, because the cluster may be unreachable or its addresses may change.
pub(super) fn repeat<T>(
    arguments: &Arguments,
    seconds: Option<f64>,
    check: impl Fn(&mut Cluster) -> Result<T, Failure>,
    is_final: impl Fn(&T) -> bool,
) -> Result<T, Failure> {
    let timeout = Duration::from_secs_f64(arguments.request_timeout);
    let target = resolve_target(arguments, timeout)?;
    let attempt = |timeout| check(&mut target.connect(timeout)?);
    let Some(seconds) = seconds else {
        return attempt(timeout);
    };
    let deadline = Instant::now() + Duration::from_secs_f64(seconds);
    loop {
        let remaining = deadline.saturating_duration_since(Instant::now());
        // Leave time for another attempt, in case a broker hangs during this one.
        let result = attempt(timeout.min((remaining / 2).max(REQUEST_TIMEOUT_MIN)));
        let is_final = match &result {
            Ok(value) => is_final(value),
            Err(failure) => failure.is_permanent(),
        };
        if is_final || Instant::now() >= deadline {
            return result;
        }
        thread::sleep(RETRY_BACKOFF);
    }
}
