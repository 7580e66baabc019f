//! Looks up producers at the leaders of all partitions, for coordinators that may have lost
//! records.
//!
//! One lookup runs at a time, and serves all local coordinators that were waiting for it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use metadata::Image;
use metadata::internal_topics::{REMOTE_LOG_METADATA, SHARE_GROUP_STATE, TRANSACTION_STATE};
use protocol::ErrorCode;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, ProducerState, TopicRequest,
};
use replicas::locked;
use replicas::runtime::calls::{CallIds, Calls, LANE_TRANSACTIONS};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use transaction_core::{Coverage, FENCING_EPOCH, ProducerReport, ProducerReports};
use types::{
    BrokerId, EpochSet, PartitionIndex, ProducerEpoch, ProducerId, Timestamp, TopicName,
    TopicPartition,
};

use super::TransactionCoordinator;
use crate::api::access::Topics;
use crate::coordinator::Leadership;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// A coordinator and the producers that it needs.
pub(super) type Query = (Leadership, Vec<ProducerId>);

pub(crate) struct ProducerLookups {
    shared: Arc<Shared>,
    txn_coordinator: Arc<TransactionCoordinator>,
    pub(crate) calls: Calls<Self>,
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    queued: Vec<Query>,
    running: Option<Lookup>,
}

struct Lookup {
    coordinators: Vec<Leadership>,
    by_producer: BTreeMap<ProducerId, Vec<ProducerReport>>,
    /// The partitions without a report, and why.
    missing_partitions: BTreeMap<TopicPartition, ErrorCode>,
    pending_responses: usize,
}

impl ProducerLookups {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        txn_coordinator: &Arc<TransactionCoordinator>,
        calls: &CallIds,
    ) -> Self {
        Self {
            shared: Arc::clone(shared),
            txn_coordinator: Arc::clone(txn_coordinator),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::default(),
        }
    }

    pub(super) fn submit(&self, cx: &mut Context<'_>, queries: Vec<Query>) {
        if !queries.is_empty() {
            locked(&self.state).queued.extend(queries);
            self.start_next(cx);
        }
    }

    fn start_next(&self, cx: &mut Context<'_>) {
        let mut state = locked(&self.state);
        if state.running.is_some() || state.queued.is_empty() {
            return;
        }
        let image = self.shared.image.load_full();
        let (coordinators, producers): (_, Vec<_>) = state.queued.drain(..).unzip();
        let producers = producers.concat();
        let by_leader = partitions_by_leader(&image);
        state.running = Some(Lookup {
            coordinators,
            by_producer: producers.iter().map(|id| (*id, Vec::new())).collect(),
            missing_partitions: by_leader
                .values()
                .flatten()
                .map(|it| (it.clone(), ErrorCode::LeaderNotAvailable))
                .collect(),
            // Includes the final call below, which completes a lookup without partitions.
            pending_responses: by_leader.len() + 1,
        });
        drop(state);
        for (leader, partitions) in by_leader {
            match self
                .shared
                .broker_target(&image, leader, LANE_TRANSACTIONS, REQUEST_TIMEOUT)
            {
                Some(target) => {
                    let request = build_request(&partitions, &producers);
                    self.calls.send(cx, target, request, |this, cx, response| {
                        this.on_response(cx, response.ok())
                    });
                }
                None => self.on_response(cx, None),
            }
        }
        self.on_response(cx, None);
    }

    fn on_response(&self, cx: &mut Context<'_>, response: Option<DescribeProducersResponse>) {
        let image = self.shared.image.load_full();
        let finished = locked(&self.state).running.take_if(|lookup| {
            lookup.add(&image, response.unwrap_or_default());
            lookup.pending_responses == 0
        });
        let Some(mut lookup) = finished else { return };
        let reports = ProducerReports {
            coverage: lookup.coverage(),
            by_producer: lookup.by_producer,
        };
        let mut reconciled = Vec::new();
        for leadership in lookup.coordinators {
            self.txn_coordinator
                .write_in_epoch(cx, leadership, |transactions, step| {
                    reconciled.extend(transactions.reconcile(&reports, step));
                });
        }
        let fenced = reconciled
            .iter()
            .filter(|it| it.epoch == FENCING_EPOCH)
            .count();
        if fenced > 0 {
            tracing::warn!(
                producers = fenced,
                "fenced transactional producers, because __transaction_state may have lost their \
                 records: restart them"
            );
        }
        if let Some((partition, error)) = lookup
            .missing_partitions
            .pop_first()
            .filter(|_| !reconciled.is_empty())
        {
            tracing::warn!(
                transactional_ids = reconciled.len(),
                ?error,
                "__transaction_state may have lost records, and no leader has reported the open \
                 transactions of {partition}: if it is offline, it gets their markers when it \
                 returns, and the producers for which that is not safe are fenced"
            );
        }
        self.start_next(cx);
    }
}

impl Lookup {
    fn coverage(&self) -> Coverage {
        let missing = self.missing_partitions.iter();
        let pending = missing.filter(|(_, error)| **error != ErrorCode::TopicAuthorizationFailed);
        let pending = Vec::from_iter(pending.map(|(partition, _)| partition.clone()));
        if self.missing_partitions.is_empty() {
            Coverage::Complete
        } else if pending.is_empty() {
            Coverage::Denied
        } else {
            Coverage::Pending(pending)
        }
    }

    fn add(&mut self, image: &Image, response: DescribeProducersResponse) {
        self.pending_responses -= 1;
        for topic in response.topics {
            let Ok(name) = TopicName::new(&topic.name) else {
                continue;
            };
            for result in &topic.partitions {
                let partition = TopicPartition {
                    topic: name.clone(),
                    partition: PartitionIndex(result.partition_index),
                };
                if result.error_code != 0 {
                    let error = ErrorCode::from_code(result.error_code)
                        .unwrap_or(ErrorCode::UnknownServerError);
                    self.missing_partitions.insert(partition, error);
                    continue;
                }
                self.missing_partitions.remove(&partition);
                // Kafka and earlier releases return all producers.
                for producer in &result.active_producers {
                    let id = ProducerId(producer.producer_id);
                    if let Some(reports) = self.by_producer.get_mut(&id)
                        && let Ok(epoch) = i16::try_from(producer.producer_epoch)
                    {
                        reports.push(ProducerReport {
                            partition: partition.clone(),
                            epoch: ProducerEpoch(epoch),
                            has_open_transaction: producer.current_txn_start_offset >= 0,
                            last_marker_at: last_marker_at(producer),
                            // A backup that lacks the marker may lack some of the records too.
                            committed_epochs: match image.topics_restored_since(id).is_empty() {
                                true => EpochSet::from_bounds(&producer.committed_epochs),
                                false => EpochSet::default(),
                            },
                        });
                    }
                }
            }
        }
    }
}

/// Even Kafka reports the time of a marker that no batch has followed.
fn last_marker_at(producer: &ProducerState) -> Timestamp {
    let has_ended = producer.current_txn_start_offset < 0 && producer.last_sequence >= 0;
    Timestamp(if has_ended {
        producer.last_timestamp
    } else {
        producer.last_marker_timestamp
    })
}

/// Returns the partitions that transactions can write to, ordered by topic.
fn partitions_by_leader(image: &Image) -> BTreeMap<BrokerId, Vec<TopicPartition>> {
    let mut by_leader = BTreeMap::<_, Vec<_>>::new();
    let topics = Topics::new(image).all();
    let excluded = [TRANSACTION_STATE, SHARE_GROUP_STATE, REMOTE_LOG_METADATA];
    for topic in topics.filter(|it| !excluded.contains(&it.name.as_str())) {
        for (index, registration) in topic.partitions.iter() {
            by_leader
                .entry(registration.leader)
                .or_default()
                .push(TopicPartition {
                    topic: topic.name.clone(),
                    partition: *index,
                });
        }
    }
    by_leader
}

fn build_request(
    partitions: &[TopicPartition],
    producers: &[ProducerId],
) -> DescribeProducersRequest {
    let topics = partitions
        .chunk_by(|a, b| a.topic == b.topic)
        .map(|topic| TopicRequest {
            name: Text::from(topic[0].topic.as_str()),
            partition_indexes: topic.iter().map(|it| it.partition.0).collect(),
        });
    DescribeProducersRequest {
        topics: topics.collect(),
        producer_ids: producers.iter().map(|it| it.0).collect(),
    }
}
