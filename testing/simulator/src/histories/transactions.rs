//! Adds transactional producers to a history.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::Random;

use super::plan::{Plan, random_choice, random_millis};
use super::run::Run;
use crate::checkers::open_transactions;
use crate::clients::{
    AdminOperation, LEDGER_PARTITIONS, LEDGER_TOPIC, Script, TransactionOutcome,
    TransactionalProducerSettings,
};

/// The producer number of the first transactional producer.
const FIRST_PRODUCER: u32 = 3000;
/// The producer number of the first producer of the expiring topic.
const FIRST_EXPIRING_PRODUCER: u32 = 8000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TransactionalProducerPlan {
    /// The numeric suffix of the transactional ID. Producers with the same ID repeatedly fence each
    /// other.
    pub id: u32,
    /// Whether the producer uses `transaction.version` 1, and so adds partitions explicitly.
    pub uses_transaction_v1: bool,
    pub timeout: Duration,
    /// Maximum time between two transactions.
    pub pause_max: Duration,
}

impl Plan {
    /// Adds two or three producers, which may share a transactional ID.
    pub(super) fn add_transactions(&mut self, random: &mut Random) {
        self.properties.extend(
            [
                "transaction.state.log.num.partitions=2",
                "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
            ]
            .map(str::to_owned),
        );
        for number in 0..2 + random.below(2) {
            let has_zombie = number > 0 && random.below(3) == 0;
            let number = u32::try_from(number).unwrap_or(0);
            self.transactional_producers
                .push(TransactionalProducerPlan {
                    id: if has_zombie { 0 } else { number },
                    uses_transaction_v1: random.below(3) == 0,
                    timeout: Duration::from_secs(random_choice(random, &[5, 10, 60])),
                    pause_max: random_millis(random, 100, 1_000),
                });
        }
    }

    /// Returns the ledger topic's settings, which are the durability settings of the first topic.
    pub(super) fn ledger_configs(&self) -> Vec<(String, String)> {
        let kept = [
            "min.insync.replicas",
            "flush.messages",
            "unclean.leader.election.enable",
        ];
        let configs = self.topics[0].configs.iter();
        let configs = configs.filter(|(key, _)| kept.contains(&key.as_str()));
        configs.cloned().collect()
    }
}

impl Run {
    pub(super) fn create_ledger_topic(&self) {
        if !self.plan.transactional_producers.is_empty() {
            self.clients.submit(AdminOperation::CreateTopic {
                topic: LEDGER_TOPIC.into(),
                partitions: LEDGER_PARTITIONS,
                replication_factor: 3,
                configs: (self.plan).with_tiering(LEDGER_TOPIC, self.plan.ledger_configs()),
            });
        }
    }

    pub(super) fn start_transactional_clients(&self) {
        for (number, producer) in (FIRST_PRODUCER..).zip(&self.plan.transactional_producers) {
            self.clients
                .start_transactional_producer(TransactionalProducerSettings {
                    number,
                    transactional_id: Arc::from(format!("t{}", producer.id)),
                    uses_transaction_v1: producer.uses_transaction_v1,
                    timeout: producer.timeout,
                    pause_max: producer.pause_max,
                    script: Script::Ledger,
                });
        }
        if !self.plan.transactional_producers.is_empty() {
            (0..LEDGER_PARTITIONS)
                .for_each(|partition| self.clients.start_ledger_reader(partition));
        }
    }

    /// Starts one producer per transaction version, and a reader.
    pub(super) fn start_expiring_topic_clients(&self) {
        if self.plan.expiring_topic_configs.is_none() {
            return;
        }
        for (number, uses_transaction_v1) in (FIRST_EXPIRING_PRODUCER..).zip([false, true]) {
            self.clients
                .start_transactional_producer(TransactionalProducerSettings {
                    number,
                    transactional_id: Arc::from(format!("expiring-{number}")),
                    uses_transaction_v1,
                    timeout: Duration::from_secs(15),
                    pause_max: Duration::from_secs(3),
                    script: Script::Expiring,
                });
        }
        self.clients.start_expiring_reader();
    }

    /// Waits until no transaction is open, and starts the final read.
    pub(super) fn read_transactions(&mut self) {
        if self.plan.transactional_producers.is_empty() {
            return;
        }
        self.wait_until_resolved("transactions end", |run| open_transactions(&run.view()));
        let numbers = (FIRST_PRODUCER..)
            .zip(&self.plan.transactional_producers)
            .map(|(number, _)| number);
        self.clients.start_final_ledger_read(numbers);
    }

    /// Counts the transaction outcomes and checks atomicity. The check is skipped if unclean
    /// elections may have lost records.
    pub(super) fn check_transactions(&mut self) {
        for (counter, outcome) in [
            ("a transaction committed", TransactionOutcome::Committed),
            ("a transaction aborted", TransactionOutcome::Aborted),
            (
                "a transaction whose producer never learns its end",
                TransactionOutcome::Unknown,
            ),
        ] {
            let count = self.clients.transaction_count(outcome);
            if count > 0 {
                self.outcome.counters.insert(counter, count);
            }
        }
        if !self.plan.transactional_producers.is_empty() && !self.plan.allows_unclean_election {
            let violations = self.clients.check_ledger();
            self.outcome.violations.extend(violations);
        }
    }
}
