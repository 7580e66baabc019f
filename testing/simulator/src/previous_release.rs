//! Emulates a node of the previous release, with older API versions and fewer tagged fields.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use codec::{Frame, Text};
use controller::Controller;
use environment::{ConnectionInfo, Event, Node, Output, Reply, RequestId};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::broker_registration::BrokerRegistrationRequest;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};
use protocol::{
    ApiKey, Request, decode_request_header, decode_response, encode_request, encode_response,
};
use types::{BrokerId, Now};

/// The maximum API versions of Kafka 4.0. Lists only the APIs that have gained versions since.
const MAX_VERSIONS: [(ApiKey, i16); 5] = [
    (ApiKey::Fetch, 17),
    (ApiKey::ListOffsets, 10),
    (ApiKey::Vote, 1),
    (ApiKey::DescribeCluster, 1),
    (ApiKey::BrokerHeartbeat, 1),
];

/// A node wrapper that advertises older API versions and closes the connection on a newer request.
pub(crate) struct PreviousReleaseNode {
    node: Arc<dyn Node>,
    controller: Option<Arc<Controller>>,
    /// The pending `ApiVersions` requests and their versions.
    pending: Mutex<BTreeSet<(RequestId, i16)>>,
}

impl PreviousReleaseNode {
    pub(crate) fn new(node: Arc<dyn Node>, controller: Option<Arc<Controller>>) -> Self {
        Self {
            node,
            controller,
            pending: Mutex::default(),
        }
    }

    /// Removes what a registration says of the broker's disks, except for KIP-966.
    fn strip_registration(&self, request: &mut BrokerRegistrationRequest) {
        request.directory_epochs.clear();
        request.history_stamp = Text::default();
        let image = self.controller.as_ref().map(|it| it.image());
        if let Some(image) = image.filter(|it| !it.eligible_leader_replicas_enabled())
            && let Some(previous) = image.broker(BrokerId(request.broker_id))
        {
            request.previous_broker_epoch = previous.epoch.0;
        }
    }

    /// Lowers the advertised versions in any `ApiVersions` responses among the outputs.
    fn rewrite_responses(&self, out: &mut [Output]) {
        for output in out {
            if let Output::Reply(id, Reply::Now(frame)) = output {
                self.rewrite_if_pending(*id, frame);
            }
        }
    }

    fn rewrite_if_pending(&self, id: RequestId, frame: &mut Frame) {
        let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
        let entry = pending
            .range((id, i16::MIN)..=(id, i16::MAX))
            .next()
            .copied();
        let Some((id, version)) = entry else { return };
        pending.remove(&(id, version));
        rewrite_response::<ApiVersionsRequest>(version, frame, lower_versions);
    }
}

/// Removes the tagged fields of a heartbeat that report rewinds, runs and retention defaults.
fn strip_heartbeat(request: &mut BrokerHeartbeatRequest) {
    request.rewound_logs.clear();
    request.branches.clear();
    request.retention_defaults = Text::default();
    (request.has_stored_run, request.run_progress) = (false, -1);
}

/// Removes the tagged fields with which a replica asks for the state and the sizes of a log.
fn strip_log_check(request: &mut OffsetForLeaderEpochRequest) {
    request.requires_intact_log = false;
    for partition in request.topics.iter_mut().flat_map(|it| &mut it.partitions) {
        partition.end_offset = -1;
    }
}

/// Removes the tagged log start offsets and purges from an `OffsetForLeaderEpoch` response.
fn strip_log_starts(response: &mut OffsetForLeaderEpochResponse) {
    for partition in response.topics.iter_mut().flat_map(|it| &mut it.partitions) {
        (partition.log_start_offset, partition.starts_after_purge) = (-1, false);
    }
}

fn lower_versions(response: &mut ApiVersionsResponse) {
    for api in &mut response.api_keys {
        let limit = (MAX_VERSIONS.iter()).find(|(key, _)| key.code() == api.api_key);
        api.max_version = limit.map_or(api.max_version, |(_, highest)| *highest);
    }
}

fn rewrite_response<R: Request>(version: i16, frame: &mut Frame, change: fn(&mut R::Response)) {
    let bytes = frame.clone().into_bytes().expect("in memory");
    let (correlation_id, mut response) =
        decode_response::<R>(version, bytes).expect("a valid response");
    change(&mut response);
    *frame = encode_response(R::KEY, version, correlation_id, &response)
        .expect("a decoded response can be encoded");
}

fn rewrite_request<R: Request>(frame: Bytes, change: impl Fn(&mut R)) -> Bytes {
    let (header, mut body) = decode_request_header(frame).expect("a valid header");
    let mut request = R::decode(&mut body, header.api_version).expect("a valid request");
    change(&mut request);
    let frame = encode_request(
        header.api_version,
        header.correlation_id,
        header.client_id.as_deref(),
        &request,
    );
    frame
        .expect("a decoded request can be encoded")
        .into_bytes()
        .expect("in memory")
}

impl Node for PreviousReleaseNode {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        mut request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        if let Ok((header, _)) = decode_request_header(request.clone()) {
            let version = header.api_version;
            let is_newer =
                |(key, highest): &(ApiKey, i16)| key.code() == header.api_key && version > *highest;
            if MAX_VERSIONS.iter().any(is_newer) {
                return Reply::Close(format!("API {} has no version {version}", header.api_key));
            }
            let lacks_directories = |it: &Arc<Controller>| !it.image().level().has_directories();
            if header.api_key == ApiKey::AssignReplicasToDirs.code()
                && self.controller.as_ref().is_some_and(lacks_directories)
            {
                return Reply::Close("the metadata version has no directories".into());
            }
            if header.api_key == ApiKey::BrokerHeartbeat.code() {
                request = rewrite_request(request, strip_heartbeat);
            }
            if header.api_key == ApiKey::OffsetForLeaderEpoch.code() {
                let request = rewrite_request(request, strip_log_check);
                let mut reply = self.node.handle(now, from, id, request, out);
                if let Reply::Now(frame) = &mut reply {
                    rewrite_response::<OffsetForLeaderEpochRequest>(
                        version,
                        frame,
                        strip_log_starts,
                    );
                }
                return reply;
            }
            if header.api_key == ApiKey::BrokerRegistration.code() {
                request = rewrite_request(request, |it| self.strip_registration(it));
            }
            if header.api_key == ApiKey::ApiVersions.code() {
                let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
                pending.insert((id, version));
            }
        }
        let mut reply = self.node.handle(now, from, id, request, out);
        if let Reply::Now(frame) = &mut reply {
            self.rewrite_if_pending(id, frame);
        }
        self.rewrite_responses(out);
        reply
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        self.node.on(now, event, out);
        self.rewrite_responses(out);
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.node.tick(now, out);
        self.rewrite_responses(out);
    }
}
