//! SASL authentication of a connection, before its first call and again before the session expires.

use std::time::Duration;

use authentication::SaslClient;
use bytes::Bytes;
use types::Instant;

use super::{Peer, RequestKind, State};
use crate::sasl::{SaslExchange, SaslStep};

impl Peer {
    /// Starts authentication. Calls wait until it completes.
    pub fn authenticate(&mut self, now: Instant, client: SaslClient) {
        self.sasl = Some(SaslExchange::new(client));
        self.reauthenticate_at = Instant::NEVER;
        self.send_sasl_request(now);
    }

    fn send_sasl_request(&mut self, now: Instant) {
        let correlation_id = self.allocate_correlation_id();
        let request = self.sasl.as_ref().map(|it| it.next_request(correlation_id));
        if let Some(frame) = request {
            let deadline = now + self.limits.dial_timeout;
            self.send_internal(RequestKind::Sasl, frame, correlation_id, deadline);
        }
    }

    pub(super) fn on_sasl_response(&mut self, now: Instant, response: Bytes) {
        let Some(exchange) = &mut self.sasl else {
            return;
        };
        match exchange.on_response(response) {
            SaslStep::Continue => self.send_sasl_request(now),
            SaslStep::Done(lifetime_ms) => {
                self.sasl = None;
                if lifetime_ms > 0 {
                    // Kafka clients also re-authenticate from 85% of the session lifetime.
                    let delay = Duration::from_millis(lifetime_ms).mul_f64(0.85);
                    self.reauthenticate_at = now + delay;
                }
                self.send_queued(now);
            }
            SaslStep::Failed(reason) => {
                self.authentication_error = Some(reason);
                self.fail_in_flight();
                self.fail_queued();
                self.state = State::Broken;
            }
        }
    }

    /// Takes the reason for the last authentication failure, as a clause for a log message.
    pub fn take_authentication_error(&mut self) -> Option<String> {
        self.authentication_error.take()
    }
}
