//! Settings of producers and transactions.

use super::reasons;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("producer.id.expiration.ms", Kind::Int, Some("86400000"))
        .at_least(1)
        .low()
        .cluster_wide()
        .doc("How long a partition keeps the state of an idle producer."),
    Setting::broker(
        "producer.id.expiration.check.interval.ms",
        Kind::Int,
        Some("600000"),
    )
    .at_least(1)
    .low()
    .internal()
    .ignored(reasons::EXPIRATION)
    .doc("How often the broker checks for expired producer IDs."),
    Setting::broker(
        "add.partitions.to.txn.retry.backoff.max.ms",
        Kind::Int,
        Some("100"),
    )
    .at_least(0)
    .high()
    .doc(
        "How long a leader retries adding a partition to a transaction before it returns the \
         error to the producer.",
    ),
    Setting::broker(
        "add.partitions.to.txn.retry.backoff.ms",
        Kind::Int,
        Some("20"),
    )
    .at_least(1)
    .high()
    .doc(
        "Backoff before a leader retries adding a partition to a transaction while the previous \
         transaction is still completing.",
    ),
    Setting::broker(
        "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        Kind::Int,
        Some("10000"),
    )
    .at_least(1)
    .low()
    .doc("How often the coordinator checks for transactions that have timed out."),
    Setting::broker("transaction.max.timeout.ms", Kind::Int, Some("900000"))
        .at_least(1)
        .high()
        .doc("Maximum transaction.timeout.ms that a producer may request."),
    Setting::broker(
        "transaction.partition.verification.enable",
        Kind::Boolean,
        Some("true"),
    )
    .low()
    .cluster_wide()
    .doc(
        "Whether a leader verifies with the coordinator that a partition is part of a transaction \
         before accepting its first records.",
    ),
    Setting::broker(
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        Kind::Int,
        Some("3600000"),
    )
    .at_least(1)
    .low()
    .doc("How often the coordinator checks for expired transactional IDs."),
    Setting::broker(
        "transaction.state.log.load.buffer.size",
        Kind::Int,
        Some("5242880"),
    )
    .at_least(1)
    .high()
    .doc("Number of bytes read at a time when a coordinator loads its transactions."),
    Setting::broker("transaction.state.log.min.isr", Kind::Int, Some("2"))
        .at_least(1)
        .high()
        .doc("min.insync.replicas of __transaction_state when it is created."),
    Setting::broker(
        "transaction.state.log.num.partitions",
        Kind::Int,
        Some("50"),
    )
    .at_least(1)
    .high()
    .doc("Number of partitions of __transaction_state. Applies only when the topic is created."),
    Setting::broker(
        "transaction.state.log.replication.factor",
        Kind::Short,
        Some("3"),
    )
    .at_least(1)
    .high()
    .doc(
        "Replication factor of __transaction_state, capped at the number of brokers registered \
         when the topic is created.",
    ),
    Setting::broker(
        "transaction.state.log.segment.bytes",
        Kind::Int,
        Some("104857600"),
    )
    .at_least(1048576)
    .legacy_minimum(1)
    .high()
    .doc("Segment size of __transaction_state."),
    Setting::broker(
        "transaction.two.phase.commit.enable",
        Kind::Boolean,
        Some("false"),
    )
    .low()
    .ignored(reasons::TWO_PHASE)
    .doc("Part of two-phase commit."),
    Setting::broker(
        "transactional.id.expiration.ms",
        Kind::Int,
        Some("604800000"),
    )
    .at_least(1)
    .high()
    .doc("How long an unused transactional ID is kept."),
];
