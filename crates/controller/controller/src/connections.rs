//! Applies dynamic changes of the connection limits to a controller, as on a broker.

use environment::Output;
use metadata::{ConfigResource, Image};
use settings::BrokerConfig;
use types::BrokerId;

const LIMIT_KEYS: [&str; 3] = [
    "max.connections",
    "max.connections.per.ip",
    "max.connections.per.ip.overrides",
];

/// The dynamic values of `LIMIT_KEYS` that were last sent to the driver. The driver starts with the
/// static limits.
#[derive(Debug, Default)]
pub(crate) struct ConnectionLimits([Option<String>; 3]);

impl ConnectionLimits {
    /// Sends the limits to the driver if they have changed.
    pub(crate) fn update(
        &mut self,
        node: BrokerId,
        config: &BrokerConfig,
        image: &Image,
        out: &mut Vec<Output>,
    ) {
        let node_config = image.config(&ConfigResource::broker(node));
        let cluster_config = image.config(&ConfigResource::all_brokers());
        let dynamic = |key: &str| {
            let value = node_config.and_then(|config| config.get(key));
            let value = value.or_else(|| cluster_config.and_then(|config| config.get(key)));
            value.map(|value| &**value)
        };
        let is_unchanged =
            |(key, last_sent): (&&str, &Option<String>)| dynamic(key) == last_sent.as_deref();
        if LIMIT_KEYS.iter().zip(&self.0).all(is_unchanged) {
            return;
        }
        self.0 = LIMIT_KEYS.map(|key| dynamic(key).map(str::to_owned));
        let network = config.with_dynamic(dynamic).network;
        let overrides = config.connections_per_ip_overrides(dynamic(LIMIT_KEYS[2]));
        out.push(Output::LimitConnections {
            total: network.connections_max as usize,
            per_ip: network.connections_per_ip_max as usize,
            per_ip_overrides: overrides
                .into_iter()
                .map(|(host, limit)| (host, limit as usize))
                .collect(),
        });
    }
}
