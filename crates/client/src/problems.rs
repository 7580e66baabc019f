//! Queries a broker for replica and listener problems that the cluster metadata does not show.
//!
//! A Highwater broker returns these problems from DescribeConfigs when the request names
//! [`REPLICA_KEY`] or [`LISTENER_KEY`]. Kafka and older releases omit the unknown key.

use std::collections::BTreeMap;

use protocol::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

use crate::admin::check_error_code;
use crate::connection::Connection;
use crate::probe::TOPIC_RESOURCE_TYPE;
use crate::{ClientError, PartitionName};

const REPLICA_KEY: &str = "highwater.replica.problems";
const STRAYS_KEY: &str = "highwater.replica.strays";
const CLOCK_ERROR_KEY: &str = "highwater.clock.error.ms";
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

/// The fields of a [`crate::BrokerReport`] that `DescribeConfigs` returns.
#[derive(Debug, Default)]
pub(crate) struct BrokerDiagnostics {
    pub(crate) listener_problems: Vec<String>,
    pub(crate) unaccepted_rollback: Option<i64>,
    pub(crate) clock_error_ms: i64,
    pub(crate) unknown_logs: Vec<String>,
    pub(crate) retention_settings: BTreeMap<String, String>,
}

impl Connection {
    pub(crate) fn broker_diagnostics(
        &mut self,
        broker: i32,
    ) -> Result<BrokerDiagnostics, ClientError> {
        let mut keys = vec![
            LISTENER_KEY,
            metadata::UNACCEPTED_ROLLBACK,
            STRAYS_KEY,
            CLOCK_ERROR_KEY,
            metadata::AGREED_RETENTION_KEY,
        ];
        keys.extend(settings::RetentionDefaults::source_keys());
        let entries = self.describe_broker(broker, BROKER_RESOURCE_TYPE, Some(&keys))?;
        let mut found = BrokerDiagnostics::default();
        for (key, value) in entries
            .into_iter()
            .filter_map(|it| Some((it.name, it.value?)))
        {
            match key.as_str() {
                LISTENER_KEY => found.listener_problems.push(value),
                metadata::UNACCEPTED_ROLLBACK => found.unaccepted_rollback = value.parse().ok(),
                CLOCK_ERROR_KEY => found.clock_error_ms = value.parse().unwrap_or(0),
                STRAYS_KEY => found.unknown_logs.push(value),
                _ => drop(found.retention_settings.insert(key, value)),
            }
        }
        Ok(found)
    }

    pub(crate) fn broker_values(
        &mut self,
        broker: i32,
        key: &str,
    ) -> Result<Vec<String>, ClientError> {
        let entries = self.describe_broker(broker, BROKER_RESOURCE_TYPE, Some(&[key]))?;
        let entries = entries.into_iter().filter(|it| it.name == key);
        Ok(entries.filter_map(|it| it.value).collect())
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
