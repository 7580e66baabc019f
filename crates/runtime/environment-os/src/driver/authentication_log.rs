//! Logs connections that fail before authentication, and audits certificate authentication. The
//! node audits SASL authentication.

use std::fmt::Display;
use std::sync::Arc;

use authentication::FailureLimiter;
use authorizer_core::{AUDIT, AuditLine, Client};
use tracing::info;
use types::{Instant, Principal};

use super::listen::ListenerInfo;

/// Limits how often one listener's failed connections are logged and audited.
#[derive(Debug, Default)]
pub(super) struct FailureLogLimiters {
    log: FailureLimiter,
    audit: FailureLimiter,
}

pub(super) struct UnauthenticatedClient<'a> {
    pub(super) listener: &'a ListenerInfo,
    pub(super) host: &'a Arc<str>,
}

impl<'a> UnauthenticatedClient<'a> {
    pub(super) fn new(listener: &'a ListenerInfo, host: &'a Arc<str>) -> Self {
        Self { listener, host }
    }

    /// Logs why the connection is being closed, unless the rate limit suppresses the line.
    pub(super) fn log_failure(&self, now: Instant, message: &dyn Display) {
        let Self { listener, host } = self;
        if let Some(count) = listener.failure_limiters.log.admit(now, host) {
            let suppressed = (count > 0).then_some(count);
            info!(listener = %listener.name, %host, suppressed, "{message}");
        }
    }

    pub(super) fn audit_login(&self, principal: &Principal) {
        self.audit("login", principal.clone(), &[]);
    }

    /// Audits a rejected certificate, unless the rate limit suppresses the line.
    pub(super) fn audit_rejection(&self, now: Instant, reason: &str) {
        let Some(suppressed) = self.listener.failure_limiters.audit.admit(now, self.host) else {
            return;
        };
        let mut details: Vec<(_, &dyn Display)> = vec![("reason", &reason)];
        if suppressed > 0 {
            details.push(("suppressed", &suppressed));
        }
        self.audit("login_refused", Principal::anonymous(), &details);
    }

    fn audit(
        &self,
        event: &'static str,
        principal: Principal,
        details: &[(&'static str, &dyn Display)],
    ) {
        let client = Client {
            principal: Arc::new(principal),
            host: Arc::clone(self.host),
        };
        let common: [(_, &dyn Display); 2] = [
            ("listener", &self.listener.name),
            ("mechanism", &"certificate"),
        ];
        let line = AuditLine {
            event,
            client: &client,
            fields: &[&common, details].concat(),
        };
        info!(target: AUDIT, "{line}");
    }
}
