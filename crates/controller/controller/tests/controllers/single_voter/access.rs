//! Authorization of requests on the controller listener.

use ::settings::{BrokerConfig, Properties};
use authorizer_core::{Operation, PatternType, Permission, ResourceType};
use protocol::messages::create_acls::CreateAclsRequest;
use protocol::messages::create_acls::request::AclCreation;

use super::*;

const SETTINGS: &str = "\
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
    allow.everyone.if.no.acl.found=true\n";

/// Starts a controller on which the anonymous user may perform only `operation` on the cluster.
fn start_with_permission(path: &Path, operation: Operation) -> Fixture {
    let properties = Properties::parse(SETTINGS).expect("properties");
    let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("settings");
    let configure = |settings: &mut ControllerSettings| settings.node = Some(Arc::new(config));
    let mut fixture = Fixture::start_with(path, 0, configure);
    let request = CreateAclsRequest {
        creations: vec![AclCreation {
            resource_type: ResourceType::Cluster.number(),
            resource_name: "kafka-cluster".into(),
            resource_pattern_type: PatternType::Literal.number(),
            principal: "User:ANONYMOUS".into(),
            host: "*".into(),
            operation: operation.number(),
            permission_type: Permission::Allow.number(),
        }],
    };
    assert_eq!(fixture.call(3, &request).results[0].error_code, 0);
    fixture
}

#[test]
fn describe_quorum_needs_describe_or_cluster_action_unless_forwarded() {
    let request = DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![PartitionData { partition_index: 0 }],
        }],
    };
    let denied = ErrorCode::ClusterAuthorizationFailed.code();
    for (operation, expected) in [
        (Operation::Describe, 0),
        (Operation::ClusterAction, 0),
        (Operation::DescribeConfigs, denied),
    ] {
        let directory = tempfile::tempdir().expect("a directory");
        let mut fixture = start_with_permission(directory.path(), operation);
        let response = fixture.call(2, &request);
        assert_eq!(response.error_code, expected, "{operation}");
        assert_eq!(response.topics.is_empty(), expected == denied);
        if operation == Operation::ClusterAction {
            let forwarded = fixture.call_as("ANONYMOUS", 2, &request);
            assert_eq!(forwarded.error_code, denied);
        }
    }
}
