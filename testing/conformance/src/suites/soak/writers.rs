//! The workloads that write records: idempotent batches, short transactions and long transactions.

use std::time::Duration;

use bytes::Bytes;
use protocol::ErrorCode;

use super::client::Error;
use super::history::Outcome;
use super::producer::{Mode, Producer};
use super::topics::{
    ARCHIVE, EVENTS, LEDGER, LONG_TRANSACTIONS, Partition, RECENT, TABLE, WINDOW, partitions_of,
};
use super::{Context, Random};
use crate::clients::transactor::TransactionResult;

/// The pauses between two operations, which limit the load.
const BATCH_INTERVAL: Duration = Duration::from_millis(120);
const TRANSACTION_INTERVAL: Duration = Duration::from_millis(200);
/// Long enough for the partition leader to ask the coordinator whether the transaction is hanging.
const LONG_TRANSACTION_TIME: Duration = Duration::from_secs(55);
/// The number of keys per partition that all producers overwrite and delete.
const SHARED_KEYS: usize = 12;

/// Writes a random record. Some keys are written only once, so no later write hides their loss.
fn send_random(
    producer: &mut Producer<'_>,
    operation: usize,
    partition: Partition,
    random: &mut Random,
) -> Result<(), Error> {
    let (key, is_tombstone) = match random.chance_percent(20) {
        true => (format!("unique-{:x}", random.next()), false),
        false => (
            format!("shared-{}", random.below(SHARED_KEYS)),
            partition.topic.is_compacted && random.chance_percent(20),
        ),
    };
    let value = (!is_tombstone)
        .then(|| Bytes::from(format!("{operation}{}", ".".repeat(random.below(100)))));
    producer.send(operation, partition, key.into(), value)
}

/// Writes records to one partition, outside of transactions, until the run ends.
pub(super) fn run_idempotent_producer(context: &Context, partition: Partition, mut random: Random) {
    let mut producer = Producer::new(context, "idempotent", Mode::Idempotent);
    let mut is_initialized = false;
    while context.sleep_unless_stopping(BATCH_INTERVAL) {
        if !is_initialized {
            is_initialized = producer.init().is_ok();
            continue;
        }
        let operation = context.history().begin(Outcome::Unknown);
        match send_random(&mut producer, operation, partition, &mut random) {
            Ok(()) => {
                context.history().outcomes[operation] = Outcome::Committed;
                context.increment_counter("idempotent writes");
            }
            Err(Error::Rejected(ErrorCode::OutOfOrderSequenceNumber)) => {
                context.fail(format!(
                    "{partition} rejected the next sequence number after an acknowledged batch"
                ));
            }
            Err(_) => is_initialized = false,
        }
    }
}

/// Runs transactions over all kinds of topics and a group's offsets until the run ends.
pub(super) fn short_transactions(context: &Context, mode: Mode, mut random: Random) {
    let ledger = partitions_of(&context.deployment.partitions, &[LEDGER]);
    let others = partitions_of(
        &context.deployment.partitions,
        &[TABLE, EVENTS, WINDOW, ARCHIVE, RECENT],
    );
    let name = if mode == Mode::TransactionsV2 {
        "v2"
    } else {
        "v1"
    };
    run_transactions(context, name, mode, |producer, operation| {
        send_random(producer, operation, random.choose(&ledger), &mut random)?;
        for _ in 0..=random.below(3) {
            send_random(producer, operation, random.choose(&others), &mut random)?;
        }
        if random.chance_percent(50) {
            producer.send_offset(operation, random.choose(&ledger).index)?;
        }
        Ok(match random.below(20) {
            0 => TransactionEnd::Abandon,
            1..=5 => TransactionEnd::Abort,
            _ => TransactionEnd::Commit,
        })
    });
}

/// Runs transactions that write to every partition of a topic before and after a long pause.
pub(super) fn long_transactions(context: &Context, mut random: Random) {
    let partitions = partitions_of(&context.deployment.partitions, &[LONG_TRANSACTIONS]);
    run_transactions(
        context,
        "long",
        Mode::TransactionsV1,
        |producer, operation| {
            for pause in [LONG_TRANSACTION_TIME, Duration::ZERO] {
                for partition in &partitions {
                    send_random(producer, operation, *partition, &mut random)?;
                }
                context.sleep_unless_stopping(pause);
            }
            Ok(TransactionEnd::Commit)
        },
    );
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum TransactionEnd {
    Commit,
    Abort,
    /// The producer restarts, so that the coordinator aborts the transaction.
    Abandon,
}

fn run_transactions(
    context: &Context,
    name: &str,
    mode: Mode,
    mut body: impl FnMut(&mut Producer<'_>, usize) -> Result<TransactionEnd, Error>,
) {
    let mut producer = Producer::new(context, name, mode);
    let mut is_initialized = false;
    while context.sleep_unless_stopping(TRANSACTION_INTERVAL) {
        if !is_initialized {
            is_initialized = producer.init().is_ok();
            continue;
        }
        let lost_before = producer.client.lost_responses;
        let operation = context.history().begin(Outcome::Aborted);
        is_initialized = match body(&mut producer, operation) {
            Ok(TransactionEnd::Commit) => {
                let is_committed = producer.end(TransactionResult::Commit).is_ok();
                let (outcome, label) = match is_committed {
                    true => (Outcome::Committed, "committed"),
                    false => (Outcome::Unknown, "with unknown outcome"),
                };
                context.history().outcomes[operation] = outcome;
                context.increment_counter(&format!("{name} transactions {label}"));
                is_committed
            }
            ending => {
                context.increment_counter(&format!("{name} transactions aborted"));
                ending == Ok(TransactionEnd::Abort)
                    && producer.end(TransactionResult::Abort).is_ok()
            }
        };
        // With transaction version 1, a delayed EndTxn could end the next transaction
        // (KAFKA-17754). Bumping the epoch prevents that.
        if mode == Mode::TransactionsV1 && producer.client.lost_responses != lost_before {
            is_initialized = false;
        }
    }
    if !is_initialized {
        // If this fails, the transaction timeout aborts a transaction that is still open.
        drop(producer.init());
    }
}
