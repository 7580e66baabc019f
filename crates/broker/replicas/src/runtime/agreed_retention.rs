//! Replaces the retention defaults in this broker's file that would delete more than those on which
//! the brokers agree.

use std::sync::Arc;

use metadata::{ConfigResource, Delta, Image, RETENTION_PAUSED};
use settings::{DEFAULT_POLICY_KEY, RETENTION_DEFAULT_KEYS, RetentionDefaults};

use crate::runtime::shared::Shared;

/// The result of asking the other brokers for their retention defaults.
#[derive(PartialEq, Eq, Debug)]
pub enum SurveyedRetention {
    NotAsked,
    /// Like `Found`, but without limits, because the brokers that have not responded may keep more.
    Incomplete(String),
    /// The text of the defaults that keep what any responding broker would keep.
    Found(String),
}

impl SurveyedRetention {
    /// Returns whether the limits in this broker's file are suspended until more brokers respond.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        matches!(self, Self::Incomplete(_))
    }
}

/// Whether the other brokers apply the same `cleanup.policy` to a topic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PolicyStatus {
    /// It is set on the topic.
    OfTopic,
    /// It is a dynamic broker setting, or the agreed policy allows as much.
    Confirmed,
    /// It is limited to what the agreed policy allows too.
    Replaced,
    /// It is from this broker's configuration file, and some brokers have not reported theirs.
    Unconfirmed,
    /// It is from this broker's configuration file, and the other brokers have not been asked yet.
    Unknown,
}

/// The agreed retention defaults at one point in time.
#[derive(Debug)]
pub struct AgreedRetention<'a> {
    shared: &'a Shared,
    image: &'a Image,
    /// Loaded only if the image has no agreed defaults.
    surveyed: Option<Arc<SurveyedRetention>>,
    /// Whether the agreed defaults equal those in this broker's file, as they usually do.
    replaces_nothing: bool,
}

impl Shared {
    pub fn agreed_retention<'a>(&'a self, image: &'a Image) -> AgreedRetention<'a> {
        let is_recorded = !image.agreed_retention().is_empty();
        AgreedRetention {
            shared: self,
            image,
            surveyed: (!is_recorded).then(|| self.surveyed_retention.load_full()),
            replaces_nothing: image.agreed_retention() == self.retention_defaults.as_str(),
        }
    }
}

impl AgreedRetention<'_> {
    /// Returns the value that replaces `key` in this broker's file: a dynamic setting, or else an
    /// agreed default.
    pub(super) fn dynamic_setting(&self, key: &str) -> Option<&str> {
        self.shared.dynamic_settings(self.image)(key).or_else(|| self.replacement(key))
    }

    pub(super) fn policy_status(&self, topic: &str) -> PolicyStatus {
        let topic = self.image.topic_config(topic);
        if topic.is_some_and(|it| it.contains_key("cleanup.policy")) {
            return PolicyStatus::OfTopic;
        }
        let is_dynamic = self.shared.dynamic_settings(self.image)(DEFAULT_POLICY_KEY).is_some();
        match (
            self.surveyed.as_deref(),
            self.replacement(DEFAULT_POLICY_KEY),
        ) {
            _ if is_dynamic => PolicyStatus::Confirmed,
            (Some(SurveyedRetention::NotAsked), _) => PolicyStatus::Unknown,
            // No further response can restrict an empty policy.
            (_, Some("")) => PolicyStatus::Replaced,
            (Some(SurveyedRetention::Incomplete(_)), _) => PolicyStatus::Unconfirmed,
            (_, Some(_)) => PolicyStatus::Replaced,
            (_, None) => PolicyStatus::Confirmed,
        }
    }

    /// Returns whether every broker is known to apply the same policy to a topic with `status`.
    pub(super) fn is_policy_shared(&self, status: PolicyStatus) -> bool {
        match status {
            PolicyStatus::OfTopic => true,
            PolicyStatus::Confirmed | PolicyStatus::Replaced => !has_broker_policy(self.image),
            PolicyStatus::Unconfirmed | PolicyStatus::Unknown => false,
        }
    }

    fn defaults(&self) -> RetentionDefaults<'_> {
        match self.surveyed.as_deref() {
            None => RetentionDefaults(self.image.agreed_retention()),
            Some(SurveyedRetention::Found(text) | SurveyedRetention::Incomplete(text)) => {
                RetentionDefaults(text)
            }
            Some(SurveyedRetention::NotAsked) => RetentionDefaults::UNLIMITED,
        }
    }

    fn is_paused(&self) -> bool {
        self.surveyed.as_ref().is_some_and(|it| it.is_paused())
    }

    fn replacement(&self, key: &str) -> Option<&str> {
        if self.replaces_nothing {
            return None;
        }
        let own = RetentionDefaults(self.shared.retention_defaults.as_str());
        (self.defaults()).replacement(key, own, self.shared.dynamic_settings(self.image))
    }

    /// Returns the text of the defaults that replace those in this broker's file, or
    /// [`RETENTION_PAUSED`]. It is empty before the first survey, although nothing is deleted then
    /// either.
    #[must_use]
    pub fn replacements(&self) -> String {
        if self.is_paused() {
            return RETENTION_PAUSED.to_owned();
        }
        let is_known = self.surveyed.as_deref() != Some(&SurveyedRetention::NotAsked);
        let keys = RETENTION_DEFAULT_KEYS.into_iter().filter(|_| is_known);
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
        if self.is_paused() {
            tracing::warn!(
                "this broker deletes nothing by the retention defaults in its file while it waits \
                 for those of other registered brokers. Run `highwater cluster health`"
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

/// Returns whether any broker has a dynamic cleanup policy of its own.
fn has_broker_policy(image: &Image) -> bool {
    let mut configs =
        (image.brokers().keys()).filter_map(|id| image.config(&ConfigResource::broker(*id)));
    configs.any(|it| it.contains_key(DEFAULT_POLICY_KEY))
}
