//! Sends lag queries, which are DescribeConfigs requests with the keys that [`lag_core`] defines.

use std::collections::BTreeMap;

use lag_core::KEYS_PER_REQUEST_MAX;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

use crate::{ClientError, Cluster};

#[derive(Clone, Copy)]
pub(super) enum ResourceType {
    Topic = 2,
    Broker = 4,
    Group = 32,
}

/// The values that a broker returned, by resource name and key. A key is missing if the broker does
/// not support it or rejected its resource.
#[derive(Default)]
pub(super) struct QueryResults(BTreeMap<String, BTreeMap<String, Vec<String>>>);

impl QueryResults {
    /// Returns the values that `decode` accepts, or `None` if the key is missing.
    pub(super) fn decode<T>(
        &self,
        resource: &str,
        key: &str,
        decode: fn(&str) -> Option<T>,
    ) -> Option<Vec<T>> {
        let values = self.0.get(resource)?.get(key)?;
        Some(values.iter().filter_map(|value| decode(value)).collect())
    }

    pub(super) fn contains(&self, resource: &str, key: &str, value: &str) -> bool {
        let values = self.0.get(resource).and_then(|keys| keys.get(key));
        values.is_some_and(|values| values.iter().any(|other| other == value))
    }
}

impl Cluster {
    /// Queries one broker for pairs of a resource name and a key, in as few requests as possible.
    pub(super) fn query_lag_keys(
        &mut self,
        broker: i32,
        resource_type: ResourceType,
        keys: &[(&str, String)],
    ) -> Result<QueryResults, ClientError> {
        let mut results = QueryResults::default();
        for chunk in keys.chunks(KEYS_PER_REQUEST_MAX) {
            let resources = chunk
                .chunk_by(|a, b| a.0 == b.0)
                .map(|keys| DescribeConfigsResource {
                    resource_type: resource_type as i8,
                    resource_name: keys[0].0.into(),
                    configuration_keys: Some(keys.iter().map(|(_, key)| key.into()).collect()),
                });
            let request = DescribeConfigsRequest {
                resources: resources.collect(),
                ..Default::default()
            };
            for result in self.call(broker, &request, i16::MAX)?.results {
                let values = results
                    .0
                    .entry(result.resource_name.to_string())
                    .or_default();
                for entry in result.configs {
                    let value = entry.value.as_deref().unwrap_or_default().to_owned();
                    values
                        .entry(entry.name.to_string())
                        .or_default()
                        .push(value);
                }
            }
        }
        Ok(results)
    }
}
