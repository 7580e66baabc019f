//! Applies dynamic changes of the connection limits to a controller, as on a broker.

use environment::Output;
use metadata::{ConfigResource, Image};
use settings::BrokerConfig;
use types::BrokerId;

// RENAME KEYS LIMIT_KEYS
const KEYS: [&str; 3] = [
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
        let own = image.config(&ConfigResource::broker(node));
        let all = image.config(&ConfigResource::all_brokers());
        let dynamic = |key: &str| {
            let value = own.and_then(|config| config.get(key));
            let value = value.or_else(|| all.and_then(|config| config.get(key)));
            value.map(|value| &**value)
        };
        let is_known = |(key, known): (&&str, &Option<String>)| dynamic(key) == known.as_deref();
        if KEYS.iter().zip(&self.0).all(is_known) {
            return;
        }
        self.0 = KEYS.map(|key| dynamic(key).map(str::to_owned));
        let network = config.with_dynamic(dynamic).network;
        let overrides = config.connections_per_ip_overrides(dynamic(KEYS[2]));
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
// RENAME all own node_config
// RENAME all all cluster_config
// RENAME all is_known is_unchanged
// RENAME all known last_sent
