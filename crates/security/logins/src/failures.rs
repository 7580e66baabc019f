//! Rate-limited reporting of authentication failures.

use std::sync::{Mutex, MutexGuard, PoisonError};

use authentication::{ClientText, FailureLimiter, Refusal};
use environment::{ConnectionInfo, Output};
use types::{Instant, Principal};

use crate::guard::Knows;
use crate::report::LoginReport;

/// Maximum length of the reason in a report, in bytes.
const REASON_BYTES_MAX: usize = 768;

/// A failed authentication.
pub(crate) struct Failure {
    pub(crate) from: ConnectionInfo,
    pub(crate) mechanism: String,
    pub(crate) refusal: Refusal,
}

impl Failure {
    // RENAME knows source
    fn report(&self, knows: &dyn Knows, suppressed: u64) {
        let user = self.refusal.user.as_ref();
        let user = user.map(|user| ClientText::new(user).to_string());
        let named = user.as_deref().map(Principal::user);
        knows.on_login(LoginReport {
            from: &self.from,
            principal: named.as_ref().unwrap_or(&self.from.principal),
            mechanism: &ClientText::new(&self.mechanism).to_string(),
            token_id: user.as_deref().filter(|_| self.refusal.is_token),
            refused: Some(&ClientText::with_limit(&self.refusal.why, REASON_BYTES_MAX).to_string()),
            suppressed,
        });
    }
}

/// Reports failures. When a rate limit window ends, the last suppressed failure is reported with a
/// count of the others.
#[derive(Default)]
// RENAME Failures FailureReporter
pub(crate) struct Failures {
    limiter: FailureLimiter,
    last_suppressed: Mutex<Option<Failure>>,
}

impl Failures {
    fn lock(&self) -> MutexGuard<'_, Option<Failure>> {
        let last = self.last_suppressed.lock();
        last.unwrap_or_else(PoisonError::into_inner)
    }

    // RENAME knows source
    pub(crate) fn report(&self, now: Instant, knows: &dyn Knows, failure: Failure) {
        let mut last = self.lock();
        let Some(suppressed) = self.limiter.admit(now, &failure.from.host) else {
            *last = Some(failure);
            return;
        };
        drop(last);
        failure.report(knows, suppressed);
    }

    /// Reports the suppressed failures if their window has ended, and otherwise schedules a tick for that time.
    // RENAME knows source
    pub(crate) fn tick(&self, now: Instant, knows: &dyn Knows, out: &mut Vec<Output>) {
        if self.limiter.summary_due().is_some_and(|due| due <= now) {
            self.flush(knows);
        }
        self.schedule(out);
    }

    /// Schedules a tick for the end of the window if failures were suppressed.
    pub(crate) fn schedule(&self, out: &mut Vec<Output>) {
        out.extend(self.limiter.summary_due().map(Output::WakeAt));
    }

    /// Reports the suppressed failures now.
    // RENAME knows source
    pub(crate) fn flush(&self, knows: &dyn Knows) {
        let mut last = self.lock();
        let (failure, count) = (last.take(), self.limiter.take_suppressed());
        drop(last);
        if let (Some(failure), Some(others)) = (failure, count.checked_sub(1)) {
            failure.report(knows, others);
        }
    }
}
