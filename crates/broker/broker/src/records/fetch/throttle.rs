//! Applies consumer fetch quotas and replication throttling.

use std::sync::Arc;

use codec::Records;
use metadata::{Image, Topic};
use protocol::messages::fetch::FetchResponse;
use replicas::Replicas;
use replicas::fetcher::throttles::is_in_sync;
use replicas::waiting::{FetchSession, ParkedFetch, QuotaIdentity, SessionKey};
use types::Instant;

use super::FetchHandler;
use super::partition_read::PartitionRead;
use super::read::SessionRead;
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
    let consumer = (Arc::clone(request.principal()), request.client_id.clone());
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
        let (principal, client_id) = fetch.consumer.as_ref()?;
        let client = quotas::client_name(principal, client_id.as_ref());
        let time = self.quotas.record_fetch(client, read.bytes);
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
