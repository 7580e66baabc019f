//! Transaction coordinator settings.

use std::time::Duration;

/// Limits and intervals of the transaction coordinator.
#[derive(Clone, Debug)]
pub struct TransactionSettings {
    /// `transaction.max.timeout.ms`: maximum transaction timeout that a producer may request.
    pub timeout_ms_max: i32,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`: interval between checks for
    /// timed-out transactions.
    pub timeout_check_interval: Duration,
    /// `transactional.id.expiration.ms`: how long an unused transactional id is kept.
    pub expiration: Duration,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`: interval between checks for
    /// expired transactional IDs.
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
