//! Derives the addresses of the controllers, and of this node's own, from the configuration.

use std::collections::BTreeMap;

use broker::Voter;
use controller::Controller;
use environment::Endpoint;
use metadata_store::VoterListener;
use settings::{BrokerConfig, Listener};
use types::BrokerId;

/// Returns the in-memory endpoint at which the broker reaches a controller in the same process, if
/// that controller has no listener of its own.
#[must_use]
pub fn in_memory_controller(config: &BrokerConfig) -> Option<Endpoint> {
    let mut listeners = config.listeners.iter();
    let has_listener = listeners.any(|it| config.controller_listener_names.contains(&it.name));
    let has_local_controller = config.roles.controller && config.zookeeper.is_none();
    (has_local_controller && !has_listener).then(|| Endpoint {
        host: "localhost".to_owned(),
        port: 0,
    })
}

fn endpoints<'a>(nodes: impl Iterator<Item = &'a settings::Voter>) -> Vec<(BrokerId, Endpoint)> {
    let endpoint = |node: &settings::Voter| Endpoint {
        host: node.host.clone(),
        port: node.port,
    };
    nodes.map(|node| (node.id, endpoint(node))).collect()
}

/// Returns the endpoint of each voter of a static quorum.
pub(crate) fn voters(config: &BrokerConfig) -> BTreeMap<BrokerId, Endpoint> {
    if let Some(endpoint) = in_memory_controller(config) {
        return BTreeMap::from([(config.node_id, endpoint)]);
    }
    endpoints(config.quorum.voters.iter()).into_iter().collect()
}

pub(crate) fn bootstrap_servers(config: &BrokerConfig) -> BTreeMap<BrokerId, Endpoint> {
    endpoints(config.quorum.bootstrap_servers.iter())
        .into_iter()
        .collect()
}

/// Returns the controllers that a broker tries first, including those that a controller in the same
/// process has found in its metadata log.
pub(crate) fn initial_controllers(config: &BrokerConfig, local: Option<&Controller>) -> Vec<Voter> {
    let mut all = Vec::from_iter(voters(config));
    if in_memory_controller(config).is_none() && config.zookeeper.is_none() {
        let recorded = local.into_iter().flat_map(Controller::voters);
        for (id, endpoint) in recorded.chain(bootstrap_servers(config)) {
            if !all.iter().any(|(_, known)| *known == endpoint) {
                all.push((id, endpoint));
            }
        }
    }
    all.sort_by_key(|(id, _)| (*id < BrokerId(0), id.0.unsigned_abs()));
    Vec::from_iter(all.into_iter().map(|(id, endpoint)| Voter { id, endpoint }))
}

/// Returns the listeners at which other controllers reach this one, the preferred one first.
pub(crate) fn voter_listeners(config: &BrokerConfig) -> Vec<VoterListener> {
    let advertised = |name: &String| {
        let mut listeners = config.advertised_controller_listeners.iter();
        let listener = listeners.find(|it| it.name == *name)?;
        Some(VoterListener::new(name, &listener.host, listener.port))
    };
    Vec::from_iter(
        config
            .controller_listener_names
            .iter()
            .filter_map(advertised),
    )
}

/// Returns whether the controller listener binds all interfaces, and no setting names its host.
pub(crate) fn is_host_guessed(config: &BrokerConfig) -> bool {
    let Some(name) = config.controller_listener_names.first() else {
        return false;
    };
    let advertised = config
        .static_value("advertised.listeners")
        .unwrap_or_default();
    let mut names = advertised
        .split(',')
        .filter_map(|it| it.trim().split_once("://"));
    let is_wildcard = |it: &Listener| ["", "0.0.0.0", "::"].contains(&it.host.as_str());
    !names.any(|(it, _)| it.eq_ignore_ascii_case(name))
        && (config.listeners.iter()).any(|it| it.name == *name && is_wildcard(it))
}
