//! The metrics of tiered storage.

use std::collections::BTreeMap;
use std::sync::Arc;

use environment::PUT_MEMORY_BYTES;
use metrics::{Exposition, Metric, SmallCounter, metric};

use crate::Replicas;
use crate::partitions::HostedPartition;

/// Maximum number of topics with their own metrics, taken in order of name.
const TOPICS_MAX: usize = 1000;

#[derive(Default)]
pub(super) struct OperationCounters {
    requests: SmallCounter,
    errors: SmallCounter,
    bytes: SmallCounter,
}

impl OperationCounters {
    /// Counts an operation with the bytes that it transferred, or `None` if it failed.
    pub(super) fn count(&self, bytes: Option<u64>) {
        self.requests.increment();
        self.errors.add(bytes.is_none().into());
        self.bytes.add(bytes.unwrap_or(0));
    }
}

#[derive(Default)]
pub(super) struct TierCounters {
    pub(super) copy: OperationCounters,
    pub(super) fetch: OperationCounters,
    pub(super) delete: OperationCounters,
    pub(super) rebuild: OperationCounters,
}

/// The gauges that are summed over the partitions which this broker leads.
const LEADER_GAUGES: [&Metric; 4] = [
    &metric::REMOTE_LOG_SIZE,
    &metric::REMOTE_METADATA_COUNT,
    &metric::REMOTE_COPY_LAG_BYTES,
    &metric::REMOTE_COPY_LAG_SEGMENTS,
];

impl Replicas {
    /// Returns the memory that the cache, unsent responses and uploads use or have reserved.
    pub fn remote_memory_bytes(&self) -> u64 {
        let tiering = &self.tiering;
        let uploads = tiering.uploads.in_use() * PUT_MEMORY_BYTES;
        tiering.downloads.used_bytes() + tiering.responses.used_bytes() + uploads
    }

    pub fn expose_tiering(&self, text: &mut Exposition, partitions: &[Arc<HostedPartition>]) {
        if !self.shared.config.tiering.enabled {
            return;
        }
        let TierCounters {
            copy,
            fetch,
            delete,
            rebuild,
        } = &self.tiering.counters;
        for (metric, counter) in [
            (&metric::REMOTE_COPY_BYTES, &copy.bytes),
            (&metric::REMOTE_COPY_REQUESTS, &copy.requests),
            (&metric::REMOTE_COPY_ERRORS, &copy.errors),
            (&metric::REMOTE_FETCH_BYTES, &fetch.bytes),
            (&metric::REMOTE_FETCH_REQUESTS, &fetch.requests),
            (&metric::REMOTE_FETCH_ERRORS, &fetch.errors),
            (&metric::REMOTE_DELETE_REQUESTS, &delete.requests),
            (&metric::REMOTE_DELETE_ERRORS, &delete.errors),
            (&metric::REMOTE_REBUILD_REQUESTS, &rebuild.requests),
            (&metric::REMOTE_REBUILD_ERRORS, &rebuild.errors),
        ] {
            text.value(metric, counter.sum());
        }
        text.value(&metric::REMOTE_MEMORY, self.remote_memory_bytes());
        self.expose_partitions(text, partitions);
    }

    fn expose_partitions(&self, text: &mut Exposition, partitions: &[Arc<HostedPartition>]) {
        let image = self.shared.image.load();
        let mut topics: BTreeMap<&str, [u64; LEADER_GAUGES.len()]> = BTreeMap::new();
        let (mut problems, mut oldest) = (0_u64, None);
        for hosted in partitions {
            let Some(status) = self.tier_state(hosted) else {
                continue;
            };
            problems += u64::from(status.problem.is_some());
            let partition = image.partition(hosted.topic_id, hosted.name.partition);
            if partition.is_none_or(|it| it.leader != self.shared.id) {
                continue;
            }
            let (summary, lag) = (status.summary, status.upload_lag);
            let values = [
                summary.bytes,
                summary.entries as u64,
                lag.bytes,
                lag.count as u64,
            ];
            let sums = topics.entry(hosted.name.topic.as_str()).or_default();
            sums.iter_mut()
                .zip(values)
                .for_each(|(sum, value)| *sum += value);
            oldest = oldest.into_iter().chain(lag.since).min();
        }
        for (index, metric) in LEADER_GAUGES.into_iter().enumerate() {
            text.value(metric, topics.values().map(|it| it[index]).sum::<u64>());
            for (topic, values) in topics.iter().take(TOPICS_MAX) {
                text.labelled(metric, &[topic], values[index]);
            }
        }
        text.value(&metric::REMOTE_PROBLEMS, problems);
        if let Some(oldest) = oldest {
            text.value(&metric::REMOTE_OLDEST_UNCOPIED, oldest.0 / 1000);
        }
    }
}
