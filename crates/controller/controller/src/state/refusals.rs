//! Requests that were refused, so that a node that asks again and again does not fill the log.

use std::collections::BTreeMap;
use std::time::Duration;

use types::Instant;

/// How long the same refusal is not logged again.
const SILENCE: Duration = Duration::from_secs(60);

/// The refusal that was logged last for each sender.
#[derive(Debug)]
pub(crate) struct Refusals<Sender, Reason>(BTreeMap<Sender, (Reason, Instant)>);

impl<Sender, Reason> Default for Refusals<Sender, Reason> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<Sender: Ord, Reason: Clone + PartialEq> Refusals<Sender, Reason> {
    /// Whether a refusal is to be logged.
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
    fn a_refusal_is_logged_once_a_minute_and_another_one_at_once() {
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
