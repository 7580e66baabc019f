//! Handles ShareFetch and ShareAcknowledge. Both need `Read` on the group and on the topics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use environment::Reply;
use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::share_acknowledge::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use protocol::messages::share_fetch::{ShareFetchRequest, ShareFetchResponse};
use replicas::runtime::context::Context;
use share_core::{AcknowledgeError, Acknowledgement, AcquireLimits};
use types::PartitionIndex;

use super::acquire::Fetch;
use super::group::{Group, Turn};
use super::partitions::acknowledge_error;
use super::response::PendingRequest;
use super::sessions::{FINAL_EPOCH, INITIAL_EPOCH, Rejection};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;
use crate::groups::share_group_heartbeat::check_member_id;
use crate::share::{PartitionKey, Shares};

/// The value of `ShareAcquireMode` that makes `MaxRecords` exact.
const RECORD_LIMIT_MODE: i8 = 1;
/// Maximum delay of the rejection of a session. Clients retry it at once.
const SESSION_LIMIT_DELAY_MAX: Duration = Duration::from_secs(1);

/// The acknowledgements of each partition that a request names.
type Acknowledgements = BTreeMap<PartitionKey, Result<Vec<Acknowledgement>, AcknowledgeError>>;

/// Parses the acknowledgements of either request.
macro_rules! acknowledgements {
    ($body:ident) => {{
        let mut parsed = Acknowledgements::new();
        for topic in &$body.topics {
            for partition in &topic.partitions {
                let batches = partition.acknowledgement_batches.iter();
                let batches =
                    batches.map(|it| (it.first_offset, it.last_offset, &*it.acknowledge_types));
                let key = (topic.topic_id, PartitionIndex(partition.partition_index));
                add_partition(
                    &mut parsed,
                    key,
                    Acknowledgement::parse(batches, $body.is_renew_ack),
                );
            }
        }
        parsed
    }};
}

fn add_partition(
    all: &mut Acknowledgements,
    key: PartitionKey,
    added: Result<Vec<Acknowledgement>, AcknowledgeError>,
) {
    let is_empty = |it: &Result<Vec<_>, _>| it.as_ref().is_ok_and(Vec::is_empty);
    let entry = all.entry(key).or_insert(Ok(Vec::new()));
    if is_empty(entry) {
        *entry = added;
    } else if !is_empty(&added) {
        *entry = Err(AcknowledgeError::Malformed("the partition is listed twice"));
    }
}

/// Returns the group and the member of a request.
fn authorize<'a>(
    request: &Request<'_>,
    image: &Image,
    group: Option<&'a Text>,
    member: Option<&Text>,
) -> Result<(&'a str, Arc<str>), Rejection> {
    let invalid = |message: &str| (ErrorCode::InvalidRequest, message.to_owned());
    image
        .check_share_groups()
        .map_err(|it| (ErrorCode::UnsupportedVersion, it.to_owned()))?;
    let group = group.ok_or_else(|| invalid("The group ID is missing"))?;
    let allowed = request
        .access(image)
        .check(Operation::Read, Resource::group(group));
    allowed.map_err(|it| {
        (
            it,
            "The client needs the Read permission on the group".to_owned(),
        )
    })?;
    let member = member.map_or("", Text::as_str);
    check_member_id(member).map_err(|it| invalid(&it))?;
    Ok((group, member.into()))
}

impl Group {
    fn acknowledge_all(
        &mut self,
        request: &Request<'_>,
        pending: &mut PendingRequest,
        all: Acknowledgements,
        turn: &Turn<'_, '_>,
    ) {
        let topics = request.topics(&turn.image);
        for (key, parsed) in all {
            pending.result(key);
            let topic = topics.by_id(key.0, Operation::Read);
            let exists = topic.and_then(|it| {
                it.partition(key.1)
                    .ok_or(ErrorCode::UnknownTopicOrPartition)
            });
            let result = match (exists, parsed) {
                (Err(error), _) => Err((error, String::new())),
                (_, Err(error)) => Err(acknowledge_error(error)),
                (_, Ok(parsed)) if parsed.is_empty() => Ok(None),
                (_, Ok(parsed)) => self.acknowledge(key, &pending.member, &parsed, turn),
            };
            match result {
                Ok(write) => pending.awaited_writes.extend(write.map(|it| (key, it))),
                Err(rejection) => pending.reject_acknowledgements(key, rejection),
            }
        }
    }

    fn start_fetch(
        &mut self,
        request: &Request<'_>,
        body: &ShareFetchRequest,
        member: Arc<str>,
        turn: &Turn<'_, '_>,
    ) -> Result<(), Rejection> {
        let epoch = body.share_session_epoch;
        let acknowledgements = acknowledgements!(body);
        let has_acknowledgements = acknowledgements
            .values()
            .any(|it| !it.as_ref().is_ok_and(Vec::is_empty));
        if epoch == INITIAL_EPOCH && has_acknowledgements {
            let message = "The request that opens a share session cannot acknowledge records";
            return Err((ErrorCode::InvalidRequest, message.to_owned()));
        }
        self.enter_session(&member, epoch, request.from.id, turn)?;
        let forgotten = body.forgotten_topics_data.iter().flat_map(|topic| {
            topic
                .partitions
                .iter()
                .map(|it| (topic.topic_id, PartitionIndex(*it)))
        });
        let forgotten: Vec<PartitionKey> = forgotten.collect();
        let known = self.sessions.get(&member).map(|it| &it.partitions);
        let added = acknowledgements
            .keys()
            .filter(|key| known.is_none_or(|it| !it.contains(key)));
        let added: Vec<PartitionKey> = added.copied().collect();
        let mut partitions =
            self.update_session(&member, added.iter().copied(), &forgotten, turn)?;
        let mut pending = PendingRequest::new(request, Arc::clone(&member));
        if has_acknowledgements {
            self.acknowledge_all(request, &mut pending, acknowledgements, turn);
        }
        if epoch == FINAL_EPOCH {
            self.end_session(&member, turn);
        } else if !body.is_renew_ack {
            let topics = request.topics(&turn.image);
            partitions.retain(|key| {
                let allowed = topics.by_id(key.0, Operation::Read);
                allowed
                    .inspect_err(|error| pending.fail_fetch(*key, *error))
                    .is_ok()
            });
            self.refresh(&added);
            pending.fetch = Some(to_fetch(request, body, partitions, turn));
        }
        self.requests.push_back(pending);
        Ok(())
    }
}

fn to_fetch(
    request: &Request<'_>,
    body: &ShareFetchRequest,
    partitions: Vec<PartitionKey>,
    turn: &Turn<'_, '_>,
) -> Fetch {
    let unsigned = |value: i32| u64::try_from(value).unwrap_or(0);
    let shares = turn.shares;
    let quota_bytes = shares
        .quotas
        .fetch_bytes_max(request.client())
        .unwrap_or(u64::MAX);
    let broker_bytes = u64::from(shares.shared.config.network.fetch_bytes_max);
    let max_bytes = unsigned(body.max_bytes).min(quota_bytes).min(broker_bytes);
    let rotation = usize::try_from(body.share_session_epoch).unwrap_or(0);
    Fetch {
        first_partition: rotation.checked_rem(partitions.len()).unwrap_or(0),
        partitions,
        received_at: turn.cx.now.instant,
        deadline: turn.cx.now.instant + Duration::from_millis(unsigned(body.max_wait_ms)),
        min_bytes: unsigned(body.min_bytes).min(max_bytes),
        max_bytes,
        limits: AcquireLimits {
            // As in Kafka, only a positive byte limit may be exceeded by the first batch.
            records_max: match body.max_bytes {
                1.. => body.max_records.into(),
                _ => 0,
            },
            is_exact: body.share_acquire_mode == RECORD_LIMIT_MODE,
        },
        is_due: true,
    }
}

pub(crate) fn share_fetch(
    shares: &Arc<Shares>,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: ShareFetchRequest,
) -> Reply {
    let image = shares.shared.image.load_full();
    let started = authorize(
        request,
        &image,
        body.group_id.as_ref(),
        body.member_id.as_ref(),
    )
    .and_then(|(id, member)| {
        if body.is_renew_ack
            && [
                body.max_wait_ms,
                body.min_bytes,
                body.max_bytes,
                body.max_records,
            ] != [0; 4]
        {
            let message = "With IsRenewAck, MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0";
            return Err((ErrorCode::InvalidRequest, message.to_owned()));
        }
        shares.with_group(cx, id, |group, turn| {
            group.start_fetch(request, &body, member, turn)
        })
    });
    let Err((error, message)) = started else {
        return Reply::Later;
    };
    let response = ShareFetchResponse {
        error_code: error.code(),
        error_message: Some(message.into()),
        ..ShareFetchResponse::default()
    };
    if error != ErrorCode::ShareSessionLimitReached {
        return request.reply(&response);
    }
    let delay = Duration::from_millis(u64::try_from(body.max_wait_ms).unwrap_or(0));
    let (to, at) = (
        request.to,
        cx.now.instant + delay.min(SESSION_LIMIT_DELAY_MAX),
    );
    shares.run_at(cx, at, move |_, cx| to.send(&response, cx.out));
    Reply::Later
}

pub(crate) fn share_acknowledge(
    shares: &Arc<Shares>,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: ShareAcknowledgeRequest,
) -> Reply {
    let (image, epoch) = (shares.shared.image.load_full(), body.share_session_epoch);
    let started = authorize(
        request,
        &image,
        body.group_id.as_ref(),
        body.member_id.as_ref(),
    )
    .and_then(|(id, member)| {
        if epoch == INITIAL_EPOCH {
            let message = "Only ShareFetch can open a share session";
            return Err((ErrorCode::InvalidShareSessionEpoch, message.to_owned()));
        }
        shares.with_group(cx, id, |group, turn| {
            group.enter_session(&member, epoch, request.from.id, turn)?;
            let mut pending = PendingRequest::new(request, Arc::clone(&member));
            group.acknowledge_all(request, &mut pending, acknowledgements!(body), turn);
            if epoch == FINAL_EPOCH {
                group.end_session(&member, turn);
            }
            group.requests.push_back(pending);
            Ok(())
        })
    });
    match started {
        Ok(()) => Reply::Later,
        Err((error, message)) => request.reply(&ShareAcknowledgeResponse {
            error_code: error.code(),
            error_message: Some(message.into()),
            ..ShareAcknowledgeResponse::default()
        }),
    }
}
