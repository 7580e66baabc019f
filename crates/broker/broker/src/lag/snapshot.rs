//! The result of a refresh, and its conversion to metrics.

use std::cmp::Reverse;

use group_core::GroupId;
use lag_core::{CatchUp, LagSummary, PartitionProgress, PartitionStatus};
use metrics::{Exposition, Metric, Number, metric};
use types::TopicName;

/// Maximum number of pairs of a group and a topic that have metrics.
const TOPICS_MAX: usize = 20_000;
/// Groups with longer IDs have no metrics, because every series repeats the ID.
const GROUP_ID_BYTES_MAX: usize = 512;

/// The lag of one group on one topic.
pub(super) struct TopicLag {
    group: GroupId,
    topic: TopicName,
    /// `None` if no leader has responded.
    summary: Option<LagSummary>,
    /// Number of partitions that are missing from the summary.
    unknown_partitions: usize,
}

impl TopicLag {
    pub(super) fn new(group: GroupId, topic: TopicName) -> Self {
        Self {
            group,
            topic,
            summary: None,
            unknown_partitions: 0,
        }
    }

    pub(super) fn add_partition(
        &mut self,
        progress: &PartitionProgress,
        status: Option<&PartitionStatus>,
    ) {
        match status {
            Some(status) => {
                let lag = LagSummary::of_partition(progress.offset, status, progress.consume_rate);
                self.summary.get_or_insert_default().merge(&lag);
            }
            None => self.unknown_partitions += 1,
        }
    }
}

/// Returns the value of a gauge, or `None` if it is unknown or does not apply.
type Gauge = fn(&LagSummary) -> Option<Number>;

const GAUGES: [(&Metric, Gauge); 7] = [
    (&metric::GROUP_LAG_RECORDS, |lag| Some(lag.records.into())),
    (&metric::GROUP_LAG_SECONDS, |lag| {
        Some(rounded(lag.age?.as_secs_f64()))
    }),
    (&metric::GROUP_CONSUME_RATE, |lag| {
        lag.consume_rate.map(rounded)
    }),
    (&metric::GROUP_PRODUCE_RATE, |lag| {
        lag.produce_rate.map(rounded)
    }),
    (&metric::GROUP_CATCH_UP, |lag| match lag.catch_up {
        CatchUp::CaughtUp => Some(0.into()),
        CatchUp::In(time) => Some(time.as_secs().into()),
        CatchUp::Unknown => None,
        CatchUp::Never => Some(f64::INFINITY.into()),
    }),
    (&metric::GROUP_RETENTION_REMAINING, |lag| {
        Some(lag.retention?.remaining.as_secs().into())
    }),
    (&metric::GROUP_LOST_RECORDS, |lag| {
        Some(lag.lost_records.into())
    }),
];

/// Rounds to three decimal places, which keeps the response to a scrape short.
fn rounded(value: f64) -> Number {
    Number::Float((value * 1000.0).round() / 1000.0)
}

pub(super) struct Snapshot {
    topics: Vec<TopicLag>,
    omitted_topics: usize,
}

impl Snapshot {
    /// Keeps the entries with the most unread records if there are too many.
    pub(super) fn new(mut topics: Vec<TopicLag>) -> Self {
        let total = topics.len();
        topics.retain(|lag| lag.group.as_str().len() <= GROUP_ID_BYTES_MAX);
        if topics.len() > TOPICS_MAX {
            topics.sort_by_key(|lag| Reverse(lag.summary.map(|summary| summary.records)));
            topics.truncate(TOPICS_MAX);
            topics.shrink_to_fit();
        }
        Self {
            omitted_topics: total - topics.len(),
            topics,
        }
    }

    pub(super) fn expose(&self, text: &mut Exposition) {
        for (metric, gauge) in GAUGES {
            self.expose_gauge(text, metric, |lag| gauge(lag.summary.as_ref()?));
        }
        self.expose_gauge(text, &metric::GROUP_UNKNOWN_PARTITIONS, |lag| {
            (lag.unknown_partitions > 0).then(|| lag.unknown_partitions.into())
        });
        text.value(&metric::GROUP_OMITTED_TOPICS, self.omitted_topics);
    }

    fn expose_gauge(
        &self,
        text: &mut Exposition,
        metric: &'static Metric,
        value_of: impl Fn(&TopicLag) -> Option<Number>,
    ) {
        for lag in &self.topics {
            if let Some(value) = value_of(lag) {
                text.labelled(metric, &[lag.group.as_str(), lag.topic.as_str()], value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_keeps_largest_lags_and_counts_the_rest() {
        let topic = TopicName::new("orders").unwrap();
        let topic_lag = |group: &str, records| TopicLag {
            summary: Some(LagSummary {
                records,
                ..LagSummary::default()
            }),
            ..TopicLag::new(group.into(), topic.clone())
        };
        let lags = 0..TOPICS_MAX as u64 + 2;
        let mut topics: Vec<_> = lags.map(|it| topic_lag(&it.to_string(), it)).collect();
        topics.push(topic_lag(&"x".repeat(GROUP_ID_BYTES_MAX + 1), u64::MAX));
        let mut text = Exposition::default();
        Snapshot::new(topics).expose(&mut text);
        let text = text.finish();
        assert_eq!(text.matches("_lag_records{").count(), TOPICS_MAX);
        assert!(text.contains("group=\"2\"") && !text.contains("group=\"1\""));
        assert!(text.ends_with("highwater_group_lag_omitted_topics 3\n"));
    }
}
