//! Which quota applies to a client: the most specific one, as Kafka searches for it.

use core::net::IpAddr;
use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::SecurityAndQuotas;

use crate::quota_type::{CLIENT_ID, IP, QuotaType, USER};

/// A client as quotas distinguish it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientName<'a> {
    /// The name of its principal, without the type.
    pub user: &'a str,
    /// The client id of the request; empty if it has none.
    pub client_id: &'a str,
}

/// The quota that applies to a client, and who shares it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Limit<'a> {
    /// How much per second.
    pub rate: f64,
    /// Whose use counts together: an empty name stands for all.
    pub shared_by: ClientName<'a>,
}

/// What is set for names of one kind, and for all others.
#[derive(Clone, PartialEq, Debug)]
struct Named<T> {
    names: BTreeMap<Arc<str>, T>,
    default: Option<T>,
}

impl<T> Default for Named<T> {
    fn default() -> Self {
        Self {
            names: BTreeMap::new(),
            default: None,
        }
    }
}

impl<T> Named<T> {
    fn find(&self, name: &str) -> Option<&T> {
        self.names.get(name).or(self.default.as_ref())
    }
}

impl<T: Default> Named<T> {
    fn entry(&mut self, name: Option<&Arc<str>>) -> &mut T {
        match name {
            Some(name) => self.names.entry(name.clone()).or_default(),
            None => self.default.get_or_insert_default(),
        }
    }
}

/// The quotas of one user, or of all users without their own.
#[derive(Clone, PartialEq, Debug, Default)]
struct UserLimits {
    all_clients: Option<f64>,
    clients: Named<f64>,
}

/// The quotas of one type for users and client ids, ready to be searched for each request.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ClientLimits {
    users: Named<UserLimits>,
    clients: Named<f64>,
}

impl ClientLimits {
    /// The quotas of a type that are set.
    #[must_use]
    pub fn of(quotas: &SecurityAndQuotas, quota_type: QuotaType) -> Self {
        let mut limits = Self::default();
        let all = quotas.client_quotas.iter();
        for ((entity, _), rate) in all.filter(|((_, key), _)| &**key == quota_type.key()) {
            // Kinds are sorted by their names.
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

    /// Whether nobody has a quota.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The quota that applies to a client: that of its user and client id before that of its user alone, what names the user
    /// before what is for all users, and quotas of client ids last.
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

/// How many connections addresses may open per second.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct AddressLimits {
    /// Those of single addresses.
    pub addresses: BTreeMap<IpAddr, f64>,
    /// That of each other address; none for no limit.
    pub default: Option<f64>,
}

impl AddressLimits {
    /// The quotas that are set.
    #[must_use]
    pub fn of(quotas: &SecurityAndQuotas) -> Self {
        let mut limits = Self::default();
        let all = quotas.client_quotas.iter();
        let key = QuotaType::ConnectionRate.key();
        for ((entity, _), rate) in all.filter(|((_, known), _)| &**known == key) {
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

    /// The limit of an address.
    #[must_use]
    pub fn find(&self, address: IpAddr) -> Option<f64> {
        self.addresses.get(&address).copied().or(self.default)
    }
}
