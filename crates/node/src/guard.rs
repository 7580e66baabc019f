//! Sets up SASL for a node: authentication on its listeners, and the credentials for its outgoing
//! connections.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use authentication::KeySet;
use authorizer_core::{AUDIT, AuditLine, Client};
use broker::{Broker, ListenerSecurity};
use controller::Controller;
use environment::Node;
use logins::{CredentialSource, LoginReport, Readiness, SaslGuard};
use metadata::Image;
use peers::NodeCredentials;
use settings::{BrokerConfig, SaslConfig, Secret, SigningKeys};

use crate::{KeyServers, NodeEnvironment};

/// Writes an authentication attempt to the audit log.
fn log_authentication(report: LoginReport<'_>) {
    let client = Client {
        principal: Arc::new(report.principal.clone()),
        host: Arc::clone(&report.from.host),
    };
    let mut fields: Vec<(_, &dyn Display)> = vec![
        ("listener", &report.from.listener),
        ("mechanism", &report.mechanism),
    ];
    if let Some(id) = &report.token_id {
        fields.push(("token_id", id));
    }
    if let Some(reason) = &report.failure_reason {
        fields.push(("reason", reason));
    }
    if report.suppressed > 0 {
        fields.push(("suppressed", &report.suppressed));
    }
    let line = AuditLine {
        event: report.failure_reason.map_or("login", |_| "login_refused"),
        client: &client,
        fields: &fields,
    };
    tracing::info!(target: AUDIT, "{line}");
}

struct BrokerCredentialSource(Arc<Broker>, Arc<dyn KeyServers>);

impl CredentialSource for BrokerCredentialSource {
    fn sasl(&self, listener: &str) -> Option<SaslConfig> {
        self.0.listener_security().sasl(listener)
    }

    fn image(&self) -> Image {
        self.0.image()
    }

    fn is_controller(&self) -> bool {
        false
    }

    /// Always true: the guard delays authentication until the broker is ready, and a ready broker
    /// has caught up with the metadata log.
    fn is_caught_up(&self) -> bool {
        true
    }

    fn signing_keys(&self, keys: &SigningKeys) -> Result<Arc<KeySet>, String> {
        self.1.cached_keys(keys)
    }

    fn on_unknown_key(&self, keys: &SigningKeys) {
        self.1.request_refresh(keys);
    }

    fn token_secret(&self) -> Option<Secret> {
        let config = self.0.listener_security().config();
        Some(config.delegation_tokens.as_ref()?.secret.clone())
    }

    fn on_login(&self, report: LoginReport<'_>) {
        log_authentication(report);
    }
}

/// The SASL settings of controller listeners.
enum ControllerSasl {
    /// A node without a broker has no dynamic security settings.
    Static(BTreeMap<String, SaslConfig>),
    Dynamic(Arc<ListenerSecurity>),
}

struct ControllerCredentialSource(Arc<Controller>, ControllerSasl, Arc<dyn KeyServers>);

impl CredentialSource for ControllerCredentialSource {
    fn sasl(&self, listener: &str) -> Option<SaslConfig> {
        match &self.1 {
            ControllerSasl::Static(listeners) => listeners.get(listener).cloned(),
            ControllerSasl::Dynamic(security) => security.sasl(listener),
        }
    }

    fn image(&self) -> Image {
        self.0.image()
    }

    fn is_controller(&self) -> bool {
        true
    }

    fn is_caught_up(&self) -> bool {
        self.0.is_caught_up()
    }

    fn signing_keys(&self, keys: &SigningKeys) -> Result<Arc<KeySet>, String> {
        self.2.cached_keys(keys)
    }

    fn on_unknown_key(&self, keys: &SigningKeys) {
        self.2.request_refresh(keys);
    }

    fn token_secret(&self) -> Option<Secret> {
        self.0.token_secret()
    }

    fn on_login(&self, report: LoginReport<'_>) {
        log_authentication(report);
    }
}

/// Returns the credentials with which this node authenticates to other nodes. In ZooKeeper mode the
/// controller is reached on the inter-broker listener.
#[must_use]
pub fn node_credentials(config: &BrokerConfig) -> NodeCredentials {
    let credentials_for = |listener: &String| config.sasl.get(listener)?.client_credentials.clone();
    let brokers = credentials_for(&config.inter_broker_listener_name);
    let controller_listener = config.controller_listener_names.first();
    NodeCredentials {
        controllers: controller_listener.map_or_else(|| brokers.clone(), credentials_for),
        brokers,
    }
}

fn has_sasl_listener(listeners: &BTreeMap<String, SaslConfig>) -> bool {
    listeners.values().any(|sasl| sasl.uses.accepts)
}

/// Wraps `node` in a SASL guard if any listener needs one. `node` is `broker` itself or the
/// combined node that contains it.
#[must_use]
pub fn guard_broker(
    node: Arc<dyn Node>,
    broker: &Arc<Broker>,
    environment: &NodeEnvironment,
) -> Arc<dyn Node> {
    if !has_sasl_listener(&broker.listener_security().config().sasl) {
        return node;
    }
    let source = BrokerCredentialSource(Arc::clone(broker), Arc::clone(&environment.key_servers));
    Arc::new(SaslGuard::new(
        node,
        Arc::clone(&environment.entropy),
        Readiness::OnReadyOutput,
        source,
    ))
}

/// Wraps a controller in a SASL guard if any of its own listeners needs one. `broker` is the broker
/// of the same node, if there is one.
#[must_use]
pub fn guard_controller(
    controller: Arc<Controller>,
    listeners: BTreeMap<String, SaslConfig>,
    broker: Option<&Broker>,
    environment: &NodeEnvironment,
) -> Arc<dyn Node> {
    if !has_sasl_listener(&listeners) {
        return controller;
    }
    let sasl = match broker {
        Some(broker) => ControllerSasl::Dynamic(broker.listener_security()),
        None => ControllerSasl::Static(listeners),
    };
    let source = ControllerCredentialSource(
        Arc::clone(&controller),
        sasl,
        Arc::clone(&environment.key_servers),
    );
    Arc::new(SaslGuard::new(
        controller,
        Arc::clone(&environment.entropy),
        Readiness::Immediate,
        source,
    ))
}
