//! The settings of a coordinator of transactions.

use std::time::Duration;

/// Limits and times, as in Kafka's settings.
#[derive(Clone, Debug)]
pub struct TransactionSettings {
    /// `transaction.max.timeout.ms`: the longest time-out that a producer may ask for.
    pub timeout_ms_max: i32,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`: how often transactions are looked at that take too long.
    pub timeout_check_interval: Duration,
    /// `transactional.id.expiration.ms`: how long an unused transactional id is kept.
    pub expiration: Duration,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`: how often unused transactional ids are looked for.
    pub expiration_check_interval: Duration,
}

impl Default for TransactionSettings {
    fn default() -> Self {
        Self {
            timeout_ms_max: 900_000,
            timeout_check_interval: Duration::from_secs(10),
            expiration: Duration::from_hours(7 * 24),
            expiration_check_interval: Duration::from_hours(1),
        }
    }
}
