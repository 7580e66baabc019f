//! Settings of the transaction coordinator and of transaction verification on partition leaders.

use std::time::Duration;

use crate::read::SettingsReader;

#[derive(Clone, PartialEq, Debug)]
pub struct TransactionsConfig {
    /// `transaction.max.timeout.ms`.
    pub timeout_ms_max: i32,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
    pub timeout_check_interval: Duration,
    /// `transactional.id.expiration.ms`.
    pub id_expiration: Duration,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
    pub id_expiration_check_interval: Duration,
    /// `transaction.state.log.load.buffer.size`.
    pub load_buffer_bytes: u32,
    /// `transaction.partition.verification.enable`.
    pub partition_verification_enable: bool,
    /// `add.partitions.to.txn.retry.backoff.ms`.
    pub add_partitions_retry_backoff: Duration,
    /// `add.partitions.to.txn.retry.backoff.max.ms`.
    pub add_partitions_retry_backoff_max: Duration,
}

pub(crate) fn read_transactions_config(read: &SettingsReader<'_, '_>) -> TransactionsConfig {
    TransactionsConfig {
        timeout_ms_max: read.number("transaction.max.timeout.ms"),
        timeout_check_interval: read
            .duration("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
        id_expiration: read.duration("transactional.id.expiration.ms"),
        id_expiration_check_interval: read
            .duration("transaction.remove.expired.transaction.cleanup.interval.ms"),
        load_buffer_bytes: read.number("transaction.state.log.load.buffer.size"),
        partition_verification_enable: read.boolean("transaction.partition.verification.enable"),
        add_partitions_retry_backoff: read.duration("add.partitions.to.txn.retry.backoff.ms"),
        add_partitions_retry_backoff_max: read
            .duration("add.partitions.to.txn.retry.backoff.max.ms"),
    }
}
