//! Rate-limits warnings about rejected requests, so that a retrying node does not flood the log.

use std::collections::BTreeMap;
use std::time::Duration;

use types::Instant;

/// Minimum interval between identical warnings.
// RENAME SILENCE LOG_INTERVAL
const SILENCE: Duration = Duration::from_secs(60);

/// The last logged rejection of each sender.
#[derive(Debug)]
// RENAME Refusals RejectionLog
pub(crate) struct Refusals<Sender, Reason>(BTreeMap<Sender, (Reason, Instant)>);

impl<Sender, Reason> Default for Refusals<Sender, Reason> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<Sender: Ord, Reason: Clone + PartialEq> Refusals<Sender, Reason> {
    /// Returns whether to log this rejection, and remembers it if so.
    // RENAME is_news should_log
    pub(crate) fn is_news(&mut self, sender: Sender, reason: &Reason, now: Instant) -> bool {
        self.0
            .retain(|_, (_, logged_at)| now.since(*logged_at) < SILENCE);
        let is_news = self.0.get(&sender).is_none_or(|(known, _)| known != reason);
        if is_news {
            self.0.insert(sender, (reason.clone(), now));
        }
        is_news
    }
}

#[cfg(test)]
mod tests {
    use controller_core::RegistrationError;
    use types::BrokerId;

    use super::*;

    #[test]
    fn repeated_rejection_is_logged_once_per_minute() {
        let mut refusals = Refusals::default();
        let (first, second) = (BrokerId(1), BrokerId(2));
        let duplicate = RegistrationError::DuplicateBrokerRegistration(first);
        let begin = Instant(0);
        assert!(refusals.is_news(first, &duplicate, begin));
        assert!(!refusals.is_news(first, &duplicate, begin + Duration::from_secs(59)));
        assert!(refusals.is_news(second, &duplicate, begin + Duration::from_secs(59)));
        assert!(refusals.is_news(first, &RegistrationError::NoDirectories, begin));
        assert!(refusals.is_news(first, &duplicate, begin));
        assert!(refusals.is_news(first, &duplicate, begin + SILENCE));
    }
}
