//! Following: one fetch session for each leader whose partitions this broker replicates.
//!
//! `session` decides what is asked, `answer` takes what comes into the logs, `offsets` asks a leader where its log is when a
//! fetch was outside of it. Partitions whose records count only when they are flushed have a session of their own, for they
//! are left out until their flush is done and would keep the others from waiting at the leader.
//!
//! What a partition has to fetch next is read under its lock and brought here after it; its generation keeps an older one from
//! replacing a newer.

mod answer;
mod offsets;
mod session;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use environment::Output;
use metadata::Delta;
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchTopic, ForgottenTopic, ReplicaState,
};
use replica_core::Durability;
use types::{BrokerEpoch, BrokerId, Instant, TopicId};

use crate::Replicas;
use crate::calls::{LANE_FETCH, LANE_FETCH_FLUSHED, Target};
use crate::context::{Context, Effects};
use crate::deadlines::Due;
use crate::locked;
use crate::partitions::{FetchGenerations, HostedPartition, NextFetch};
use crate::sync::{AtomicU64, Mutex, Ordering};

use session::{Ask, Session};
pub(crate) use session::{Asked, Key};

/// Names a session: the leader, and what its partitions' end offsets stand for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct SessionId {
    pub(crate) leader: BrokerId,
    pub(crate) flushed: bool,
}

/// Everything that this broker follows. A leaf lock.
#[derive(Debug, Default)]
pub struct ReplicaFetcher {
    pub(crate) generations: FetchGenerations,
    serial: AtomicU64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    sessions: BTreeMap<SessionId, Session>,
    /// The session of each partition, and the generation that it is known from.
    session_ids: BTreeMap<Key, (u64, Option<SessionId>)>,
    stopped: bool,
}

impl State {
    fn move_to(&mut self, key: Key, generation: u64, session_id: Option<SessionId>) -> bool {
        let before = self.session_ids.get(&key).copied();
        if before.is_some_and(|(known, _)| known >= generation) {
            return false;
        }
        if let Some((_, Some(old))) = before
            && session_id != Some(old)
            && let Some(session) = self.sessions.get_mut(&old)
        {
            session.remove(key);
        }
        if before.is_some() || session_id.is_some() {
            self.session_ids.insert(key, (generation, session_id));
        }
        true
    }
}

impl ReplicaFetcher {
    /// Takes where a partition stands, unless something newer is known. Returns the session that may have to ask now.
    fn take(&self, key: Key, next_fetch: NextFetch) -> Option<SessionId> {
        let session_id = next_fetch.position.map(|position| SessionId {
            leader: position.leader,
            flushed: position.durability == Durability::Flushed,
        });
        let mut state = locked(&self.state);
        if state.stopped || !state.move_to(key, next_fetch.generation, session_id) {
            return None;
        }
        if let (Some(id), Some(position)) = (session_id, next_fetch.position) {
            let session = state.sessions.entry(id).or_default();
            session.put(key, next_fetch.generation, position);
        }
        session_id
    }

    /// The partition is no longer hosted.
    pub(crate) fn forget(&self, key: Key) {
        let mut state = locked(&self.state);
        if let Some((_, Some(id))) = state.session_ids.remove(&key)
            && let Some(session) = state.sessions.get_mut(&id)
        {
            session.remove(key);
        }
    }

    /// This broker has registered again: every leader has to learn it with every partition.
    pub fn start_again(&self) {
        let mut state = locked(&self.state);
        state.sessions.values_mut().for_each(Session::start_again);
    }

    /// Follows nothing any more.
    pub fn stop(&self) {
        let mut state = locked(&self.state);
        state.stopped = true;
        state.sessions.clear();
        state.session_ids.clear();
    }

    fn with<T>(&self, id: SessionId, act: impl FnOnce(&mut Session) -> T) -> Option<T> {
        locked(&self.state).sessions.get_mut(&id).map(act)
    }

    /// The sessions that are there; those with nothing left in them go.
    fn ids(&self) -> Vec<SessionId> {
        let mut state = locked(&self.state);
        state.sessions.retain(|_, session| !session.is_empty());
        state.sessions.keys().copied().collect()
    }
}

impl Replicas {
    /// Notes what a partition has to fetch now.
    pub(crate) fn follow(&self, hosted: &Arc<HostedPartition>, effects: &mut Effects) {
        match hosted.next_fetch(&self.fetcher.generations) {
            Ok(next_fetch) => {
                let key = (hosted.topic_id, hosted.name.partition);
                self.fetcher.take(key, next_fetch);
            }
            Err(error) => effects
                .failed_directories
                .push((hosted.directory, error.to_string())),
        }
    }

    /// A flush is done: where records count only with it, the next may be fetched.
    pub(crate) fn follow_flushed(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>) {
        let Some(leader) = hosted.follows_flushed() else {
            return;
        };
        self.follow(hosted, &mut cx.effects);
        let flushed = true;
        self.send_fetch(cx, SessionId { leader, flushed });
    }

    /// Fetches from the new end of a log that was truncated outside of a fetch.
    pub(crate) fn resume_following(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>) {
        self.follow(hosted, &mut cx.effects);
        for id in self.fetcher.ids() {
            self.send_fetch(cx, id);
        }
    }

    /// Asks the leaders whose sessions have something to ask; those that registered again at once.
    pub(crate) fn send_fetches(&self, cx: &mut Context<'_>, delta: &Delta) {
        for id in self.fetcher.ids() {
            if delta.brokers.contains_key(&id.leader) {
                self.fetcher.with(id, Session::retry_now);
            }
            self.send_fetch(cx, id);
        }
    }

    /// A pause of a session, or of some of its partitions, is over.
    pub fn fetch_due(&self, cx: &mut Context<'_>, id: SessionId) {
        self.fetcher
            .with(id, |session| session.resume_due(cx.now.instant));
        self.send_fetch(cx, id);
    }

    /// Sends the next fetch of a session, if there is one to be made now.
    fn send_fetch(&self, cx: &mut Context<'_>, id: SessionId) {
        let Some(broker_epoch) = self.shared.controllers.broker_epoch() else {
            return;
        };
        let image = self.shared.image.load();
        let Some(endpoint) = self.shared.replication_endpoint(&image, id.leader) else {
            return;
        };
        let serial = self.fetcher.serial.fetch_add(1, Ordering::Relaxed) + 1;
        let ask = self
            .fetcher
            .with(id, |session| session.ask(cx.now.instant, serial));
        let Some(ask) = ask.flatten() else { return };
        let request = self.fetch_request(broker_epoch, &ask);
        let lane = if id.flushed {
            LANE_FETCH_FLUSHED
        } else {
            LANE_FETCH
        };
        let to = Target {
            node: id.leader,
            endpoint,
            role: environment::Role::Broker,
            lane,
            patience: self.fetch_patience(),
        };
        self.calls
            .ask(cx, to, request, move |replicas, cx, answer| {
                replicas.on_fetched(cx, (id, serial), answer);
            });
    }

    fn fetch_patience(&self) -> Duration {
        let replica = &self.shared.config.replica;
        replica.socket_timeout.max(replica.fetch_wait_max * 2)
    }

    fn fetch_request(&self, broker_epoch: BrokerEpoch, ask: &Ask) -> FetchRequest {
        let replica = &self.shared.config.replica;
        let wait = if ask.opens {
            Duration::ZERO
        } else {
            replica.fetch_wait_max
        };
        let mut topics: Vec<FetchTopic> = Vec::new();
        for ((topic_id, partition), position) in &ask.partitions {
            let partition = FetchPartition {
                partition: partition.0,
                current_leader_epoch: position.leader_epoch.0,
                fetch_offset: position.offset.0,
                last_fetched_epoch: position.last_epoch.0,
                log_start_offset: position.log_start.0,
                partition_max_bytes: i32::try_from(replica.fetch_bytes_max).unwrap_or(i32::MAX),
                high_watermark: position.high_watermark.0,
                ..FetchPartition::default()
            };
            match topics
                .last_mut()
                .filter(|topic| topic.topic_id == *topic_id)
            {
                Some(topic) => topic.partitions.push(partition),
                None => topics.push(FetchTopic {
                    topic_id: *topic_id,
                    partitions: vec![partition],
                    ..FetchTopic::default()
                }),
            }
        }
        FetchRequest {
            cluster_id: self.shared.cluster_id().map(Text::from),
            replica_state: ReplicaState {
                replica_id: self.shared.id.0,
                replica_epoch: broker_epoch.0,
            },
            max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
            min_bytes: i32::try_from(replica.fetch_bytes_min).unwrap_or(1),
            max_bytes: i32::try_from(replica.fetch_response_bytes_max).unwrap_or(i32::MAX),
            session_id: ask.session_id,
            session_epoch: ask.session_epoch,
            topics,
            forgotten_topics_data: forgotten(&ask.forgotten),
            ..FetchRequest::default()
        }
    }

    fn enter_fetch_due(&self, at: Instant, id: SessionId, out: &mut Vec<Output>) {
        self.shared.deadlines.enter(at, Due::Following(id), out);
    }
}

fn forgotten(keys: &[Key]) -> Vec<ForgottenTopic> {
    let mut topics: Vec<(TopicId, ForgottenTopic)> = Vec::new();
    for (topic_id, partition) in keys {
        match topics.last_mut().filter(|(id, _)| id == topic_id) {
            Some((_, topic)) => topic.partitions.push(partition.0),
            None => {
                let topic = ForgottenTopic {
                    topic_id: *topic_id,
                    partitions: vec![partition.0],
                    ..ForgottenTopic::default()
                };
                topics.push((*topic_id, topic));
            }
        }
    }
    topics.into_iter().map(|(_, topic)| topic).collect()
}
