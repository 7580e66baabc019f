//! Finds the most specific quota for a client, using Kafka's precedence rules.

use core::net::IpAddr;
use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::SecurityAndQuotas;

use crate::quota_type::{CLIENT_ID, IP, QuotaType, USER};

/// The user and client ID that identify a client for quotas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientName<'a> {
    /// The principal's name, without its type.
    pub user: &'a str,
    /// The request's client ID. Empty if it has none.
    pub client_id: &'a str,
}

/// The quota that applies to a client, and the clients that share it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Limit<'a> {
    /// The allowed amount per second.
    pub rate: f64,
    /// The clients whose usage is added up. An empty field matches all.
    pub shared_by: ClientName<'a>,
}

/// Values by name, with a default for all other names.
#[derive(Clone, PartialEq, Debug)]
struct NameMap<T> {
    names: BTreeMap<Arc<str>, T>,
    default: Option<T>,
}

impl<T> Default for NameMap<T> {
    fn default() -> Self {
        Self {
            names: BTreeMap::new(),
            default: None,
        }
    }
}

impl<T> NameMap<T> {
    fn find(&self, name: &str) -> Option<&T> {
        self.names.get(name).or(self.default.as_ref())
    }
}

impl<T: Default> NameMap<T> {
    fn entry(&mut self, name: Option<&Arc<str>>) -> &mut T {
        match name {
            Some(name) => self.names.entry(name.clone()).or_default(),
            None => self.default.get_or_insert_default(),
        }
    }
}

/// The quotas of one user, or of the default user.
#[derive(Clone, PartialEq, Debug, Default)]
struct UserLimits {
    all_clients: Option<f64>,
    clients: NameMap<f64>,
}

/// The user and client ID quotas of one type, indexed for lookup on every request.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ClientLimits {
    users: NameMap<UserLimits>,
    clients: NameMap<f64>,
}

impl ClientLimits {
    /// Collects the configured quotas of one type.
    #[must_use]
    pub fn from_metadata(quotas: &SecurityAndQuotas, quota_type: QuotaType) -> Self {
        let mut limits = Self::default();
        let all = quotas.client_quotas.iter();
        for ((entity, _), rate) in all.filter(|((_, key), _)| &**key == quota_type.key()) {
            // An entity's components are sorted by type name.
            match entity.as_slice() {
                [(user, name)] if &**user == USER => {
                    limits.users.entry(name.as_ref()).all_clients = Some(*rate);
                }
                [(client, name)] if &**client == CLIENT_ID => {
                    *limits.clients.entry(name.as_ref()) = *rate;
                }
                [(client, id), (user, name)] if &**client == CLIENT_ID && &**user == USER => {
                    let user = limits.users.entry(name.as_ref());
                    *user.clients.entry(id.as_ref()) = *rate;
                }
                _ => {}
            }
        }
        limits
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the most specific quota for a client. A quota for a user and client ID overrides one
    /// for the user alone, and a named user overrides the default user. Quotas for a client ID
    /// alone have the lowest precedence.
    #[must_use]
    pub fn find<'a>(&self, client: ClientName<'a>) -> Option<Limit<'a>> {
        let ClientName { user, client_id } = client;
        let levels = [self.users.names.get(user), self.users.default.as_ref()];
        for level in levels.into_iter().flatten() {
            if !client_id.is_empty()
                && let Some(&rate) = level.clients.find(client_id)
            {
                let shared_by = client;
                return Some(Limit { rate, shared_by });
            }
            if let Some(rate) = level.all_clients {
                let client_id = "";
                let shared_by = ClientName { user, client_id };
                return Some(Limit { rate, shared_by });
            }
        }
        let rate = *self
            .clients
            .find(client_id)
            .filter(|_| !client_id.is_empty())?;
        let user = "";
        let shared_by = ClientName { user, client_id };
        Some(Limit { rate, shared_by })
    }
}

/// Maximum number of new connections per second from each IP address.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct AddressLimits {
    pub addresses: BTreeMap<IpAddr, f64>,
    /// The limit for every address that is not in `addresses`. `None` means unlimited.
    pub default: Option<f64>,
}

impl AddressLimits {
    /// Collects the configured IP quotas.
    #[must_use]
    pub fn from_metadata(quotas: &SecurityAndQuotas) -> Self {
        let mut limits = Self::default();
        let all = quotas.client_quotas.iter();
        let key = QuotaType::ConnectionRate.key();
        for ((entity, _), rate) in all.filter(|((_, quota_key), _)| &**quota_key == key) {
            let [(kind, name)] = entity.as_slice() else {
                continue;
            };
            match name.as_deref().map(str::parse::<IpAddr>) {
                _ if &**kind != IP => {}
                None => limits.default = Some(*rate),
                Some(Ok(address)) => {
                    limits.addresses.insert(address.to_canonical(), *rate);
                }
                Some(Err(_)) => {}
            }
        }
        limits
    }

    #[must_use]
    pub fn find(&self, address: IpAddr) -> Option<f64> {
        self.addresses.get(&address).copied().or(self.default)
    }
}
