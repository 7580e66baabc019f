//! Rate-limited reporting of authentication failures.

use authentication::{AuthenticationFailure, ClientText, FailureLimiter};
use environment::{ConnectionInfo, Output};
use fail_stop::{Mutex, MutexGuard};
use types::{Instant, Principal};

use crate::guard::CredentialSource;
use crate::report::LoginReport;

/// Maximum length of the reason in a report, in bytes.
const REASON_BYTES_MAX: usize = 768;

pub(crate) struct Failure {
    pub(crate) from: ConnectionInfo,
    pub(crate) mechanism: String,
    pub(crate) error: AuthenticationFailure,
}

impl Failure {
    fn report(&self, source: &dyn CredentialSource, suppressed: u64) {
        let user = self.error.user.as_ref();
        let user = user.map(|user| ClientText::new(user).to_string());
        let claimed = user.as_deref().map(Principal::user);
        source.on_login(LoginReport {
            from: &self.from,
            principal: claimed.as_ref().unwrap_or(&self.from.principal),
            mechanism: &ClientText::new(&self.mechanism).to_string(),
            token_id: user.as_deref().filter(|_| self.error.is_token),
            failure_reason: Some(
                &ClientText::with_limit(&self.error.reason, REASON_BYTES_MAX).to_string(),
            ),
            suppressed,
        });
    }
}

/// Reports failures. When a rate limit window ends, the last suppressed failure is reported with a
/// count of the others.
#[derive(Default)]
pub(crate) struct FailureReporter {
    limiter: FailureLimiter,
    last_suppressed: Mutex<Option<Failure>>,
}

impl FailureReporter {
    fn lock(&self) -> MutexGuard<'_, Option<Failure>> {
        self.last_suppressed.lock()
    }

    pub(crate) fn report(&self, now: Instant, source: &dyn CredentialSource, failure: Failure) {
        let mut last = self.lock();
        let Some(suppressed) = self.limiter.admit(now, &failure.from.host) else {
            *last = Some(failure);
            return;
        };
        drop(last);
        failure.report(source, suppressed);
    }

    /// Reports the suppressed failures if their window has ended, and otherwise schedules a tick
    /// for that time.
    pub(crate) fn tick(&self, now: Instant, source: &dyn CredentialSource, out: &mut Vec<Output>) {
        if self.limiter.summary_due().is_some_and(|due| due <= now) {
            self.flush(source);
        }
        self.schedule_tick(out);
    }

    /// Schedules a tick for the end of the window if failures were suppressed.
    pub(crate) fn schedule_tick(&self, out: &mut Vec<Output>) {
        out.extend(self.limiter.summary_due().map(Output::WakeAt));
    }

    /// Reports the suppressed failures now.
    pub(crate) fn flush(&self, source: &dyn CredentialSource) {
        let mut last = self.lock();
        let (failure, count) = (last.take(), self.limiter.take_suppressed());
        drop(last);
        if let (Some(failure), Some(others)) = (failure, count.checked_sub(1)) {
            failure.report(source, others);
        }
    }
}
