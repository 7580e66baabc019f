//! Runs the clients of the table topic, and compares the replicas at the end of a history.

use std::sync::Arc;
use std::time::Duration;

use types::BrokerId;

use super::Run;
use crate::clients::{
    AdminOperation, IDLE_PARTITION, LEDGER_PARTITIONS, LEDGER_TOPIC, ReplicaReaderSettings,
    ScannedPartition, Script, TABLE_PARTITIONS, TABLE_TOPIC, TransactionalProducerSettings,
};
use crate::histories::table::LongTransaction;

/// The producer number of the first table producer.
const FIRST_PRODUCER: u32 = 6000;
const BUSY_PARTITION: ScannedPartition = (TABLE_TOPIC, 0);

/// Returns the scanned partitions other than [`BUSY_PARTITION`].
fn other_partitions() -> impl Iterator<Item = ScannedPartition> {
    let ledger = (0..LEDGER_PARTITIONS).map(|partition| (LEDGER_TOPIC, partition));
    ledger.chain([(TABLE_TOPIC, IDLE_PARTITION)])
}

/// Returns the partitions that transactions write to.
pub(super) fn transactional_partitions() -> Vec<ScannedPartition> {
    other_partitions().chain([BUSY_PARTITION]).collect()
}

impl Run {
    pub(super) fn create_table(&self) {
        if let Some(table) = &self.plan.table {
            self.clients.submit(AdminOperation::CreateTopic {
                topic: TABLE_TOPIC.into(),
                partitions: TABLE_PARTITIONS,
                replication_factor: table.replication_factor,
                configs: table.configs.clone(),
            });
        }
    }

    /// Starts one producer per transaction version, the producer of the long transaction, and the
    /// replica readers.
    pub(super) fn start_table_clients(&self) {
        let Some(table) = &self.plan.table else {
            return;
        };
        let (short, long) = (Duration::from_secs(5), Duration::from_secs(300));
        let mut producers = vec![(Script::Table, false, short), (Script::Table, true, short)];
        producers.extend(table.long_transaction.map(|it| match it {
            LongTransaction::Healthy(at) => (Script::CommitAt(self.now() + at), false, long),
            LongTransaction::Hanging(at) => {
                let script = Script::AbortAtAndRestart(self.now() + at);
                (script, true, 2 * short)
            }
        }));
        for (number, (script, uses_v1, timeout)) in (FIRST_PRODUCER..).zip(producers) {
            self.clients
                .start_transactional_producer(TransactionalProducerSettings {
                    number,
                    transactional_id: Arc::from(format!("table-{number}")),
                    uses_transaction_v1: uses_v1,
                    timeout,
                    pause_max: Duration::from_millis(1_000),
                    script,
                });
        }
        let rotation: Vec<_> = other_partitions()
            .flat_map(|it| [BUSY_PARTITION, it])
            .collect();
        self.start_replica_readers(&rotation, Duration::from_millis(1_200), false);
    }

    fn start_replica_readers(
        &self,
        partitions: &[ScannedPartition],
        pause_max: Duration,
        is_final: bool,
    ) {
        for (member, id) in (0..self.plan.nodes).zip(1..) {
            let process = self.cluster.process(member);
            self.clients.start_replica_reader(ReplicaReaderSettings {
                broker: BrokerId(id),
                disk: self.cluster.simulation.disk(process).clone(),
                partitions: partitions.to_vec(),
                pause_max,
                is_final,
            });
        }
    }

    /// Scans all replicas after the last transaction has ended, and compares them.
    pub(super) fn compare_replicas(&mut self) {
        if self.plan.table.is_none() {
            return;
        }
        let partitions = transactional_partitions();
        self.scan_checker.discard_scans();
        self.start_replica_readers(&partitions, Duration::from_millis(100), true);
        self.wait_until_resolved("replicas serve the same data", |run| {
            run.scan_checker.differences(&run.view(), &partitions)
        });
        if self.scan_checker.has_exemptions() {
            self.increment_counter("a replica that may have missed tombstones");
        }
    }
}
