//! All fetch sessions of a broker (KIP-227): which request belongs to which, and which consumers have one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use environment::ConnectionId;
use protocol::ErrorCode;
use replicas::locked;
use replicas::runtime::sync::Mutex;
use replicas::waiting::{FetchSession, NotNext};
use types::Instant;

/// How long the session of a consumer keeps its place without being used, while others want one. As in Kafka.
const UNUSED_MAX: Duration = Duration::from_secs(120);

/// Why a session cannot be used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SessionError {
    /// Nothing is known of it: it was closed or dropped.
    NotFound,
    /// The request is not the next one of it.
    InvalidEpoch,
    /// It follows topics by name where the request has ids, or the other way round.
    NamesTopicsOtherwise,
}

impl SessionError {
    pub(crate) fn error_code(self) -> ErrorCode {
        match self {
            Self::NotFound => ErrorCode::FetchSessionIdNotFound,
            Self::InvalidEpoch => ErrorCode::InvalidFetchSessionEpoch,
            Self::NamesTopicsOtherwise => ErrorCode::FetchSessionTopicIdError,
        }
    }
}

impl From<NotNext> for SessionError {
    fn from(why: NotNext) -> Self {
        match why {
            NotNext::Epoch => Self::InvalidEpoch,
            NotNext::Names => Self::NamesTopicsOtherwise,
        }
    }
}

/// The session that a Fetch request names.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SessionRequest {
    pub(crate) id: i32,
    pub(crate) epoch: i32,
    pub(crate) uses_topic_ids: bool,
    /// The connection of a follower, or `None` for a consumer.
    pub(crate) follower: Option<ConnectionId>,
}

/// How a request uses a session.
#[derive(Debug)]
pub(crate) struct SessionUse {
    pub(crate) session: Arc<FetchSession>,
    /// The request's place among the fetches of the session.
    pub(crate) sequence: u64,
    /// Every partition is answered.
    pub(crate) full: bool,
    /// Sessions whose parked fetch nothing will wake any more, or that a later one has overtaken: it is to be answered now,
    /// for the answers of its connection come in order.
    pub(crate) displaced: Vec<Arc<FetchSession>>,
}

/// All sessions of this broker. Those of consumers have a limited number of places: while all are in use, a consumer is answered
/// without a session, which costs it more bytes and nobody else anything. Those of followers need no place, and end with their
/// connections. A leaf lock.
#[derive(Debug)]
pub(crate) struct FetchSessions {
    slots: usize,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// Fetches without a session that are parked, by the address of their session: nothing else holds them.
    parked: BTreeMap<usize, Arc<FetchSession>>,
    sessions: BTreeMap<i32, (Instant, Arc<FetchSession>)>,
    /// The sessions of consumers, by the time of their last use.
    places: BTreeSet<(Instant, i32)>,
    next_id: i32,
    /// Sessions that gave way to another.
    evictions: u64,
}

impl FetchSessions {
    /// With `max.incremental.fetch.session.cache.slots` places. The first id is one that no earlier run is likely to have
    /// given: who still has one of those must not be taken for somebody else.
    pub(crate) fn new(slots: usize, first_id: i32) -> Self {
        let known = Known {
            next_id: first_id.max(0),
            ..Known::default()
        };
        Self {
            slots,
            known: Mutex::new(known),
        }
    }

    /// Finds or opens the session that a request names.
    pub(crate) fn begin(
        &self,
        now: Instant,
        request: SessionRequest,
    ) -> Result<SessionUse, SessionError> {
        const FINAL: i32 = -1;
        const INITIAL: i32 = 0;
        let SessionRequest {
            id,
            epoch,
            uses_topic_ids,
            follower,
        } = request;
        let mut known = locked(&self.known);
        if epoch == FINAL || epoch == INITIAL {
            let mut displaced: Vec<_> = known.remove(id).into_iter().collect();
            let session = if epoch == INITIAL {
                let (session, evicted) = known.open(now, self.slots, follower);
                displaced.extend(evicted);
                session
            } else {
                FetchSession::new(0, follower)
            };
            displaced.iter().for_each(|session| session.close());
            return Ok(SessionUse {
                session,
                sequence: 0,
                full: true,
                displaced,
            });
        }
        let session = known.used(now, id).ok_or(SessionError::NotFound)?;
        let (sequence, overtaken) = session.next(epoch, uses_topic_ids)?;
        Ok(SessionUse {
            sequence,
            full: false,
            displaced: overtaken.then(|| session.clone()).into_iter().collect(),
            session,
        })
    }

    pub(crate) fn count(&self) -> usize {
        locked(&self.known).sessions.len()
    }

    /// Returns how many sessions have been evicted so far.
    pub(crate) fn evictions(&self) -> u64 {
        locked(&self.known).evictions
    }

    /// Ends a session in which nothing is followed any more. A reader that goes on opens a new one.
    pub(crate) fn end(&self, session: &FetchSession) {
        locked(&self.known).remove(session.id);
        session.close();
    }
}

impl FetchSessions {
    /// Holds on to a parked fetch that has no session.
    pub(crate) fn keep(&self, session: &Arc<FetchSession>) {
        if session.id == 0 {
            locked(&self.known)
                .parked
                .insert(Arc::as_ptr(session) as usize, session.clone());
        }
    }

    /// A connection ended: takes the sessions out that a follower had opened by it.
    pub(crate) fn end_of(&self, connection: ConnectionId) -> Vec<Arc<FetchSession>> {
        let mut known = locked(&self.known);
        let ended = known
            .sessions
            .extract_if(.., |_, (_, session)| session.follower == Some(connection));
        ended.map(|(_, (_, session))| session).collect()
    }

    /// Lets go of a fetch without a session.
    pub(crate) fn let_go(&self, session: &Arc<FetchSession>) {
        if session.id == 0 {
            locked(&self.known)
                .parked
                .remove(&(Arc::as_ptr(session) as usize));
        }
    }
}

impl Known {
    fn remove(&mut self, id: i32) -> Option<Arc<FetchSession>> {
        let (used, session) = self.sessions.remove(&id)?;
        self.places.remove(&(used, id));
        Some(session)
    }

    /// Finds a session and notes that it is used now.
    fn used(&mut self, now: Instant, id: i32) -> Option<Arc<FetchSession>> {
        let (used, session) = self.sessions.get_mut(&id)?;
        if self.places.remove(&(*used, id)) {
            self.places.insert((now, id));
        }
        *used = now;
        Some(session.clone())
    }

    /// Opens a session. Where all places are taken, one that was not used for a while is ended and returned too; while there is
    /// none, the new one is good for one fetch.
    fn open(
        &mut self,
        now: Instant,
        slots: usize,
        follower: Option<ConnectionId>,
    ) -> (Arc<FetchSession>, Option<Arc<FetchSession>>) {
        let mut evicted = None;
        if follower.is_none() && self.places.len() >= slots {
            let oldest = self.places.first().copied();
            let unused = oldest.filter(|(used, _)| now.since(*used) > UNUSED_MAX);
            let Some((_, unused)) = unused else {
                return (FetchSession::new(0, None), None);
            };
            evicted = self.remove(unused);
            self.evictions += 1;
        }
        loop {
            self.next_id = self.next_id.checked_add(1).unwrap_or(1);
            if !self.sessions.contains_key(&self.next_id) {
                break;
            }
        }
        let session = FetchSession::new(self.next_id, follower);
        self.sessions.insert(self.next_id, (now, session.clone()));
        if follower.is_none() {
            self.places.insert((now, self.next_id));
        }
        (session, evicted)
    }
}

#[cfg(test)]
mod tests {
    use replica_core::Isolation;
    use types::{LeaderEpoch, Offset, PartitionIndex, TopicName};

    use super::*;
    use replicas::runtime::return_address::ReturnAddress;
    use replicas::waiting::{ParkedFetch, SessionKey, SessionPartition, TopicRef, Unparked};

    const NOW: Instant = Instant(1_000_000_000);

    fn consumer(id: i32, epoch: i32) -> SessionRequest {
        SessionRequest {
            id,
            epoch,
            uses_topic_ids: false,
            follower: None,
        }
    }

    fn replica(id: i32, epoch: i32, connection: ConnectionId) -> SessionRequest {
        SessionRequest {
            follower: Some(connection),
            ..consumer(id, epoch)
        }
    }

    fn key(partition: i32) -> SessionKey {
        SessionKey {
            topic: TopicRef::Name(TopicName::trusted("t")),
            partition: PartitionIndex(partition),
        }
    }

    fn asked() -> SessionPartition {
        SessionPartition {
            fetch_offset: Offset::ZERO,
            max_bytes: 1,
            current_leader_epoch: LeaderEpoch::NONE,
            last_fetched_epoch: LeaderEpoch::NONE,
            log_start: Offset::NONE,
            last_sent: None,
            watched: 0,
        }
    }

    #[test]
    fn a_session_counts_its_requests_and_refuses_any_other_number() {
        let sessions = FetchSessions::new(2, 0);
        let id = sessions.begin(NOW, consumer(0, 0)).unwrap().session.id;
        assert!(id > 0);
        assert!(!sessions.begin(NOW, consumer(id, 1)).unwrap().full);
        assert_eq!(
            sessions.begin(NOW, consumer(id, 1)).unwrap_err(),
            SessionError::InvalidEpoch
        );
        assert!(sessions.begin(NOW, consumer(id, 2)).is_ok());
        assert_eq!(
            sessions.begin(NOW, consumer(id + 7, 2)).unwrap_err(),
            SessionError::NotFound
        );
        assert_eq!(
            sessions.begin(NOW, consumer(id, -1)).unwrap().session.id,
            0,
            "closed by a final epoch"
        );
        assert_eq!(
            sessions.begin(NOW, consumer(id, 3)).unwrap_err(),
            SessionError::NotFound
        );
    }

    #[test]
    fn a_request_that_names_topics_otherwise_is_refused_and_does_not_count() {
        let sessions = FetchSessions::new(1, 0);
        let session = sessions.begin(NOW, consumer(0, 0)).unwrap().session;
        session.put(key(0), asked());
        let begin = |epoch, uses_topic_ids| {
            let request = SessionRequest {
                uses_topic_ids,
                ..consumer(session.id, epoch)
            };
            sessions.begin(NOW, request)
        };
        assert_eq!(begin(2, true).unwrap_err(), SessionError::InvalidEpoch);
        let refused = begin(1, true).unwrap_err();
        assert_eq!(refused, SessionError::NamesTopicsOtherwise);
        assert!(begin(1, false).is_ok(), "still the next one");
    }

    #[test]
    fn a_consumer_takes_only_a_place_that_was_not_used_for_a_while() {
        let sessions = FetchSessions::new(2, 0);
        let open = |now| sessions.begin(now, consumer(0, 0)).unwrap();
        let (first, second) = (open(NOW).session.id, open(NOW).session.id);
        assert_eq!(open(NOW).session.id, 0, "all places are taken");
        let later = NOW + UNUSED_MAX;
        sessions.begin(later, consumer(first, 1)).unwrap();
        let newcomer = open(later);
        assert_eq!((newcomer.session.id, newcomer.displaced.len()), (0, 0));
        let later = later + Duration::from_millis(1);
        let newcomer = open(later);
        assert!(newcomer.session.id > second);
        assert_eq!(newcomer.displaced[0].id, second, "unused for longer");
        assert_eq!((sessions.count(), sessions.evictions()), (2, 1));
        let lost = sessions.begin(later, consumer(second, 1)).unwrap_err();
        assert_eq!(lost, SessionError::NotFound);
        assert!(sessions.begin(later, consumer(first, 2)).is_ok());
        sessions.begin(later, consumer(first, -1)).unwrap();
        assert!(open(later).session.id > 0, "a place is free again");
    }

    #[test]
    fn only_what_changed_is_looked_at_and_the_turn_goes_round() {
        let session = FetchSession::new(1, None);
        for partition in 0..4 {
            session.put(key(partition), asked());
        }
        assert_eq!(session.take_dirty(false).len(), 4);
        assert!(session.take_dirty(false).is_empty());
        session.note_sent(&key(1), None, true);
        session.note_sent(&key(0), None, true);
        for partition in [0, 1, 3] {
            session.mark(&key(partition));
        }
        let order: Vec<i32> = session
            .take_dirty(false)
            .into_iter()
            .map(|(key, _)| key.partition.0)
            .collect();
        assert_eq!(order, [3, 1, 0], "what gave records last comes last");
    }

    #[test]
    fn who_marks_a_partition_goes_on_while_it_is_left_out() {
        let session = FetchSession::new(1, None);
        session.put(key(0), asked());
        session.watch(&key(0), 7);
        session.forget(&key(0));
        assert_eq!(session.watched(), [key(0)]);
        session.put(key(0), asked());
        let (_, again) = session.take_dirty(false).remove(0);
        assert_eq!(again.watched, 7, "nobody has to be asked to mark it twice");
    }

    fn fetch(sequence: u64) -> ParkedFetch {
        ParkedFetch {
            to: ReturnAddress {
                id: environment::RequestId {
                    connection: environment::ConnectionId(1),
                    sequence: 0,
                },
                api: protocol::ApiKey::Fetch,
                version: 12,
                correlation_id: 1,
                throttle_time_ms: 0,
            },
            listener: "PLAINTEXT".into(),
            requester: authorizer_core::Requester::Trusted,
            consumer: None,
            replica: None,
            is_repair: false,
            isolation: Isolation::ReadUncommitted,
            rack: None,
            min_bytes: 1,
            max_bytes: 1,
            full: false,
            wait: 0,
            sequence,
        }
    }

    #[test]
    fn a_fetch_whose_session_ends_or_goes_on_without_it_is_to_be_answered() {
        let sessions = FetchSessions::new(1, 0);
        let first = sessions.begin(NOW, consumer(0, 0)).unwrap().session;
        assert!(first.park(fetch(0)).is_ok());
        let overtaken = sessions
            .begin(NOW, consumer(first.id, 1))
            .unwrap()
            .displaced;
        assert!(
            overtaken[0].take_parked().is_some(),
            "overtaken by the next request"
        );
        assert!(first.park(fetch(1)).is_ok());
        let later = NOW + UNUSED_MAX * 2;
        let opened = sessions.begin(later, consumer(0, 0)).unwrap();
        assert!(
            opened.displaced[0].take_parked().is_some(),
            "its place was taken"
        );
        let second = opened.session;
        assert!(second.park(fetch(0)).is_ok());
        let closed = sessions
            .begin(NOW, consumer(second.id, -1))
            .unwrap()
            .displaced;
        assert!(closed[0].take_parked().is_some(), "closed by its client");
    }

    #[test]
    fn a_change_between_the_look_and_the_wait_is_not_missed() {
        let session = FetchSession::new(1, None);
        session.put(key(0), asked());
        session.take_dirty(false);
        assert!(!session.mark(&key(0)), "nothing waits yet");
        let Err(Unparked::Changed(fetch)) = session.park(fetch(0)) else {
            panic!("it has to look again");
        };
        assert_eq!(session.take_dirty(false).len(), 1);
        let serial = session.park(*fetch).expect("nothing changed since");
        assert!(session.mark(&key(0)), "now it wakes");
        assert!(session.take_parked_if(serial + 1).is_none());
        assert!(session.take_parked_if(serial).is_some());
    }

    #[test]
    fn a_fetch_that_was_overtaken_while_it_was_looked_for_does_not_wait_again() {
        let sessions = FetchSessions::new(1, 0);
        let session = sessions.begin(NOW, consumer(0, 0)).unwrap().session;
        session.park(fetch(0)).unwrap();
        let taken = session.take_parked().unwrap();
        let next = sessions.begin(NOW, consumer(session.id, 1)).unwrap();
        assert!(next.displaced.is_empty(), "who has it answers it");
        session.park(fetch(next.sequence)).unwrap();
        assert!(matches!(session.park(taken), Err(Unparked::Overtaken(_))));
        let waiting = session.take_parked().unwrap();
        assert_eq!(waiting.sequence, next.sequence, "the later one still waits");
        sessions.begin(NOW, consumer(session.id, -1)).unwrap();
        let ended = session.park(waiting);
        assert!(matches!(ended, Err(Unparked::Overtaken(_))), "closed");
    }

    #[test]
    fn a_followers_session_takes_no_place_and_ends_with_its_connection() {
        let sessions = FetchSessions::new(1, 40);
        let follower = ConnectionId(5);
        let id = sessions
            .begin(NOW, replica(0, 0, follower))
            .unwrap()
            .session
            .id;
        assert!(id > 40);
        let consumers = sessions.begin(NOW, consumer(0, 0)).unwrap().session.id;
        assert!(consumers > 0);
        let other = sessions.begin(NOW, replica(0, 0, ConnectionId(7))).unwrap();
        assert!(other.session.id > 0 && other.displaced.is_empty());
        assert!(sessions.begin(NOW, replica(id, 1, follower)).is_ok());
        assert!(sessions.end_of(ConnectionId(6)).is_empty());
        assert_eq!(sessions.end_of(follower)[0].id, id);
        assert!(sessions.begin(NOW, replica(id, 2, follower)).is_err());
        assert!(sessions.begin(NOW, consumer(consumers, 1)).is_ok());
    }
}
