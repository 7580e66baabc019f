//! Fetch, of consumers and followers: header bytes and file ranges; what is not there yet is waited for.

mod found;
mod open_files;
mod sessions;
mod throttle;
mod wire;

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use authorizer_core::Requester;
use codec::{Records, Text};
use environment::{ConnectionId, Entropy, Reply};
use found::Found;
use metadata::{Image, Topic};
use partition_log::LogError;
use protocol::ErrorCode;
use protocol::messages::fetch::{
    FetchRequest, FetchResponse, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint,
};
use replica_core::{Isolation, ReplicaSelector};
use replicas::Replicas;
use replicas::partitions::ReadFailure;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::Due;
use replicas::runtime::shared::{ImageView, Shared};
use replicas::waiting::{
    FetchSession, ParkedFetch, SessionKey, SessionPartition, TopicRef, Unparked,
};
use types::{BrokerEpoch, BrokerId};
use wire::{fill, read_request, replica, session_failure, topic_response};

use self::sessions::FetchSessions;
use crate::api::access::{Access, Operation, Resource, authorizer, is_for_brokers, own_topic};
use crate::api::endpoints::client_endpoint;
use crate::api::error_map;
use crate::api::quotas::ClientQuotas;
use crate::api::request::Request;

/// How long a new watermark waits for records to travel with. Nobody but readers of followers waits for it.
const UPDATE_AFTER: Duration = Duration::from_millis(5);
/// From here on a consumer says where it is (KIP-392).
const RACK_VERSION: i16 = 11;
/// From here on an answer says where the leader is (KIP-951).
const CURRENT_LEADER_VERSION: i16 = 12;

/// What one look at a session's partitions gave.
#[derive(Default)]
struct Look {
    found: Vec<Found>,
    bytes: u64,
    /// Something that the reader must learn at once.
    urgent: bool,
    /// A watermark or log start that a follower does not know.
    has_update: bool,
}

/// A fetch that was parked.
struct Parked {
    /// Numbers the wait.
    serial: u64,
    /// The follower has something to learn beside records.
    has_update: bool,
}

/// Which brokers are where a consumer is, and reached through the listener that it came by.
struct ClientLocation<'a> {
    image: &'a Image,
    rack: &'a str,
    listener: &'a str,
}

impl ReplicaSelector for ClientLocation<'_> {
    fn contains(&self, broker: BrokerId) -> bool {
        self.image.broker(broker).is_some_and(|broker| {
            let same_rack = broker.rack.as_deref() == Some(self.rack);
            same_rack && !broker.fenced && broker.endpoint(self.listener).is_some()
        })
    }
}

/// The consumer's rack, if readers are to be sent to the replicas next to them (KIP-392).
fn rack(shared: &Shared, request: &Request<'_>, body: &FetchRequest) -> Option<Text> {
    let says = request.version() >= RACK_VERSION && !body.rack_id.is_empty();
    (says && shared.config.replica.reads_by_rack).then(|| body.rack_id.clone())
}

/// Serves Fetch requests and owns their sessions.
pub(crate) struct FetchHandler {
    shared: Arc<Shared>,
    replicas: Arc<Replicas>,
    quotas: Arc<ClientQuotas>,
    pub(crate) sessions: FetchSessions,
}

impl FetchHandler {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        replicas: &Arc<Replicas>,
        quotas: &Arc<ClientQuotas>,
    ) -> Self {
        let slots = shared.config.network.fetch_sessions_max as usize;
        Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            quotas: Arc::clone(quotas),
            sessions: FetchSessions::new(slots, first_session_id(&*shared.entropy)),
        }
    }

    pub(crate) fn fetch(
        &self,
        cx: &mut Context<'_>,
        request: &Request<'_>,
        body: FetchRequest,
    ) -> Reply {
        let replica = replica(request.version(), &body);
        // With an authorizer a permission makes a broker, and not the listener: each look asks for it.
        if let Some((id, _)) = replica
            && authorizer(&self.shared.config).is_none()
            && !is_for_brokers(&self.shared, request.from)
        {
            return Reply::Close(format!(
                "broker {id} fetches through listener {}, which is not the inter.broker.listener.name of any broker",
                request.from.listener
            ));
        }
        let counters = &self.shared.counters;
        match replica {
            Some((id, _)) => self.replicas.note_follower_fetch(id, cx.now.instant),
            None => counters.requests_of_consumers.one(),
        }
        let is_limited = request.takes_time.get() && replica.is_none();
        request.takes_time.set(is_limited);
        let (id, epoch) = if request.version() >= 7 {
            (body.session_id, body.session_epoch)
        } else {
            (0, -1)
        };
        let by_id = request.version() >= wire::TOPIC_ID_VERSION;
        let follower = replica.map(|_| request.from.id);
        let used = match self
            .sessions
            .begin(cx.now.instant, (id, epoch), by_id, follower)
        {
            Ok(used) => used,
            Err(error) => return request.reply(&session_failure(error)),
        };
        self.answer_displaced(cx, &used.displaced);
        let session = used.session;
        fill(&session, request.version(), &body);
        if session.is_empty() && !used.full {
            // As in Kafka, the answer names session 0.
            self.sessions.end(&session);
            return request.reply(&FetchResponse::default());
        }
        let wait = Duration::from_millis(u64::try_from(body.max_wait_ms).unwrap_or(0));
        let fetch = self.asked(request, &body, replica, (used.full, used.sequence));
        if session.is_empty() || wait.is_zero() {
            let look = self.look(cx, &session, &fetch);
            let response = self.fetched(&session, &fetch, look);
            return request.reply(&response);
        }
        let deadline = cx.now.instant + wait;
        self.sessions.keep(&session);
        match self.answer_or_park(cx, &session, fetch) {
            Ok((_, response)) => request.reply(&response),
            Err(Parked { serial, has_update }) => {
                if has_update {
                    schedule_watermark_update(&self.shared, cx, &session);
                }
                let due = Due::Fetch(Arc::downgrade(&session), serial);
                self.shared.deadlines.enter(deadline, due, cx.out);
                Reply::Later
            }
        }
    }

    /// What a request asks for beside its partitions.
    fn asked(
        &self,
        request: &Request<'_>,
        body: &FetchRequest,
        replica: Option<(BrokerId, BrokerEpoch)>,
        (full, sequence): (bool, u64),
    ) -> ParkedFetch {
        let limit = match replica {
            Some(_) => u64::MAX,
            None => u64::from(self.shared.config.network.fetch_bytes_max),
        };
        let (consumer, limit) = throttle::consumer(&self.quotas, request, limit);
        let max_bytes = u64::try_from(body.max_bytes).unwrap_or(0).min(limit);
        let is_repair = wire::is_repair(&self.shared, request, body);
        ParkedFetch {
            to: request.to,
            listener: Arc::clone(&request.from.listener),
            requester: match is_repair {
                true => Requester::Trusted,
                false => request.requester.clone(),
            },
            consumer,
            replica,
            is_repair,
            isolation: match (replica, body.isolation_level) {
                (Some(_), _) => Isolation::Replica,
                (None, 1) => Isolation::ReadCommitted,
                (None, _) => Isolation::ReadUncommitted,
            },
            min_bytes: u64::try_from(body.min_bytes).unwrap_or(0).min(max_bytes),
            rack: rack(&self.shared, request, body),
            max_bytes,
            full,
            wait: 0,
            sequence,
        }
    }

    /// Answers what waited in sessions that a newer request has ended: else all behind it on its connection would wait.
    fn answer_displaced(&self, cx: &mut Context<'_>, displaced: &[Arc<FetchSession>]) {
        for session in displaced {
            if let Some(fetch) = session.take_parked() {
                self.answer_parked_fetch(cx, session, &fetch);
            }
        }
    }

    /// Looks until there is enough to answer, or nothing new: then the fetch is parked, and its number returned.
    fn answer_or_park(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        mut fetch: ParkedFetch,
    ) -> Result<(ParkedFetch, FetchResponse), Parked> {
        loop {
            let look = self.look(cx, session, &fetch);
            if look.urgent || look.bytes >= fetch.min_bytes.max(1) || fetch.min_bytes == 0 {
                let response = self.fetched(session, &fetch, look);
                return Ok((fetch, response));
            }
            let unreported = |found: &&Found| found.has_records() || found.has_update;
            for found in look.found.iter().filter(unreported) {
                session.keep_dirty(&found.key);
            }
            match session.park(fetch) {
                Ok(serial) => {
                    let has_update = look.has_update;
                    return Err(Parked { serial, has_update });
                }
                Err(Unparked::Changed(again)) => fetch = *again,
                Err(Unparked::Overtaken(fetch)) => {
                    let response = self.what_there_is(cx, session, &fetch);
                    return Ok((*fetch, response));
                }
            }
        }
    }

    /// A change has woken a parked fetch.
    pub(crate) fn resume(&self, cx: &mut Context<'_>, session: &Arc<FetchSession>) {
        let Some(fetch) = session.take_parked() else {
            return;
        };
        match self.answer_or_park(cx, session, fetch) {
            Ok((fetch, response)) => fetch.to.send(&response, cx.out),
            Err(Parked {
                has_update: true, ..
            }) => schedule_watermark_update(&self.shared, cx, session),
            Err(_) => {}
        }
    }

    /// The moment is over: tells a follower what is new, if it still waits.
    pub(crate) fn send_watermark_update(&self, cx: &mut Context<'_>, session: &Weak<FetchSession>) {
        let Some(session) = session.upgrade() else {
            return;
        };
        session.end_update();
        let Some(mut fetch) = session.take_parked() else {
            return;
        };
        loop {
            let look = self.look(cx, &session, &fetch);
            if look.urgent || look.has_update || look.bytes > 0 {
                let response = self.fetched(&session, &fetch, look);
                return fetch.to.send(&response, cx.out);
            }
            match session.park(fetch) {
                Ok(_) => return,
                Err(Unparked::Changed(again)) => fetch = *again,
                Err(Unparked::Overtaken(fetch)) => {
                    return self.answer_parked_fetch(cx, &session, &fetch);
                }
            }
        }
    }

    /// A parked fetch answers with what there is.
    pub(crate) fn expire(&self, cx: &mut Context<'_>, session: &Weak<FetchSession>, serial: u64) {
        let Some(session) = session.upgrade() else {
            return;
        };
        self.sessions.let_go(&session);
        let Some(fetch) = session.take_parked_if(serial) else {
            return;
        };
        self.answer_parked_fetch(cx, &session, &fetch);
    }

    fn answer_parked_fetch(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        fetch: &ParkedFetch,
    ) {
        let response = self.what_there_is(cx, session, fetch);
        fetch.to.send(&response, cx.out);
    }

    fn what_there_is(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        fetch: &ParkedFetch,
    ) -> FetchResponse {
        let look = self.look(cx, session, fetch);
        self.fetched(session, fetch, look)
    }

    /// Reads every partition that may have something, within the limits of the request.
    fn look(&self, cx: &mut Context<'_>, session: &Arc<FetchSession>, fetch: &ParkedFetch) -> Look {
        let image = self.shared.image.load();
        let mut look = Look::default();
        let mut files = open_files::FileBudget::new(&self.shared, &self.replicas);
        for (key, asked) in session.take_dirty(fetch.full) {
            let left = fetch.max_bytes.saturating_sub(look.bytes);
            let mut found = self.look_at(
                cx,
                &image,
                (session, fetch),
                key,
                &asked,
                (left.min(files.bytes_max()), look.bytes == 0),
            );
            if let Some(records) = &mut found.data.records {
                files.charge(records);
                look.bytes += records.len();
            }
            look.urgent |= found.must_be_informed();
            // Waiting would add nothing to what this partition gives.
            look.urgent |= found.cut;
            look.has_update |=
                fetch.replica.is_some() && found.has_update && asked.last_sent.is_some();
            look.found.push(found);
        }
        look
    }

    fn look_at(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        (session, fetch): (&Arc<FetchSession>, &ParkedFetch),
        key: SessionKey,
        asked: &SessionPartition,
        (left, first): (u64, bool),
    ) -> Found {
        let topic = find_topic(&self.shared, image, fetch, &key.topic);
        let topic = match topic {
            Ok(topic) => topic,
            Err(error) => return Found::failed(key, error),
        };
        let Some(hosted) = self.replicas.partitions.get(topic.id, key.partition) else {
            let known = topic.partition(key.partition).is_some();
            let error = if known {
                self.replicas.not_hosted(topic.id, key.partition)
            } else {
                ErrorCode::UnknownTopicOrPartition
            };
            return with_leader(&self.shared, topic.id, Found::failed(key, error));
        };
        let watch = (asked.watched != hosted.serial).then_some((session, &key));
        if watch.is_some() {
            session.watch(&key, hosted.serial);
        }
        let held_back =
            throttle::holds_back(&self.replicas, image, topic, &key, fetch, cx.now.instant);
        let left = if held_back { 0 } else { left };
        let request = read_request(fetch, asked, left, first && !held_back);
        let near = fetch.rack.as_deref().map(|rack| ClientLocation {
            image,
            rack,
            listener: &fetch.listener,
        });
        let near = near.as_ref().map(|near| near as &dyn ReplicaSelector);
        let counters = Some(Arc::clone(hosted.counters()));
        let found = match hosted.read(
            cx.now,
            &request,
            near,
            watch,
            &ImageView(image),
            &mut cx.effects,
        ) {
            Ok(outcome) => Found::read(key, asked, outcome, fetch.isolation),
            Err(failure) => {
                if let ReadFailure::Log(error) = &failure {
                    cx.effects.note_disk_failure(&hosted, error);
                }
                if matches!(failure, ReadFailure::Log(LogError::Damaged { .. })) {
                    cx.effects.damaged.push(hosted);
                }
                let mut found = Found::failed(key, error_map::read_failure(&failure));
                found.data.aborted_transactions = None;
                with_leader(&self.shared, topic.id, found)
            }
        };
        throttle::note_replicated(&self.replicas, topic, &found, fetch, cx.now.instant);
        Found {
            counters,
            held_back,
            cut: found.cut && !held_back,
            ..found
        }
    }

    /// Makes the response of a look, and notes in the session what the reader knows with it.
    fn fetched(
        &self,
        session: &Arc<FetchSession>,
        fetch: &ParkedFetch,
        look: Look,
    ) -> FetchResponse {
        if let Some(refusal) = self.throttled_response(session, fetch, &look) {
            return refusal;
        }
        let mut response = FetchResponse {
            session_id: session.id,
            ..FetchResponse::default()
        };
        let mut topics: Vec<(TopicRef, FetchableTopicResponse)> = Vec::new();
        let mut leaders = BTreeSet::new();
        for mut found in look.found {
            if fetch.to.version < CURRENT_LEADER_VERSION {
                found.data.current_leader = LeaderIdAndEpoch::default();
            }
            let failed = found.data.error_code != 0;
            let tells = found.is_served() || found.has_update || found.must_be_informed();
            // What had no space comes with the next fetch, and first of all.
            if found.has_records() || failed {
                session.keep_dirty(&found.key);
            }
            if !fetch.full && !tells {
                continue;
            }
            session.note_sent(&found.key, found.last_sent, found.is_served());
            count_fetched(&self.shared, fetch.replica.is_some(), &found);
            if found.data.current_leader.leader_id >= 0 {
                leaders.insert(found.data.current_leader.leader_id);
            }
            if topics
                .last()
                .is_none_or(|(topic, _)| *topic != found.key.topic)
            {
                topics.push((found.key.topic.clone(), topic_response(&found.key.topic)));
            }
            if let Some((_, topic)) = topics.last_mut() {
                topic.partitions.push(found.data);
            }
        }
        response.responses = topics.into_iter().map(|(_, topic)| topic).collect();
        if fetch.to.version >= 16 {
            let image = self.shared.image.load();
            for leader in leaders {
                let endpoint = client_endpoint(&image, BrokerId(leader), &fetch.listener);
                if let Some((host, port, rack)) = endpoint {
                    response.node_endpoints.push(NodeEndpoint {
                        node_id: leader,
                        host,
                        port,
                        rack,
                    });
                }
            }
        }
        if session.id == 0 {
            self.forget_session(session);
        }
        response
    }

    /// A connection ended, and with it the sessions of a follower.
    pub(crate) fn end_follower_sessions(&self, connection: ConnectionId) {
        for session in self.sessions.end_of(connection) {
            self.forget_session(&session);
        }
    }

    /// Takes a session that nobody will use again out of its partitions' lists.
    fn forget_session(&self, session: &Arc<FetchSession>) {
        self.sessions.let_go(session);
        let image = self.shared.image.load();
        for key in session.watched() {
            let id = match &key.topic {
                TopicRef::Id(id) => Some(*id),
                TopicRef::Name(name) => own_topic(&image, name.as_str()).map(|topic| topic.id),
            };
            if let Some(hosted) = id.and_then(|id| self.replicas.partitions.get(id, key.partition))
            {
                hosted.unwatch(session);
            }
        }
    }
}

/// A follower waits and does not know the new watermark: it is sent in a moment, unless records come first. While records
/// flow, watermarks so travel with them and cost no round trip of their own.
fn schedule_watermark_update(shared: &Shared, cx: &mut Context<'_>, session: &Arc<FetchSession>) {
    if session.begin_update() {
        let due = Due::WatermarkUpdate(Arc::downgrade(session));
        shared
            .deadlines
            .enter(cx.now.instant + UPDATE_AFTER, due, cx.out);
    }
}

/// The topic that a reader means, if it may read that now. A broker may read every topic, and only brokers may read as one.
fn find_topic<'a>(
    shared: &'a Shared,
    image: &'a Image,
    fetch: &'a ParkedFetch,
    named: &TopicRef,
) -> Result<&'a Arc<Topic>, ErrorCode> {
    let mut access = Access::of(&shared.config, &fetch.requester, image);
    if fetch.replica.is_some() {
        let checked = access.check(Operation::ClusterAction, Resource::CLUSTER);
        checked.map_err(|_| ErrorCode::TopicAuthorizationFailed)?;
        access = Access::of(&shared.config, &Requester::Trusted, image);
    }
    match named {
        TopicRef::Id(id) => access.topics().by_id(*id, Operation::Read),
        TopicRef::Name(name) => access.topics().by_name(name.as_str(), Operation::Read),
    }
}

/// Names the leader to clients that ask the wrong broker (KIP-951). The image may have been swapped since the look
/// began: the one before it would send the reader back here.
fn with_leader(shared: &Shared, topic: types::TopicId, mut found: Found) -> Found {
    let moved = [
        ErrorCode::NotLeaderOrFollower.code(),
        ErrorCode::FencedLeaderEpoch.code(),
    ];
    if moved.contains(&found.data.error_code)
        && let Some(registered) = shared.image.load().partition(topic, found.key.partition)
    {
        found.data.current_leader = LeaderIdAndEpoch {
            leader_id: registered.leader.0,
            leader_epoch: registered.leader_epoch.0,
        };
    }
    found
}

/// One more partition in the answer to a fetch.
fn count_fetched(shared: &Shared, by_follower: bool, found: &Found) {
    let bytes = found.data.records.as_ref().map_or(0, Records::len);
    let failed = found.data.error_code != ErrorCode::None.code();
    let counters = &shared.counters;
    if by_follower {
        counters.replication_bytes_out.add(bytes);
    } else {
        counters.fetch_requests.one();
        counters.bytes_out.add(bytes);
    }
    if failed {
        counters.failed_fetch_requests.one();
    }
    if let Some(topic) = &found.counters {
        topic.fetched(by_follower, bytes, failed);
    }
}

fn first_session_id(entropy: &dyn Entropy) -> i32 {
    let mut id = [0; 4];
    entropy.fill(&mut id);
    i32::from_be_bytes(id) & i32::MAX
}
