//! Adapts a session's fetch timeout and response size to its leader and network link.

use std::time::Duration;

use settings::BrokerConfig;

/// The default timeout, as a multiple of `replica.fetch.wait.max.ms`.
const TIMEOUT_WAIT_MULTIPLE: u32 = 4;
/// The lowest default timeout. It allows for several TCP retransmissions.
const TIMEOUT_MIN: Duration = Duration::from_secs(2);

/// Target transfer time of a response to a replica that is catching up. It limits the queueing on a
/// shared link, and the time for which a replica that is about to join the ISR can delay commits.
const CATCH_UP_RESPONSE_TIME: Duration = Duration::from_millis(500);
/// Initial and minimum size of a catch-up response.
const CATCH_UP_BYTES_MIN: u64 = 1 << 20;

/// The range in which the fetch timeout adapts.
#[derive(Clone, Copy, Debug)]
pub(super) struct TimeoutRange {
    min: Duration,
    pub(super) max: Duration,
}

impl TimeoutRange {
    /// Derives the range from the configuration. An explicit `replica.socket.timeout.ms` fixes the
    /// timeout, while its default value is only the upper bound.
    pub(super) fn new(config: &BrokerConfig) -> Self {
        let replica = &config.replica;
        let max = replica.socket_timeout.max(replica.fetch_wait_max * 2);
        let min = match replica.is_socket_timeout_set {
            true => max,
            false => (replica.fetch_wait_max * TIMEOUT_WAIT_MULTIPLE).max(TIMEOUT_MIN),
        };
        let min = min.min(max);
        Self { min, max }
    }
}

/// The limits for the next fetch, as learned from earlier ones.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FetchLimits {
    timeout: Duration,
    catch_up_bytes: u64,
}

impl FetchLimits {
    /// Returns how long a fetch may receive nothing before its connection is replaced.
    pub(super) fn timeout(self, range: TimeoutRange) -> Duration {
        self.timeout.clamp(range.min, range.max)
    }

    /// Returns the response size to request for replicas outside the ISR.
    pub(super) fn catch_up_bytes(self) -> u64 {
        self.catch_up_bytes.max(CATCH_UP_BYTES_MIN)
    }

    /// Doubles the timeout, so that a leader that is merely slow gets to respond.
    pub(super) fn on_timeout(&mut self, range: TimeoutRange) {
        self.timeout = self.timeout(range) * 2;
    }

    /// Records a response with `bytes` of records that arrived `elapsed` after its request.
    pub(super) fn on_response(&mut self, elapsed: Duration, bytes: u64) {
        // At most double the timeout: a longer delay means a large transfer or a pause of this
        // process, not a slow leader.
        self.timeout = elapsed.min(self.timeout.max(TIMEOUT_MIN)) * 2;
        // Estimate throughput only from large responses. Small ones may include a long poll.
        if bytes >= CATCH_UP_BYTES_MIN / 2 {
            let scaled =
                u128::from(bytes) * CATCH_UP_RESPONSE_TIME.as_micros() / elapsed.as_micros().max(1);
            self.catch_up_bytes = u64::try_from(scaled).unwrap_or(u64::MAX);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const RANGE: TimeoutRange = TimeoutRange {
        min: TIMEOUT_MIN,
        max: Duration::from_secs(30),
    };

    #[test]
    fn timeout_doubles_up_to_maximum() {
        let mut limits = FetchLimits::default();
        for seconds in [2, 4, 8, 16, 30, 30] {
            assert_eq!(limits.timeout(RANGE), seconds * SECOND);
            limits.on_timeout(RANGE);
        }
    }

    #[test]
    fn timeout_stays_high_only_while_responses_are_slow() {
        let mut limits = FetchLimits::default();
        limits.on_timeout(RANGE);
        limits.on_response(3 * SECOND, 0);
        assert_eq!(limits.timeout(RANGE), 6 * SECOND);
        limits.on_response(SECOND / 2, 0);
        assert_eq!(limits.timeout(RANGE), TIMEOUT_MIN);
    }

    #[test]
    fn very_late_response_at_most_doubles_timeout() {
        let mut limits = FetchLimits::default();
        limits.on_response(20 * SECOND, 0);
        assert_eq!(limits.timeout(RANGE), 4 * SECOND);
    }

    #[test]
    fn catch_up_size_tracks_throughput() {
        let mut limits = FetchLimits::default();
        assert_eq!(limits.catch_up_bytes(), 1 << 20);
        limits.on_response(SECOND / 20, 1 << 20);
        assert_eq!(limits.catch_up_bytes(), 10 << 20);
        limits.on_response(SECOND / 2, 100);
        assert_eq!(limits.catch_up_bytes(), 10 << 20);
        limits.on_response(2 * SECOND, 8 << 20);
        assert_eq!(limits.catch_up_bytes(), 2 << 20);
        limits.on_response(10 * SECOND, 2 << 20);
        assert_eq!(limits.catch_up_bytes(), 1 << 20);
    }
}
