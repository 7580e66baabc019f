//! The simulated admin client.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use authorizer_core::Resource;
use bytes::Bytes;
use codec::Frame;
use environment::CallError;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialUpsertion,
};
use protocol::messages::create_acls::CreateAclsRequest;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_acls::DeleteAclsRequest;
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::{ApiKey, ErrorCode};
use types::{BrokerId, TopicPartition};

use super::wire::{check_error_code, decode, encode, missing_field};
use super::{Acl, ClientRequest, Context, Failure, PartitionKey, Task, TaskAction, acls};
use crate::audit_log::{AuditSubject, RequestOutcome, next_sequence};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AdminOperation {
    CreateTopic {
        topic: Arc<str>,
        partitions: i32,
        replication_factor: i16,
        configs: Vec<(String, String)>,
    },
    DeleteTopic {
        topic: Arc<str>,
    },
    CreatePartitions {
        topic: Arc<str>,
        /// The new total number of partitions.
        partitions: i32,
    },
    /// Starts or cancels a partition reassignment.
    Reassign {
        partition: PartitionKey,
        /// The target replicas, or `None` to cancel.
        replicas: Option<Vec<i32>>,
    },
    ElectPreferredLeaders,
    SetTopicConfig {
        topic: Arc<str>,
        key: String,
        value: String,
    },
    /// Sets a dynamic default for all brokers, or deletes it if `value` is `None`.
    SetClusterConfig {
        key: &'static str,
        value: Option<String>,
    },
    /// Sets a dynamic setting of one broker, or deletes it if `value` is `None`.
    SetBrokerConfig {
        broker: BrokerId,
        key: &'static str,
        value: Option<String>,
    },
    /// Moves replicas between the log directories of a broker.
    MoveReplicas {
        broker: BrokerId,
        /// The destination of each replica. Its current directory cancels a move.
        moves: Vec<(&'static str, TopicPartition)>,
    },
    /// Creates ACLs in one request, so that they take effect together.
    CreateAcls(Vec<Acl>),
    DeleteAcl(Acl),
    /// Sets a SCRAM credential for a user that never authenticates.
    SetCredential,
}

/// Runs operations sequentially, retrying each until it succeeds or fails permanently.
pub(super) struct Admin {
    operations: VecDeque<AdminOperation>,
    attempts: u32,
    /// The audit sequence number at which the latest request was sent.
    sent_sequence: u64,
}

const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;
const SCRAM_USER: &str = "auditor";
const ATTEMPTS_MAX: u32 = 200;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

impl Admin {
    pub(super) fn new(operations: impl IntoIterator<Item = AdminOperation>) -> Self {
        Self {
            operations: operations.into_iter().collect(),
            attempts: 0,
            sent_sequence: 0,
        }
    }
}

impl AdminOperation {
    fn request(&self) -> Frame {
        match self {
            Self::CreateAcls(acls) => acls::create_request(acls),
            Self::DeleteAcl(acl) => acls::delete_request(acl),
            Self::SetCredential => set_credential(),
            Self::CreateTopic {
                topic,
                partitions,
                replication_factor,
                configs,
            } => create_topic(topic, *partitions, *replication_factor, configs),
            Self::DeleteTopic { topic } => encode(&DeleteTopicsRequest {
                topics: vec![DeleteTopicState {
                    name: Some((&**topic).into()),
                    ..DeleteTopicState::default()
                }],
                timeout_ms: 2000,
                ..DeleteTopicsRequest::default()
            }),
            Self::CreatePartitions { topic, partitions } => encode(&CreatePartitionsRequest {
                topics: vec![CreatePartitionsTopic {
                    name: (&**topic).into(),
                    count: *partitions,
                    assignments: None,
                }],
                timeout_ms: 2000,
                ..CreatePartitionsRequest::default()
            }),
            Self::Reassign {
                partition,
                replicas,
            } => reassign(partition, replicas.clone()),
            Self::ElectPreferredLeaders => encode(&ElectLeadersRequest {
                election_type: 0,
                topic_partitions: None,
                timeout_ms: 2000,
            }),
            Self::SetTopicConfig { topic, key, value } => {
                alter_config((TOPIC_RESOURCE, topic), key, Some(value))
            }
            Self::SetClusterConfig { key, value } => {
                alter_config((BROKER_RESOURCE, ""), key, value.as_deref())
            }
            Self::SetBrokerConfig { broker, key, value } => {
                let name = broker.to_string();
                alter_config((BROKER_RESOURCE, &name), key, value.as_deref())
            }
            Self::MoveReplicas { moves, .. } => move_replicas(moves),
        }
    }

    /// Returns the broker that must handle the request, or `None` if any broker can.
    fn required_broker(&self) -> Option<BrokerId> {
        match self {
            Self::SetBrokerConfig { broker, .. } | Self::MoveReplicas { broker, .. } => {
                Some(*broker)
            }
            _ => None,
        }
    }

    /// Returns the resources that the request accesses, described as in the audit log.
    fn audit_subjects(&self) -> Vec<AuditSubject> {
        let on_topic =
            |api, action, topic| AuditSubject::new(api, Resource::topic(topic), Some(action));
        let on_cluster = |api| AuditSubject::new(api, Resource::CLUSTER, None);
        vec![match self {
            Self::CreateAcls(acls) => {
                let subject =
                    |acl: &Acl| AuditSubject::for_acl(ApiKey::CreateAcls, "create_acl", *acl);
                return acls.iter().map(subject).collect();
            }
            Self::DeleteAcl(acl) => AuditSubject::for_acl(ApiKey::DeleteAcls, "delete_acl", *acl),
            Self::SetCredential => AuditSubject::new(
                ApiKey::AlterUserScramCredentials,
                Resource::user(SCRAM_USER),
                Some("set_credential"),
            ),
            Self::CreateTopic { topic, .. } => {
                on_topic(ApiKey::CreateTopics, "create_topic", topic)
            }
            Self::DeleteTopic { topic } => on_topic(ApiKey::DeleteTopics, "delete_topic", topic),
            Self::CreatePartitions { topic, .. } => {
                on_topic(ApiKey::CreatePartitions, "create_partitions", topic)
            }
            Self::SetTopicConfig { topic, .. } => {
                on_topic(ApiKey::IncrementalAlterConfigs, "set_config", topic)
            }
            Self::SetClusterConfig { .. } | Self::SetBrokerConfig { .. } => {
                on_cluster(ApiKey::IncrementalAlterConfigs)
            }
            Self::MoveReplicas { .. } => on_cluster(ApiKey::AlterReplicaLogDirs),
            Self::Reassign { .. } => on_cluster(ApiKey::AlterPartitionReassignments),
            Self::ElectPreferredLeaders => on_cluster(ApiKey::ElectLeaders),
        }]
    }

    /// Decodes the response. An idempotent request can succeed without changing the metadata.
    fn decode_outcome(&self, response: Bytes) -> Result<RequestOutcome, Failure> {
        let mut is_change = matches!(
            self,
            Self::CreateTopic { .. }
                | Self::DeleteTopic { .. }
                | Self::CreatePartitions { .. }
                | Self::SetCredential
        );
        let code = match self {
            Self::CreateAcls(_) => {
                let response = decode::<CreateAclsRequest>(response)?;
                response.results.first().map(|result| result.error_code)
            }
            Self::DeleteAcl(_) => {
                let response = decode::<DeleteAclsRequest>(response)?;
                let deleted = response.filter_results.first();
                is_change = deleted.is_some_and(|result| !result.matching_acls.is_empty());
                deleted.map(|result| result.error_code)
            }
            Self::SetCredential => {
                let response = decode::<AlterUserScramCredentialsRequest>(response)?;
                response.results.first().map(|result| result.error_code)
            }
            Self::CreateTopic { .. } => {
                let response = decode::<CreateTopicsRequest>(response)?;
                response.topics.first().map(|topic| topic.error_code)
            }
            Self::DeleteTopic { .. } => {
                let response = decode::<DeleteTopicsRequest>(response)?;
                response.responses.first().map(|topic| topic.error_code)
            }
            Self::CreatePartitions { .. } => {
                let response = decode::<CreatePartitionsRequest>(response)?;
                response.results.first().map(|topic| topic.error_code)
            }
            Self::Reassign { .. } => {
                let response = decode::<AlterPartitionReassignmentsRequest>(response)?;
                check_error_code(response.error_code)?;
                let topic = response.responses.first();
                let partition = topic.and_then(|topic| topic.partitions.first());
                partition.map(|partition| partition.error_code)
            }
            Self::ElectPreferredLeaders => {
                let response = decode::<ElectLeadersRequest>(response)?;
                Some(response.error_code)
            }
            Self::MoveReplicas { .. } => {
                let response = decode::<AlterReplicaLogDirsRequest>(response)?;
                let mut partitions = response.results.iter().flat_map(|it| &it.partitions);
                partitions.next().map(|partition| partition.error_code)
            }
            Self::SetTopicConfig { .. }
            | Self::SetClusterConfig { .. }
            | Self::SetBrokerConfig { .. } => {
                let response = decode::<IncrementalAlterConfigsRequest>(response)?;
                response
                    .responses
                    .first()
                    .map(|resource| resource.error_code)
            }
        };
        check_error_code(code.ok_or_else(|| missing_field("result"))?)?;
        Ok(if is_change {
            RequestOutcome::Changed
        } else {
            RequestOutcome::Succeeded
        })
    }
}

fn alter_config((resource_type, name): (i8, &str), key: &str, value: Option<&str>) -> Frame {
    const SET: i8 = 0;
    const DELETE: i8 = 1;
    encode(&IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type,
            resource_name: name.into(),
            configs: vec![AlterableConfig {
                name: key.into(),
                config_operation: if value.is_some() { SET } else { DELETE },
                value: value.map(Into::into),
            }],
        }],
        validate_only: false,
    })
}

fn reassign((topic, index): &PartitionKey, replicas: Option<Vec<i32>>) -> Frame {
    encode(&AlterPartitionReassignmentsRequest {
        timeout_ms: 2000,
        topics: vec![ReassignableTopic {
            name: (&**topic).into(),
            partitions: vec![ReassignablePartition {
                partition_index: *index,
                replicas,
            }],
        }],
        ..AlterPartitionReassignmentsRequest::default()
    })
}

fn move_replicas(moves: &[(&str, TopicPartition)]) -> Frame {
    let dirs = moves.iter().map(|(path, name)| AlterReplicaLogDir {
        path: (*path).into(),
        topics: vec![AlterReplicaLogDirTopic {
            name: name.topic.as_str().into(),
            partitions: vec![name.partition.0],
        }],
    });
    encode(&AlterReplicaLogDirsRequest {
        dirs: dirs.collect(),
    })
}

fn set_credential() -> Frame {
    const SCRAM_SHA_256: i8 = 1;
    encode(&AlterUserScramCredentialsRequest {
        deletions: Vec::new(),
        upsertions: vec![ScramCredentialUpsertion {
            name: SCRAM_USER.into(),
            mechanism: SCRAM_SHA_256,
            iterations: 4096,
            salt: Bytes::from_static(b"salt"),
            salted_password: Bytes::from_static(&[7; 32]),
        }],
    })
}

fn create_topic(
    topic: &str,
    partitions: i32,
    replication_factor: i16,
    configs: &[(String, String)],
) -> Frame {
    let configs = configs.iter().map(|(name, value)| CreatableTopicConfig {
        name: name.into(),
        value: Some(value.into()),
    });
    let topic = CreatableTopic {
        name: topic.into(),
        num_partitions: partitions,
        replication_factor,
        configs: configs.collect(),
        ..CreatableTopic::default()
    };
    encode(&CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 2000,
        ..CreateTopicsRequest::default()
    })
}

/// Returns whether a retry may succeed.
fn is_retriable(failure: &Failure) -> bool {
    matches!(
        failure,
        Failure::Call(_)
            | Failure::Code(
                ErrorCode::NotController
                    | ErrorCode::RequestTimedOut
                    | ErrorCode::CoordinatorNotAvailable
                    | ErrorCode::InvalidReplicationFactor
                    | ErrorCode::BrokerNotAvailable
                    | ErrorCode::LeaderNotAvailable
                    | ErrorCode::NetworkException
                    | ErrorCode::UnknownServerError
            )
    )
}

impl Task for Admin {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        let operation = self
            .operations
            .front()
            .filter(|_| self.attempts <= ATTEMPTS_MAX);
        let Some(operation) = operation else {
            context.shared.unfinished_count -= 1;
            return TaskAction::Done;
        };
        self.attempts += 1;
        self.sent_sequence = next_sequence();
        let required = operation.required_broker();
        TaskAction::Send(ClientRequest {
            to: required.unwrap_or_else(|| context.shared.random_broker(context.random)),
            frame: operation.request(),
            timeout: REQUEST_TIMEOUT,
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let Some(operation) = self.operations.front() else {
            return Duration::ZERO;
        };
        let outcome = outcome.map_err(Failure::Call);
        let outcome = outcome.and_then(|response| operation.decode_outcome(response));
        let conclusion = match outcome {
            Ok(conclusion) => conclusion,
            Err(Failure::Code(error)) => RequestOutcome::from_error(error),
            Err(_) => RequestOutcome::Unknown,
        };
        for subject in operation.audit_subjects() {
            context
                .shared
                .record_audited(subject, self.sent_sequence, conclusion);
        }
        let is_finished = match outcome {
            Ok(_) => true,
            Err(failure) => {
                context.shared.record_failure("admin", &failure);
                !is_retriable(&failure)
            }
        };
        if is_finished {
            self.operations.pop_front();
            self.attempts = 0;
        }
        context.shared.needs_metadata = true;
        Duration::from_millis(100)
    }
}
