//! Wraps a node whose listeners use SASL.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use authentication::{AuthenticationFailure, KeySet};
use bytes::Bytes;
use environment::{
    AuthenticationState, ConnectionInfo, Entropy, Event, Node, Output, Reply, RequestId,
};
use fail_stop::{Mutex, MutexGuard};
use metadata::Image;
use protocol::ApiKey;
use settings::{SaslConfig, Secret, SigningKeys};
use types::Now;

use crate::authenticator::{AuthContext, Authenticator, api_key};
use crate::credentials::ScramKeyCache;
use crate::failures::FailureReporter;
use crate::provisional::{Admission, HeldRequest, ProvisionalLogin, ProvisionalLogins};
use crate::report::LoginReport;

/// Supplies the credentials and settings for SASL authentication.
pub trait CredentialSource: Send + Sync {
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
    OnReadyOutput,
}

/// A [`Node`] wrapper that requires authentication on SASL listeners.
pub struct SaslGuard {
    node: Arc<dyn Node>,
    authenticator: Authenticator,
    keys: ScramKeyCache,
    failures: FailureReporter,
    provisional: ProvisionalLogins,
    source: Box<dyn CredentialSource>,
    /// False until the node serves clients, because it may not have loaded its users before then.
    is_ready: AtomicBool,
    /// Requests that arrived before the node was ready.
    early_requests: Mutex<Vec<HeldRequest>>,
}

impl SaslGuard {
    #[must_use]
    pub fn new(
        node: Arc<dyn Node>,
        entropy: Arc<dyn Entropy>,
        readiness: Readiness,
        source: impl CredentialSource + 'static,
    ) -> Self {
        let mut salt = [0; 18];
        entropy.fill(&mut salt);
        Self {
            node,
            keys: ScramKeyCache::new(salt),
            failures: FailureReporter::default(),
            provisional: ProvisionalLogins::new(source.is_caught_up()),
            authenticator: Authenticator::new(entropy),
            source: Box::new(source),
            is_ready: AtomicBool::new(readiness == Readiness::Immediate),
            early_requests: Mutex::default(),
        }
    }

    fn lock_early_requests(&self) -> MutexGuard<'_, Vec<HeldRequest>> {
        self.early_requests.lock()
    }

    fn context<'a>(&'a self, now: Now, from: &'a ConnectionInfo) -> AuthContext<'a> {
        AuthContext {
            now,
            from,
            source: &*self.source,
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
        if let AuthenticationState::Authenticated { .. } = from.authentication {
            match self.provisional.admit(from, id, &request) {
                Admission::Allowed => {}
                Admission::Held => return Err(Reply::Later),
                Admission::Verify(login) => self.verify_provisional_login(now, from, &login)?,
            }
        }
        self.authenticator.admit(&self.context(now, from), request)
    }

    /// Checks a provisional authentication against the current metadata. Returns a reply that
    /// closes the connection if the credential has changed.
    fn verify_provisional_login(
        &self,
        now: Now,
        from: &ConnectionInfo,
        login: &ProvisionalLogin,
    ) -> Result<(), Reply> {
        if login.is_unrevoked_in(&self.source.image()) {
            self.provisional.remove(from.id);
            return Ok(());
        }
        let reason = "its credentials were changed or removed after the snapshot from which this \
                   controller started";
        if let AuthenticationState::Authenticated { mechanism, .. } = from.authentication {
            let context = self.context(now, from);
            context.report_failure(mechanism, &AuthenticationFailure::public(reason));
        }
        Err(Reply::Close(reason.to_owned()))
    }

    /// Handles a request that was deferred until the node was ready or had caught up.
    fn resume_request(&self, now: Now, (from, id, request): HeldRequest, out: &mut Vec<Output>) {
        let reply = match self.admit(now, &from, id, request) {
            Ok(request) => self.node.handle(now, &from, id, request, out),
            Err(reply) => reply,
        };
        if !matches!(reply, Reply::Later) {
            out.push(Output::Reply(id, reply));
        }
    }

    /// Defers a request until the node is ready. Returns the request if it can be handled now.
    fn hold_until_ready(
        &self,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
    ) -> Option<Bytes> {
        if self.is_ready.load(Ordering::Acquire) || api_key(&request) == Some(ApiKey::ApiVersions) {
            return Some(request);
        }
        let mut early = self.lock_early_requests();
        if self.is_ready.load(Ordering::Acquire) {
            return Some(request);
        }
        early.push((from.clone(), id, request));
        None
    }

    /// Calls the wrapped node, then resumes held requests if the node has become ready or has
    /// caught up.
    fn call_node<T>(
        &self,
        now: Now,
        out: &mut Vec<Output>,
        call: impl FnOnce(&dyn Node, &mut Vec<Output>) -> T,
    ) -> T {
        let before = out.len();
        let result = call(&*self.node, out);
        let mut new = out.iter().skip(before);
        if !self.is_ready.load(Ordering::Relaxed) && new.any(|it| matches!(it, Output::Ready)) {
            let early = {
                let mut early = self.lock_early_requests();
                self.is_ready.store(true, Ordering::Release);
                std::mem::take(&mut *early)
            };
            for held in early {
                self.resume_request(now, held, out);
            }
        }
        if !self.provisional.is_caught_up() && self.source.is_caught_up() {
            for (login, held) in self.provisional.release_held_requests() {
                match self.verify_provisional_login(now, &held.0, &login) {
                    Ok(()) => self.resume_request(now, held, out),
                    Err(reply) => out.push(Output::Reply(held.1, reply)),
                }
            }
        }
        result
    }
}

impl Node for SaslGuard {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        let request = match from.authentication {
            AuthenticationState::NotNeeded | AuthenticationState::OwnProcess => request,
            AuthenticationState::Pending | AuthenticationState::Authenticated { .. } => {
                let Some(request) = self.hold_until_ready(from, id, request) else {
                    return Reply::Later;
                };
                match self.admit(now, from, id, request) {
                    Ok(request) => request,
                    Err(reply) => {
                        self.failures.schedule_tick(out);
                        return reply;
                    }
                }
            }
        };
        self.call_node(now, out, |node, out| {
            node.handle(now, from, id, request, out)
        })
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::Disconnected(connection) = event {
            self.authenticator.remove_exchange(connection);
            self.provisional.remove(connection);
            self.lock_early_requests()
                .retain(|(from, ..)| from.id != connection);
        }
        if let Event::Stop = event {
            self.failures.flush(&*self.source);
        }
        self.call_node(now, out, |node, out| node.on(now, event, out));
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.failures.tick(now.instant, &*self.source, out);
        self.call_node(now, out, |node, out| node.tick(now, out));
    }
}
