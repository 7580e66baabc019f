//! Maps the errors of controller decisions to Kafka error codes.

use authorizer_core::CreateAclError;
use controller_core::{
    AllocateProducerIdsError, AlterConfigError, AlterPartitionError, AssignDirectoryError,
    BalancerRejection, CreatePartitionsError, CreateTopicError, ElectLeaderError, ReassignError,
    RegistrationError, UnregisterControllerError, UpdateFeaturesError,
};
use protocol::ErrorCode;

pub(crate) trait ToErrorCode {
    fn error_code(&self) -> ErrorCode;
}

impl ToErrorCode for RegistrationError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::ObsoleteIncarnation => ErrorCode::StaleBrokerEpoch,
            Self::InconsistentClusterId { .. } => ErrorCode::InconsistentClusterId,
            Self::DuplicateBrokerRegistration(_) | Self::UnconfirmedBrokers => {
                ErrorCode::DuplicateBrokerRegistration
            }
            Self::NoDirectories
            | Self::OtherOrigin
            | Self::ForkedDirectories
            | Self::ReservedDirectory(_)
            | Self::DuplicateDirectory(_)
            | Self::DirectoryOfAnotherBroker(..) => ErrorCode::InvalidRegistration,
            Self::UnsupportedFeatures(_) => ErrorCode::UnsupportedVersion,
        }
    }
}

impl ToErrorCode for UnregisterControllerError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::Active(_) => ErrorCode::InvalidRequest,
            Self::Unknown(_) => ErrorCode::ControllerIdNotRegistered,
            Self::MetadataVersion(_) => ErrorCode::UnsupportedVersion,
        }
    }
}

impl ToErrorCode for AlterPartitionError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::UnknownTopic(_) => ErrorCode::UnknownTopicId,
            Self::UnknownPartition(_) => ErrorCode::UnknownTopicOrPartition,
            Self::ControllerIsBehind => ErrorCode::NotController,
            Self::FencedLeaderEpoch { .. } => ErrorCode::FencedLeaderEpoch,
            Self::StalePartitionEpoch { .. } => ErrorCode::InvalidUpdateVersion,
            Self::NotLeader { .. }
            | Self::InvalidIsrMembers
            | Self::LeaderNotInIsr
            | Self::RecoveringWithOthers
            | Self::RecoveryStateRegressed => ErrorCode::InvalidRequest,
            Self::IneligibleReplicas(_) => ErrorCode::IneligibleReplica,
            Self::NewLeaderElected { .. } => ErrorCode::NewLeaderElected,
        }
    }
}

impl ToErrorCode for AssignDirectoryError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::UnknownTopic => ErrorCode::UnknownTopicId,
            Self::UnknownPartition => ErrorCode::UnknownTopicOrPartition,
            Self::NotAReplica => ErrorCode::NotLeaderOrFollower,
        }
    }
}

impl ToErrorCode for AllocateProducerIdsError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::StaleBrokerEpoch(_) => ErrorCode::StaleBrokerEpoch,
            Self::Exhausted(_) => ErrorCode::UnknownServerError,
        }
    }
}

impl ToErrorCode for CreateAclError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::RangesNeedLevel(_) => ErrorCode::UnsupportedVersion,
            _ => ErrorCode::InvalidRequest,
        }
    }
}

impl ToErrorCode for CreateTopicError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::InvalidName(_) | Self::NameCollides { .. } => ErrorCode::InvalidTopicException,
            Self::AlreadyExists(_) => ErrorCode::TopicAlreadyExists,
            Self::DuplicateTopic(_) | Self::AssignmentWithCount(_) => ErrorCode::InvalidRequest,
            Self::PartitionsNotConsecutive
            | Self::DuplicatePartition(_)
            | Self::InvalidAssignment(_)
            | Self::AssignedBrokersFenced(_) => ErrorCode::InvalidReplicaAssignment,
            Self::InvalidPartitionCount(_) => ErrorCode::InvalidPartitions,
            Self::InvalidReplicationFactor(_) | Self::CannotPlace { .. } => {
                ErrorCode::InvalidReplicationFactor
            }
            Self::TooManyPartitions(_) | Self::TopicsMissing => ErrorCode::PolicyViolation,
            Self::NullConfig(_) | Self::InvalidConfig(_) | Self::Tiering(_) => {
                ErrorCode::InvalidConfig
            }
        }
    }
}

impl ToErrorCode for CreatePartitionsError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::UnknownTopic(_) => ErrorCode::UnknownTopicOrPartition,
            Self::DuplicateTopic(_) => ErrorCode::InvalidRequest,
            Self::NothingToAdd(_) | Self::NotAnIncrease { .. } => ErrorCode::InvalidPartitions,
            Self::TooManyPartitions(_)
            | Self::TooLarge { .. }
            | Self::CatalogueInUse(_)
            | Self::CoordinatorTopic(_)
            | Self::Restoring => ErrorCode::PolicyViolation,
            Self::AssignmentCount { .. }
            | Self::InvalidAssignment(_)
            | Self::AssignedBrokersFenced(_) => ErrorCode::InvalidReplicaAssignment,
            Self::CannotPlace { .. } => ErrorCode::InvalidReplicationFactor,
        }
    }
}

impl ToErrorCode for AlterConfigError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::UnknownTopic(_) => ErrorCode::UnknownTopicOrPartition,
            Self::Balancer(BalancerRejection::NotAuthorized(_)) => {
                ErrorCode::ClusterAuthorizationFailed
            }
            Self::UnsupportedResource(_)
            | Self::NotABrokerId(_)
            | Self::InvalidGroupId { .. }
            | Self::DuplicateResource
            | Self::DuplicateKey(_)
            | Self::UnvalidatedSecurity(_)
            | Self::NullValue(_) => ErrorCode::InvalidRequest,
            Self::Invalid(_)
            | Self::Tiering(_)
            | Self::NotAList(_)
            | Self::ValueTooLong(_)
            | Self::Balancer(_)
            | Self::BrokerLevelMinIsr
            | Self::ClusterMinIsrRemoved => ErrorCode::InvalidConfig,
        }
    }
}

impl ToErrorCode for ElectLeaderError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::UnknownTopic(_) | Self::UnknownPartition(_) => ErrorCode::UnknownTopicOrPartition,
            Self::NotNeeded => ErrorCode::ElectionNotNeeded,
            Self::PreferredLeaderNotAvailable => ErrorCode::PreferredLeaderNotAvailable,
            Self::EligibleLeadersNotAvailable => ErrorCode::EligibleLeadersNotAvailable,
        }
    }
}

impl ToErrorCode for ReassignError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::UnknownTopic(_) | Self::UnknownPartition(..) => {
                ErrorCode::UnknownTopicOrPartition
            }
            Self::NoReassignmentInProgress => ErrorCode::NoReassignmentInProgress,
            Self::InvalidAssignment(_) | Self::WouldBeUnclean(..) => {
                ErrorCode::InvalidReplicaAssignment
            }
            Self::ReplicationFactorChanges { .. } => ErrorCode::InvalidReplicationFactor,
        }
    }
}

impl ToErrorCode for UpdateFeaturesError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::Unsupported { .. }
            | Self::WrongDirection { .. }
            | Self::LosesMetadata { .. }
            | Self::NeedsMetadataVersion { .. }
            | Self::Negative(..) => ErrorCode::InvalidUpdateVersion,
            Self::DuplicateFeature(_) => ErrorCode::InvalidRequest,
        }
    }
}
