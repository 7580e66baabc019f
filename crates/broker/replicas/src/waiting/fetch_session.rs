//! One fetch session (KIP-227): what one reader follows, which of it has changed, and its fetch while it waits.
//!
//! A session costs what changed, not what is subscribed: a partition marks it dirty, and a fetch looks at dirty partitions
//! only. A fetch without a session is a session that is forgotten with its answer.
//!
//! A session's lock is a leaf: it is taken inside of a partition's lock and nothing is called under it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use authorizer_core::Requester;
use codec::Text;
use environment::ConnectionId;
use replica_core::Isolation;
use types::{
    BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionIndex, Principal, TopicId, TopicName,
};

use crate::locked;
use crate::runtime::return_address::ReturnAddress;
use crate::runtime::sync::{AtomicU64, Mutex, Ordering};

/// A topic as a client names it: by id where the version has it, else by name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum TopicRef {
    /// Since version 13 of Fetch.
    Id(TopicId),
    /// Before that.
    Name(TopicName),
}

/// Why a request is not the next one of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotNext {
    /// Another number is the next one.
    Epoch,
    /// The session follows topics by name where the request has ids, or the other way round.
    Names,
}

/// One partition of a session.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct SessionKey {
    /// Its topic.
    pub topic: TopicRef,
    /// Its number.
    pub partition: PartitionIndex,
}

/// What the reader asked for in one partition, and what it got.
#[derive(Clone, Debug)]
pub struct SessionPartition {
    /// From where it reads.
    pub fetch_offset: Offset,
    /// How much at most.
    pub max_bytes: usize,
    /// The epoch that the reader takes for the present one.
    pub current_leader_epoch: LeaderEpoch,
    /// The epoch of the last record that it has.
    pub last_fetched_epoch: LeaderEpoch,
    /// Where a follower's log begins.
    pub log_start: Offset,
    /// High watermark and log start that the reader knows.
    pub last_sent: Option<(Offset, Offset)>,
    /// The hosted partition that marks this session, by its serial number; zero for none.
    pub watched: u64,
}

/// A consumer as quotas distinguish it: its principal and its client id.
pub type Consumer = (Arc<Principal>, Option<Text>);

/// Who reads and how much, as the request that is being answered says.
#[derive(Clone, Debug)]
pub struct ParkedFetch {
    /// Where the answer goes.
    pub to: ReturnAddress,
    /// The listener that the request came by: its client reaches other brokers there.
    pub listener: Arc<str>,
    /// Who reads: it needs its permission as long as it waits.
    pub requester: Requester,
    /// Whose quotas the answer uses; none for a follower, and where nobody has one.
    pub consumer: Option<Consumer>,
    /// The follower and its registration; none for a consumer.
    pub replica: Option<(BrokerId, BrokerEpoch)>,
    /// Whether a broker fetches records to repair its log.
    pub is_repair: bool,
    /// Up to which offset it may read.
    pub isolation: Isolation,
    /// The rack of a consumer that is to be sent to a replica next to it (KIP-392).
    pub rack: Option<Text>,
    /// Fewer are waited for.
    pub min_bytes: u64,
    /// How much at most.
    pub max_bytes: u64,
    /// Answers every partition, changed or not.
    pub full: bool,
    /// Numbers the wait, so that a deadline finds the one that it was entered for; zero before the first wait.
    pub wait: u64,
    /// Its place among the fetches of its session.
    pub sequence: u64,
}

/// Why a fetch cannot wait.
#[derive(Debug)]
pub enum Unparked {
    /// Something changed since it was looked for: look again.
    Changed(Box<ParkedFetch>),
    /// A later fetch of the session has come, or the session is closed: nothing would wake this one, so it is answered now.
    Overtaken(Box<ParkedFetch>),
}

/// Everything that one reader follows.
#[derive(Debug)]
pub struct FetchSession {
    /// Zero for a fetch without a session.
    pub id: i32,
    /// The connection of the follower whose session it is; none for a consumer's.
    pub follower: Option<ConnectionId>,
    /// The number of the newest wait. Deadlines read it under their own lock.
    waits: AtomicU64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Number of the next request.
    epoch: i32,
    partitions: BTreeMap<SessionKey, Followed>,
    /// The partitions by their places: one that gave records goes to the end, so that each of the others comes first some time,
    /// and may then give a batch above its limit.
    order: BTreeMap<u64, SessionKey>,
    next_place: u64,
    /// Who still marks this session for partitions that were forgotten. Consumers leave a partition out while they have records of
    /// it, and come back to it.
    left: BTreeMap<SessionKey, u64>,
    dirty: BTreeSet<SessionKey>,
    marked: bool,
    parked: Option<ParkedFetch>,
    /// The newest sequence number: that fetch may wait.
    sequence: u64,
    /// A time is entered at which the new watermark is sent.
    has_update: bool,
}

#[derive(Debug)]
struct Followed {
    asked: SessionPartition,
    place: u64,
}

impl FetchSession {
    /// A session of this id, which begins with its first request.
    pub fn new(id: i32, follower: Option<ConnectionId>) -> Arc<Self> {
        let state = State {
            epoch: 1,
            ..State::default()
        };
        Arc::new(Self {
            id,
            follower,
            waits: AtomicU64::new(0),
            state: Mutex::new(state),
        })
    }

    /// Adds or changes what is asked for; it is looked at with the next fetch.
    pub fn put(&self, key: SessionKey, asked: SessionPartition) {
        let mut state = locked(&self.state);
        state.dirty.insert(key.clone());
        if let Some(Followed { asked: known, .. }) = state.partitions.get_mut(&key) {
            let last_sent = asked.last_sent.or(known.last_sent);
            *known = SessionPartition {
                last_sent,
                watched: known.watched,
                ..asked
            };
        } else {
            let place = state.next_place;
            state.next_place += 1;
            state.order.insert(place, key.clone());
            let watched = state.left.remove(&key).unwrap_or(0);
            let asked = SessionPartition { watched, ..asked };
            state.partitions.insert(key, Followed { asked, place });
        }
    }

    /// Forgets a partition.
    pub fn forget(&self, key: &SessionKey) {
        let mut state = locked(&self.state);
        if let Some(Followed { place, asked }) = state.partitions.remove(key) {
            state.order.remove(&place);
            if asked.watched != 0 {
                state.left.insert(key.clone(), asked.watched);
            }
        }
        state.dirty.remove(key);
    }

    /// Notes that something changed. Returns whether a fetch waits for it.
    pub fn mark(&self, key: &SessionKey) -> bool {
        let mut state = locked(&self.state);
        if !state.partitions.contains_key(key) {
            return false;
        }
        state.marked = true;
        state.dirty.insert(key.clone());
        state.parked.is_some()
    }

    /// Takes what is to be looked at in the order of the places: all, or what is dirty.
    pub fn take_dirty(&self, all: bool) -> Vec<(SessionKey, SessionPartition)> {
        let mut state = locked(&self.state);
        state.marked = false;
        let dirty = std::mem::take(&mut state.dirty);
        let keys = if all {
            state.order.values().cloned().collect()
        } else {
            dirty
        };
        let found = keys.into_iter().filter_map(|key| {
            let Followed { asked, place } = state.partitions.get(&key)?;
            Some((*place, key, asked.clone()))
        });
        let mut found: Vec<_> = found.collect();
        found.sort_unstable_by_key(|(place, ..)| *place);
        let found = found.into_iter();
        found.map(|(_, key, asked)| (key, asked)).collect()
    }

    /// Keeps a partition in view: it has more to give, or an error to repeat.
    pub fn keep_dirty(&self, key: &SessionKey) {
        locked(&self.state).dirty.insert(key.clone());
    }

    /// Notes who marks this session for `key`.
    pub fn watch(&self, key: &SessionKey, serial: u64) {
        if let Some(known) = locked(&self.state).partitions.get_mut(key) {
            known.asked.watched = serial;
        }
    }

    /// Notes what the reader gets now.
    pub fn note_sent(&self, key: &SessionKey, last_sent: Option<(Offset, Offset)>, served: bool) {
        let state = &mut *locked(&self.state);
        let Some(known) = state.partitions.get_mut(key) else {
            return;
        };
        known.asked.last_sent = last_sent;
        if served {
            state.order.remove(&known.place);
            known.place = state.next_place;
            state.next_place += 1;
            state.order.insert(known.place, key.clone());
        }
    }

    /// Parks a fetch, unless something changed since [`FetchSession::take_dirty`] or it is not the newest any more: one
    /// thread may look for a fetch while another takes in the next. Returns the number of the wait, which stays the same when
    /// a fetch is parked again.
    pub fn park(&self, mut fetch: ParkedFetch) -> Result<u64, Unparked> {
        let mut state = locked(&self.state);
        if state.sequence != fetch.sequence {
            return Err(Unparked::Overtaken(Box::new(fetch)));
        }
        if state.marked {
            return Err(Unparked::Changed(Box::new(fetch)));
        }
        assert!(state.parked.is_none(), "a fetch waits once");
        if fetch.wait == 0 {
            fetch.wait = self.waits.fetch_add(1, Ordering::Relaxed) + 1;
        }
        let wait = fetch.wait;
        state.parked = Some(fetch);
        Ok(wait)
    }

    /// Whether no fetch has begun to wait after the wait of this number.
    pub(crate) fn is_newest_wait(&self, wait: u64) -> bool {
        self.waits.load(Ordering::Relaxed) == wait
    }

    /// Notes that the new watermark is to be sent; false when that was noted before.
    pub fn begin_update(&self) -> bool {
        !std::mem::replace(&mut locked(&self.state).has_update, true)
    }

    /// The time to send it has come.
    pub fn end_update(&self) {
        locked(&self.state).has_update = false;
    }

    /// Takes the parked fetch: the thread that gets it answers or parks it again.
    pub fn take_parked(&self) -> Option<ParkedFetch> {
        locked(&self.state).parked.take()
    }

    /// As [`FetchSession::take_parked`], if it still is the wait of this number.
    pub fn take_parked_if(&self, wait: u64) -> Option<ParkedFetch> {
        let mut state = locked(&self.state);
        let same = state
            .parked
            .as_ref()
            .is_some_and(|parked| parked.wait == wait);
        if same { state.parked.take() } else { None }
    }

    /// No fetch of it may wait from now on.
    pub fn close(&self) {
        locked(&self.state).sequence = u64::MAX;
    }

    /// Begins the request number `epoch`, which names topics by id or by name. Returns its sequence number, and whether
    /// an earlier fetch still waits. A request that is refused does not count: the next one has its number.
    ///
    /// # Errors
    /// It is not the next one of this session.
    pub fn next(&self, epoch: i32, by_id: bool) -> Result<(u64, bool), NotNext> {
        let mut state = locked(&self.state);
        if state.epoch != epoch {
            return Err(NotNext::Epoch);
        }
        let first = state.partitions.keys().next();
        if first.is_some_and(|key| matches!(key.topic, TopicRef::Id(_)) != by_id) {
            return Err(NotNext::Names);
        }
        state.epoch = if epoch == i32::MAX { 1 } else { epoch + 1 };
        state.sequence += 1;
        Ok((state.sequence, state.parked.is_some()))
    }

    /// Whether nothing is followed.
    pub fn is_empty(&self) -> bool {
        locked(&self.state).partitions.is_empty()
    }

    /// The partitions for which somebody marks this session.
    pub fn watched(&self) -> Vec<SessionKey> {
        let state = locked(&self.state);
        let followed = state.partitions.iter();
        let watched = followed.filter(|(_, known)| known.asked.watched != 0);
        let watched = watched.map(|(key, _)| key);
        watched.chain(state.left.keys()).cloned().collect()
    }
}
