//! Authorization servers: their keys, which sign the tokens of clients, and tokens with which this node logs in at others.

mod http;
mod keys;
mod tokens;

pub(crate) use keys::FetchedKeys;
pub(crate) use tokens::OwnTokens;

use std::time::{Duration, Instant};

use settings::AuthorizationServer;

/// How often the log says that a server still does not answer.
const WARN_AGAIN_AFTER: Duration = Duration::from_secs(60);

/// The pauses between attempts that fail: each is twice as long as the one before.
struct Backoff {
    next: Duration,
    warned: Option<Instant>,
}

impl Backoff {
    fn new(server: &AuthorizationServer) -> Self {
        Self {
            next: server.retry_backoff,
            warned: None,
        }
    }

    /// Notes a failure. Returns how long to wait.
    fn failed(&mut self, server: &AuthorizationServer, what: &str, why: &str) -> Duration {
        if self
            .warned
            .is_none_or(|at| at.elapsed() >= WARN_AGAIN_AFTER)
        {
            self.warned = Some(Instant::now());
            tracing::warn!("cannot fetch {what} from {}: {why}", server.url);
        }
        let wait = self.next.max(Duration::from_millis(1));
        self.next = (wait * 2).min(server.retry_backoff_max.max(wait));
        wait
    }

    fn succeeded(&mut self, server: &AuthorizationServer) {
        *self = Self::new(server);
    }
}

#[cfg(test)]
mod tests;
