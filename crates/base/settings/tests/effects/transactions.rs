//! The tests that cover transaction settings.

use super::proof::{Proof, in_file, live};

pub(super) const PROOFS: &[Proof] = &[
    in_file(
        &[
            "testing/simulator/tests/effects/transactions.rs::a_producer_may_not_ask_for_a_longer_time_than_the_file_allows",
        ],
        &["transaction.max.timeout.ms"],
    ),
    in_file(
        &[
            "testing/simulator/tests/effects/transactions.rs::a_transaction_that_takes_too_long_is_aborted_when_it_is_looked_for",
        ],
        &["transaction.abort.timed.out.transaction.cleanup.interval.ms"],
    ),
    in_file(
        &[
            "testing/simulator/tests/effects/transactions.rs::an_unused_transactional_id_expires_when_it_is_looked_for",
        ],
        &[
            "transactional.id.expiration.ms",
            "transaction.remove.expired.transaction.cleanup.interval.ms",
        ],
    ),
    in_file(
        &[
            "testing/simulator/tests/effects/transactions.rs::a_coordinator_loads_its_transactions_in_steps_of_the_buffer",
        ],
        &["transaction.state.log.load.buffer.size"],
    ),
    in_file(
        &[
            "testing/simulator/tests/effects/transactions.rs::a_leader_asks_the_coordinator_again_as_often_and_as_long_as_the_file_says",
        ],
        &[
            "add.partitions.to.txn.retry.backoff.ms",
            "add.partitions.to.txn.retry.backoff.max.ms",
        ],
    ),
    live(
        &[
            "testing/simulator/tests/effects/transactions.rs::leaders_verify_partitions_of_transactions_unless_that_is_off_on_any_level",
        ],
        &["transaction.partition.verification.enable"],
    ),
];
