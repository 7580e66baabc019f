//! Limits the log lines that unauthenticated clients can cause.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fail_stop::Mutex;
use types::Instant;

const WINDOW: Duration = Duration::from_secs(60);
/// Maximum number of log lines per host in one window, so that a flood from one host does not hide
/// failures from other hosts.
const HOST_LINES_MAX: u32 = 60;
/// Maximum lines per window for all hosts. This also bounds the number of hosts in memory.
const LINES_MAX: u32 = 300;

/// Decides which authentication failures are logged, and counts the suppressed ones. No other lock
/// is acquired while its mutex is held.
#[derive(Debug, Default)]
pub struct FailureLimiter(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    window_end: Instant,
    lines: u32,
    lines_by_host: BTreeMap<Arc<str>, u32>,
    suppressed_count: u64,
}

impl FailureLimiter {
    /// Returns `None` if this failure must not be logged. Otherwise returns the number of failures
    /// suppressed since the last line.
    pub fn admit(&self, now: Instant, host: &Arc<str>) -> Option<u64> {
        let mut state = self.0.lock();
        if now >= state.window_end {
            *state = State {
                window_end: now + WINDOW,
                suppressed_count: state.suppressed_count,
                ..State::default()
            };
        }
        if state.lines >= LINES_MAX || state.lines_by_host.get(host) == Some(&HOST_LINES_MAX) {
            state.suppressed_count += 1;
            return None;
        }
        state.lines += 1;
        *state.lines_by_host.entry(Arc::clone(host)).or_default() += 1;
        Some(std::mem::take(&mut state.suppressed_count))
    }

    /// Returns the end of the current window if failures were suppressed since the last line.
    pub fn summary_due(&self) -> Option<Instant> {
        let state = self.0.lock();
        (state.suppressed_count > 0).then_some(state.window_end)
    }

    /// Returns the number of failures suppressed since the last line, and resets it.
    pub fn take_suppressed(&self) -> u64 {
        let mut state = self.0.lock();
        std::mem::take(&mut state.suppressed_count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Instant = Instant(1);

    #[test]
    fn flooding_host_is_suppressed_while_other_hosts_are_logged() {
        let (limiter, flooding) = (FailureLimiter::default(), "10.0.0.1".into());
        let logged = (0..1000).filter_map(|_| limiter.admit(START, &flooding));
        assert_eq!(logged.count(), 60);
        assert_eq!(limiter.admit(START, &"10.0.0.2".into()), Some(940));
        assert_eq!(limiter.admit(START + WINDOW / 2, &flooding), None);
        assert_eq!(limiter.admit(START + WINDOW, &flooding), Some(1));
    }

    #[test]
    fn log_lines_and_memory_are_bounded_with_many_hosts() {
        let limiter = FailureLimiter::default();
        let logged = (0..10_000).filter_map(|host| limiter.admit(START, &host.to_string().into()));
        assert_eq!(logged.count(), 300);
        assert_eq!(limiter.0.lock().lines_by_host.len(), 300);
    }
}
