//! SASL authentication of a connection, before its first call and again before the session expires.

use std::time::Duration;

use authentication::Attempt;
use bytes::Bytes;
use types::Instant;

use super::{Asked, Peer, State};
use crate::login::{Answered, Login};

impl Peer {
    /// Starts authentication. Calls wait until it completes.
    // RENAME log_in authenticate
    pub fn log_in(&mut self, now: Instant, attempt: Attempt) {
        self.login = Some(Login::new(attempt));
        self.login_again_at = Instant::NEVER;
        self.continue_login(now);
    }

    // RENAME continue_login send_sasl_request
    fn continue_login(&mut self, now: Instant) {
        let correlation_id = self.correlation_id();
        let question = self.login.as_ref().map(|it| it.question(correlation_id));
        if let Some(frame) = question {
            let deadline = now + self.limits.dial_max;
            self.ask(Asked::Login, frame, correlation_id, deadline);
        }
    }

    // RENAME take_login on_sasl_response
    // RENAME answer response
    pub(super) fn take_login(&mut self, now: Instant, answer: Bytes) {
        let Some(login) = &mut self.login else {
            return;
        };
        match login.on_answer(answer) {
            Answered::Continue => self.continue_login(now),
            Answered::Done(lifetime_ms) => {
                self.login = None;
                if lifetime_ms > 0 {
                    // Kafka clients also re-authenticate from 85% of the session lifetime.
                    let early = Duration::from_millis(lifetime_ms).mul_f64(0.85);
                    self.login_again_at = now + early;
                }
                self.send_queued(now);
            }
            Answered::Refused(why) => {
                self.refused = Some(why);
                self.fail();
                self.fail_queued();
                self.state = State::Broken;
            }
        }
    }

    /// Takes the reason for the last authentication failure, worded to complete a log message.
    // RENAME take_refusal take_authentication_error
    pub fn take_refusal(&mut self) -> Option<String> {
        self.refused.take()
    }
}
