//! Wraps a node whose listeners use SASL.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use authentication::{KeySet, Refusal};
use bytes::Bytes;
use environment::{ConnectionInfo, Entropy, Event, LoginState, Node, Output, Reply, RequestId};
use metadata::Image;
use protocol::ApiKey;
use settings::{SaslConfig, Secret, SigningKeys};
use types::Now;

use crate::failures::Failures;
use crate::logins::{Asked, Logins, api};
use crate::provisional::{Admission, HeldRequest, ProvisionalLogin, ProvisionalLogins};
use crate::registered::KnownKeys;
use crate::report::LoginReport;

/// Supplies the credentials and settings for SASL authentication.
// RENAME Knows CredentialSource
pub trait Knows: Send + Sync {
    /// Returns a listener's current SASL settings. Called once per authentication.
    fn sasl(&self, listener: &str) -> Option<SaslConfig>;

    /// Returns the metadata image, which holds SCRAM credentials and delegation tokens.
    fn image(&self) -> Image;

    /// Returns whether the listeners are controller listeners.
    fn is_controller(&self) -> bool;

    /// Returns whether [`CredentialSource::image`] is known to be current. Not called again after
    /// it has returned `true`.
    fn is_caught_up(&self) -> bool;

    /// Returns the cached public keys that verify OAuth tokens, or the reason why there are none.
    fn signing_keys(&self, keys: &SigningKeys) -> Result<Arc<KeySet>, String>;

    /// Called when a token names a key missing from [`CredentialSource::signing_keys`], which may
    /// need a refresh.
    fn on_unknown_key(&self, keys: &SigningKeys);

    /// Returns `delegation.token.secret.key`, or `None` if delegation tokens are disabled.
    fn token_secret(&self) -> Option<Secret>;

    /// Called when an authentication succeeds or fails.
    fn on_login(&self, report: LoginReport<'_>);
}

/// When a node can start authenticating clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Readiness {
    /// From the start, like a controller.
    Immediate,
    /// Once it emits [`Output::Ready`], like a broker.
    Announced,
}

/// A [`Node`] wrapper that requires authentication on SASL listeners.
// RENAME Guard SaslGuard
pub struct Guard {
    node: Arc<dyn Node>,
    logins: Logins,
    keys: KnownKeys,
    failures: Failures,
    provisional: ProvisionalLogins,
    // RENAME knows source
    knows: Box<dyn Knows>,
    /// False until the node serves clients, because it may not have loaded its users before then.
    is_ready: AtomicBool,
    /// Requests that arrived before the node was ready.
    // RENAME early early_requests
    early: Mutex<Vec<HeldRequest>>,
}

impl Guard {
    /// Wraps `node`.
    #[must_use]
    pub fn new(
        node: Arc<dyn Node>,
        entropy: Arc<dyn Entropy>,
        readiness: Readiness,
        knows: impl Knows + 'static,
    ) -> Self {
        let mut salt = [0; 18];
        entropy.fill(&mut salt);
        Self {
            node,
            keys: KnownKeys::new(salt),
            failures: Failures::default(),
            provisional: ProvisionalLogins::new(knows.is_caught_up()),
            logins: Logins::new(entropy),
            knows: Box::new(knows),
            is_ready: AtomicBool::new(readiness == Readiness::Immediate),
            early: Mutex::default(),
        }
    }

    // RENAME early lock_early_requests
    fn early(&self) -> MutexGuard<'_, Vec<HeldRequest>> {
        self.early.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn context<'a>(&'a self, now: Now, from: &'a ConnectionInfo) -> Asked<'a> {
        Asked {
            now,
            from,
            knows: &*self.knows,
            keys: &self.keys,
            failures: &self.failures,
            provisional: &self.provisional,
        }
    }

    /// Returns the request if the wrapped node should handle it, or else the reply.
    fn admit(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
    ) -> Result<Bytes, Reply> {
        if let LoginState::Proven { .. } = from.login {
            match self.provisional.admit(from, id, &request) {
                Admission::Allowed => {}
                Admission::Held => return Err(Reply::Later),
                Admission::Verify(login) => self.verify(now, from, &login)?,
            }
        }
        self.logins.admit(&self.context(now, from), request)
    }

    /// Confirms a provisional authentication, or closes its connection.
    fn verify(
        &self,
        now: Now,
        from: &ConnectionInfo,
        login: &ProvisionalLogin,
    ) -> Result<(), Reply> {
        if login.is_valid_in(&self.knows.image()) {
            self.provisional.remove(from.id);
            return Ok(());
        }
        let why = "its credentials were changed or removed after the snapshot from which this controller started";
        if let LoginState::Proven { mechanism, .. } = from.login {
            let context = self.context(now, from);
            context.report_refusal(mechanism, &Refusal::open(why));
        }
        Err(Reply::Close(why.to_owned()))
    }

    /// Handles a request that was held.
    fn resume(&self, now: Now, (from, id, request): HeldRequest, out: &mut Vec<Output>) {
        let reply = match self.admit(now, &from, id, request) {
            Ok(request) => self.node.handle(now, &from, id, request, out),
            Err(reply) => reply,
        };
        if !matches!(reply, Reply::Later) {
            out.push(Output::Reply(id, reply));
        }
    }

    /// Holds a request until the node is ready. Returns it if it need not wait.
    // RENAME keep hold_until_ready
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

    /// Calls the wrapped node, then resumes held requests if the node has become ready or has
    /// caught up.
    // RENAME enter call_node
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
            for held in early {
                self.resume(now, held, out);
            }
        }
        if !self.provisional.is_caught_up() && self.knows.is_caught_up() {
            for (login, held) in self.provisional.release() {
                match self.verify(now, &held.0, &login) {
                    Ok(()) => self.resume(now, held, out),
                    Err(reply) => out.push(Output::Reply(held.1, reply)),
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
                match self.admit(now, from, id, request) {
                    Ok(request) => request,
                    Err(reply) => {
                        self.failures.schedule(out);
                        return reply;
                    }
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
            self.provisional.remove(connection);
            self.early().retain(|(from, ..)| from.id != connection);
        }
        if let Event::Stop = event {
            self.failures.flush(&*self.knows);
        }
        self.enter(now, out, |node, out| node.on(now, event, out));
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.failures.tick(now.instant, &*self.knows, out);
        self.enter(now, out, |node, out| node.tick(now, out));
    }
}
