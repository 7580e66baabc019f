//! Maps internal errors to Kafka error codes.

use group_core::{ConsumerHeartbeatError, GroupError, MemberError};
use log_state::SequenceError;
use partition_log::LogError;
use protocol::ErrorCode;
use records::BatchErrorKind;
use replica_core::{AckOutcome, AppendRejection};
use replicas::partitions::{AppendFailure, ReadFailure};
use transaction_core::TransactionError;
use types::TopicPartition;

/// Returns the error code and message for a failed append.
pub(crate) fn append_error(
    partition: &TopicPartition,
    failure: &AppendFailure,
) -> (ErrorCode, String) {
    match failure {
        AppendFailure::Rejected(rejection) => append_rejection_error(partition, rejection),
        AppendFailure::Batch(error) => (batch_error(error.kind()), error.to_string()),
        AppendFailure::Sequence(error) => (sequence_error(error), error.to_string()),
        AppendFailure::Log(error) => (log_error(error), error.to_string()),
    }
}

fn append_rejection_error(
    partition: &TopicPartition,
    rejection: &AppendRejection,
) -> (ErrorCode, String) {
    match rejection {
        AppendRejection::NotLeader => (
            ErrorCode::NotLeaderOrFollower,
            format!("this broker does not lead {partition}"),
        ),
        AppendRejection::Isolated => (
            ErrorCode::NotLeaderOrFollower,
            format!(
                "this broker has lost contact with the controller and the followers of \
                 {partition}, which may have another leader by now: use another broker, or \
                 restore the connections of this one"
            ),
        ),
        AppendRejection::NotEnoughReplicas { in_sync, required } => (
            ErrorCode::NotEnoughReplicas,
            format!(
                "{partition} has {in_sync} in-sync replicas, fewer than \
                 min.insync.replicas={required}: start the brokers of its other replicas, or \
                 lower min.insync.replicas of the topic"
            ),
        ),
    }
}

pub(crate) fn batch_error(kind: BatchErrorKind) -> ErrorCode {
    match kind {
        BatchErrorKind::Corrupt => ErrorCode::CorruptMessage,
        BatchErrorKind::Invalid => ErrorCode::InvalidRecord,
        BatchErrorKind::InvalidTimestamp => ErrorCode::InvalidTimestamp,
        BatchErrorKind::TooLarge => ErrorCode::MessageTooLarge,
        BatchErrorKind::UnsupportedCompression => ErrorCode::UnsupportedCompressionType,
    }
}

fn sequence_error(error: &SequenceError) -> ErrorCode {
    match error {
        SequenceError::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        SequenceError::OutOfOrderSequence { .. } => ErrorCode::OutOfOrderSequenceNumber,
        SequenceError::NotInTransaction { .. } | SequenceError::NotVerified { .. } => {
            ErrorCode::InvalidTxnState
        }
        SequenceError::CoordinatorFenced { .. } => ErrorCode::TransactionCoordinatorFenced,
    }
}

pub(crate) fn log_error(error: &LogError) -> ErrorCode {
    match error {
        LogError::Storage { .. } | LogError::Closed | LogError::Frozen(_) => {
            ErrorCode::KafkaStorageError
        }
        // All clients retry this error. By then the disk may have space again, or another broker
        // may be the leader.
        LogError::DiskFull { .. } | LogError::TooManyOpenFiles { .. } => {
            ErrorCode::KafkaStorageError
        }
        LogError::Corrupt { .. } => ErrorCode::KafkaStorageError,
        LogError::OutOfRange { .. } => ErrorCode::OffsetOutOfRange,
        LogError::NotContiguous { .. } | LogError::InvalidBatch(_) => ErrorCode::CorruptMessage,
        LogError::Inconsistent(_) => ErrorCode::UnknownServerError,
    }
}

pub(crate) fn read_error(failure: &ReadFailure) -> ErrorCode {
    match failure {
        ReadFailure::NotLeader => ErrorCode::NotLeaderOrFollower,
        ReadFailure::FencedLeaderEpoch => ErrorCode::FencedLeaderEpoch,
        ReadFailure::UnknownLeaderEpoch => ErrorCode::UnknownLeaderEpoch,
        ReadFailure::OutOfRange { .. } => ErrorCode::OffsetOutOfRange,
        ReadFailure::MovedToRemote => ErrorCode::OffsetMovedToTieredStorage,
        // Never OFFSET_OUT_OF_RANGE, which would make consumers skip the records.
        ReadFailure::Remote | ReadFailure::ImportedGap { .. } => ErrorCode::KafkaStorageError,
        ReadFailure::Log(error) => log_error(error),
    }
}

/// Returns the error code and message for an append that has completed or timed out.
pub(crate) fn ack_error(
    partition: &TopicPartition,
    outcome: AckOutcome,
) -> (ErrorCode, Option<String>) {
    match outcome {
        AckOutcome::Done => (ErrorCode::None, None),
        AckOutcome::Waiting => (ErrorCode::RequestTimedOut, Some(timeout_message(partition))),
        AckOutcome::LeadershipEnded => {
            let message = format!(
                "{partition} lost its leader before the record was committed: send the record \
                 again"
            );
            (ErrorCode::NotLeaderOrFollower, Some(message))
        }
        AckOutcome::DoneUnderMinIsr { in_sync, required } => {
            let message = format!(
                "the record was written to {partition}, but only {in_sync} in-sync replicas are \
                 left, fewer than min.insync.replicas={required}"
            );
            (ErrorCode::NotEnoughReplicasAfterAppend, Some(message))
        }
    }
}

/// Returns the error message for a produce request that timed out.
pub(crate) fn timeout_message(partition: &TopicPartition) -> String {
    format!(
        "the in-sync replicas of {partition} did not replicate the record within the request's \
         timeout"
    )
}

pub(crate) fn group_error(error: GroupError) -> ErrorCode {
    match error {
        GroupError::InvalidGroupId => ErrorCode::InvalidGroupId,
        GroupError::InvalidSessionTimeout { .. } => ErrorCode::InvalidSessionTimeout,
        GroupError::UnknownMember => ErrorCode::UnknownMemberId,
        GroupError::FencedInstance => ErrorCode::FencedInstanceId,
        GroupError::IllegalGeneration => ErrorCode::IllegalGeneration,
        GroupError::InconsistentProtocol | GroupError::MigrationDisabled => {
            ErrorCode::InconsistentGroupProtocol
        }
        GroupError::RebalanceInProgress => ErrorCode::RebalanceInProgress,
        GroupError::MemberIdRequired => ErrorCode::MemberIdRequired,
        GroupError::GroupFull { .. }
        | GroupError::ConsumerGroupFull { .. }
        | GroupError::GroupSizeReached(..) => ErrorCode::GroupMaxSizeReached,
        GroupError::GroupNotFound
        | GroupError::NotConsumerGroup
        | GroupError::WrongGroupType(_)
        | GroupError::UpgradeRejected(_) => ErrorCode::GroupIdNotFound,
        GroupError::NonEmptyGroup => ErrorCode::NonEmptyGroup,
        GroupError::SubscribedToTopic => ErrorCode::GroupSubscribedToTopic,
        GroupError::OffsetMetadataTooLarge { .. } => ErrorCode::OffsetMetadataTooLarge,
        GroupError::NotAvailable => ErrorCode::CoordinatorNotAvailable,
        GroupError::NotCoordinator => ErrorCode::NotCoordinator,
        GroupError::NotAppended => ErrorCode::UnknownServerError,
        GroupError::ProducerFenced => ErrorCode::InvalidProducerEpoch,
        GroupError::NotInTransaction => ErrorCode::InvalidTxnState,
        GroupError::TransactionCoordinatorFenced => ErrorCode::TransactionCoordinatorFenced,
        GroupError::ConsumerProtocolDisabled | GroupError::CommitVersionTooOld => {
            ErrorCode::UnsupportedVersion
        }
        GroupError::FencedMemberEpoch { .. } => ErrorCode::FencedMemberEpoch,
        GroupError::StaleMemberEpoch { .. } => ErrorCode::StaleMemberEpoch,
        GroupError::UnreleasedInstance => ErrorCode::UnreleasedInstanceId,
    }
}

pub(crate) fn consumer_heartbeat_error(error: &ConsumerHeartbeatError) -> ErrorCode {
    match error {
        ConsumerHeartbeatError::Group(error) => group_error(*error),
        ConsumerHeartbeatError::InvalidRequest(_) => ErrorCode::InvalidRequest,
        ConsumerHeartbeatError::UnsupportedAssignor { .. } => ErrorCode::UnsupportedAssignor,
        ConsumerHeartbeatError::InvalidRegex(_) => ErrorCode::InvalidRegularExpression,
    }
}

pub(crate) fn member_error(error: &MemberError) -> ErrorCode {
    match error {
        MemberError::Group(error) => group_error(*error),
        MemberError::InvalidRequest(_) => ErrorCode::InvalidRequest,
        MemberError::InvalidTopology(_) => ErrorCode::StreamsInvalidTopology,
    }
}

pub(crate) fn transaction_error(error: TransactionError) -> ErrorCode {
    match error {
        TransactionError::InvalidTimeout => ErrorCode::InvalidTransactionTimeout,
        TransactionError::InvalidProducerIdMapping => ErrorCode::InvalidProducerIdMapping,
        TransactionError::ProducerFenced => ErrorCode::ProducerFenced,
        TransactionError::ConcurrentTransactions => ErrorCode::ConcurrentTransactions,
        TransactionError::InvalidState => ErrorCode::InvalidTxnState,
        // As in Kafka, this error makes the client retry.
        TransactionError::NoProducerId => ErrorCode::CoordinatorLoadInProgress,
        TransactionError::NotAvailable => ErrorCode::CoordinatorNotAvailable,
        TransactionError::NotCoordinator => ErrorCode::NotCoordinator,
        TransactionError::NotAppended => ErrorCode::UnknownServerError,
    }
}
