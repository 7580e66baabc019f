//! Applies consumer fetch quotas and replication throttling.

use std::collections::BTreeSet;
use std::sync::Arc;

use codec::Records;
use metadata::{Image, Topic};
use protocol::messages::fetch::FetchResponse;
use replicas::Replicas;
use replicas::fetcher::throttles::is_in_sync;
use replicas::waiting::{FetchSession, ParkedFetch, QuotaIdentity, SessionKey};
use types::{Instant, TopicName};

use super::FetchHandler;
use super::partition_read::PartitionRead;
use super::read::{SessionRead, find_topic};
use crate::api::quotas::{self, ClientQuotas};
use crate::api::request::Request;

/// Returns the client whose quota a fetch is charged to, and the response size limit. The client is
/// `None` for followers and when no quotas are configured.
pub(super) fn quota_client_and_limit(
    quotas: &ClientQuotas,
    request: &Request<'_>,
    bytes_max: u64,
) -> (Option<QuotaIdentity>, u64) {
    if !request.counts_toward_time_quota.get() || !quotas.has_fetch_quota() {
        return (None, bytes_max);
    }
    let quota = quotas.fetch_bytes_max(request.client());
    let (principal, host) = (
        Arc::clone(request.principal()),
        Arc::clone(&request.from.host),
    );
    let consumer = (principal, request.client_id.clone(), host);
    (Some(consumer), quota.unwrap_or(u64::MAX).min(bytes_max))
}

impl FetchHandler {
    /// Returns an empty response with the throttle time if the consumer exceeds its quota. As in
    /// Kafka, a throttled full fetch does not create a session.
    pub(super) fn throttled_response(
        &self,
        session: &Arc<FetchSession>,
        fetch: &ParkedFetch,
        read: &SessionRead,
    ) -> Option<FetchResponse> {
        let (principal, client_id, host) = fetch.quota_identity.as_ref()?;
        let client = quotas::client_name(principal, client_id.as_ref());
        let list_topics = || self.list_topics_with_records(fetch, read);
        let time = self
            .quotas
            .record_fetch(client, host, read.bytes, list_topics);
        if time.is_zero() {
            return None;
        }
        for partition_read in &read.partitions {
            session.keep_dirty(&partition_read.key);
        }
        if fetch.is_full_fetch {
            self.sessions.close_session(session);
            self.forget_session(session);
        }
        Some(FetchResponse {
            throttle_time_ms: quotas::milliseconds(time),
            session_id: if fetch.is_full_fetch { 0 } else { session.id },
            ..FetchResponse::default()
        })
    }

    fn list_topics_with_records(
        &self,
        fetch: &ParkedFetch,
        read: &SessionRead,
    ) -> BTreeSet<TopicName> {
        let image = self.shared.image.load();
        let partitions = read.partitions.iter().filter(|it| it.has_records());
        let references: BTreeSet<_> = partitions.map(|it| &it.key.topic).collect();
        let topics = references
            .into_iter()
            .filter_map(|topic| find_topic(&self.shared, &image, fetch, topic).ok());
        topics.map(|topic| topic.name.clone()).collect()
    }
}

/// Returns whether the replication quota currently blocks this partition for an out-of-sync
/// follower.
pub(super) fn is_replication_throttled(
    replicas: &Replicas,
    image: &Image,
    topic: &Topic,
    key: &SessionKey,
    fetch: &ParkedFetch,
    now: Instant,
) -> bool {
    let Some((follower, _)) = fetch.replica else {
        return false;
    };
    let throttle = &replicas.throttles.leader_side;
    throttle.is_throttled(topic.id, key.partition, now)
        && !is_in_sync(image, topic.id, key.partition, follower)
}

/// Records the bytes sent to a follower against the replication quota.
pub(super) fn record_replicated_bytes(
    replicas: &Replicas,
    topic: &Topic,
    partition_read: &PartitionRead,
    fetch: &ParkedFetch,
    now: Instant,
) {
    if fetch.replica.is_some() {
        let bytes = partition_read.data.records.as_ref().map_or(0, Records::len);
        let throttle = &replicas.throttles.leader_side;
        throttle.record(topic.id, partition_read.key.partition, bytes, now);
    }
}
