//! Clients for OAuth authorization servers. They fetch the keys that verify client tokens, and the
//! tokens with which this node authenticates to other nodes.

mod http;
mod keys;
mod tokens;

pub(crate) use keys::KeySetCache;
pub(crate) use tokens::NodeTokens;

use std::time::{Duration, Instant};

use settings::AuthorizationServer;

/// Minimum interval between warnings about a failing server.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Exponential backoff between failed requests.
struct Backoff {
    next_delay: Duration,
    last_warning: Option<Instant>,
}

impl Backoff {
    fn new(server: &AuthorizationServer) -> Self {
        Self {
            next_delay: server.retry_backoff,
            last_warning: None,
        }
    }

    /// Records a failure, and returns the delay before the next attempt.
    fn record_failure(
        &mut self,
        server: &AuthorizationServer,
        resource: &str,
        reason: &str,
    ) -> Duration {
        if self
            .last_warning
            .is_none_or(|at| at.elapsed() >= WARNING_INTERVAL)
        {
            self.last_warning = Some(Instant::now());
            tracing::warn!("cannot fetch {resource} from {}: {reason}", server.url);
        }
        let wait = self.next_delay.max(Duration::from_millis(1));
        self.next_delay = (wait * 2).min(server.retry_backoff_max.max(wait));
        wait
    }

    fn reset(&mut self, server: &AuthorizationServer) {
        *self = Self::new(server);
    }
}

#[cfg(test)]
mod tests;
