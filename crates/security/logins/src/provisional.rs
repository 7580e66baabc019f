//! Authentication on a controller that has not yet caught up with the metadata log.
//!
//! After a restart a controller has only its last snapshot, which may contain credentials that have
//! since been revoked. It cannot reject them all, because the other voters may authenticate with
//! them. Such an authentication is provisional: it allows only the requests needed to form a
//! quorum. Other requests wait until the controller has caught up and verified that the credential
//! is unchanged.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use authentication::Hash;
use bytes::Bytes;
use environment::{ConnectionId, ConnectionInfo, RequestId};
use fail_stop::{Mutex, MutexGuard};
use metadata::Image;
use protocol::ApiKey;

use crate::authenticator::api_key;

/// Identifies a SCRAM user or a delegation token.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Credential {
    User(String, Hash),
    Token(String),
}

/// A credential, and the possibly stale metadata that contained it.
#[derive(Clone)]
pub(crate) struct ProvisionalLogin {
    pub(crate) credential: Credential,
    pub(crate) image: Image,
}

impl ProvisionalLogin {
    /// Returns whether the credential has not been revoked in `current`: a user's keys are
    /// unchanged, or a token still exists and its expiration time has not been moved earlier. Does
    /// not compare the expiration time with the clock.
    pub(crate) fn is_unrevoked_in(&self, current: &Image) -> bool {
        let (old, new) = (
            self.image.security_and_quotas(),
            current.security_and_quotas(),
        );
        match &self.credential {
            Credential::User(name, hash) => {
                let key = (name.as_str().into(), hash.number());
                old.scram_credentials.get(&key) == new.scram_credentials.get(&key)
            }
            Credential::Token(id) => {
                let [old, new] = [old, new].map(|it| it.delegation_tokens.get(id.as_str()));
                old.zip(new)
                    .is_some_and(|(old, new)| new.expiration_timestamp >= old.expiration_timestamp)
            }
        }
    }

    fn allows(&self, request: &Bytes) -> bool {
        let is_user = matches!(self.credential, Credential::User(..));
        match api_key(request) {
            Some(ApiKey::ApiVersions | ApiKey::SaslHandshake) => true,
            Some(
                ApiKey::Vote
                | ApiKey::BeginQuorumEpoch
                | ApiKey::EndQuorumEpoch
                | ApiKey::Fetch
                | ApiKey::FetchSnapshot
                | ApiKey::DescribeCluster
                | ApiKey::DescribeQuorum,
            ) => is_user,
            _ => false,
        }
    }
}

/// A request that was deferred with [`environment::Reply::Later`].
pub(crate) type HeldRequest = (ConnectionInfo, RequestId, Bytes);

/// The verdict on a request from an authenticated connection.
pub(crate) enum Admission {
    Allowed,
    Held,
    /// The controller has caught up, so the credential must be verified first.
    Verify(ProvisionalLogin),
}

struct Connection {
    login: ProvisionalLogin,
    held: Vec<HeldRequest>,
}

/// The provisionally authenticated connections. No other lock is acquired while its mutex is held.
pub(crate) struct ProvisionalLogins {
    /// Changes only once, from `false` to `true`, while `connections` is locked.
    is_caught_up: AtomicBool,
    connections: Mutex<BTreeMap<ConnectionId, Connection>>,
    /// False if the node was already caught up at startup. Requests then skip the lock.
    is_enabled: bool,
}

impl ProvisionalLogins {
    pub(crate) fn new(is_caught_up: bool) -> Self {
        Self {
            is_caught_up: AtomicBool::new(is_caught_up),
            connections: Mutex::default(),
            is_enabled: !is_caught_up,
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ConnectionId, Connection>> {
        self.connections.lock()
    }

    pub(crate) fn is_caught_up(&self) -> bool {
        self.is_caught_up.load(Ordering::Acquire)
    }

    /// Marks a connection as provisional. An earlier entry is kept, so that starting to
    /// re-authenticate as another user cannot replace it.
    pub(crate) fn add(&self, connection: ConnectionId, login: ProvisionalLogin) {
        let held = Vec::new();
        let mut connections = self.lock();
        connections
            .entry(connection)
            .or_insert(Connection { login, held });
    }

    pub(crate) fn remove(&self, connection: ConnectionId) {
        self.lock().remove(&connection);
    }

    pub(crate) fn admit(&self, from: &ConnectionInfo, id: RequestId, request: &Bytes) -> Admission {
        if !self.is_enabled {
            return Admission::Allowed;
        }
        match self.lock().get_mut(&from.id) {
            Some(connection) if self.is_caught_up() => Admission::Verify(connection.login.clone()),
            Some(connection) if !connection.login.allows(request) => {
                connection.held.push((from.clone(), id, request.clone()));
                Admission::Held
            }
            _ => Admission::Allowed,
        }
    }

    /// Marks the controller as caught up, and returns the held requests with their credentials.
    pub(crate) fn release_held_requests(&self) -> Vec<(ProvisionalLogin, HeldRequest)> {
        let mut connections = self.lock();
        self.is_caught_up.store(true, Ordering::Release);
        let mut released = Vec::new();
        for Connection { login, held } in connections.values_mut() {
            released.extend(held.drain(..).map(|request| (login.clone(), request)));
        }
        released
    }
}
