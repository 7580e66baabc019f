//! Transactions that are open in a partition although their coordinator has ended them, or never knew them: an unclean election
//! has cost their end, or a Kafka has left them so. They would hide all later records from readers of committed ones.
//!
//! A transaction that is open for long here is looked up at all coordinators. It is ended when they deny it twice, and led the
//! same partitions both times: one that has just taken over may not have been asked for what it knows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use coordinator_core::{Producer, TransactionEnd};
use environment::CallError;
use metadata::internal_topics::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use protocol::messages::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TransactionState,
};
use protocol::messages::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};
use types::{
    BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, Timestamp,
    TopicId,
};

use crate::access::Topics;
use crate::broker::Broker;
use replicas::calls::LANE_TRANSACTIONS;
use replicas::context::Context;
use replicas::deadlines::{Due, Task};
use replicas::locked;
use replicas::partitions::{HostedPartition, OpenTransaction};
use replicas::shared::ImageView;
use replicas::sync::Mutex;

/// How often open transactions are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(10);
/// So long one has to be open before anybody is asked about it.
const OPEN_FOR: Duration = Duration::from_secs(30);
/// A transaction is late when its producer has written nothing for so long beyond the longest time-out, as in Kafka.
const LATE_AFTER_TIMEOUT_MS: i64 = 300_000;

/// A transaction in a partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Place {
    topic: TopicId,
    partition: PartitionIndex,
    producer_id: ProducerId,
    first_offset: Offset,
}

/// Who coordinates each partition of the topic of transactions.
type Coordinators = BTreeMap<PartitionIndex, (BrokerId, LeaderEpoch)>;

/// What was found so far. A leaf lock.
#[derive(Default)]
pub(crate) struct HangingTransactions(Mutex<State>);

#[derive(Default)]
struct State {
    /// Since when each is known to be open.
    open: BTreeMap<Place, Instant>,
    /// Those that all coordinators have denied, and who these were.
    denied: BTreeMap<Place, Coordinators>,
    asking: Option<Asking>,
    /// Partitions that are led here whose oldest transaction is late.
    late_partitions: usize,
    /// The broker without transactions that was logged while one was open.
    logged_without: Option<BrokerId>,
}

impl State {
    /// Logs once that an earlier release has come back too early.
    fn log_release_without(&mut self, broker: &Broker, is_any_open: bool) {
        let without = broker.shared.image.load().transaction_version().err();
        let without = without.filter(|_| is_any_open);
        if let Some(without) = without
            && self.logged_without != Some(without)
        {
            tracing::warn!(
                "transactions are open while broker {without} runs a release without them, and cannot end in the partitions that it \
                 leads: consumers with isolation.level=read_committed wait there. Upgrade it, or end all transactions before you go \
                 back to that release: `highwater transaction list --open` shows them"
            );
        }
        self.logged_without = without;
    }
}

impl HangingTransactions {
    /// Partitions that were led here at the last look, and whose oldest transaction was late.
    pub(crate) fn late_partitions(&self) -> usize {
        locked(&self.0).late_partitions
    }
}

/// Coordinators while they are asked.
struct Asking {
    suspects: Vec<(Place, ProducerEpoch)>,
    coordinators: Coordinators,
    /// Those who have not answered.
    waiting: BTreeSet<BrokerId>,
    known: Vec<TransactionState>,
}

/// Looks at all open transactions, and asks about those that are open for long.
pub(crate) fn look(broker: &Broker, cx: &mut Context<'_>) {
    let due = Due::Task(Task::Transactions);
    let at = cx.now.instant + LOOK_EVERY;
    broker.shared.deadlines.enter(at, due, cx.out);
    let (open, late_partitions) = open_here(broker, cx.now.wall);
    let mut state = locked(&broker.clients.hanging_transactions.0);
    state.late_partitions = late_partitions;
    state.log_release_without(broker, !open.is_empty());
    let mut known = std::mem::take(&mut state.open);
    let mut since = |place: &Place| known.remove(place).unwrap_or(cx.now.instant);
    state.open = open.keys().map(|place| (*place, since(place))).collect();
    state.denied.retain(|place, _| open.contains_key(place));
    let is_suspect = |place: &Place| {
        let since = state.open.get(place).copied();
        since.is_some_and(|since| cx.now.instant.since(since) >= OPEN_FOR)
    };
    let suspects: Vec<_> = open.into_iter().filter(|it| is_suspect(&it.0)).collect();
    if suspects.is_empty() {
        state.asking = None;
        return;
    }
    let Some(coordinators) = coordinators(broker) else {
        return;
    };
    let waiting: BTreeSet<_> = coordinators.values().map(|(leader, _)| *leader).collect();
    let producers: BTreeSet<_> = suspects.iter().map(|it| it.0.producer_id.0).collect();
    state.asking = Some(Asking {
        suspects,
        coordinators,
        waiting: waiting.clone(),
        known: Vec::new(),
    });
    drop(state);
    if waiting.is_empty() {
        return judge(broker, cx);
    }
    for coordinator in waiting {
        let request = ListTransactionsRequest {
            producer_id_filters: producers.iter().copied().collect(),
            ..ListTransactionsRequest::default()
        };
        let image = broker.shared.image.load();
        let target =
            broker
                .shared
                .broker_target(&image, coordinator, LANE_TRANSACTIONS, LOOK_EVERY / 2);
        let Some(target) = target else { continue };
        broker
            .calls
            .ask(cx, target, request, move |broker, cx, answer| {
                on_listed(broker, cx, coordinator, answer);
            });
    }
}

/// The transactions that are open in partitions that are led here, and in how many of these the oldest one is late.
fn open_here(broker: &Broker, now: Timestamp) -> (BTreeMap<Place, ProducerEpoch>, usize) {
    let (mut open, mut late) = (BTreeMap::new(), 0);
    let timeout_ms = i64::from(broker.shared.config.transactions.timeout_ms_max);
    for hosted in broker.replicas.partitions.all() {
        let transactions = hosted.open_transactions_led();
        let oldest = transactions.iter().min_by_key(|it| it.first_offset);
        late += usize::from(oldest.is_some_and(|it| is_late(it.last_timestamp, now, timeout_ms)));
        for transaction in transactions {
            let place = Place {
                topic: hosted.topic_id(),
                partition: hosted.name.partition,
                producer_id: transaction.producer_id,
                first_offset: transaction.first_offset,
            };
            open.insert(place, transaction.producer_epoch);
        }
    }
    (open, late)
}

/// Whether a producer with an open transaction has written nothing for so long that its coordinator should have ended it.
fn is_late(last_written: Timestamp, now: Timestamp, timeout_ms: i64) -> bool {
    let silent_ms = now.0.saturating_sub(last_written.0);
    last_written.0 > 0 && silent_ms > timeout_ms + LATE_AFTER_TIMEOUT_MS
}

/// None while one of them is missing. Where there never was a transaction here, nobody coordinates any.
fn coordinators(broker: &Broker) -> Option<Coordinators> {
    let image = broker.shared.image.load();
    let Some(topic) = Topics::new(&image).internal(TRANSACTION_STATE) else {
        return Some(Coordinators::new());
    };
    let partitions = topic.partitions.iter();
    partitions
        .map(|(index, known)| {
            let is_led = known.leader != BrokerId::NONE;
            is_led.then_some((*index, (known.leader, known.leader_epoch)))
        })
        .collect()
}

fn on_listed(
    broker: &Broker,
    cx: &mut Context<'_>,
    coordinator: BrokerId,
    answer: Result<ListTransactionsResponse, CallError>,
) {
    let Some(listed) = answer.ok().filter(|listed| listed.error_code == 0) else {
        return;
    };
    let ids: Vec<Text> = listed
        .transaction_states
        .iter()
        .map(|state| state.transactional_id.detached())
        .collect();
    if ids.is_empty() {
        return on_known(broker, cx, coordinator, Vec::new());
    }
    let image = broker.shared.image.load();
    let target =
        broker
            .shared
            .broker_target(&image, coordinator, LANE_TRANSACTIONS, LOOK_EVERY / 2);
    let request = DescribeTransactionsRequest {
        transactional_ids: ids,
    };
    if let Some(target) = target {
        broker
            .calls
            .ask(cx, target, request, move |broker, cx, answer| {
                on_described(broker, cx, coordinator, answer);
            });
    }
}

fn on_described(
    broker: &Broker,
    cx: &mut Context<'_>,
    coordinator: BrokerId,
    answer: Result<DescribeTransactionsResponse, CallError>,
) {
    let known = answer.map(|described| described.transaction_states);
    let is_known = |states: &Vec<TransactionState>| states.iter().all(|it| it.error_code == 0);
    if let Some(known) = known.ok().filter(is_known) {
        on_known(broker, cx, coordinator, known);
    }
}

/// One coordinator has said all that it knows.
fn on_known(
    broker: &Broker,
    cx: &mut Context<'_>,
    coordinator: BrokerId,
    known: Vec<TransactionState>,
) {
    let is_last = {
        let mut state = locked(&broker.clients.hanging_transactions.0);
        let Some(asking) = &mut state.asking else {
            return;
        };
        asking.known.extend(known);
        asking.waiting.remove(&coordinator) && asking.waiting.is_empty()
    };
    if is_last {
        judge(broker, cx);
    }
}

/// What a coordinator says of a transaction that is open here.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Verdict {
    /// It will end it.
    Open,
    /// It has ended it, or does not know it.
    Denied { committed: bool },
}

fn judge(broker: &Broker, cx: &mut Context<'_>) {
    let present = coordinators(broker);
    let hanging = {
        let mut state = locked(&broker.clients.hanging_transactions.0);
        let Some(asking) = state.asking.take() else {
            return;
        };
        if present.as_ref() != Some(&asking.coordinators) {
            return;
        }
        let mut hanging = Vec::new();
        for (place, epoch) in &asking.suspects {
            let image = broker.shared.image.load();
            let topic = image.topics().by_id(place.topic);
            let name = topic.map(|topic| topic.name.as_str().to_owned());
            let name = name.unwrap_or_default();
            let at = (name.as_str(), place.partition);
            let verdict = verdict(&asking.known, at, place.producer_id, *epoch);
            let Verdict::Denied { committed } = verdict else {
                state.denied.remove(place);
                continue;
            };
            let before = state.denied.insert(*place, asking.coordinators.clone());
            if before.as_ref() == Some(&asking.coordinators) {
                hanging.push((*place, committed));
            }
        }
        hanging
    };
    for (place, committed) in hanging {
        if let Some(hosted) = broker.replicas.partitions.get(place.topic, place.partition) {
            end(broker, cx, &hosted, &place, committed);
        }
    }
}

/// Judges a transaction by all that coordinators know of its producer.
fn verdict(
    known: &[TransactionState],
    (topic, partition): (&str, PartitionIndex),
    producer_id: ProducerId,
    epoch: ProducerEpoch,
) -> Verdict {
    let mut committed = false;
    for state in known.iter().filter(|it| it.producer_id == producer_id.0) {
        let has_partition = state
            .topics
            .iter()
            .any(|it| &*it.topic == topic && it.partitions.contains(&partition.0));
        // A coordinator commits an epoch before the producer learns it. So one that knows only an older epoch was deposed, or has
        // lost records in an unclean election. It will never end this transaction.
        let is_behind = state.producer_epoch < epoch.0;
        match &*state.transaction_state {
            _ if is_behind => {}
            "Ongoing" if !has_partition => {}
            "Empty" | "CompleteAbort" | "Dead" => {}
            // With an epoch for each transaction, the next one tells which has ended.
            "CompleteCommit" => committed = state.producer_epoch == epoch.0.saturating_add(1),
            _ => return Verdict::Open,
        }
    }
    Verdict::Denied { committed }
}

fn end(
    broker: &Broker,
    cx: &mut Context<'_>,
    hosted: &Arc<HostedPartition>,
    place: &Place,
    committed: bool,
) {
    let mut open = hosted.open_transactions_led().into_iter();
    let is_it = |it: &OpenTransaction| {
        it.producer_id == place.producer_id && it.first_offset == place.first_offset
    };
    let Some(transaction) = open.find(is_it) else {
        return;
    };
    let image = broker.shared.image.load();
    let ended = if hosted.name.topic.as_str() == CONSUMER_OFFSETS {
        let end = TransactionEnd {
            producer: Producer {
                id: transaction.producer_id,
                epoch: transaction.producer_epoch,
            },
            new_epoch: false,
            coordinator_epoch: transaction.coordinator_epoch,
            committed,
        };
        let groups = &broker.coordinators.groups;
        groups.act_on(cx, place.partition, |_, step| step.end_transaction(end));
        true
    } else {
        let view = ImageView(&image);
        hosted.end_hanging(cx.now, &transaction, committed, &view, &mut cx.effects)
    };
    if ended {
        tracing::warn!(
            partition = %hosted.name, producer_id = %place.producer_id, first_offset = %place.first_offset, committed,
            "ended a transaction that no coordinator knows to be open: an unclean election may have cost its end"
        );
    }
}

#[cfg(test)]
mod tests {
    use protocol::messages::describe_transactions::TopicData;

    use super::*;

    fn known(state: &str, epoch: i16, partitions: &[i32]) -> TransactionState {
        TransactionState {
            transaction_state: state.into(),
            producer_id: 7,
            producer_epoch: epoch,
            topics: vec![TopicData {
                topic: "t".into(),
                partitions: partitions.to_vec(),
            }],
            ..TransactionState::default()
        }
    }

    #[test]
    fn only_what_every_coordinator_denies_is_hanging() {
        let judge = |known: &[TransactionState]| {
            let place = ("t", PartitionIndex(1));
            verdict(known, place, ProducerId(7), ProducerEpoch(4))
        };
        let denied = |committed| Verdict::Denied { committed };
        assert_eq!(judge(&[]), denied(false));
        assert_eq!(judge(&[known("Ongoing", 4, &[0, 1])]), Verdict::Open);
        assert_eq!(judge(&[known("Ongoing", 5, &[0])]), denied(false));
        assert_eq!(judge(&[known("PrepareCommit", 5, &[1])]), Verdict::Open);
        assert_eq!(judge(&[known("CompleteAbort", 5, &[])]), denied(false));
        assert_eq!(judge(&[known("CompleteCommit", 5, &[])]), denied(true));
        assert_eq!(judge(&[known("CompleteCommit", 6, &[])]), denied(false));
        assert_eq!(judge(&[known("CompleteCommit", 3, &[])]), denied(false));
        assert_eq!(judge(&[known("PrepareCommit", 3, &[1])]), denied(false));
        let (deposed, present) = (known("CompleteCommit", 3, &[]), known("Ongoing", 4, &[1]));
        assert_eq!(judge(&[deposed, present]), Verdict::Open);
    }
}
