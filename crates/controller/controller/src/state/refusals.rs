//! Rate-limits warnings about rejected requests, so that a retrying node does not flood the log.

use std::collections::BTreeMap;
use std::time::Duration;

use types::Instant;

/// Minimum interval between identical warnings.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// The last logged rejection of each sender.
#[derive(Debug)]
pub(crate) struct RejectionLog<Sender, Reason>(BTreeMap<Sender, (Reason, Instant)>);

impl<Sender, Reason> Default for RejectionLog<Sender, Reason> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<Sender: Ord, Reason: Clone + PartialEq> RejectionLog<Sender, Reason> {
    /// Returns whether to log this rejection, and remembers it if so.
    pub(crate) fn should_log(&mut self, sender: Sender, reason: &Reason, now: Instant) -> bool {
        self.0
            .retain(|_, (_, logged_at)| now.since(*logged_at) < LOG_INTERVAL);
        let is_new = self
            .0
            .get(&sender)
            .is_none_or(|(logged, _)| logged != reason);
        if is_new {
            self.0.insert(sender, (reason.clone(), now));
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use controller_core::RegistrationError;
    use types::BrokerId;

    use super::*;

    #[test]
    fn repeated_rejection_is_logged_once_per_minute() {
        let mut rejections = RejectionLog::default();
        let (first, second) = (BrokerId(1), BrokerId(2));
        let duplicate = RegistrationError::DuplicateBrokerRegistration(first);
        let begin = Instant(0);
        assert!(rejections.should_log(first, &duplicate, begin));
        assert!(!rejections.should_log(first, &duplicate, begin + Duration::from_secs(59)));
        assert!(rejections.should_log(second, &duplicate, begin + Duration::from_secs(59)));
        assert!(rejections.should_log(first, &RegistrationError::NoDirectories, begin));
        assert!(rejections.should_log(first, &duplicate, begin));
        assert!(rejections.should_log(first, &duplicate, begin + LOG_INTERVAL));
    }
}
