//! Replaces the retention defaults in this broker's file that would delete more than those on which
//! the brokers agree.

use std::sync::Arc;

use metadata::{Delta, Image, RETENTION_PAUSED};
use settings::{DEFAULT_POLICY_KEY, RETENTION_DEFAULT_KEYS, RetentionDefaults};

use crate::runtime::shared::Shared;

/// The result of asking the other brokers for their retention defaults.
#[derive(PartialEq, Eq, Debug)]
pub enum SurveyedRetention {
    NotAsked,
    /// No more than half of the registered brokers' files are known.
    TooFewResponses,
    /// The text of the defaults that keep what any known file would keep.
    Found(String),
}

/// Whether the cluster agrees with the cleanup policy that this broker applies by default.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DefaultPolicy {
    /// It is a dynamic setting, or the agreed policy allows as much.
    Confirmed,
    /// It is limited to what the agreed policy allows too.
    Replaced,
    /// It is from this broker's file, and no policy is agreed yet.
    Unconfirmed,
}

/// The agreed retention defaults at one point in time.
#[derive(Debug)]
pub struct AgreedRetention<'a> {
    shared: &'a Shared,
    image: &'a Image,
    /// Loaded only if the image has no agreed defaults.
    surveyed: Option<Arc<SurveyedRetention>>,
}

impl Shared {
    pub fn agreed_retention<'a>(&'a self, image: &'a Image) -> AgreedRetention<'a> {
        let is_recorded = !image.agreed_retention().is_empty();
        AgreedRetention {
            shared: self,
            image,
            surveyed: (!is_recorded).then(|| self.surveyed_retention.load_full()),
        }
    }
}

impl AgreedRetention<'_> {
    /// Returns the value that replaces `key` in this broker's file: a dynamic setting, or else an
    /// agreed default.
    pub(super) fn dynamic_setting(&self, key: &str) -> Option<&str> {
        self.shared.dynamic_settings(self.image)(key).or_else(|| self.replacement(key))
    }

    pub(super) fn default_policy(&self) -> DefaultPolicy {
        let is_dynamic = self.shared.dynamic_settings(self.image)(DEFAULT_POLICY_KEY).is_some();
        if self.replacement(DEFAULT_POLICY_KEY).is_some() {
            DefaultPolicy::Replaced
        } else if is_dynamic || self.defaults().is_some() {
            DefaultPolicy::Confirmed
        } else {
            DefaultPolicy::Unconfirmed
        }
    }

    fn defaults(&self) -> Option<RetentionDefaults<'_>> {
        match self.surveyed.as_deref() {
            None => Some(RetentionDefaults(self.image.agreed_retention())),
            Some(SurveyedRetention::Found(text)) => Some(RetentionDefaults(text)),
            Some(SurveyedRetention::NotAsked | SurveyedRetention::TooFewResponses) => None,
        }
    }

    fn has_too_few_responses(&self) -> bool {
        self.surveyed.as_deref() == Some(&SurveyedRetention::TooFewResponses)
    }

    fn replacement(&self, key: &str) -> Option<&str> {
        let file = RetentionDefaults(self.shared.retention_defaults.as_str());
        let agreed = Some(self.defaults().unwrap_or(RetentionDefaults::UNLIMITED));
        let dynamic = |key: &str| self.shared.dynamic_settings(self.image)(key);
        agreed
            .filter(|it| *it != file)?
            .replacement(key, file, dynamic)
    }

    /// Returns the text of the defaults that replace those in this broker's file, or
    /// [`RETENTION_PAUSED`]. It is empty before the first survey, although nothing is deleted then
    /// either.
    #[must_use]
    pub fn replacements(&self) -> String {
        if self.has_too_few_responses() {
            return RETENTION_PAUSED.to_owned();
        }
        let keys = (RETENTION_DEFAULT_KEYS.into_iter()).filter(|_| self.defaults().is_some());
        RetentionDefaults::format(keys.filter_map(|key| Some((key, self.replacement(key)?))))
    }

    /// Warns of the replacements if `delta` unfences this broker. The controller has handled its
    /// first report by then.
    pub fn warn_if_unfenced(&self, delta: &Delta) {
        let id = self.shared.id;
        let before = delta.brokers.get(&id).map(|it| it.before.as_ref());
        if before.is_some_and(|it| it.is_none_or(|it| it.fenced)) && self.image.is_active(id) {
            self.warn();
        }
    }

    /// Warns of the replacements, if there are any.
    pub fn warn(&self) {
        let replaced = self.replacements();
        if self.has_too_few_responses() {
            tracing::warn!(
                "this broker deletes nothing by the retention defaults in its file until it knows \
                 those of most registered brokers. Run `highwater cluster health`"
            );
        } else if !replaced.is_empty() {
            tracing::warn!(
                "this broker's file would delete data that the cluster has kept so far: using \
                 `{replaced}` until all registered brokers are running with the same values. Run \
                 `highwater cluster health`"
            );
        }
    }
}
