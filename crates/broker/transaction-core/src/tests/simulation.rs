//! Test fixture: a transaction coordinator with an in-memory log and simulated partition leaders.

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator_core::{
    AppendedBatch, Coordinator, Log, Responses, Shard, Step, Ticket, WriteFailure,
};
use types::{
    Instant, Now, Offset, PartitionIndex, ProducerEpoch, ProducerId, Timestamp, TopicName,
    TopicPartition,
};

use crate::*;

pub(super) const TRANSACTIONAL_ID: &str = "payments";
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) type TransactionResult = Result<TransactionSuccess, TransactionError>;

/// Hands out consecutive producer IDs.
#[derive(Debug)]
struct SequentialIds(i64);

impl ProducerIds for SequentialIds {
    fn next(&mut self) -> Option<ProducerId> {
        self.0 += 1;
        Some(ProducerId(self.0 - 1))
    }
}

#[derive(Default)]
pub(super) struct MemoryLog {
    pub(super) records: Vec<TransactionRecord>,
    pub(super) append_error: Option<WriteFailure>,
    /// Stands in for `max.message.bytes`.
    pub(super) batch_records_max: Option<usize>,
}

impl Log<Transactions> for MemoryLog {
    fn append(&mut self, records: &[TransactionRecord]) -> Result<AppendedBatch, WriteFailure> {
        if let Some(failure) = self.append_error {
            return Err(failure);
        }
        if self
            .batch_records_max
            .is_some_and(|max| records.len() > max)
        {
            return Err(WriteFailure::Rejected);
        }
        self.records.extend_from_slice(records);
        Ok(AppendedBatch {
            end_offset: offset(self.records.len()),
            is_committed: false,
        })
    }
}

fn offset(records: usize) -> Offset {
    Offset(i64::try_from(records).expect("short"))
}

pub(super) fn partition(topic: &str, index: i32) -> TopicPartition {
    TopicPartition {
        topic: TopicName::trusted(topic),
        partition: PartitionIndex(index),
    }
}

pub(super) fn producer(id: i64, epoch: i16) -> Producer {
    Producer {
        id: ProducerId(id),
        epoch: ProducerEpoch(epoch),
    }
}

pub(super) struct Simulation {
    pub(super) coordinator: Coordinator<Transactions>,
    pub(super) version: TransactionVersion,
    pub(super) settings: TransactionSettings,
    pub(super) log: MemoryLog,
    pub(super) now: Now,
    pub(super) auto_commit: bool,
    /// Applies to the next coordinator.
    pub(super) loss_epochs: LossEpochs,
    /// Whether leaders write markers immediately.
    pub(super) writes_markers: bool,
    /// All markers sent so far.
    pub(super) markers: Vec<Marker>,
    responses: BTreeMap<Ticket, TransactionResult>,
    last_ticket: u64,
    high_watermark: usize,
    next_id: i64,
}

impl Simulation {
    pub(super) fn with_version(version: TransactionVersion) -> Self {
        let settings = TransactionSettings::default();
        let mut simulation = Self {
            coordinator: Coordinator::new(new_shard(&settings, version, 1000), COMMIT_TIMEOUT),
            version,
            settings,
            log: MemoryLog::default(),
            now: Now {
                instant: Instant(1_000_000_000),
                wall: Timestamp(1_700_000_000_000),
            },
            auto_commit: true,
            loss_epochs: LossEpochs::default(),
            writes_markers: true,
            markers: Vec::new(),
            responses: BTreeMap::new(),
            last_ticket: 0,
            high_watermark: 0,
            next_id: 1000,
        };
        simulation.run(Shard::on_loaded);
        simulation
    }

    pub(super) fn new() -> Self {
        Self::with_version(TransactionVersion::EPOCH_BUMP)
    }

    pub(super) fn transaction(&self) -> &Transaction {
        self.coordinator
            .shard()
            .get(TRANSACTIONAL_ID)
            .expect("known")
    }

    pub(super) fn run(&mut self, act: impl FnOnce(&mut Transactions, &mut Step<'_, Transactions>)) {
        let responses = self.coordinator.execute(self.now, &mut self.log, act);
        self.collect_responses(responses);
        self.run_until_idle();
    }

    fn collect_responses(&mut self, responses: Responses<Transactions>) {
        for (ticket, response) in responses {
            let before = self.responses.insert(ticket, response);
            assert_eq!(before, None, "{ticket:?} got two responses");
        }
    }

    /// Commits records and writes markers, as far as `auto_commit` and `writes_markers` allow.
    pub(super) fn run_until_idle(&mut self) {
        while self.auto_commit && self.high_watermark < self.log.records.len() {
            self.high_watermark = self.log.records.len();
            let end = offset(self.high_watermark);
            let responses = self
                .coordinator
                .on_high_watermark(self.now, end, &mut self.log);
            self.collect_responses(responses);
        }
        if self.coordinator.shard().has_markers() {
            let mut sent = Vec::new();
            let take = |shard: &mut Transactions, _: &mut Step<'_, _>| sent = shard.take_markers();
            let responses = self.coordinator.execute(self.now, &mut self.log, take);
            self.collect_responses(responses);
            self.markers.extend(sent.iter().cloned());
            if self.writes_markers {
                for marker in &sent {
                    self.report_marker(marker, MarkerOutcome::Written);
                }
            }
        }
    }

    /// Reports the same outcome for every partition of a marker.
    pub(super) fn report_marker(&mut self, marker: &Marker, outcome: MarkerOutcome) {
        let outcomes = marker.partitions.iter().map(|it| (it.clone(), outcome));
        let result = MarkerResult {
            written: Vec::new(),
            id: marker.id.clone(),
            decision: marker.decision(),
            is_late: marker.is_late,
            outcomes: outcomes.collect(),
        };
        self.run(|shard, step| shard.on_marker_results(&[result], step));
    }

    /// Replaces the coordinator with one that has loaded the committed part of the log.
    pub(super) fn fail_over(&mut self) {
        self.log.records.truncate(self.high_watermark);
        self.high_watermark = self.log.records.len();
        self.next_id += 1000;
        let mut shard = new_shard(&self.settings, self.version, self.next_id);
        shard.set_loss_epochs(self.loss_epochs);
        for record in &self.log.records {
            // Clear `last_epoch`, which the real log does not store.
            let mut record = record.clone();
            if let Some(value) = &mut record.value {
                std::sync::Arc::make_mut(value).last_epoch = ProducerEpoch::NONE;
            }
            shard.replay(&record, None);
        }
        let next = Coordinator::new(shard, COMMIT_TIMEOUT);
        let responses = std::mem::replace(&mut self.coordinator, next).resign(self.now);
        self.collect_responses(responses);
        self.run(Shard::on_loaded);
    }

    pub(super) fn advance(&mut self, time: Duration) {
        self.now.instant = self.now.instant + time;
        self.now.wall.0 += i64::try_from(time.as_millis()).expect("short");
        let responses = self.coordinator.tick(self.now, &mut self.log);
        self.collect_responses(responses);
        self.run_until_idle();
    }

    pub(super) fn send(
        &mut self,
        act: impl FnOnce(&mut Transactions, Ticket, &mut Step<'_, Transactions>),
    ) -> Ticket {
        self.last_ticket += 1;
        let ticket = Ticket(self.last_ticket);
        self.run(|shard, step| act(shard, ticket, step));
        ticket
    }

    pub(super) fn response(&self, ticket: Ticket) -> Option<&TransactionResult> {
        self.responses.get(&ticket)
    }

    fn take_response(&mut self, ticket: Ticket) -> TransactionResult {
        self.responses.remove(&ticket).expect("immediate response")
    }

    pub(super) fn send_init(&mut self, expected: Option<Producer>) -> Ticket {
        let request = InitProducer {
            id: TRANSACTIONAL_ID.into(),
            timeout_ms: 60_000,
            expected_producer: expected,
            producer_id_min: types::ProducerId(0),
        };
        self.send(|shard, ticket, step| shard.init_producer(ticket, request, step))
    }

    pub(super) fn init_producer(
        &mut self,
        expected: Option<Producer>,
    ) -> Result<Producer, TransactionError> {
        let ticket = self.send_init(expected);
        self.take_response(ticket).map(|granted| granted.producer)
    }

    pub(super) fn send_add(&mut self, producer: Producer, partitions: &[TopicPartition]) -> Ticket {
        let request = AddPartitions {
            id: TRANSACTIONAL_ID.into(),
            producer,
            partitions: partitions.to_vec(),
            version: self.version,
        };
        self.send(|shard, ticket, step| shard.add_partitions(ticket, request, step))
    }

    pub(super) fn add_partition(
        &mut self,
        producer: Producer,
        index: i32,
    ) -> Result<(), TransactionError> {
        let ticket = self.send_add(producer, &[partition("t", index)]);
        self.take_response(ticket).map(|_| ())
    }

    pub(super) fn verify(&mut self, producer: Producer, indexes: &[i32]) -> TransactionResult {
        let partitions = indexes.iter().map(|index| partition("t", *index));
        let request = VerifyPartitions {
            id: TRANSACTIONAL_ID.into(),
            producer,
            partitions: partitions.collect(),
        };
        let ticket =
            self.send(|shard, ticket, step| shard.verify_partitions(ticket, &request, step));
        self.take_response(ticket)
    }

    pub(super) fn send_end(&mut self, producer: Producer, is_commit: bool) -> Ticket {
        let request = EndTransaction {
            restored_topics: Vec::new(),
            is_coordinator_restored: false,
            id: TRANSACTIONAL_ID.into(),
            producer,
            is_commit,
            version: self.version,
        };
        self.send(|shard, ticket, step| shard.end_transaction(ticket, &request, step))
    }

    pub(super) fn end_transaction(
        &mut self,
        producer: Producer,
        is_commit: bool,
    ) -> Result<Producer, TransactionError> {
        let ticket = self.send_end(producer, is_commit);
        self.take_response(ticket).map(|granted| granted.producer)
    }
}

fn new_shard(
    settings: &TransactionSettings,
    version: TransactionVersion,
    first_id: i64,
) -> Transactions {
    let mut shard = Transactions::new(settings.clone(), Box::new(SequentialIds(first_id)));
    shard.set_version(version);
    shard
}
