//! Producers that write in transactions while everything else happens.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::Random;

use super::plan::{Plan, millis, pick};
use super::run::Run;
use crate::checkers::open_transactions;
use crate::clients::{LEDGER, LEDGER_PARTITIONS, Script, TransactorSettings, Wish};

/// The numbers of these producers begin here.
const FIRST: u32 = 3000;

/// A producer that writes in transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TransactorPlan {
    /// The number of its transactional id. Who shares it with another is a zombie, again and again.
    pub id: u32,
    /// Whether it adds partitions by itself, as clients do before `transaction.version` 2.
    pub is_old: bool,
    /// After so long its coordinator aborts a transaction.
    pub timeout: Duration,
    /// Most time between two transactions.
    pub pause_max: Duration,
}

impl Plan {
    /// Two or three producers, of which two may have the same transactional id.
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
            self.transactors.push(TransactorPlan {
                id: if has_zombie { 0 } else { number },
                is_old: random.below(3) == 0,
                timeout: Duration::from_secs(pick(random, &[5, 10, 60])),
                pause_max: millis(random, 100, 1_000),
            });
        }
    }

    /// The settings of the topic that they write into: those of the first one.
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
    pub(super) fn wish_for_ledger(&self) {
        if !self.plan.transactors.is_empty() {
            self.clients.wish(Wish::Create {
                topic: LEDGER.into(),
                partitions: LEDGER_PARTITIONS,
                replication_factor: 3,
                configs: self.plan.ledger_configs(),
            });
        }
    }

    pub(super) fn begin_transactions(&self) {
        for (number, transactor) in (FIRST..).zip(&self.plan.transactors) {
            self.clients.transact(TransactorSettings {
                number,
                transactional_id: Arc::from(format!("t{}", transactor.id)),
                is_old: transactor.is_old,
                timeout: transactor.timeout,
                pause_max: transactor.pause_max,
                script: Script::Ledger,
            });
        }
        if !self.plan.transactors.is_empty() {
            (0..LEDGER_PARTITIONS).for_each(|partition| self.clients.read_ledger(partition));
        }
    }

    /// Waits until no transaction hides anything, and reads what they have written.
    pub(super) fn read_transactions(&mut self) {
        if self.plan.transactors.is_empty() {
            return;
        }
        self.wait("transactions end", |run| open_transactions(&run.sight()));
        let numbers = (FIRST..)
            .zip(&self.plan.transactors)
            .map(|(number, _)| number);
        self.clients.read_ledger_last(numbers);
    }

    /// What an unclean election costs is not known by transactions.
    pub(super) fn judge_transactions(&mut self) {
        let [committed, aborted, unknown] = self.clients.transactions();
        for (what, count) in [
            ("a transaction committed", committed),
            ("a transaction aborted", aborted),
            ("a transaction whose producer never learns its end", unknown),
        ] {
            if count > 0 {
                self.outcome.sometimes.insert(what, count);
            }
        }
        if !self.plan.transactors.is_empty() && !self.plan.unclean {
            let found = self.clients.judge_ledger();
            self.outcome.violations.extend(found);
        }
    }
}
