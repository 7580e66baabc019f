//! Requests for groups and transactions. Those that take a topic refer to its partition 0.

use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

pub const GROUP_KEY: i8 = 0;
pub const TRANSACTION_KEY: i8 = 1;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TxnResult {
    Commit,
    Abort,
}

/// Returns a request for versions up to 3, which have a single key.
pub fn find_coordinator_request(key_type: i8, key: &str) -> FindCoordinatorRequest {
    FindCoordinatorRequest {
        key: key.into(),
        key_type,
        ..FindCoordinatorRequest::default()
    }
}

/// Returns a commit of a client that is not a member of the group.
pub fn offset_commit_request(group: &str, topic: &str, offset: i64) -> OffsetCommitRequest {
    OffsetCommitRequest {
        group_id: group.into(),
        topics: vec![OffsetCommitRequestTopic {
            name: topic.into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: offset,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    }
}

pub fn end_txn_request(
    transactional_id: &str,
    (producer_id, producer_epoch): (i64, i16),
    result: TxnResult,
) -> EndTxnRequest {
    EndTxnRequest {
        transactional_id: transactional_id.into(),
        producer_id,
        producer_epoch,
        committed: result == TxnResult::Commit,
    }
}

pub fn txn_marker_request(
    topic: &str,
    (producer_id, producer_epoch): (i64, i16),
    result: TxnResult,
) -> WriteTxnMarkersRequest {
    let markers = vec![WritableTxnMarker {
        producer_id,
        producer_epoch,
        transaction_result: result == TxnResult::Commit,
        topics: vec![WritableTxnMarkerTopic {
            name: topic.into(),
            partition_indexes: vec![0],
        }],
        ..WritableTxnMarker::default()
    }];
    WriteTxnMarkersRequest {
        keeps_positions: false,
        markers,
    }
}
