//! A ShareFetch or ShareAcknowledge request that has not been completed, and its response.

use std::collections::BTreeMap;
use std::sync::Arc;

use codec::{Records, Text};
use protocol::messages::share_acknowledge as acknowledge;
use protocol::messages::share_fetch::{self as fetch, PartitionData};
use protocol::{ApiKey, ErrorCode};
use replicas::runtime::return_address::ReturnAddress;
use share_core::AcquiredRecords;
use types::{BrokerId, Instant, Principal};

use super::acquire::Fetch;
use super::group::Turn;
use super::sessions::Rejection;
use crate::api::endpoints::client_endpoint;
use crate::api::quotas::{client_name, milliseconds};
use crate::api::request::Request;
use crate::share::{PartitionKey, by_topic};

/// Maximum number of partitions whose errors have a message, which is far larger than their entry
/// in the request.
const ERROR_MESSAGES_MAX: usize = 100;

pub(super) struct PendingRequest {
    to: ReturnAddress,
    principal: Arc<Principal>,
    client_id: Option<Text>,
    listener: Arc<str>,
    pub(super) member: Arc<str>,
    results: BTreeMap<PartitionKey, PartitionData>,
    /// The write of each partition that confirms the request's acknowledgements.
    pub(super) awaited_writes: BTreeMap<PartitionKey, u64>,
    /// `None` if the request acquires no records.
    pub(super) fetch: Option<Fetch>,
}

impl PendingRequest {
    pub(super) fn new(request: &Request<'_>, member: Arc<str>) -> Self {
        Self {
            to: request.to,
            principal: Arc::clone(request.principal()),
            client_id: request.client_id.as_ref().map(Text::detached),
            listener: Arc::clone(&request.from.listener),
            member,
            results: BTreeMap::new(),
            awaited_writes: BTreeMap::new(),
            fetch: None,
        }
    }

    /// Returns when the request must be looked at again. Writes have their own timeout.
    pub(super) fn deadline(&self) -> Instant {
        match self
            .fetch
            .as_ref()
            .filter(|_| self.awaited_writes.is_empty())
        {
            Some(fetch) if fetch.is_due => Instant(0),
            Some(fetch) => fetch.deadline,
            None => Instant::NEVER,
        }
    }

    /// Includes a partition in the response.
    pub(super) fn result(&mut self, key: PartitionKey) -> &mut PartitionData {
        self.results.entry(key).or_insert_with(|| PartitionData {
            partition_index: key.1.0,
            error_message: None,
            acknowledge_error_message: None,
            ..PartitionData::default()
        })
    }

    pub(super) fn add_records(
        &mut self,
        key: PartitionKey,
        records: Records,
        acquired: &[AcquiredRecords],
    ) {
        let acquired = acquired.iter().map(|it| fetch::AcquiredRecords {
            first_offset: it.first.0,
            last_offset: it.last.0,
            delivery_count: it.delivery_count,
        });
        let result = self.result(key);
        (result.records, result.acquired_records) = (records, acquired.collect());
    }

    pub(super) fn fail_fetch(&mut self, key: PartitionKey, error: ErrorCode) {
        self.result(key).error_code = error.code();
    }

    pub(super) fn reject_acknowledgements(
        &mut self,
        key: PartitionKey,
        (error, message): Rejection,
    ) {
        let has_message = !message.is_empty() && self.results.len() < ERROR_MESSAGES_MAX;
        let result = self.result(key);
        result.acknowledge_error_code = error.code();
        result.acknowledge_error_message = has_message.then(|| message.into());
    }

    /// Fails the acknowledgements of a partition if they are waiting for a write.
    pub(super) fn fail_acknowledgements(&mut self, key: PartitionKey, error: ErrorCode) {
        if self.awaited_writes.remove(&key).is_some() {
            let message = "The acknowledgements may not have been stored, so the records may be \
                           delivered again";
            self.reject_acknowledgements(key, (error, message.to_owned()));
        }
    }

    /// Adds the current leaders of the partitions that this broker does not lead, and returns their
    /// addresses.
    fn add_leader_hints(&mut self, turn: &Turn<'_, '_>) -> Vec<fetch::NodeEndpoint> {
        let not_leader = ErrorCode::NotLeaderOrFollower.code();
        let mut endpoints = BTreeMap::new();
        for ((topic, partition), result) in &mut self.results {
            if [result.error_code, result.acknowledge_error_code].contains(&not_leader)
                && let Some(current) = turn.image.partition(*topic, *partition)
            {
                result.current_leader = fetch::LeaderIdAndEpoch {
                    leader_id: current.leader.0,
                    leader_epoch: current.leader_epoch.0,
                };
                let endpoint = client_endpoint(&turn.image, current.leader, &self.listener);
                endpoints.extend(endpoint.map(|it| (current.leader, it)));
            }
        }
        let endpoints = endpoints
            .into_iter()
            .map(|(BrokerId(node_id), it)| fetch::NodeEndpoint {
                node_id,
                host: it.host,
                port: it.port,
                rack: it.rack,
            });
        endpoints.collect()
    }

    pub(super) fn respond(mut self, turn: &mut Turn<'_, '_>) {
        let response = fetch::ShareFetchResponse {
            error_message: None,
            acquisition_lock_timeout_ms: milliseconds(turn.config.lock_duration),
            node_endpoints: self.add_leader_hints(turn),
            ..fetch::ShareFetchResponse::default()
        };
        let bytes: u64 = self.results.values().map(|it| it.records.len()).sum();
        let topics = by_topic(self.results).into_iter();
        let topics = topics.map(
            |(topic_id, partitions)| fetch::ShareFetchableTopicResponse {
                topic_id,
                partitions,
            },
        );
        let mut response = fetch::ShareFetchResponse {
            responses: topics.collect(),
            ..response
        };
        if self.to.api == ApiKey::ShareAcknowledge {
            return self
                .to
                .send(&to_acknowledge_response(response), turn.cx.out);
        }
        // Unlike a Fetch response, this one keeps its records, because they are acquired.
        let client = client_name(&self.principal, self.client_id.as_ref());
        let throttle_time =
            turn.shares
                .quotas
                .record_share_fetch(client, bytes, turn.cx.now.instant);
        response.throttle_time_ms = milliseconds(throttle_time);
        self.to.send(&response, turn.cx.out);
    }
}

fn to_acknowledge_response(
    response: fetch::ShareFetchResponse,
) -> acknowledge::ShareAcknowledgeResponse {
    let partition = |it: PartitionData| acknowledge::PartitionData {
        partition_index: it.partition_index,
        error_code: it.acknowledge_error_code,
        error_message: it.acknowledge_error_message,
        current_leader: acknowledge::LeaderIdAndEpoch {
            leader_id: it.current_leader.leader_id,
            leader_epoch: it.current_leader.leader_epoch,
        },
    };
    let topics =
        response
            .responses
            .into_iter()
            .map(|it| acknowledge::ShareAcknowledgeTopicResponse {
                topic_id: it.topic_id,
                partitions: it.partitions.into_iter().map(partition).collect(),
            });
    let endpoints = response
        .node_endpoints
        .into_iter()
        .map(|it| acknowledge::NodeEndpoint {
            node_id: it.node_id,
            host: it.host,
            port: it.port,
            rack: it.rack,
        });
    acknowledge::ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: response.acquisition_lock_timeout_ms,
        responses: topics.collect(),
        node_endpoints: endpoints.collect(),
        ..acknowledge::ShareAcknowledgeResponse::default()
    }
}
