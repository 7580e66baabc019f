//! Applies the browser's address to ACLs and to the audit log.
//!
//! Brokers see the console's address instead of the browser's, so a user could bypass an ACL that
//! names a host. The policy therefore rejects a user if any of their ACLs matches only one of the
//! two addresses, or if an ACL names a host and one of the addresses is unknown.

use std::fmt::Display;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use authentication::{Credentials, FailureLimiter, Mechanism};
use authorizer_core::{AUDIT, AuditLine, Client, ResourceType};
use base64ct::{Base64UrlUnpadded, Encoding as _};
use broker::Broker;
use console::AccessPolicy;
use environment::Clock as _;
use environment_os::OsClock;
use metadata::{AccessControl, HostPattern, Image};
use settings::Listener;
use types::Principal;

use super::source_addresses::{Endpoints, SourceAddresses};
use super::validation::ValidatedConfig;

pub(super) struct BrokerPolicy {
    broker: Arc<Broker>,
    listener: Listener,
    /// Whether requests may come from a proxy, which hides the browser's address.
    is_proxied: bool,
    source_addresses: SourceAddresses,
    /// Limits audit lines per browser address. The broker's own limit counts all console users as
    /// one host, so one user's failures could hide those of the others.
    failures: FailureLimiter,
    clock: OsClock,
}

impl BrokerPolicy {
    pub(super) fn new(broker: Arc<Broker>, config: &ValidatedConfig) -> Self {
        Self {
            broker,
            listener: config.client_listener.clone(),
            is_proxied: config.url.is_some(),
            source_addresses: SourceAddresses::default(),
            failures: FailureLimiter::default(),
            clock: OsClock::new(),
        }
    }

    /// Returns the principal that the credentials have if a broker accepts them, or `None` if it
    /// cannot be determined.
    fn claimed_principal(&self, credentials: &Credentials) -> Option<Principal> {
        match credentials.mechanism {
            Mechanism::OauthBearer => {
                let config = self.broker.listener_security().config();
                let tokens = config.sasl.get(&self.listener.name)?.tokens.as_ref()?;
                bearer_principal(&credentials.password.0, &tokens.rules.name_claim)
            }
            // The user name of a delegation token is its ID, not its owner.
            _ if credentials.is_token => None,
            Mechanism::Scram(_) | Mechanism::Plain => Some(Principal::user(&credentials.user)),
        }
    }

    /// Returns the endpoints of this broker and of all unfenced ones.
    fn endpoints(&self, image: &Image) -> Endpoints {
        let brokers = image.brokers().values().filter(|it| !it.fenced);
        brokers
            .filter_map(|broker| broker.endpoint(&self.listener.name))
            .map(|endpoint| (endpoint.host.to_string(), endpoint.port))
            .chain([(self.listener.host.clone(), self.listener.port)])
            .collect()
    }
}

impl AccessPolicy for BrokerPolicy {
    fn check_address(
        &self,
        credentials: Option<&Credentials>,
        browser: IpAddr,
    ) -> Result<(), String> {
        let config = self.broker.listener_security().config();
        let Some(authorizer) = &config.authorizer else {
            return Ok(());
        };
        let image = self.broker.image();
        let principal = match credentials {
            Some(credentials) => self.claimed_principal(credentials),
            None => Some(Principal::anonymous()),
        };
        let principal = principal.as_ref();
        if principal.is_some_and(|it| authorizer.super_users.contains(it)) {
            return Ok(());
        }
        let patterns = host_patterns(&image.security_and_quotas().access_control, principal);
        if patterns.is_empty() {
            return Ok(());
        }
        if self.is_proxied {
            return Err(rejection("your address is unknown behind a proxy"));
        }
        let sources = self.source_addresses.get(self.endpoints(&image));
        let sources = sources.ok_or_else(|| rejection("the console's own address is unknown"))?;
        let browser = browser.to_canonical().to_string();
        for source in sources.iter().map(IpAddr::to_string) {
            if patterns
                .iter()
                .any(|it| it.contains(&browser) != it.contains(&source))
            {
                return Err(rejection(&format!(
                    "brokers would see the console's address instead of yours ({browser})"
                )));
            }
        }
        Ok(())
    }

    fn record_login(
        &self,
        credentials: &Credentials,
        browser: SocketAddr,
        result: Result<(), &str>,
    ) {
        let result = result
            .map_err(str::to_owned)
            .and_then(|()| self.check_address(Some(credentials), browser.ip()));
        let host: Arc<str> = browser.ip().to_canonical().to_string().into();
        let suppressed = match result {
            Ok(()) => Some(0),
            Err(_) => self.failures.admit(self.clock.now().instant, &host),
        };
        let Some(suppressed) = suppressed else { return };
        let principal = self.claimed_principal(credentials);
        let principal = Arc::new(principal.unwrap_or_else(Principal::anonymous));
        let mut fields: Vec<(_, &dyn Display)> = vec![
            ("listener", &self.listener.name),
            ("mechanism", &credentials.mechanism),
        ];
        if let Err(reason) = &result {
            fields.push(("reason", reason));
        }
        if suppressed > 0 {
            fields.push(("suppressed", &suppressed));
        }
        let line = AuditLine {
            event: result
                .as_ref()
                .map_or("console_login_refused", |()| "console_login"),
            client: &Client { principal, host },
            fields: &fields,
        };
        tracing::info!(target: AUDIT, "{line}");
    }
}

/// The message does not quote the ACL, because the user may lack permission to list ACLs.
fn rejection(reason: &str) -> String {
    format!(
        "An ACL that applies to you is limited to certain hosts, and {reason}. Run `highwater \
         console` on your own machine instead."
    )
}

/// Reads the user name from a JWT without verifying it. The brokers verify the token before it
/// grants any access.
fn bearer_principal(token: &str, name_claim: &str) -> Option<Principal> {
    let claims = Base64UrlUnpadded::decode_vec(token.split('.').nth(1)?).ok()?;
    let claims: serde_json::Value = serde_json::from_slice(&claims).ok()?;
    Some(Principal::user(claims.get(name_claim)?.as_str()?.trim()))
}

/// Returns the hosts other than `*` in the ACLs for `principal` and for `User:*`. If the principal
/// is unknown, every ACL may apply.
fn host_patterns<'a>(
    acls: &'a AccessControl,
    principal: Option<&Principal>,
) -> Vec<&'a HostPattern> {
    let wildcard = Principal::user("*");
    let applies = |other: &Principal| *other == wildcard || principal.is_none_or(|it| it == other);
    ResourceType::ALL
        .iter()
        .flat_map(|resource_type| acls.patterns_for_type(resource_type.number()))
        .flat_map(|(_, _, by_principal)| by_principal.iter())
        .filter(|(other, _)| applies(other))
        .flat_map(|(_, entries)| entries.iter().map(|entry| &entry.hosts))
        .filter(|hosts| **hosts != HostPattern::All)
        .collect()
}
