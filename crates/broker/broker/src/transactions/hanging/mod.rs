//! Ends hanging transactions: those that are open in a partition although no coordinator will end
//! them, because an unclean election lost their marker or Kafka left them behind. They would block
//! `read_committed` consumers forever.
//!
//! The leader looks up long-running transactions at all coordinators. It ends one only if two
//! lookups at the same coordinators prove that it is hanging, and its producer has not written to
//! the partition since the last lookup began.

pub(super) mod outcomes;
pub(crate) mod unfiltered;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use coordinator_core::{Producer, TransactionEnd};
use metadata::internal_topics::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use protocol::Request;
use protocol::messages::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse,
};
use protocol::messages::list_transactions::ListTransactionsResponse;
use replicas::partitions::{HostedPartition, OpenTransaction};
use replicas::runtime::calls::{CallIds, Calls, LANE_TRANSACTIONS};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::shared::{ImageView, Shared};
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};
use types::{
    BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, ProducerId, Timestamp, TopicId,
};

use self::unfiltered::UNFILTERED;
use self::verdict::{Evidence, TransactionDescription, Verdict};
use crate::api::access::Topics;
use crate::coordinator::{Leadership, partition_for_key};
use crate::groups::GroupCoordinator;

/// Interval between checks of the open transactions.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Time for which a transaction must be open before it is looked up at the coordinators.
const LOOKUP_AGE_MIN: Duration = Duration::from_secs(30);
/// As in Kafka, a transaction is late once its producer has been idle for the maximum transaction
/// timeout plus this margin.
const LATE_MARGIN_MS: i64 = 300_000;

/// Identifies an open transaction in a partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct TransactionKey {
    topic: TopicId,
    partition: PartitionIndex,
    producer_id: ProducerId,
    first_offset: Offset,
}

/// The leader and leader epoch of each `__transaction_state` partition.
type CoordinatorLeaders = BTreeMap<PartitionIndex, (BrokerId, LeaderEpoch)>;

/// Finds and ends hanging transactions in the partitions that this broker leads.
pub(crate) struct HangingTransactions {
    shared: Arc<Shared>,
    replicas: Arc<Replicas>,
    group_coordinator: Arc<GroupCoordinator>,
    pub(crate) calls: Calls<Self>,
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// When each open transaction was first seen.
    first_seen_at: BTreeMap<TransactionKey, Instant>,
    /// Transactions that the last lookup found to be hanging, with the coordinators at that time.
    suspected: BTreeMap<TransactionKey, CoordinatorLeaders>,
    lookup: Option<Lookup>,
    next_outcome_lookup: Instant,
    /// Number of locally led partitions whose oldest transaction is late.
    late_partitions: usize,
    /// The last broker that was logged as lacking transaction support.
    warned_broker: Option<BrokerId>,
}

impl State {
    /// Warns once if transactions are open and a broker has been downgraded to a release that does
    /// not support them.
    fn warn_about_downgraded_broker(&mut self, shared: &Shared, is_any_open: bool) {
        let old_broker = shared.image.load().transaction_version().err();
        let old_broker = old_broker.filter(|_| is_any_open);
        if let Some(old_broker) = old_broker
            && self.warned_broker != Some(old_broker)
        {
            tracing::warn!(
                "transactions are open while broker {old_broker} runs a release without them, and \
                 cannot end in the partitions that it leads: consumers with \
                 isolation.level=read_committed wait there. Upgrade it, or end all transactions \
                 before you go back to that release: `highwater transaction list --open` shows \
                 them"
            );
        }
        self.warned_broker = old_broker;
    }
}

/// A lookup of the long-running transactions at all coordinators.
struct Lookup {
    started_at: Instant,
    /// The transactions as they were when the lookup began.
    suspects: Vec<(TransactionKey, OpenTransaction)>,
    coordinators: CoordinatorLeaders,
    /// The coordinators that have not responded yet.
    pending_coordinators: BTreeSet<BrokerId>,
    /// The transactions that a coordinator knows to have ended with a commit.
    committed: BTreeSet<TransactionKey>,
    evidence: Evidence,
}

/// The part of a lookup that goes to one coordinator.
#[derive(Clone, Copy)]
struct CoordinatorQuery {
    /// Identifies the lookup, so that a late response does not count for the next one.
    lookup_started_at: Instant,
    coordinator: BrokerId,
}

impl CoordinatorQuery {
    /// Returns the lookup that this query belongs to, unless a newer one has replaced it.
    fn lookup(self, state: &mut State) -> Option<&mut Lookup> {
        let lookup = state.lookup.as_mut();
        lookup.filter(|lookup| lookup.started_at == self.lookup_started_at)
    }
}

impl HangingTransactions {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        replicas: &Arc<Replicas>,
        group_coordinator: &Arc<GroupCoordinator>,
        calls: &CallIds,
    ) -> Self {
        Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            group_coordinator: Arc::clone(group_coordinator),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::default(),
        }
    }

    /// Returns the number of locally led partitions that had a late transaction at the last check.
    pub(crate) fn late_partitions(&self) -> usize {
        locked(&self.state).late_partitions
    }

    /// Scans the open transactions, and starts a lookup for those that have been open for a long
    /// time.
    pub(crate) fn check_open_transactions(&self, cx: &mut Context<'_>) {
        let event = TimerEvent::Task(Task::Transactions);
        let at = cx.now.instant + CHECK_INTERVAL;
        self.shared.deadlines.schedule(at, event, cx.out);
        let (open, late_partitions) =
            local_open_transactions(&self.shared, &self.replicas, cx.now.wall);
        if !open.is_empty() {
            // The election may have found the partition stalled, or without its remote records.
            self.look_up_outcomes(cx);
        }
        let mut state = locked(&self.state);
        state.late_partitions = late_partitions;
        state.warn_about_downgraded_broker(&self.shared, !open.is_empty());
        let mut previous = std::mem::take(&mut state.first_seen_at);
        let mut since = |key: &TransactionKey| previous.remove(key).unwrap_or(cx.now.instant);
        state.first_seen_at = open.keys().map(|key| (*key, since(key))).collect();
        state.suspected.retain(|key, _| open.contains_key(key));
        let is_suspect = |key: &TransactionKey| {
            let since = state.first_seen_at.get(key).copied();
            since.is_some_and(|since| cx.now.instant.since(since) >= LOOKUP_AGE_MIN)
        };
        let suspects: Vec<_> = open.into_iter().filter(|it| is_suspect(&it.0)).collect();
        if suspects.is_empty() {
            state.lookup = None;
            return;
        }
        let coordinators = coordinator_leaders(&self.shared);
        let waiting: BTreeSet<_> = coordinators.values().map(|(leader, _)| *leader).collect();
        if waiting.contains(&BrokerId::NONE) {
            return;
        }
        let mut request = unfiltered::list_request(suspects.iter().map(|it| it.0.producer_id));
        request.in_doubt = suspects.iter().map(outcomes::epoch_query).collect();
        let started = cx.now.instant;
        state.lookup = Some(Lookup {
            started_at: started,
            suspects,
            coordinators,
            pending_coordinators: waiting.clone(),
            committed: BTreeSet::new(),
            evidence: Evidence::default(),
        });
        drop(state);
        if waiting.is_empty() {
            return self.evaluate_lookup(cx);
        }
        for coordinator in waiting {
            let query = CoordinatorQuery {
                lookup_started_at: started,
                coordinator,
            };
            self.send(
                cx,
                coordinator,
                request.clone(),
                move |this, cx, response| {
                    this.on_transactions_listed(cx, query, &response);
                },
            );
        }
    }

    /// Sends a request to a coordinator. If it fails, the lookup never completes.
    fn send<R, F>(&self, cx: &mut Context<'_>, coordinator: BrokerId, request: R, on_response: F)
    where
        R: Request + Debug + Send + Sync + 'static,
        F: FnOnce(&Self, &mut Context<'_>, R::Response) + Send + 'static,
    {
        let (image, timeout) = (self.shared.image.load(), CHECK_INTERVAL / 2);
        let target = self
            .shared
            .broker_target(&image, coordinator, LANE_TRANSACTIONS, timeout);
        let Some(target) = target else { return };
        self.calls
            .send(cx, target, request, move |this, cx, response| {
                if let Ok(response) = response {
                    on_response(this, cx, response);
                }
            });
    }

    fn on_transactions_listed(
        &self,
        cx: &mut Context<'_>,
        query: CoordinatorQuery,
        listed: &ListTransactionsResponse,
    ) {
        if listed.error_code != 0 {
            return;
        }
        let mut state = locked(&self.state);
        let Some(lookup) = query.lookup(&mut state) else {
            return;
        };
        let coordinators = lookup.coordinators.iter();
        let led: BTreeMap<_, _> = coordinators
            .filter(|(_, (leader, _))| *leader == query.coordinator)
            .map(|(&partition, &(_, epoch))| (partition, Leadership { partition, epoch }))
            .collect();
        let is_covered = |it: &Leadership| {
            listed
                .unknown_state_filters
                .contains(&unfiltered::coverage(*it))
        };
        lookup.evidence.may_omit_ids |= !led.values().all(is_covered);
        for ((key, _), outcome) in lookup.suspects.iter().zip(&listed.outcomes) {
            if *outcome == outcomes::COMMITTED {
                lookup.committed.insert(*key);
            }
        }
        // A broker may still list IDs from a partition that it no longer leads.
        let partition_count = lookup.coordinators.len();
        let mut transactional_ids: Vec<Text> = listed
            .transaction_states
            .iter()
            .map(|state| state.transactional_id.detached())
            .filter(|id| led.contains_key(&partition_for_key(id, partition_count)))
            .collect();
        drop(state);
        if transactional_ids.is_empty() {
            return self.complete_query(cx, query, Vec::new());
        }
        let ids = transactional_ids.clone();
        transactional_ids.push(Text::from(UNFILTERED));
        let request = DescribeTransactionsRequest { transactional_ids };
        self.send(cx, query.coordinator, request, move |this, cx, response| {
            if let Some(descriptions) = extract_descriptions(&ids, &response) {
                this.complete_query(cx, query, descriptions);
            }
        });
    }

    /// Records one coordinator's descriptions, and evaluates the lookup if they were the last.
    fn complete_query(
        &self,
        cx: &mut Context<'_>,
        query: CoordinatorQuery,
        descriptions: Vec<TransactionDescription>,
    ) {
        let is_last = {
            let mut state = locked(&self.state);
            let Some(lookup) = query.lookup(&mut state) else {
                return;
            };
            lookup.evidence.descriptions.extend(descriptions);
            lookup.pending_coordinators.remove(&query.coordinator)
                && lookup.pending_coordinators.is_empty()
        };
        if is_last {
            self.evaluate_lookup(cx);
        }
    }

    /// Evaluates a completed lookup and ends the transactions that it confirms as hanging.
    fn evaluate_lookup(&self, cx: &mut Context<'_>) {
        let current = coordinator_leaders(&self.shared);
        let image = self.shared.image.load();
        let mut state = locked(&self.state);
        let Some(lookup) = state
            .lookup
            .take_if(|lookup| lookup.pending_coordinators.is_empty())
        else {
            return;
        };
        if current != lookup.coordinators {
            return;
        }
        let mut hanging = Vec::new();
        for (key, transaction) in lookup.suspects {
            let Some(topic) = image.topics().by_id(key.topic) else {
                continue;
            };
            let partition = (topic.name.as_str(), key.partition);
            let epoch = transaction.producer_epoch;
            let verdict = match lookup.committed.contains(&key) {
                true => Verdict::Hanging { committed: true },
                false => lookup.evidence.verdict(partition, key.producer_id, epoch),
            };
            let Verdict::Hanging { committed } = verdict else {
                state.suspected.remove(&key);
                continue;
            };
            let before = state.suspected.insert(key, lookup.coordinators.clone());
            if before.as_ref() == Some(&lookup.coordinators) {
                hanging.push((key, transaction, committed));
            }
        }
        drop((state, image));
        for (key, transaction, committed) in hanging {
            if let Some(hosted) = self.replicas.partitions.get(key.topic, key.partition) {
                self.end_transaction(cx, &hosted, &transaction, committed);
            }
        }
    }

    /// Writes the marker that ends a hanging transaction, unless the transaction has changed since
    /// the lookup began.
    fn end_transaction(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        transaction: &OpenTransaction,
        committed: bool,
    ) {
        // A backup that lacks the marker may lack some of the records too.
        let restored = self
            .shared
            .image
            .load()
            .topics_restored_since(transaction.producer_id);
        let is_restored = restored
            .iter()
            .any(|it| it == hosted.name.topic.as_str() || it == TRANSACTION_STATE);
        let committed = committed && !is_restored;
        let mut ended = false;
        if hosted.name.topic.as_str() == CONSUMER_OFFSETS {
            let end = TransactionEnd {
                producer: Producer {
                    id: transaction.producer_id,
                    epoch: transaction.producer_epoch,
                },
                is_epoch_bumped: false,
                coordinator_epoch: transaction.coordinator_epoch,
                committed,
                decided_at: Timestamp::NONE,
            };
            let groups = &self.group_coordinator;
            // The group coordinator is the only writer, so its lock makes the check and the marker
            // atomic.
            groups.write_to_partition(cx, hosted.name.partition, |_, step| {
                ended = hosted.open_transactions_if_leader().contains(transaction);
                if ended {
                    step.end_transaction(end);
                }
            });
        } else {
            let image = self.shared.image.load();
            let view = ImageView(&image);
            ended = hosted.end_hanging_transaction(
                cx.now,
                transaction,
                committed,
                &view,
                &mut cx.effects,
            );
        }
        if ended {
            tracing::warn!(
                partition = %hosted.name, producer_id = %transaction.producer_id,
                first_offset = %transaction.first_offset, committed,
                "ended a transaction that no coordinator knows to be open: its marker may have \
                 been lost in an unclean election"
            );
        }
    }
}

/// Returns the open transactions in the partitions that this broker leads, and the number of
/// partitions whose oldest transaction is late.
fn local_open_transactions(
    shared: &Shared,
    replicas: &Replicas,
    now: Timestamp,
) -> (BTreeMap<TransactionKey, OpenTransaction>, usize) {
    let (mut open, mut late) = (BTreeMap::new(), 0);
    let timeout_ms = i64::from(shared.config.transactions.timeout_ms_max);
    for hosted in replicas.partitions.all() {
        let transactions = hosted.open_transactions_if_leader();
        let oldest = transactions.iter().min_by_key(|it| it.first_offset);
        late += usize::from(oldest.is_some_and(|it| is_late(it.last_timestamp, now, timeout_ms)));
        for transaction in transactions {
            let key = TransactionKey {
                topic: hosted.topic_id(),
                partition: hosted.name.partition,
                producer_id: transaction.producer_id,
                first_offset: transaction.first_offset,
            };
            open.insert(key, transaction);
        }
    }
    (open, late)
}

/// Returns whether a producer has been idle for so long that its coordinator should have aborted
/// the transaction.
fn is_late(last_written: Timestamp, now: Timestamp, timeout_ms: i64) -> bool {
    let idle_ms = now.0.saturating_sub(last_written.0);
    last_written.0 > 0 && idle_ms > timeout_ms + LATE_MARGIN_MS
}

/// The map is empty if the topic does not exist.
fn coordinator_leaders(shared: &Shared) -> CoordinatorLeaders {
    let image = shared.image.load();
    let topic = Topics::new(&image).internal_topic(TRANSACTION_STATE);
    let partitions = topic.into_iter().flat_map(|it| it.partitions.iter());
    partitions
        .map(|(index, it)| (*index, (it.leader, it.leader_epoch)))
        .collect()
}

/// Returns a description of each ID, or `None` if one is missing or has an error.
fn extract_descriptions(
    ids: &[Text],
    response: &DescribeTransactionsResponse,
) -> Option<Vec<TransactionDescription>> {
    let states = response.transaction_states.iter();
    let states = states.filter(|state| state.error_code == 0);
    let by_id: BTreeMap<&str, _> = states.map(|it| (&*it.transactional_id, it)).collect();
    let confirmation = by_id.get(UNFILTERED);
    let is_unfiltered = confirmation.is_some_and(|it| it.transaction_state == UNFILTERED);
    let describe = |id: &Text| {
        let state = (*by_id.get(&**id)?).clone();
        Some(TransactionDescription {
            state,
            is_unfiltered,
        })
    };
    ids.iter().map(describe).collect()
}
