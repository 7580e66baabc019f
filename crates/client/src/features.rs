//! Describes and updates the cluster's feature levels (KIP-584).

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use metadata::{FeatureRange, NODE_FEATURES_KEY, NodeFeatures, NodeRole};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use crate::admin::{check_error_code, empty_response_error};
use crate::{ChangeMode, ClientError, Cluster, Resource};

/// The first ApiVersions version that includes the features whose range starts at level 0.
const API_VERSIONS_VERSION: i16 = 4;
const PROPAGATION_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The finalized feature levels of a cluster, and the levels that its nodes support.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClusterFeatures {
    /// Finalized levels by feature name. A feature that is not listed has level 0.
    pub finalized: BTreeMap<String, i16>,
    /// The nodes, ordered by role and ID. Controllers and stopped brokers are included only if a
    /// broker reports their registrations.
    pub nodes: Vec<NodeFeatures>,
}

impl ClusterFeatures {
    pub fn level(&self, feature: &str) -> i16 {
        self.finalized.get(feature).copied().unwrap_or(0)
    }
}

/// The direction of a feature update. The values are those of the protocol's `UpgradeType`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FeatureDirection {
    Upgrade = 1,
    /// A downgrade that the controller rejects if it would lose metadata.
    Downgrade = 2,
}

impl Cluster {
    /// Returns the feature levels. Fails only if no broker responds.
    pub fn describe_features(&mut self) -> Result<ClusterFeatures, ClientError> {
        let mut responses = BTreeMap::new();
        let mut failure = None;
        for broker in self.broker_ids() {
            match self.api_versions(broker) {
                Ok(response) => responses.extend([(broker, response)]),
                Err(error) => failure = Some(error),
            }
        }
        let newest = responses.values();
        let Some(newest) = newest.max_by_key(|response| response.finalized_features_epoch) else {
            return Err(failure.unwrap_or_else(|| empty_response_error("ApiVersions")));
        };
        let mut responsive_brokers = responses.keys();
        let registered = responsive_brokers.find_map(|broker| self.registered_features(*broker));
        let nodes = registered.unwrap_or_else(|| {
            let nodes = responses.iter();
            let nodes = nodes.map(|(broker, response)| advertised_features(*broker, response));
            nodes.collect()
        });
        Ok(ClusterFeatures {
            finalized: finalized_levels(newest),
            nodes,
        })
    }

    /// Sets finalized feature levels. Unless the request is only validated, waits up to the request
    /// timeout for the running brokers to apply them.
    pub fn update_features(
        &mut self,
        levels: &BTreeMap<String, i16>,
        direction: FeatureDirection,
        mode: ChangeMode,
    ) -> Result<(), ClientError> {
        let updates = levels.iter().map(|(feature, level)| FeatureUpdateKey {
            feature: feature.into(),
            max_version_level: *level,
            upgrade_type: direction as i8,
            ..FeatureUpdateKey::default()
        });
        let request = UpdateFeaturesRequest {
            timeout_ms: i32::try_from(self.timeout().as_millis()).unwrap_or(i32::MAX),
            feature_updates: updates.collect(),
            validate_only: mode == ChangeMode::ValidateOnly,
        };
        self.with_retries(|cluster| {
            let response = cluster.call_any(&request, i16::MAX)?;
            let context = "updating feature levels".to_owned();
            check_error_code(
                context,
                response.error_code,
                response.error_message.as_deref(),
            )?;
            response.results.iter().try_for_each(|result| {
                let context = format!("updating {}", result.feature);
                check_error_code(context, result.error_code, result.error_message.as_deref())
            })
        })?;
        if mode != ChangeMode::ValidateOnly {
            self.await_feature_levels(levels);
        }
        Ok(())
    }

    /// Waits until each reachable broker reports `levels`. The update is already committed, so a
    /// broker that fails or lags behind is not an error.
    fn await_feature_levels(&mut self, levels: &BTreeMap<String, i16>) {
        let deadline = Instant::now() + self.timeout();
        let is_outdated = |response: ApiVersionsResponse| {
            let finalized = finalized_levels(&response);
            let mut levels = levels.iter();
            levels.any(|(feature, level)| finalized.get(feature).unwrap_or(&0) != level)
        };
        for broker in self.broker_ids() {
            while Instant::now() < deadline && self.api_versions(broker).is_ok_and(is_outdated) {
                thread::sleep(PROPAGATION_POLL_INTERVAL);
            }
        }
    }

    fn broker_ids(&self) -> Vec<i32> {
        self.brokers().map(|broker| broker.id).collect()
    }

    fn api_versions(&mut self, broker: i32) -> Result<ApiVersionsResponse, ClientError> {
        let request = ApiVersionsRequest {
            client_software_name: "highwater".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        let response = self.call(broker, &request, API_VERSIONS_VERSION)?;
        let context = format!("features of broker {broker}");
        check_error_code(context, response.error_code, None)?;
        Ok(response)
    }

    /// Returns the registered features of all nodes. Returns `None` if the broker does not report
    /// them, because it runs Kafka or an earlier release, or the ACLs deny the request.
    fn registered_features(&mut self, broker: i32) -> Option<Vec<NodeFeatures>> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: Resource::AllBrokers.resource_type(),
                resource_name: "".into(),
                configuration_keys: Some(vec![NODE_FEATURES_KEY.into()]),
            }],
            ..DescribeConfigsRequest::default()
        };
        let response = self.call(broker, &request, i16::MAX).ok()?;
        let entries = response.results.first()?.configs.iter();
        let entries = entries.filter(|entry| entry.name.as_str() == NODE_FEATURES_KEY);
        let nodes = entries.map(|entry| NodeFeatures::decode(entry.value.as_deref()?));
        let nodes: Vec<NodeFeatures> = nodes.collect::<Option<_>>()?;
        (!nodes.is_empty()).then_some(nodes)
    }
}

fn finalized_levels(response: &ApiVersionsResponse) -> BTreeMap<String, i16> {
    let features = response.finalized_features.iter();
    let levels = features.map(|feature| (feature.name.to_string(), feature.max_version_level));
    levels.collect()
}

fn advertised_features(broker: i32, response: &ApiVersionsResponse) -> NodeFeatures {
    let supported = response.supported_features.iter().map(|feature| {
        let (min, max) = (feature.min_version, feature.max_version);
        (feature.name.as_str().into(), FeatureRange { min, max })
    });
    NodeFeatures {
        role: NodeRole::Broker,
        id: types::BrokerId(broker),
        supported: supported.collect(),
    }
}
