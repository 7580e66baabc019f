//! Handles the requests with which brokers read and change the state of share partitions. All of
//! them need `ClusterAction`.

use codec::Text;
use coordinator_core::{Step, WriteFailure};
use environment::Reply;
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as summary,
    write_share_group_state as write,
};
use protocol::{ErrorCode, Message};
use replicas::runtime::context::Context;
use share_core::{ShareKey, ShareStates, Snapshot, StateError, StateResult, StateUpdate};
use types::{LeaderEpoch, Offset, PartitionIndex, TopicId};

use super::{ShareCoordinator, from_wire_batches, to_wire_batches};
use crate::api::access::{Operation, Resource};
use crate::api::parts::ResponseParts;
use crate::api::request::Request;
use crate::coordinator::Unavailable;
use crate::share::{PartitionKey, by_topic};

/// The result for one partition.
struct Outcome {
    partition: i32,
    error_code: i16,
    error_message: Option<Text>,
    state: Option<Snapshot>,
}

impl Outcome {
    fn set(&mut self, result: Result<StateResult, Unavailable>) {
        let (error, message) = match result {
            Ok(Ok(state)) => return self.state = state,
            Ok(Err(error)) => state_error(error),
            Err(unavailable) => (unavailable.error_code(), None),
        };
        (self.error_code, self.error_message) = (error.code(), message.map(Text::from));
    }
}

fn state_error(error: StateError) -> (ErrorCode, Option<&'static str>) {
    match error {
        StateError::NegativeValue => (
            ErrorCode::InvalidRequest,
            Some("The partition and the epochs must not be negative"),
        ),
        StateError::NotInitialized => (
            ErrorCode::InvalidRequest,
            Some("The share partition has not been initialized"),
        ),
        StateError::UnknownPartition => (ErrorCode::UnknownTopicOrPartition, None),
        StateError::FencedLeaderEpoch => (ErrorCode::FencedLeaderEpoch, None),
        StateError::FencedStateEpoch => (ErrorCode::FencedStateEpoch, None),
        StateError::Write(WriteFailure::NotAvailable | WriteFailure::TimedOut) => {
            (ErrorCode::CoordinatorNotAvailable, None)
        }
        StateError::Write(WriteFailure::NotCoordinator) => (ErrorCode::NotCoordinator, None),
        StateError::Write(_) => (
            ErrorCode::UnknownServerError,
            Some("The state could not be written"),
        ),
    }
}

/// Runs `act` for each partition on its coordinator, and responds when all results are committed.
/// As in Kafka, a request without a group ID or partitions gets an empty response.
fn run_all<I, M: Message + 'static>(
    (coordinator, request): (&ShareCoordinator, &Request<'_>),
    cx: &mut Context<'_>,
    (group, mut inputs): (&str, Vec<(PartitionKey, I)>),
    act: impl Fn(&ShareStates, ShareKey, I, &mut Step<'_, ShareStates>) -> StateResult,
    build: fn(Vec<(TopicId, Vec<Outcome>)>) -> M,
) -> Reply {
    let denial = request
        .check(Operation::ClusterAction, Resource::CLUSTER)
        .err();
    if denial.is_none() && group.is_empty() {
        inputs.clear();
    }
    let outcomes = inputs.iter().map(|(key, _)| {
        let outcome = Outcome {
            partition: key.1.0,
            error_code: denial.map_or(0, ErrorCode::code),
            error_message: None,
            state: None,
        };
        (*key, outcome)
    });
    if denial.is_some() || inputs.is_empty() {
        return request.reply(&build(by_topic(outcomes)));
    }
    let parts = ResponseParts::new(outcomes.collect());
    let mut reply = Reply::Later;
    for (index, ((topic, partition), input)) in inputs.into_iter().enumerate() {
        let key = ShareKey {
            group: group.into(),
            topic,
            partition,
        };
        let parts = parts.clone();
        reply = coordinator.submit_part(
            cx,
            request.to,
            &key.coordinator_key(),
            |states, ticket, step| {
                let result = act(states, key, input, step);
                step.respond(ticket, result);
            },
            move |result| {
                parts
                    .complete(index, |(_, it)| it.set(result))
                    .map(by_topic)
                    .map(build)
            },
        );
    }
    reply
}

/// Lists the group and the partitions of a request.
macro_rules! inputs {
    ($body:ident) => {{
        let partitions = $body.topics.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|it| ((topic.topic_id, PartitionIndex(it.partition)), it))
        });
        (&*$body.group_id, partitions.collect())
    }};
}

/// Builds a response. `$field: $value` sets further fields of a partition from its `Outcome`.
macro_rules! response {
    (
        $module:ident::{$response:ident, $topic:ident}
        $(, |$outcome:ident| $($field:ident: $value:expr),+)?
    ) => {
        |topics| {
            let partition = |it: Outcome| {
                $(let $outcome = &it;)?
                $module::PartitionResult {
                    partition: it.partition,
                    error_code: it.error_code,
                    $($($field: $value,)+)?
                    error_message: it.error_message,
                }
            };
            let results = topics.into_iter().map(|(topic_id, partitions)| $module::$topic {
                topic_id,
                partitions: partitions.into_iter().map(partition).collect(),
            });
            $module::$response { results: results.collect() }
        }
    };
}

pub(crate) fn initialize_state(
    coordinator: &ShareCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: initialize::InitializeShareGroupStateRequest,
) -> Reply {
    run_all(
        (coordinator, request),
        cx,
        inputs!(body),
        |states, key, it, step| {
            let image = request.metadata.load();
            let partition = image.partition(key.topic, key.partition);
            let leader_epoch = partition.map_or(LeaderEpoch::NONE, |it| it.leader_epoch);
            states.initialize(
                key,
                it.state_epoch,
                Offset(it.start_offset),
                leader_epoch,
                step,
            )
        },
        response!(initialize::{InitializeShareGroupStateResponse, InitializeStateResult}),
    )
}

pub(crate) fn read_state(
    coordinator: &ShareCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: read::ReadShareGroupStateRequest,
) -> Reply {
    run_all(
        (coordinator, request),
        cx,
        inputs!(body),
        |states, key, it, step| {
            let epochs = it.log_epochs.iter();
            let epochs = epochs.map(|it| (LeaderEpoch(it.epoch), Offset(it.start_offset)));
            states.read(
                key,
                LeaderEpoch(it.leader_epoch),
                &Vec::from_iter(epochs),
                step,
            )
        },
        response!(
            read::{ReadShareGroupStateResponse, ReadStateResult},
            |outcome| state_epoch: outcome.state.as_ref().map_or(0, |it| it.state_epoch),
            start_offset: outcome.state.as_ref().map_or(0, |it| it.start_offset.0),
            state_batches: outcome.state.as_ref()
                .map_or_else(Vec::new, |it| to_wire_batches!(read, it.batches))
        ),
    )
}

pub(crate) fn write_state(
    coordinator: &ShareCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: write::WriteShareGroupStateRequest,
) -> Reply {
    run_all(
        (coordinator, request),
        cx,
        inputs!(body),
        |states, key, it, step| {
            let update = StateUpdate {
                start_offset: Offset(it.start_offset),
                complete_count: it.delivery_complete_count,
                batches: from_wire_batches!(it.state_batches),
            };
            states.write(
                key,
                (it.state_epoch, LeaderEpoch(it.leader_epoch)),
                update,
                step,
            )
        },
        response!(write::{WriteShareGroupStateResponse, WriteStateResult}),
    )
}

pub(crate) fn delete_state(
    coordinator: &ShareCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: delete::DeleteShareGroupStateRequest,
) -> Reply {
    run_all(
        (coordinator, request),
        cx,
        inputs!(body),
        |states, key, _, step| states.delete(key, step),
        response!(delete::{DeleteShareGroupStateResponse, DeleteStateResult}),
    )
}

pub(crate) fn read_summary(
    coordinator: &ShareCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: summary::ReadShareGroupStateSummaryRequest,
) -> Reply {
    run_all(
        (coordinator, request),
        cx,
        inputs!(body),
        |states, key, _, _| states.summary(&key),
        response!(
            summary::{ReadShareGroupStateSummaryResponse, ReadStateSummaryResult},
            |outcome| state_epoch: outcome.state.as_ref().map_or(0, |it| it.state_epoch),
            leader_epoch: outcome.state.as_ref().map_or(0, |it| it.leader_epoch.0),
            start_offset: match &outcome.state {
                Some(state) => state.start_offset.0,
                None if outcome.error_code == 0 => -1,
                None => 0,
            },
            delivery_complete_count: outcome.state.as_ref().map_or(-1, |it| it.complete_count)
        ),
    )
}
