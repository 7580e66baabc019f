//! Asks the other brokers for their retention defaults while the metadata has no agreed ones.
//!
//! Kafka and earlier releases neither report nor record these defaults, but they respond to
//! DescribeConfigs. A wrong default is most likely in such a cluster, when a broker first runs this
//! release. This broker therefore applies its own defaults only after all registered brokers have
//! responded, or after most have and a grace period has passed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use environment::Lane;
use metadata::Image;
use protocol::messages::describe_configs::DescribeConfigsResult;
use replicas::locked;
use replicas::runtime::agreed_retention::SurveyedRetention;
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use settings::{RETENTION_DEFAULT_KEYS, RetentionDefaults, Source};
use types::{BrokerEpoch, BrokerId, Instant};

use super::config_query::{BrokerSettings, query_brokers};
use crate::admin::describe_configs::source_code;
use crate::broker::Broker;

/// The time before a round of requests. A new cluster records its defaults sooner.
const DELAY: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_secs(10);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for the remaining brokers once most have responded. They may be about to start,
/// but may also be former brokers that were never unregistered.
const GRACE_PERIOD: Duration = Duration::from_mins(15);

/// Collects the defaults of the other brokers. It runs on the background thread.
pub(crate) struct RetentionSurvey {
    shared: Arc<Shared>,
    pub(crate) calls: Calls<Broker>,
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The defaults in each broker's configuration file. They can change only with its epoch.
    defaults: BTreeMap<BrokerId, (BrokerEpoch, String)>,
    /// The time since which this broker has known the defaults of most registered brokers.
    majority_since: Option<Instant>,
    /// Whether a round is scheduled or in progress.
    is_active: bool,
}

impl RetentionSurvey {
    pub(crate) fn new(shared: &Arc<Shared>, calls: &CallIds) -> Self {
        Self {
            shared: Arc::clone(shared),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::default(),
        }
    }

    /// Schedules a round, unless one is active or the metadata has agreed defaults.
    pub(crate) fn schedule(&self, cx: &mut Context<'_>) {
        self.schedule_after(cx, DELAY);
    }

    fn schedule_after(&self, cx: &mut Context<'_>, delay: Duration) {
        if self.shared.image.load().agreed_retention().is_empty()
            && !std::mem::replace(&mut locked(&self.state).is_active, true)
        {
            let event = TimerEvent::Task(Task::RetentionSurvey);
            (self.shared.deadlines).schedule(cx.now.instant + delay, event, cx.out);
        }
    }

    /// Starts the scheduled round.
    pub(crate) fn start(&self, broker: &Broker, cx: &mut Context<'_>) {
        let image = self.shared.image.load();
        if !image.agreed_retention().is_empty() || broker.lifecycle.has_stopped() {
            locked(&self.state).is_active = false;
            return;
        }
        let epochs = self.unknown_brokers(&image);
        let targets = Vec::from_iter(epochs.keys().filter_map(|id| {
            (self.shared).broker_target(&image, *id, Lane::Repair, REQUEST_TIMEOUT)
        }));
        let keys = Vec::from_iter(RetentionDefaults::source_keys());
        let finish = move |broker: &Broker, cx: &mut Context<'_>, results: BrokerSettings| {
            let defaults = results.iter().filter_map(|(id, result)| {
                Some((*id, (*epochs.get(id)?, static_defaults(result))))
            });
            let survey = &broker.retention_survey;
            locked(&survey.state).defaults.extend(defaults);
            survey.finish(broker, cx);
        };
        query_brokers((broker, &self.calls), cx, targets, &keys, finish);
    }

    /// Returns the other unfenced brokers that have not responded since their start.
    fn unknown_brokers(&self, image: &Image) -> BTreeMap<BrokerId, BrokerEpoch> {
        let state = locked(&self.state);
        let others = (image.brokers().values()).filter(|it| it.id != self.shared.id && !it.fenced);
        let unknown =
            others.filter(|it| state.defaults.get(&it.id).map(|it| it.0) != Some(it.epoch));
        unknown.map(|it| (it.id, it.epoch)).collect()
    }

    /// Applies the result of a round, and schedules another one if a response is missing.
    fn finish(&self, broker: &Broker, cx: &mut Context<'_>) {
        let image = self.shared.image.load();
        let agreed = Arc::new(self.result(&image, cx.now.instant));
        let is_paused = agreed.is_paused();
        if self.shared.surveyed_retention.load_full() != agreed {
            self.shared.surveyed_retention.store(agreed);
            self.shared.agreed_retention(&image).warn();
            broker.apply_surveyed_retention(cx);
        }
        locked(&self.state).is_active = false;
        if is_paused || !self.unknown_brokers(&image).is_empty() {
            self.schedule_after(cx, RETRY_DELAY);
        }
    }

    fn result(&self, image: &Image, now: Instant) -> SurveyedRetention {
        let state = &mut *locked(&self.state);
        let others = || image.brokers().keys().filter(|id| **id != self.shared.id);
        let responses = others().filter_map(|id| state.defaults.get(id));
        let mut known = Vec::from_iter(responses.map(|it| RetentionDefaults(&it.1)));
        known.push(RetentionDefaults(self.shared.retention_defaults.as_str()));
        let registered = others().count() + 1;
        state.majority_since =
            (2 * known.len() > registered).then(|| state.majority_since.unwrap_or(now));
        let has_waited = (state.majority_since).is_some_and(|it| now.since(it) >= GRACE_PERIOD);
        let is_complete = known.len() == registered || has_waited;
        known.extend((!is_complete).then_some(RetentionDefaults::UNLIMITED));
        let safest = |key| {
            Some((
                key,
                RetentionDefaults::safest_value(key, known.iter().copied())?,
            ))
        };
        let values = RETENTION_DEFAULT_KEYS.into_iter().filter_map(safest);
        let text = RetentionDefaults::format(values);
        match is_complete {
            true => SurveyedRetention::Found(text),
            false => SurveyedRetention::Incomplete(text),
        }
    }
}

/// Returns the text of the retention defaults that a broker would have without dynamic settings.
fn static_defaults(result: &DescribeConfigsResult) -> String {
    let sources = [Source::Static, Source::Default].map(source_code);
    let setting = |key: &str| {
        let entry = result.configs.iter().find(|it| it.name.as_str() == key)?;
        let mut synonyms = entry.synonyms.iter();
        let found = synonyms.find(|it| it.name == entry.name && sources.contains(&it.source))?;
        found.value.as_deref()
    };
    let keys = RETENTION_DEFAULT_KEYS.into_iter();
    let value = |key| Some((key, RetentionDefaults::normalized_value(key, setting)?));
    RetentionDefaults::format(keys.filter_map(value))
}
