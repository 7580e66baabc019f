//! Validates the `highwater.console.*` settings against the node's listeners.

use std::net::IpAddr;

use console::PublicUrl;
use settings::{BrokerConfig, ClientAuth, ConsoleConfig, Listener, format_address};

pub(super) const LISTENER_KEY: &str = "highwater.console.listener";
const CLIENT_LISTENER_KEY: &str = "highwater.console.client.listener";
const URL_KEY: &str = "highwater.console.url";
const INSECURE_KEY: &str = "highwater.console.insecure";

pub(super) struct ValidatedConfig {
    pub(super) settings: ConsoleConfig,
    /// The advertised address of the Kafka listener that the console connects to.
    pub(super) client_listener: Listener,
    pub(super) url: Option<PublicUrl>,
    /// The names of this node that browsers may use.
    pub(super) hosts: Vec<String>,
    pub(super) warnings: Vec<String>,
}

/// Returns `None` if the console is disabled.
pub(super) fn validate(node: &BrokerConfig) -> Result<Option<ValidatedConfig>, String> {
    let Some(settings) = &node.console else {
        return Ok(None);
    };
    if !node.roles.broker {
        return Err(format!(
            "{LISTENER_KEY} is set on a node without the broker role. Set it on brokers only"
        ));
    }
    check_port(node, settings)?;
    let listener = select_listener(node, settings)?;
    let url = settings.url.as_ref().map(|text| {
        let url = text.parse::<PublicUrl>();
        url.map_err(|reason| format!("{URL_KEY}={text}: {reason}"))
    });
    let url = url.transpose()?;
    let mut warnings = Vec::from_iter(check_exposure(settings, listener, url.as_ref())?);
    if node.is_node_listener(&listener.name) && node.advertised_listeners.len() > 1 {
        warnings.push(format!(
            "{CLIENT_LISTENER_KEY}={} is the inter-broker listener, so console users bypass any \
             network restrictions on it. Prefer a listener for clients",
            listener.name
        ));
    }
    let mut hosts = vec![listener.host.clone()];
    hosts.extend((!is_wildcard(&settings.host)).then(|| settings.host.clone()));
    Ok(Some(ValidatedConfig {
        settings: settings.clone(),
        client_listener: listener.clone(),
        url,
        hosts,
        warnings,
    }))
}

fn check_port(node: &BrokerConfig, settings: &ConsoleConfig) -> Result<(), String> {
    let kafka = node
        .listeners
        .iter()
        .map(|it| ("listeners", &it.host, it.port));
    let metrics = node.metrics_listener.iter();
    let metrics = metrics.map(|(host, port)| ("highwater.metrics.listener", host, *port));
    for (key, host, port) in kafka.chain(metrics) {
        let overlaps = *host == settings.host || is_wildcard(host) || is_wildcard(&settings.host);
        if overlaps && port == settings.port && port != 0 {
            return Err(format!(
                "{LISTENER_KEY} and {key} both use port {port}. Give the console its own port"
            ));
        }
    }
    Ok(())
}

/// Selects the Kafka listener. With several listeners there is no default, because a wrong guess
/// could expose one that relies on network restrictions.
fn select_listener<'a>(
    node: &'a BrokerConfig,
    settings: &ConsoleConfig,
) -> Result<&'a Listener, String> {
    let candidates = node.advertised_listeners.as_slice();
    let names: Vec<&str> = candidates.iter().map(|it| it.name.as_str()).collect();
    let names = names.join(", ");
    let listener = match (&settings.client_listener, candidates) {
        (None, [only]) => only,
        (None, _) => {
            return Err(format!(
                "{CLIENT_LISTENER_KEY} is required because the broker has several listeners. Set \
                 it to the one that clients use: {names}"
            ));
        }
        (Some(name), _) => {
            let found = candidates
                .iter()
                .find(|it| it.name.eq_ignore_ascii_case(name));
            found.ok_or_else(|| {
                format!(
                    "{CLIENT_LISTENER_KEY}={name} is not an advertised broker listener. Set it to \
                     one of: {names}"
                )
            })?
        }
    };
    let tls = node.tls.get(&listener.name);
    if tls.is_some_and(|tls| tls.client_auth == ClientAuth::Required) {
        return Err(format!(
            "the console cannot use listener {}, which requires client certificates. Set \
             {CLIENT_LISTENER_KEY} to a SASL_SSL listener, or remove {LISTENER_KEY} and run \
             `highwater console` with your own certificate",
            listener.name
        ));
    }
    Ok(listener)
}

/// Rejects a console that other machines could reach without authentication or encryption. If the
/// operator has accepted that, returns a warning instead.
fn check_exposure(
    settings: &ConsoleConfig,
    listener: &Listener,
    url: Option<&PublicUrl>,
) -> Result<Option<String>, String> {
    let remote_url = url.filter(|url| !url.is_loopback());
    let setting = match (remote_url, &settings.url) {
        (Some(_), Some(text)) => format!("{URL_KEY}={text}"),
        _ if is_loopback(&settings.host) => return Ok(None),
        _ => format!(
            "{LISTENER_KEY}={}",
            format_address(&settings.host, settings.port)
        ),
    };
    let use_sasl_ssl = format!("Set {CLIENT_LISTENER_KEY} to a SASL_SSL listener");
    let (missing, remedy) = if !listener.protocol.has_sasl() {
        ("authentication", use_sasl_ssl.as_str())
    } else if !listener.protocol.has_tls() {
        ("encryption", use_sasl_ssl.as_str())
    } else if remote_url.is_some_and(|url| !url.is_https()) {
        ("encryption", "Use an https URL")
    } else {
        return Ok(None);
    };
    let problem = format!("{setting} exposes the console to other machines without {missing}");
    match settings.insecure {
        true => Ok(Some(format!("{problem}. Restrict network access"))),
        false => Err(format!(
            "{problem}. {remedy}, use a loopback address, or accept the risk with \
             {INSECURE_KEY}=true"
        )),
    }
}

/// Other names do not count as loopback, because their addresses can change.
fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|it: IpAddr| it.is_loopback())
}

fn is_wildcard(host: &str) -> bool {
    host.is_empty() || host.parse().is_ok_and(|it: IpAddr| it.is_unspecified())
}
