//! Determines which listeners a node binds, advertises and connects to.

use core::net::IpAddr;
use std::collections::BTreeMap;

use crate::balancer::BalancerConfig;
use crate::error::ConfigError;
use crate::listeners::{self, Listener, SecurityProtocol};
use crate::quorum::Roles;
use crate::read::SettingsReader;
use crate::sasl::{self, SaslConfig, SaslUses};
use crate::setting::list;
use crate::tls::{self, TlsConfig};

const CONTROLLER_MECHANISM: &str = "sasl.mechanism.controller.protocol";

/// A node's listeners, grouped by purpose.
pub(crate) struct NodeListeners {
    pub(crate) listeners: Vec<Listener>,
    pub(crate) advertised: Vec<Listener>,
    pub(crate) advertised_controller: Vec<Listener>,
    pub(crate) controller_names: Vec<String>,
    pub(crate) inter_broker_name: String,
    pub(crate) tls: BTreeMap<String, TlsConfig>,
    pub(crate) sasl: BTreeMap<String, SaslConfig>,
}

impl NodeListeners {
    /// Returns the advertised listener of this node's controller, falling back to the inter-broker
    /// listener.
    pub(crate) fn controller_listener(&self) -> Option<&Listener> {
        let mut advertised = self.advertised.iter();
        let inter_broker = || advertised.find(|listener| listener.name == self.inter_broker_name);
        self.advertised_controller.first().or_else(inter_broker)
    }

    /// Returns whether `host:port` could be this node's controller. Host names are not resolved, so
    /// any name may match.
    pub(crate) fn may_reach_controller(&self, host: &str, port: u16) -> bool {
        let Some(advertised) = self.controller_listener() else {
            return false;
        };
        let mut bound = self.listeners.iter();
        let bound = bound.find(|listener| listener.name == advertised.name);
        let mut candidates = bound.into_iter().chain([advertised]);
        candidates.any(|listener| {
            let same_port = listener.port == port || listener.port == 0;
            same_port && !are_different_machines(&listener.host, host)
        })
    }
}

/// Returns whether the hosts are different IP addresses, and neither is a wildcard or loopback
/// address.
fn are_different_machines(local_host: &str, host: &str) -> bool {
    let is_local = |address: &IpAddr| address.is_unspecified() || address.is_loopback();
    match (local_host.parse::<IpAddr>(), host.parse::<IpAddr>()) {
        (Ok(local_host), Ok(host)) => {
            local_host != host && !is_local(&local_host) && !is_local(&host)
        }
        _ => false,
    }
}

pub(crate) fn node_listeners(
    read: &SettingsReader<'_, '_>,
    roles: Roles,
    host_name: &str,
    errors: &mut Vec<ConfigError>,
) -> Result<NodeListeners, ConfigError> {
    let names = read
        .static_text("controller.listener.names")
        .unwrap_or_default();
    let controller_names: Vec<String> = list(names).map(str::to_ascii_uppercase).collect();
    let map = protocol_map(read, &controller_names);
    let listeners = listeners::parse("listeners", &read.required("listeners"), &map)?;
    listeners::check_duplicates("listeners", &listeners, errors);
    let is_controller = |listener: &Listener| controller_names.contains(&listener.name);
    if roles.controller && !controller_names.is_empty() && !listeners.iter().any(is_controller) {
        let reason = "None of these names is in listeners, and this node is a controller";
        errors.push(
            ConfigError::new("controller.listener.names", Some(names), reason)
                .remedy("Add one of them to listeners, such as CONTROLLER://:9093"),
        );
    }
    let mut advertised = read_advertised_listeners(read, &listeners, &map, host_name)?;
    let controller_listeners = listeners.iter().filter(|listener| is_controller(listener));
    let controller_listeners =
        controller_listeners.map(|bound| advertised_or_bound(bound, &advertised, host_name));
    let advertised_controller: Vec<Listener> = controller_listeners.collect();
    advertised.retain(|listener| !is_controller(listener));
    if roles.broker && advertised.is_empty() {
        return Err(ConfigError::new(
            "listeners",
            read.static_text("listeners"),
            "A broker needs a listener beside the controller's",
        )
        .remedy("Add one, such as PLAINTEXT://:9092"));
    }
    let inter_broker_name = inter_broker_name(read, roles, &advertised)?;
    // A single-node cluster needs no controller listener: it reaches its controller in memory.
    let is_single_node = controller_names.is_empty()
        && roles.broker
        && roles.controller
        && read.static_text("zookeeper.connect").is_none();
    let in_use = ListenersInUse {
        listeners: &listeners,
        controller: controller_names.first().map(String::as_str),
        inter_broker: &inter_broker_name,
        protocol_map_text: &map,
    };
    let mut tls = BTreeMap::new();
    for (name, mut uses) in in_use.tls_uses()? {
        uses.connects &= !is_single_node;
        tls.extend(tls::read_listener(read, &name, uses, errors).map(|config| (name, config)));
    }
    let mut sasl = BTreeMap::new();
    for (name, mut uses) in in_use.sasl_uses(logs_in_to_brokers(read, roles))? {
        uses.client_mechanism_key = uses.client_mechanism_key.filter(|_| !is_single_node);
        uses.node_mechanism_key = controller_names
            .contains(&name)
            .then_some(CONTROLLER_MECHANISM);
        sasl.extend(sasl::read_listener(read, &name, uses, errors).map(|config| (name, config)));
    }
    Ok(NodeListeners {
        listeners,
        advertised,
        advertised_controller,
        controller_names,
        inter_broker_name,
        tls,
        sasl,
    })
}

/// Returns whether this node authenticates to brokers. A dedicated controller does so only to read
/// sizes for the balancer. It must opt in, because files from earlier releases and from Kafka may
/// lack the credentials.
fn logs_in_to_brokers(read: &SettingsReader<'_, '_>, roles: Roles) -> bool {
    let mode = read.static_text(BalancerConfig::MODE);
    roles.broker || mode.is_some_and(|mode| mode != "off")
}

/// Returns the advertised address of a controller listener, or its bind address if it is not
/// advertised.
fn advertised_or_bound(bound: &Listener, advertised: &[Listener], host_name: &str) -> Listener {
    let matching = advertised.iter().find(|it| it.name == bound.name);
    matching.cloned().unwrap_or_else(|| Listener {
        host: host_or_default(bound, host_name),
        ..bound.clone()
    })
}

/// The listeners that this node binds, and the names of those it connects to on other nodes.
struct ListenersInUse<'a> {
    listeners: &'a [Listener],
    controller: Option<&'a str>,
    inter_broker: &'a str,
    protocol_map_text: &'a str,
}

impl ListenersInUse<'_> {
    /// Returns how each TLS listener is used.
    fn tls_uses(&self) -> Result<BTreeMap<String, tls::TlsUses>, ConfigError> {
        let mut uses: BTreeMap<String, tls::TlsUses> = BTreeMap::new();
        let protocols = self.listeners.iter().map(|it| (&it.name, it.protocol));
        for (name, protocol) in protocols.filter(|(_, protocol)| protocol.has_tls()) {
            let uses = uses.entry(name.clone()).or_default();
            (uses.accepts, uses.has_sasl) = (true, protocol.has_sasl());
        }
        for name in self.controller.into_iter().chain([self.inter_broker]) {
            let protocol = listeners::protocol_of(name, self.protocol_map_text)?;
            if let Some(protocol) = protocol.filter(|protocol| protocol.has_tls()) {
                let uses = uses.entry(name.to_owned()).or_default();
                (uses.connects, uses.has_sasl) = (true, protocol.has_sasl());
            }
        }
        Ok(uses)
    }

    /// Returns how each SASL listener is used.
    fn sasl_uses(
        &self,
        logs_in_to_brokers: bool,
    ) -> Result<BTreeMap<String, SaslUses>, ConfigError> {
        let mut uses: BTreeMap<String, SaslUses> = BTreeMap::new();
        for listener in self.listeners.iter().filter(|it| it.protocol.has_sasl()) {
            uses.entry(listener.name.clone()).or_default().accepts = true;
        }
        let controller = self.controller.map(|name| (name, CONTROLLER_MECHANISM));
        let inter_broker = (self.inter_broker, "sasl.mechanism.inter.broker.protocol");
        let connects = controller
            .into_iter()
            .chain(logs_in_to_brokers.then_some(inter_broker));
        for (name, key) in connects {
            let protocol = listeners::protocol_of(name, self.protocol_map_text)?;
            if protocol.is_some_and(|protocol| protocol.has_sasl()) {
                uses.entry(name.to_owned())
                    .or_default()
                    .client_mechanism_key = Some(key);
            }
        }
        Ok(uses)
    }
}

/// Returns the security protocol map. If the file sets none, controller listeners that are not
/// named after a protocol use PLAINTEXT.
fn protocol_map(read: &SettingsReader<'_, '_>, controller_names: &[String]) -> String {
    let mut map = read.required("listener.security.protocol.map");
    if read.static_text("listener.security.protocol.map").is_none() {
        let unmapped = |name: &&String| listeners::SecurityProtocol::parse(name).is_none();
        for name in controller_names.iter().filter(unmapped) {
            map.push_str(&format!(",{name}:PLAINTEXT"));
        }
    }
    map
}

fn host_or_default(listener: &Listener, host_name: &str) -> String {
    match listener.host.is_empty() {
        true => host_name.to_owned(),
        false => listener.host.clone(),
    }
}

fn read_advertised_listeners(
    read: &SettingsReader<'_, '_>,
    listeners: &[Listener],
    map: &str,
    host_name: &str,
) -> Result<Vec<Listener>, ConfigError> {
    let key = "advertised.listeners";
    let mut advertised_listeners = match read.static_text(key).filter(|text| !text.is_empty()) {
        Some(text) => listeners::parse(key, text, map)?,
        None => listeners.to_vec(),
    };
    for listener in &mut advertised_listeners {
        listener.host = host_or_default(listener, host_name);
        let description = listener.to_string();
        if listener.host == "0.0.0.0" || listener.host == "::" {
            let reason = "Clients cannot connect to 0.0.0.0 or ::";
            let example = format!("{}://{host_name}:{}", listener.name, listener.port);
            return Err(
                ConfigError::new(key, Some(&description), reason).remedy(format!(
                    "Set {key} to a host that clients reach, such as {example}"
                )),
            );
        }
        if !listeners.iter().any(|bound| bound.name == listener.name) {
            let reason = "listeners has no listener of this name";
            return Err(ConfigError::new(key, Some(&description), reason).remedy(
                "Use one name in both, and map its protocol in listener.security.protocol.map",
            ));
        }
    }
    Ok(advertised_listeners)
}

fn inter_broker_name(
    read: &SettingsReader<'_, '_>,
    roles: Roles,
    advertised: &[Listener],
) -> Result<String, ConfigError> {
    let key = "inter.broker.listener.name";
    let configured_name = read.static_text(key).map(str::to_ascii_uppercase);
    let protocol = read.static_text("security.inter.broker.protocol");
    if configured_name.is_some() && protocol.is_some() {
        let reason = "It and security.inter.broker.protocol must not both be set";
        return Err(ConfigError::new(key, configured_name.as_deref(), reason)
            .remedy("Remove security.inter.broker.protocol"));
    }
    let explicit = configured_name.is_some();
    let name = configured_name.unwrap_or_else(|| read.required("security.inter.broker.protocol"));
    if roles.broker && !advertised.iter().any(|listener| listener.name == name) {
        if let ([only], false) = (advertised, explicit) {
            let is_weaker = SecurityProtocol::parse(&name).is_some_and(|it| {
                (it.has_tls() && !only.protocol.has_tls())
                    || (it.has_sasl() && !only.protocol.has_sasl())
            });
            if is_weaker {
                let reason = format!("The only listener, {}, is less secure", only.name);
                let error = ConfigError::new("security.inter.broker.protocol", protocol, reason);
                return Err(
                    error.remedy("Add a listener with this protocol, or remove the setting")
                );
            }
            return Ok(only.name.clone());
        }
        let names: Vec<_> = advertised
            .iter()
            .map(|listener| listener.name.as_str())
            .collect();
        let reason = "advertised.listeners has no listener of this name";
        return Err(ConfigError::new(key, Some(&name), reason)
            .remedy(format!("Set {key} to one of {}", names.join(", "))));
    }
    Ok(name)
}
