//! Commits and fetches the offset of the mirrored group in partition 0 of a topic.

use codec::Text;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};

use crate::Failure;
use crate::clients::wire::Connection;

pub(super) const GROUP: &str = "billing";

pub(super) fn commit(bootstrap: &str, topic: &str, offset: i64) -> Result<(), Failure> {
    let request = OffsetCommitRequest {
        group_id: Text::from(GROUP),
        generation_id_or_member_epoch: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: Text::from(topic),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: offset,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    };
    let response = connect_to_coordinator(bootstrap)?.call(8, &request)?;
    let partition = response.topics.first().and_then(|it| it.partitions.first());
    match partition {
        Some(partition) if partition.error_code == 0 => Ok(()),
        _ => Err(format!("{response:?}")),
    }
}

/// Returns the committed offset, or -1 if there is none.
pub(super) fn fetch(bootstrap: &str, topic: &str) -> Result<i64, Failure> {
    let request = OffsetFetchRequest {
        group_id: Text::from(GROUP),
        topics: Some(vec![OffsetFetchRequestTopic {
            name: Text::from(topic),
            partition_indexes: vec![0],
        }]),
        ..OffsetFetchRequest::default()
    };
    let response = connect_to_coordinator(bootstrap)?.call(7, &request)?;
    let partition = response.topics.first().and_then(|it| it.partitions.first());
    match partition {
        Some(partition) if partition.error_code == 0 => Ok(partition.committed_offset),
        _ => Err(format!("{response:?}")),
    }
}

fn connect_to_coordinator(bootstrap: &str) -> Result<Connection, Failure> {
    let request = FindCoordinatorRequest {
        key: Text::from(GROUP),
        ..FindCoordinatorRequest::default()
    };
    let mut addresses = bootstrap.split(',');
    let connection = addresses.find_map(|address| Connection::open(address).ok());
    let response = connection
        .ok_or("no broker is reachable")?
        .call(3, &request)?;
    match response.error_code {
        0 => Connection::open(&format!("{}:{}", response.host, response.port)),
        _ => Err(format!("{response:?}")),
    }
}
