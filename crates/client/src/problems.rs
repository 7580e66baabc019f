//! Queries a broker for replica and listener problems that the cluster metadata does not show.
//!
//! A Highwater broker returns these problems from DescribeConfigs when the request names
//! [`REPLICA_KEY`] or [`LISTENER_KEY`]. Kafka and older releases omit the unknown key.

use protocol::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

use crate::admin::check_error_code;
use crate::connection::Connection;
use crate::probe::TOPIC_RESOURCE_TYPE;
use crate::{ClientError, PartitionName};

const REPLICA_KEY: &str = "highwater.replica.problems";
const STRAYS_KEY: &str = "highwater.replica.strays";
const LISTENER_KEY: &str = "highwater.listener.problems";
const BROKER_RESOURCE_TYPE: i8 = 4;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaProblem {
    pub partition: PartitionName,
    /// For example `corrupt`. Newer brokers may report kinds that this client does not know.
    pub kind: String,
    /// A clause about the replica, such as "its disk is slow".
    pub description: String,
}

impl ReplicaProblem {
    /// Parses `PARTITION KIND DESCRIPTION`.
    pub fn parse(topic: &str, value: &str) -> Option<Self> {
        let mut fields = value.splitn(3, ' ');
        Some(Self {
            partition: PartitionName {
                topic: topic.to_owned(),
                index: fields.next()?.parse().ok()?,
            },
            kind: fields.next()?.to_owned(),
            description: fields.next()?.to_owned(),
        })
    }

    /// Returns whether this only reports records that were set aside. The replica itself works.
    pub fn is_set_aside(&self) -> bool {
        self.kind.starts_with("set_aside")
    }

    /// Whether a healthy broker may briefly report this problem, for example while it creates a
    /// log.
    pub(crate) fn may_be_transient(&self) -> bool {
        matches!(self.kind.as_str(), "not_open" | "stalled")
    }
}

impl Connection {
    /// Returns a description of each listener of this broker whose dynamic settings are unusable.
    pub(crate) fn listener_problems(&mut self, broker: i32) -> Result<Vec<String>, ClientError> {
        self.broker_values(broker, LISTENER_KEY)
    }

    /// Returns the time of a rollback of the metadata that the operator has not accepted.
    pub(crate) fn unaccepted_rollback(&mut self, broker: i32) -> Result<Option<i64>, ClientError> {
        let values = self.broker_values(broker, metadata::UNACCEPTED_ROLLBACK)?;
        Ok(values.first().and_then(|it| it.parse().ok()))
    }

    /// Returns the path of one log of each topic that the metadata lacks.
    pub(crate) fn unknown_logs(&mut self, broker: i32) -> Result<Vec<String>, ClientError> {
        self.broker_values(broker, STRAYS_KEY)
    }

    pub(crate) fn broker_values(
        &mut self,
        broker: i32,
        key: &str,
    ) -> Result<Vec<String>, ClientError> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: BROKER_RESOURCE_TYPE,
                resource_name: broker.to_string().into(),
                configuration_keys: Some(vec![key.into()]),
            }],
            ..Default::default()
        };
        let mut values = Vec::new();
        for result in self.call(&request, i16::MAX)?.results {
            let message = result.error_message.as_deref();
            check_error_code(format!("broker {broker}"), result.error_code, message)?;
            let entries = result.configs.iter();
            let entries = entries.filter(|it| it.name.as_str() == key);
            values.extend(entries.filter_map(|it| it.value.as_deref().map(str::to_owned)));
        }
        Ok(values)
    }

    /// Returns the problems of this broker's replicas of `topics`, or `None` if the broker does
    /// not support the query.
    pub(crate) fn replica_problems(
        &mut self,
        topics: &[&str],
    ) -> Result<Option<Vec<ReplicaProblem>>, ClientError> {
        if topics.is_empty() {
            return Ok(Some(Vec::new()));
        }
        let resource = |name: &&str| DescribeConfigsResource {
            resource_type: TOPIC_RESOURCE_TYPE,
            resource_name: (*name).into(),
            configuration_keys: Some(vec![REPLICA_KEY.into(), STRAYS_KEY.into()]),
        };
        let request = DescribeConfigsRequest {
            resources: topics.iter().map(resource).collect(),
            ..Default::default()
        };
        let mut problems = Vec::new();
        for result in self.call(&request, i16::MAX)?.results {
            // The topic was just created or deleted.
            if result.error_code == ErrorCode::UnknownTopicOrPartition.code() {
                continue;
            }
            let topic = result.resource_name.as_str();
            let message = result.error_message.as_deref();
            check_error_code(format!("topic {topic}"), result.error_code, message)?;
            if !result
                .configs
                .iter()
                .any(|it| it.name.as_str() == REPLICA_KEY)
            {
                return Ok(None);
            }
            let values = result.configs.iter().filter_map(|it| it.value.as_deref());
            problems.extend(values.filter_map(|value| ReplicaProblem::parse(topic, value)));
        }
        Ok(Some(problems))
    }
}
