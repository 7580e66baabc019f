//! The wire format of the requests that share groups send to other brokers.

use std::collections::BTreeMap;

use bytes::Bytes;
use codec::{Piece, Records, Text};
use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize, list_offsets,
    produce, read_share_group_state as read, read_share_group_state_summary as summary,
    write_share_group_state as write,
};
use protocol::offset_timestamps::LATEST;
use share_core::{StateBatch, StateUpdate};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId};

use super::client::{PartitionRequest, Results};
use super::state::{from_wire_batches, to_wire_batches};
use super::{PartitionKey, by_topic};

pub(super) use delete::DeleteShareGroupStateRequest as DeleteState;
pub(super) use initialize::InitializeShareGroupStateRequest as InitializeState;
pub(super) use list_offsets::ListOffsetsRequest as ListEndOffsets;
pub(super) use produce::ProduceRequest as ProduceBatches;
pub(super) use read::ReadShareGroupStateRequest as ReadState;
pub(super) use summary::ReadShareGroupStateSummaryRequest as ReadSummary;
pub(super) use write::WriteShareGroupStateRequest as WriteState;

const TIMEOUT_MS: i32 = 5000;

type Inputs<T> = BTreeMap<PartitionKey, T>;

/// Builds the topic list of a request from one entry per partition.
fn topics<I, P, T>(
    inputs: &Inputs<I>,
    partition: impl Fn(i32, &I) -> P,
    topic: impl Fn(TopicId, Vec<P>) -> T,
) -> Vec<T> {
    let partitions = inputs
        .iter()
        .map(|(key, it)| (*key, partition(key.1.0, it)));
    by_topic(partitions)
        .into_iter()
        .map(|(id, it)| topic(id, it))
        .collect()
}

fn outcome<T>(
    topic: TopicId,
    partition: i32,
    code: i16,
    value: T,
) -> (PartitionKey, Result<T, ErrorCode>) {
    let result = match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => Ok(value),
        error => Err(error.unwrap_or(ErrorCode::UnknownServerError)),
    };
    ((topic, PartitionIndex(partition)), result)
}

/// Converts a share coordinator's response. `$value` is the output of partition `$it`.
macro_rules! state_results {
    ($response:expr, |$it:ident| $value:expr) => {
        ($response.results.iter())
            .flat_map(|topic| {
                let partitions = topic.partitions.iter();
                partitions.map(|$it| outcome(topic.topic_id, $it.partition, $it.error_code, $value))
            })
            .collect()
    };
}

impl PartitionRequest for InitializeState {
    /// The state epoch and the start offset.
    type Input = (i32, Offset);
    type Output = ();

    fn build(_: &Image, group: &str, inputs: &Inputs<Self::Input>) -> Self {
        let partition =
            |partition, &(state_epoch, start): &Self::Input| initialize::PartitionData {
                partition,
                state_epoch,
                start_offset: start.0,
            };
        let topic = |topic_id, partitions| initialize::InitializeStateData {
            topic_id,
            partitions,
        };
        Self {
            group_id: group.into(),
            topics: topics(inputs, partition, topic),
        }
    }

    fn parse(_: &Image, response: Self::Response) -> Results<()> {
        state_results!(response, |it| ())
    }
}

pub(super) struct LoadedState {
    pub(super) state_epoch: i32,
    pub(super) start_offset: Offset,
    pub(super) batches: Vec<StateBatch>,
}

/// The leader that reads the state of a share partition.
#[derive(Clone)]
pub(super) struct StateReader {
    pub(super) leader_epoch: LeaderEpoch,
    /// See [`share_core::ShareStates::read`].
    pub(super) log_epochs: Vec<(LeaderEpoch, Offset)>,
}

impl PartitionRequest for ReadState {
    type Input = StateReader;
    type Output = LoadedState;

    fn build(_: &Image, group: &str, inputs: &Inputs<StateReader>) -> Self {
        let log_epoch = |(epoch, start): &(LeaderEpoch, Offset)| read::LogEpoch {
            epoch: epoch.0,
            start_offset: start.0,
        };
        let partition = |partition, reader: &StateReader| read::PartitionData {
            partition,
            leader_epoch: reader.leader_epoch.0,
            log_epochs: reader.log_epochs.iter().map(log_epoch).collect(),
        };
        let topic = |topic_id, partitions| read::ReadStateData {
            topic_id,
            partitions,
        };
        Self {
            group_id: group.into(),
            topics: topics(inputs, partition, topic),
        }
    }

    fn parse(_: &Image, response: Self::Response) -> Results<LoadedState> {
        state_results!(response, |it| LoadedState {
            state_epoch: it.state_epoch,
            start_offset: Offset(it.start_offset),
            batches: from_wire_batches!(it.state_batches),
        })
    }
}

impl PartitionRequest for WriteState {
    /// The state epoch, the leader epoch and the change.
    type Input = (i32, LeaderEpoch, StateUpdate);
    type Output = ();

    fn build(_: &Image, group: &str, inputs: &Inputs<Self::Input>) -> Self {
        let partition =
            |partition, (state_epoch, epoch, update): &Self::Input| write::PartitionData {
                partition,
                state_epoch: *state_epoch,
                leader_epoch: epoch.0,
                start_offset: update.start_offset.0,
                delivery_complete_count: update.complete_count,
                state_batches: to_wire_batches!(write, update.batches),
            };
        let topic = |topic_id, partitions| write::WriteStateData {
            topic_id,
            partitions,
        };
        Self {
            group_id: group.into(),
            topics: topics(inputs, partition, topic),
        }
    }

    fn parse(_: &Image, response: Self::Response) -> Results<()> {
        state_results!(response, |it| ())
    }
}

impl PartitionRequest for DeleteState {
    type Input = ();
    type Output = ();

    /// The request has no epoch, so it would also delete state that a later group coordinator has
    /// created. The client retries instead.
    const IS_RETRIED: bool = false;

    fn build(_: &Image, group: &str, inputs: &Inputs<()>) -> Self {
        let partition = |partition, (): &()| delete::PartitionData { partition };
        let topic = |topic_id, partitions| delete::DeleteStateData {
            topic_id,
            partitions,
        };
        Self {
            group_id: group.into(),
            topics: topics(inputs, partition, topic),
        }
    }

    fn parse(_: &Image, response: Self::Response) -> Results<()> {
        state_results!(response, |it| ())
    }
}

impl PartitionRequest for ReadSummary {
    type Input = ();
    type Output = summary::PartitionResult;

    fn build(_: &Image, group: &str, inputs: &Inputs<()>) -> Self {
        let partition = |partition, (): &()| summary::PartitionData {
            partition,
            leader_epoch: 0,
        };
        let topic = |topic_id, partitions| summary::ReadStateSummaryData {
            topic_id,
            partitions,
        };
        Self {
            group_id: group.into(),
            topics: topics(inputs, partition, topic),
        }
    }

    fn parse(_: &Image, response: Self::Response) -> Results<Self::Output> {
        state_results!(response, |it| it.clone())
    }
}

fn topic_name(image: &Image, id: TopicId) -> Text {
    let topic = image.topics().by_id(id);
    topic.map_or(Text::EMPTY, |it| it.name.as_str().into())
}

impl PartitionRequest for ListEndOffsets {
    type Input = ();
    type Output = Offset;

    const IS_FOR_COORDINATOR: bool = false;

    fn build(image: &Image, _: &str, inputs: &Inputs<()>) -> Self {
        let partition = |partition_index, (): &()| list_offsets::ListOffsetsPartition {
            partition_index,
            timestamp: LATEST,
            ..Default::default()
        };
        let topic = |id, partitions| list_offsets::ListOffsetsTopic {
            name: topic_name(image, id),
            partitions,
        };
        Self {
            replica_id: BrokerId::NONE.0,
            topics: topics(inputs, partition, topic),
            timeout_ms: TIMEOUT_MS,
            ..Self::default()
        }
    }

    fn parse(image: &Image, response: Self::Response) -> Results<Offset> {
        let results = response.topics.iter().flat_map(|topic| {
            let id = image.topics().id_of(&topic.name).unwrap_or_default();
            let partitions = topic.partitions.iter();
            partitions
                .map(move |it| outcome(id, it.partition_index, it.error_code, Offset(it.offset)))
        });
        results.collect()
    }
}

impl PartitionRequest for ProduceBatches {
    type Input = Bytes;
    type Output = ();

    const IS_FOR_COORDINATOR: bool = false;

    fn build(image: &Image, _: &str, inputs: &Inputs<Bytes>) -> Self {
        let partition = |index, batch: &Bytes| produce::PartitionProduceData {
            index,
            records: Some(Records {
                pieces: vec![Piece::Bytes(batch.clone())],
            }),
        };
        let topic = |topic_id, partition_data| produce::TopicProduceData {
            name: topic_name(image, topic_id),
            topic_id,
            partition_data,
        };
        Self {
            transactional_id: None,
            acks: -1,
            timeout_ms: TIMEOUT_MS,
            topic_data: topics(inputs, partition, topic),
        }
    }

    fn parse(image: &Image, response: Self::Response) -> Results<()> {
        let results = response.responses.iter().flat_map(|topic| {
            let id = image.topics().id_of(&topic.name).unwrap_or(topic.topic_id);
            let partitions = topic.partition_responses.iter();
            partitions.map(move |it| outcome(id, it.index, it.error_code, ()))
        });
        results.collect()
    }
}
