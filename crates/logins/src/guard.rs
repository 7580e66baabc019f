//! Stands before a node whose listeners have SASL.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use authentication::{FailureLimiter, KeySet};
use bytes::Bytes;
use environment::{ConnectionInfo, Entropy, Event, LoginState, Node, Output, Reply, RequestId};
use metadata::Image;
use protocol::ApiKey;
use settings::{SaslConfig, Secret, SigningKeys};
use types::Now;

use crate::logins::{Asked, Logins, api};
use crate::registered::KnownKeys;
use crate::report::LoginReport;

/// Where a node knows from who may log in.
pub trait Knows: Send + Sync {
    /// The settings of a listener as they hold now. Asked for once in a login.
    fn sasl(&self, listener: &str) -> Option<SaslConfig>;

    /// The metadata: the users of SCRAM are there.
    fn image(&self) -> Image;

    /// The cached public keys that verify OAuth tokens.
    ///
    /// # Errors
    /// Why there are none.
    fn signing_keys(&self, keys: &SigningKeys) -> Result<Arc<KeySet>, String>;

    /// A token names a key that is not among [`Knows::signing_keys`]: there may be new ones.
    fn on_unknown_key(&self, keys: &SigningKeys);

    /// `delegation.token.secret.key`; none where the node has no delegation tokens.
    fn token_secret(&self) -> Option<Secret>;

    /// A login ended.
    fn on_login(&self, report: LoginReport<'_>);
}

/// A node that only those reach who have logged in, where a listener asks for it.
pub struct Guard {
    node: Arc<dyn Node>,
    logins: Logins,
    keys: KnownKeys,
    failures: FailureLimiter,
    knows: Box<dyn Knows>,
    /// False until the node serves clients: before that it may not know its users.
    is_ready: AtomicBool,
    /// What came before that.
    early: Mutex<Vec<(ConnectionInfo, RequestId, Bytes)>>,
}

impl Guard {
    /// Before a node. A broker says when it is ready, and a controller does not.
    #[must_use]
    pub fn new(
        node: Arc<dyn Node>,
        entropy: Arc<dyn Entropy>,
        says_ready: bool,
        knows: impl Knows + 'static,
    ) -> Self {
        let mut salt = [0; 18];
        entropy.fill(&mut salt);
        Self {
            node,
            keys: KnownKeys::new(salt),
            failures: FailureLimiter::default(),
            logins: Logins::new(entropy),
            knows: Box::new(knows),
            is_ready: AtomicBool::new(!says_ready),
            early: Mutex::default(),
        }
    }

    fn early(&self) -> MutexGuard<'_, Vec<(ConnectionInfo, RequestId, Bytes)>> {
        self.early.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn admit(&self, now: Now, from: &ConnectionInfo, request: Bytes) -> Result<Bytes, Reply> {
        let asked = Asked {
            now,
            from,
            knows: &*self.knows,
            keys: &self.keys,
            failures: &self.failures,
        };
        self.logins.admit(&asked, request)
    }

    /// Keeps a message of a login until the node is ready; gives it back if that is now.
    fn keep(&self, from: &ConnectionInfo, id: RequestId, request: Bytes) -> Option<Bytes> {
        if self.is_ready.load(Ordering::Acquire) || api(&request) == Some(ApiKey::ApiVersions) {
            return Some(request);
        }
        let mut early = self.early();
        if self.is_ready.load(Ordering::Acquire) {
            return Some(request);
        }
        early.push((from.clone(), id, request));
        None
    }

    /// Enters the node; when it says that it is ready, the logins go on that wait for it.
    fn enter<T>(
        &self,
        now: Now,
        out: &mut Vec<Output>,
        enter: impl FnOnce(&dyn Node, &mut Vec<Output>) -> T,
    ) -> T {
        let before = out.len();
        let result = enter(&*self.node, out);
        let mut new = out.iter().skip(before);
        if !self.is_ready.load(Ordering::Relaxed) && new.any(|it| matches!(it, Output::Ready)) {
            let early = {
                let mut early = self.early();
                self.is_ready.store(true, Ordering::Release);
                std::mem::take(&mut *early)
            };
            for (from, id, request) in early {
                let reply = match self.admit(now, &from, request) {
                    Ok(request) => self.node.handle(now, &from, id, request, out),
                    Err(reply) => reply,
                };
                if !matches!(reply, Reply::Later) {
                    out.push(Output::Reply(id, reply));
                }
            }
        }
        result
    }
}

impl Node for Guard {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        let request = match from.login {
            LoginState::NotNeeded | LoginState::OwnProcess => request,
            LoginState::Missing | LoginState::Proven { .. } => {
                let Some(request) = self.keep(from, id, request) else {
                    return Reply::Later;
                };
                match self.admit(now, from, request) {
                    Ok(request) => request,
                    Err(reply) => return reply,
                }
            }
        };
        self.enter(now, out, |node, out| {
            node.handle(now, from, id, request, out)
        })
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::Disconnected(connection) = event {
            self.logins.forget(connection);
            self.early().retain(|(from, ..)| from.id != connection);
        }
        self.enter(now, out, |node, out| node.on(now, event, out));
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.enter(now, out, |node, out| node.tick(now, out));
    }
}
