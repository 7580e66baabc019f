//! The standard load of scenario tests: one topic, with a producer and a consumer per partition.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use history::{ClientEvent, ConsumedRecord, Entry, Operation, Outcome, Value};
use types::Instant;

use super::{
    AdminOperation, Clients, Context, FinalReader, ProducerSettings, Reader, Task, TaskAction,
};

/// Maximum time between a response and the next request of a producer or consumer.
const PAUSE_MAX: Duration = Duration::from_millis(5);
/// The highest `ListOffsets` version that nodes of the previous release support.
const LIST_OFFSETS_VERSION: i16 = 10;

/// The topic of a [`Workload`] and the size of its records.
#[derive(Clone, Debug)]
pub struct WorkloadSettings {
    /// The topic name. The topic is created if it does not exist.
    pub topic: String,
    pub partitions: i32,
    pub replication_factor: i16,
    pub configs: Vec<(String, String)>,
    /// The consumers' `client.rack`; empty if they have none.
    pub rack: String,
    /// Maximum padding of a record's value.
    pub padding_bytes_max: u64,
}

impl Default for WorkloadSettings {
    fn default() -> Self {
        Self {
            topic: "events".into(),
            partitions: 3,
            replication_factor: 1,
            configs: Vec::new(),
            rack: String::new(),
            padding_bytes_max: 2000,
        }
    }
}

/// Record values by partition and offset.
type Records = BTreeMap<(i32, i64), Value>;

/// A summary of the responses that the clients of a [`Workload`] received.
#[derive(Clone, Debug, Default)]
pub struct WorkloadSummary {
    /// Values that were sent at least once.
    pub sent: BTreeSet<Value>,
    pub acknowledged: Records,
    /// The first value that was read at each offset.
    pub read: Records,
    /// Records of the final pass, which [`Workload::read_back`] starts.
    pub final_read: Records,
    /// The high watermark of each partition during the final pass.
    pub high_watermarks: BTreeMap<i32, i64>,
    /// Offsets that were acknowledged twice, or read with different values.
    pub contradictions: Vec<String>,
    /// Number of fetch responses that named a preferred read replica.
    pub redirects: u64,
    /// Number of records that were read from a preferred read replica.
    pub follower_records: u64,
    /// Number of errors by client type and error.
    pub errors: BTreeMap<String, u64>,
}

impl WorkloadSummary {
    fn from_history(entries: &[Entry]) -> Self {
        let mut observed = Self::default();
        let mut operations = BTreeMap::new();
        for entry in entries {
            match &entry.event {
                ClientEvent::Invoke(operation) => {
                    observed.sent.extend(sent_values(operation));
                    operations.insert(entry.op, operation);
                }
                ClientEvent::Ok(outcome) => observed.add_outcome(operations[&entry.op], outcome),
                ClientEvent::Fail(_) | ClientEvent::Info(_) | ClientEvent::Note(_) => {}
            }
        }
        observed
    }

    fn add_outcome(&mut self, operation: &Operation, outcome: &Outcome) {
        match (operation, outcome) {
            (Operation::Send { partition, .. }, Outcome::Sent { base_offset }) => {
                let offsets = base_offset.iter().flat_map(|&base| base..);
                for (offset, value) in offsets.zip(sent_values(operation)) {
                    if let Some(earlier) = self.acknowledged.insert((*partition, offset), value) {
                        self.contradictions.push(format!(
                            "partition {partition} offset {offset}: acknowledged for both \
                             {earlier:?} and {value:?}"
                        ));
                    }
                }
            }
            (
                &Operation::Poll {
                    partition, last, ..
                },
                Outcome::Polled {
                    records,
                    high_watermark,
                    ..
                },
            ) => {
                for &ConsumedRecord(offset, value) in records {
                    let first = *self.read.entry((partition, offset)).or_insert(value);
                    if first != value {
                        self.contradictions.push(format!(
                            "partition {partition} offset {offset}: read {first:?} first and \
                             {value:?} later"
                        ));
                    }
                }
                if last {
                    let records = records.iter().map(|it| ((partition, it.0), it.1));
                    self.final_read.extend(records);
                    self.high_watermarks.insert(partition, *high_watermark);
                }
            }
            _ => {}
        }
    }
}

/// Returns the values of a `Send` operation, and nothing for other operations.
fn sent_values(operation: &Operation) -> Vec<Value> {
    let &Operation::Send {
        producer,
        first,
        count,
        ..
    } = operation
    else {
        return Vec::new();
    };
    let sequence = first..first + u64::from(count);
    sequence.map(|number| Value(producer, number)).collect()
}

/// Producers that write to one topic with `acks=all`, and consumers that follow it.
pub struct Workload {
    clients: Arc<Clients>,
}

impl Workload {
    pub(crate) fn new(settings: WorkloadSettings, clients: Arc<Clients>) -> Self {
        let topic: Arc<str> = settings.topic.into();
        let rack = Some(settings.rack).filter(|rack| !rack.is_empty());
        clients.state().shared.list_offsets_version = LIST_OFFSETS_VERSION;
        clients.submit(AdminOperation::CreateTopic {
            topic: topic.clone(),
            partitions: settings.partitions,
            replication_factor: settings.replication_factor,
            configs: settings.configs,
        });
        for partition in 0..settings.partitions {
            let key = (topic.clone(), partition);
            clients.start_producer(ProducerSettings {
                number: partition.unsigned_abs(),
                partition: key.clone(),
                acks: -1,
                idempotent: false,
                batch_records_max: 5,
                padding_max: settings.padding_bytes_max,
                keys: None,
                tombstones: false,
                pause_max: PAUSE_MAX,
                until: Instant::NEVER,
            });
            let name = format!("consumer-{partition}");
            clients.state().shared.unfinished_count += 1;
            clients.add_task(Box::new(Consumer {
                topic: topic.clone(),
                tail: Reader::new(&name, key.clone(), rack.clone()).with_pause_max(PAUSE_MAX),
                final_pass: FinalReader::new(&name, key),
                is_in_final_pass: false,
            }));
        }
        Self { clients }
    }

    #[must_use]
    pub fn summary(&self) -> WorkloadSummary {
        let observed = self.clients.recorder.inspect(WorkloadSummary::from_history);
        let shared = &self.clients.state().shared;
        WorkloadSummary {
            redirects: shared.redirects,
            follower_records: shared.follower_records,
            errors: shared.errors.clone(),
            ..observed
        }
    }

    #[must_use]
    pub fn acknowledged(&self) -> usize {
        usize::try_from(self.clients.acknowledged()).unwrap_or(usize::MAX)
    }

    /// Stops the producers. Once no batch is in flight, all partitions are read from the start.
    pub fn read_back(&self) {
        self.clients.stop_producers();
    }

    /// Returns whether all partitions have been read to the end since [`Workload::read_back`].
    #[must_use]
    pub fn has_read_all(&self) -> bool {
        self.clients.unfinished() == 0
    }

    /// Returns the high watermark of each partition during the final pass.
    #[must_use]
    pub fn high_watermarks(&self) -> BTreeMap<i32, i64> {
        self.summary().high_watermarks
    }
}

/// Tails a partition until the producers have stopped, and then rereads it from the start. The two
/// phases never overlap, so the final pass must contain every record that was read earlier.
struct Consumer {
    topic: Arc<str>,
    tail: Reader,
    final_pass: FinalReader,
    is_in_final_pass: bool,
}

impl Consumer {
    fn current_reader(&mut self) -> &mut dyn Task {
        if self.is_in_final_pass {
            &mut self.final_pass
        } else {
            &mut self.tail
        }
    }
}

impl Task for Consumer {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        let sends = context.shared.sends.get(&self.topic);
        let is_idle = sends.is_none_or(|sends| sends.in_flight == 0);
        self.is_in_final_pass = context.shared.is_stopping && is_idle;
        self.current_reader().next_action(context)
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        self.current_reader().on_response(context, outcome)
    }
}
