//! Reads the cluster's timeline into a local journal.

use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse,
};
use timeline_core::{Journal, Message, SyncStatus, TIMELINE_KEY};

use crate::admin::{check_error_code, empty_response_error};
use crate::{ClientError, Cluster, Resource};

/// Maximum number of requests per update. A full journal needs about 17.
const REQUESTS_MAX: usize = 64;
/// Maximum number of other brokers to query if the first cannot reach the controller.
const ALTERNATIVES_MAX: usize = 2;
const CONTEXT: &str = "reading the timeline";

impl Cluster {
    /// Adds the events that `journal` lacks, and returns how current the responding broker is.
    /// Returns `None` if that broker runs Kafka or a release without a timeline.
    pub fn update_timeline(
        &mut self,
        journal: &mut Journal,
    ) -> Result<Option<SyncStatus>, ClientError> {
        let status = self.fetch_all_events(journal)?;
        if !matches!(status, Some(SyncStatus::Unreachable | SyncStatus::Unknown)) {
            return Ok(status);
        }
        let mut others = self.alternative_brokers();
        others.truncate(ALTERNATIVES_MAX);
        let request = events_request(journal);
        let results = self.query_in_parallel(&others, |_, connection| {
            parse_response(connection.call(&request, i16::MAX)?)
        });
        for (id, result) in results {
            // If the others fail too, the first status already reports that events may be missing.
            let Ok(Some(response)) = result else { continue };
            for line in response.lines {
                journal.insert(line);
            }
            if response.status == SyncStatus::Current {
                self.prefer_broker(id);
                return self.fetch_all_events(journal);
            }
        }
        Ok(status)
    }

    fn fetch_all_events(
        &mut self,
        journal: &mut Journal,
    ) -> Result<Option<SyncStatus>, ClientError> {
        for _ in 0..REQUESTS_MAX {
            let Some(response) = self.with_retries(|cluster| cluster.fetch_events(journal))? else {
                return Ok(None);
            };
            for line in response.lines {
                journal.insert(line);
            }
            if !response.has_more {
                return Ok(Some(response.status));
            }
        }
        Ok(Some(SyncStatus::Unknown))
    }

    fn fetch_events(&mut self, journal: &Journal) -> Result<Option<Message>, ClientError> {
        parse_response(self.call_any(&events_request(journal), i16::MAX)?)
    }
}

fn events_request(journal: &Journal) -> DescribeConfigsRequest {
    let query = Message {
        cursor: journal.cursor().clone(),
        ..Message::default()
    };
    DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: Resource::AllBrokers.resource_type(),
            resource_name: "".into(),
            configuration_keys: Some(query.encode().into_iter().map(Into::into).collect()),
        }],
        ..Default::default()
    }
}

fn parse_response(response: DescribeConfigsResponse) -> Result<Option<Message>, ClientError> {
    let result = response.results.into_iter().next();
    let result = result.ok_or_else(|| empty_response_error("DescribeConfigs"))?;
    let is_denied = result.error_code == ErrorCode::ClusterAuthorizationFailed.code();
    let denial = is_denied.then_some("DESCRIBE on the cluster is not allowed");
    let message = result.error_message.as_deref().or(denial);
    check_error_code(CONTEXT.to_owned(), result.error_code, message)?;
    if !result
        .configs
        .iter()
        .any(|it| it.name.as_str() == TIMELINE_KEY)
    {
        return Ok(None);
    }
    let values = result.configs.iter().filter_map(|it| it.value.as_deref());
    Message::decode(values)
        .map(Some)
        .ok_or_else(|| ClientError::Protocol {
            context: CONTEXT.to_owned(),
            reason: "the response is malformed".to_owned(),
        })
}
