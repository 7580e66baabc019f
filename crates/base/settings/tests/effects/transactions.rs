//! The tests that cover transaction settings.

use super::proof::{Coverage, dynamic_settings, static_settings};

pub(super) const COVERAGE: &[Coverage] = &[
    static_settings(
        &[
            "testing/scenarios/tests/effects/transactions.rs::transaction_timeout_above_maximum_is_rejected",
        ],
        &["transaction.max.timeout.ms"],
    ),
    static_settings(
        &[
            "testing/scenarios/tests/effects/transactions.rs::timed_out_transaction_is_aborted_at_cleanup_interval",
        ],
        &["transaction.abort.timed.out.transaction.cleanup.interval.ms"],
    ),
    static_settings(
        &[
            "testing/scenarios/tests/effects/transactions.rs::unused_transactional_id_expires_at_cleanup_interval",
        ],
        &[
            "transactional.id.expiration.ms",
            "transaction.remove.expired.transaction.cleanup.interval.ms",
        ],
    ),
    static_settings(
        &[
            "testing/scenarios/tests/effects/transactions.rs::coordinator_loads_transactions_in_chunks_of_load_buffer_size",
        ],
        &["transaction.state.log.load.buffer.size"],
    ),
    static_settings(
        &[
            "testing/scenarios/tests/effects/transactions.rs::leader_retries_add_partitions_with_configured_backoff",
        ],
        &[
            "add.partitions.to.txn.retry.backoff.ms",
            "add.partitions.to.txn.retry.backoff.max.ms",
        ],
    ),
    dynamic_settings(
        &[
            "testing/scenarios/tests/effects/transactions.rs::partition_verification_can_be_disabled_from_every_config_source",
        ],
        &["transaction.partition.verification.enable"],
    ),
];
