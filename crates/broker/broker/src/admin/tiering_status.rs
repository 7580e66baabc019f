//! Reports the state and the problems of tiered partitions in DescribeConfigs responses.

use metadata::Topic;
use replicas::Replicas;
use types::Now;

/// How long a leader may have segments to upload without catching up, before that is a problem.
const UPLOAD_BACKLOG_MINUTES_MAX: u64 = 10;

/// Returns the encoded status of each partition of `topic` that is tiered and led by this broker.
pub(super) fn statuses(replicas: &Replicas, topic: &Topic, now: Now) -> Vec<String> {
    let status = |&index| Some(replicas.tier_status(topic.id, index, now)?.encode(index));
    topic.partitions.keys().filter_map(status).collect()
}

/// Returns `PARTITION KIND DESCRIPTION` for each local replica whose tiering has a problem.
pub(super) fn problems(replicas: &Replicas, topic: &Topic, now: Now) -> Vec<String> {
    let describe = |&index| {
        if let Some(problem) = replicas.tier_problem(topic.id, index) {
            let message = problem.message.trim_end_matches('.');
            return Some(format!("{index} {} {message}", problem.kind));
        }
        let status = replicas.tier_status(topic.id, index, now)?;
        let (minutes, bytes) = (status.overdue_ms / 60_000, status.lag_bytes);
        (minutes >= UPLOAD_BACKLOG_MINUTES_MAX).then(|| {
            format!(
                "{index} upload_lag its uploads have been behind for {minutes} minutes, now by \
                 {bytes} bytes"
            )
        })
    };
    topic.partitions.keys().filter_map(describe).collect()
}
