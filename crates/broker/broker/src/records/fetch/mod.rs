//! Handles Fetch requests from consumers and followers.
//!
//! Every request runs in a fetch session; a sessionless request gets a temporary one with ID 0.
//! Partitions mark themselves dirty in the sessions that watch them, so an incremental fetch reads
//! only what has changed. A request that finds fewer than `min_bytes` is parked until a partition
//! changes or its deadline passes. Responses refer to file ranges instead of copying the records.

pub(crate) mod open_files;
mod partition_read;
mod read;
mod sessions;
mod throttle;
mod watermark;
mod wire;

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use authorizer_core::Requester;
use codec::{Records, Text};
use environment::{ConnectionId, Entropy, Reply};
use protocol::ErrorCode;
use protocol::messages::fetch::{
    FetchRequest, FetchResponse, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint,
};
use replica_core::Isolation;
use replicas::Replicas;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::TimerEvent;
use replicas::runtime::shared::Shared;
use replicas::waiting::{FetchSession, ParkError, ParkedFetch, TopicRef};
use types::{BrokerEpoch, BrokerId};

use self::partition_read::PartitionRead;
use self::read::SessionRead;
use self::sessions::{FetchContext, FetchSessions, SessionRequest};
use self::watermark::PendingUpdate;
use self::wire::{follower_identity, session_error_response, topic_response, update_session};
use crate::api::access::{authorizer, is_inter_broker_connection, topic_without_acl_check};
use crate::api::endpoints::{ClientEndpoint, client_endpoint};
use crate::api::quotas::ClientQuotas;
use crate::api::request::Request;

/// First version that includes the consumer's rack (KIP-392).
const RACK_VERSION: i16 = 11;
/// First version whose response includes the current leader (KIP-951).
const CURRENT_LEADER_VERSION: i16 = 12;

struct ParkResult {
    /// Identifies this wait, so that the deadline of an earlier one is ignored.
    wait_number: u64,
    update: Option<PendingUpdate>,
    is_downloading: bool,
}

/// Returns the consumer's rack if rack-aware replica selection is enabled (KIP-392).
fn consumer_rack(shared: &Shared, request: &Request<'_>, body: &FetchRequest) -> Option<Text> {
    let has_rack = request.version() >= RACK_VERSION && !body.rack_id.is_empty();
    (has_rack && shared.config.replica.reads_by_rack).then(|| body.rack_id.clone())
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
        let replica = follower_identity(request.version(), &body);
        // Without an authorizer, followers must use an inter-broker listener. With one, every read
        // checks ClusterAction instead.
        if let Some((id, _)) = replica
            && authorizer(&self.shared.config).is_none()
            && !is_inter_broker_connection(&self.shared, request.from)
        {
            return Reply::Close(format!(
                "broker {id} fetches through listener {}, which is not the \
                 inter.broker.listener.name of any broker",
                request.from.listener
            ));
        }
        let counters = &self.shared.counters;
        match replica {
            Some((id, _)) => self.replicas.note_follower_fetch(id, cx.now.instant),
            None => counters.consumer_fetches.increment(),
        }
        let is_limited = request.counts_toward_time_quota.get() && replica.is_none();
        request.counts_toward_time_quota.set(is_limited);
        let (id, epoch) = if request.version() >= 7 {
            (body.session_id, body.session_epoch)
        } else {
            (0, -1)
        };
        let session_request = SessionRequest {
            id,
            epoch,
            uses_topic_ids: request.version() >= wire::TOPIC_ID_VERSION,
            follower: replica.map(|_| request.from.id),
        };
        let now = cx.now.instant;
        let context = match self.sessions.resolve_session(now, session_request) {
            Ok(context) => context,
            Err(error) => return request.reply(&session_error_response(error)),
        };
        self.respond_to_displaced(cx, &context.displaced);
        let session = &context.session;
        update_session(session, request.version(), &body);
        if session.is_empty() && !context.is_full_fetch {
            // As in Kafka, an empty session is closed and the response has session ID 0.
            self.sessions.close_session(session);
            return request.reply(&FetchResponse::default());
        }
        let wait = Duration::from_millis(u64::try_from(body.max_wait_ms).unwrap_or(0));
        let fetch = self.fetch_params(request, &body, replica, &context);
        if session.is_empty() || wait.is_zero() {
            let read = self.read_session(cx, session, &fetch);
            if !read.awaits_download() {
                return request.reply(&self.build_response(session, &fetch, read));
            }
            read.keep_unreported(session);
        }
        self.sessions.retain_sessionless(session);
        match self.respond_or_park(cx, session, fetch) {
            Ok((_, response)) => request.reply(&response),
            Err(parked) => {
                self.schedule_timers(cx, session, &parked, wait);
                Reply::Later
            }
        }
    }

    fn schedule_timers(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        parked: &ParkResult,
        wait: Duration,
    ) {
        self.schedule_update(cx, session, parked.update);
        // As in Kafka, a remote read has its own time limit, even if the client wants none.
        let wait = match parked.is_downloading {
            true => wait.max(self.replicas.remote_fetch_wait()),
            false => wait,
        };
        let event = TimerEvent::Fetch(Arc::downgrade(session), parked.wait_number);
        self.shared
            .deadlines
            .schedule(cx.now.instant + wait, event, cx.out);
    }

    /// Extracts the parameters that apply to all partitions of a request.
    fn fetch_params(
        &self,
        request: &Request<'_>,
        body: &FetchRequest,
        replica: Option<(BrokerId, BrokerEpoch)>,
        context: &FetchContext,
    ) -> ParkedFetch {
        let limit = match replica {
            Some(_) => u64::MAX,
            None => u64::from(self.shared.config.network.fetch_bytes_max),
        };
        let (quota_identity, limit) =
            throttle::quota_client_and_limit(&self.quotas, request, limit);
        let max_bytes = u64::try_from(body.max_bytes).unwrap_or(0).min(limit);
        let is_repair = wire::is_repair(&self.shared, request, body);
        ParkedFetch {
            to: request.to,
            listener: Arc::clone(&request.from.listener),
            requester: match is_repair {
                true => Requester::Trusted,
                false => request.requester.clone(),
            },
            quota_identity,
            replica,
            is_repair,
            isolation: match (replica, body.isolation_level) {
                (Some(_), _) => Isolation::Replica,
                (None, 1) => Isolation::ReadCommitted,
                (None, _) => Isolation::ReadUncommitted,
            },
            min_bytes: u64::try_from(body.min_bytes).unwrap_or(0).min(max_bytes),
            rack: consumer_rack(&self.shared, request, body),
            max_bytes,
            is_full_fetch: context.is_full_fetch,
            wait_number: 0,
            sequence: context.sequence,
        }
    }

    /// Responds to the parked fetches that a newer request has displaced. Otherwise they would
    /// block all later responses on their connections.
    fn respond_to_displaced(&self, cx: &mut Context<'_>, displaced: &[Arc<FetchSession>]) {
        for session in displaced {
            if let Some(fetch) = session.take_parked() {
                self.complete_parked_fetch(cx, session, &fetch);
            }
        }
    }

    /// Returns a response if there is enough data, and otherwise parks the fetch. Reads again if a
    /// partition changed in the meantime.
    fn respond_or_park(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        mut fetch: ParkedFetch,
    ) -> Result<(ParkedFetch, FetchResponse), ParkResult> {
        loop {
            let read = self.read_session(cx, session, &fetch);
            let has_enough = read.bytes >= fetch.min_bytes && !read.awaits_download();
            if read.must_respond_now || has_enough {
                let response = self.build_response(session, &fetch, read);
                return Ok((fetch, response));
            }
            read.keep_unreported(session);
            match session.park(fetch) {
                Ok(serial) => {
                    return Err(ParkResult {
                        wait_number: serial,
                        update: read.update,
                        is_downloading: read.is_downloading,
                    });
                }
                Err(ParkError::Changed(returned)) => fetch = *returned,
                Err(ParkError::Superseded(fetch)) => {
                    let response = self.read_available(cx, session, &fetch);
                    return Ok((*fetch, response));
                }
            }
        }
    }

    /// Retries a parked fetch after one of its partitions has changed.
    pub(crate) fn resume(&self, cx: &mut Context<'_>, session: &Arc<FetchSession>) {
        let Some(fetch) = session.take_parked() else {
            return;
        };
        match self.respond_or_park(cx, session, fetch) {
            Ok((fetch, response)) => fetch.to.send(&response, cx.out),
            Err(parked) => self.schedule_update(cx, session, parked.update),
        }
    }

    /// Responds to a parked fetch that has timed out with whatever data is available.
    pub(crate) fn expire(&self, cx: &mut Context<'_>, session: &Weak<FetchSession>, serial: u64) {
        let Some(session) = session.upgrade() else {
            return;
        };
        self.sessions.release_sessionless(&session);
        let Some(fetch) = session.expire(serial) else {
            return;
        };
        self.complete_parked_fetch(cx, &session, &fetch);
    }

    fn complete_parked_fetch(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        fetch: &ParkedFetch,
    ) {
        let response = self.read_available(cx, session, fetch);
        fetch.to.send(&response, cx.out);
    }

    fn read_available(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        fetch: &ParkedFetch,
    ) -> FetchResponse {
        let read = self.read_session(cx, session, fetch);
        self.build_response(session, fetch, read)
    }

    /// Builds the response from a read, and records in the session what has been sent.
    fn build_response(
        &self,
        session: &Arc<FetchSession>,
        fetch: &ParkedFetch,
        read: SessionRead,
    ) -> FetchResponse {
        if let Some(throttled) = self.throttled_response(session, fetch, &read) {
            return throttled;
        }
        let mut response = FetchResponse {
            session_id: session.id,
            ..FetchResponse::default()
        };
        let mut topics: Vec<(TopicRef, FetchableTopicResponse)> = Vec::new();
        let mut leaders = BTreeSet::new();
        for mut partition in read.partitions {
            if fetch.to.version < CURRENT_LEADER_VERSION {
                partition.data.current_leader = LeaderIdAndEpoch::default();
            }
            let failed = partition.data.error_code != 0;
            let has_changes =
                partition.returns_records() || partition.has_update || partition.requires_action();
            // Keep the partition dirty, so that the next fetch returns the records that did not
            // fit.
            if partition.has_records() || failed {
                session.keep_dirty(&partition.key);
            }
            if !fetch.is_full_fetch && !has_changes {
                continue;
            }
            session.note_sent(
                &partition.key,
                partition.sent_offsets,
                partition.returns_records(),
            );
            update_fetch_metrics(&self.shared, fetch.replica.is_some(), &partition);
            if partition.data.current_leader.leader_id >= 0 {
                leaders.insert(partition.data.current_leader.leader_id);
            }
            let topic = &partition.key.topic;
            if topics.last().is_none_or(|(last, _)| last != topic) {
                topics.push((topic.clone(), topic_response(topic)));
            }
            if let Some((_, topic)) = topics.last_mut() {
                topic.partitions.push(partition.data);
            }
        }
        response.responses = topics.into_iter().map(|(_, topic)| topic).collect();
        if fetch.to.version >= 16 {
            let image = self.shared.image.load();
            for leader in leaders {
                let endpoint = client_endpoint(&image, BrokerId(leader), &fetch.listener);
                if let Some(ClientEndpoint { host, port, rack }) = endpoint {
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

    /// Closes the follower sessions of a closed connection.
    pub(crate) fn end_follower_sessions(&self, connection: ConnectionId) {
        for session in self.sessions.remove_by_connection(connection) {
            self.forget_session(&session);
        }
    }

    /// Unregisters a finished session from the partitions that it watches.
    fn forget_session(&self, session: &Arc<FetchSession>) {
        self.sessions.release_sessionless(session);
        let image = self.shared.image.load();
        for key in session.watched_partitions() {
            let id = match &key.topic {
                TopicRef::Id(id) => Some(*id),
                TopicRef::Name(name) => {
                    topic_without_acl_check(&image, name.as_str()).map(|topic| topic.id)
                }
            };
            if let Some(hosted) = id.and_then(|id| self.replicas.partitions.get(id, key.partition))
            {
                hosted.unwatch(session);
            }
        }
    }
}

fn update_fetch_metrics(shared: &Shared, by_follower: bool, partition: &PartitionRead) {
    let bytes = partition.data.records.as_ref().map_or(0, Records::len);
    let failed = partition.data.error_code != ErrorCode::None.code();
    let counters = &shared.counters;
    if by_follower {
        counters.replication_bytes_out.add(bytes);
    } else {
        counters.fetch_requests.increment();
        counters.bytes_out.add(bytes);
    }
    if failed {
        counters.failed_fetch_requests.increment();
    }
    if let Some(topic) = &partition.counters {
        topic.count_fetch(by_follower, bytes, failed);
    }
}

fn first_session_id(entropy: &dyn Entropy) -> i32 {
    let mut id = [0; 4];
    entropy.fill(&mut id);
    i32::from_be_bytes(id) & i32::MAX
}
