//! The operations that ACLs allow the user on a topic, a group or the cluster (KIP-430).

use protocol::ErrorCode;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};

use crate::admin::{check_error_code, empty_response_error};
use crate::{ClientError, Cluster};

/// The last DescribeGroups version that reports the operations for every group. Later versions
/// return an error unless a classic group with that ID exists.
const DESCRIBE_GROUPS_VERSION_MAX: i16 = 5;

/// An operation that ACLs control, with Kafka's code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AclOperation {
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    DescribeConfigs = 10,
    AlterConfigs = 11,
}

/// The operations that the user may perform on one resource. The default is the empty set, which is
/// also the result for a resource that the user may not describe.
///
/// This is only a hint for user interfaces: the broker authorizes each request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct AuthorizedOperations(i32);

impl AuthorizedOperations {
    pub fn allows(self, operation: AclOperation) -> bool {
        self.0 & (1 << operation as i32) != 0
    }
}

impl Cluster {
    /// Returns the authorized operations for an existing topic.
    pub fn topic_operations(&mut self, topic: &str) -> Result<AuthorizedOperations, ClientError> {
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic {
                name: Some(topic.into()),
                ..Default::default()
            }]),
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..Default::default()
        };
        let response = self.call_any(&request, i16::MAX)?;
        let result = response.topics.first();
        let result = result.ok_or_else(|| empty_response_error("Metadata"))?;
        let checked = check_error_code(format!("topic {topic}"), result.error_code, None);
        to_operations(checked.map(|()| result.topic_authorized_operations))
    }

    /// Returns the authorized operations for a group of any type.
    pub fn group_operations(&mut self, group: &str) -> Result<AuthorizedOperations, ClientError> {
        let request = DescribeGroupsRequest {
            groups: vec![group.into()],
            include_authorized_operations: true,
        };
        to_operations(self.with_retries(|cluster| {
            let coordinator = cluster.coordinator(group)?;
            let response = cluster.call(coordinator, &request, DESCRIBE_GROUPS_VERSION_MAX)?;
            let result = response.groups.first();
            let result = result.ok_or_else(|| empty_response_error("DescribeGroups"))?;
            check_error_code(format!("group {group}"), result.error_code, None)?;
            Ok(result.authorized_operations)
        }))
    }

    /// Returns the authorized operations for the cluster. A user without `Create` here may still
    /// create the topics that a topic ACL allows.
    pub fn cluster_operations(&mut self) -> Result<AuthorizedOperations, ClientError> {
        let request = DescribeClusterRequest {
            include_cluster_authorized_operations: true,
            ..Default::default()
        };
        let response = self.call_any(&request, i16::MAX)?;
        let checked = check_error_code(
            "describing the cluster".to_owned(),
            response.error_code,
            response.error_message.as_deref(),
        );
        to_operations(checked.map(|()| response.cluster_authorized_operations))
    }
}

fn to_operations(bits: Result<i32, ClientError>) -> Result<AuthorizedOperations, ClientError> {
    match bits {
        Err(error)
            if error.is_denied() || error.code() == Some(ErrorCode::GroupAuthorizationFailed) =>
        {
            Ok(AuthorizedOperations::default())
        }
        bits => bits.map(AuthorizedOperations),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bit_field_uses_kafka_operation_codes() {
        let operations = AuthorizedOperations(0b1_0000_1000);
        assert!(operations.allows(AclOperation::Read));
        assert!(operations.allows(AclOperation::Describe));
        assert!(!operations.allows(AclOperation::Write));
        // Brokers send this value if they omit the operations.
        assert!(!AuthorizedOperations(i32::MIN).allows(AclOperation::Read));
    }

    #[test]
    fn denial_is_empty_set_and_other_errors_are_returned() {
        let convert =
            |code: ErrorCode| to_operations(Err(ClientError::rejected("a", code.code(), None)));
        let denied = convert(ErrorCode::GroupAuthorizationFailed);
        assert_eq!(denied.unwrap(), AuthorizedOperations::default());
        assert!(convert(ErrorCode::UnknownTopicOrPartition).is_err());
    }
}
