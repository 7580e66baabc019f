//! Deletes and recreates a compacted topic just before the log cleaner's last step.

use std::time::Duration;

use environment::Disk;

use super::Run;
use crate::checkers::RECREATED_COMPACTED_TOPIC;
use crate::clients::{AdminOperation, ProducerSettings};
use crate::log_dirs;

const FIRST_PRODUCER: u32 = 7000;
const SEGMENT_ROLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long the slow producer writes. The first compaction must finish within this time.
const WRITE_DURATION: Duration = Duration::from_secs(9);

impl Run {
    fn create_compacted_topic_operation(&self) -> AdminOperation {
        let segment_ms = SEGMENT_ROLL_INTERVAL.as_millis().to_string();
        let settings = [("cleanup.policy", "compact"), ("segment.ms", &*segment_ms)];
        AdminOperation::CreateTopic {
            topic: RECREATED_COMPACTED_TOPIC.into(),
            partitions: 1,
            replication_factor: 3,
            configs: self.plan.topic_configs_with(&settings),
        }
    }

    pub(super) fn create_recreated_topic(&self) {
        if self.plan.recreates_compacted {
            self.clients.submit(self.create_compacted_topic_operation());
        }
    }

    /// Starts two producers. The first fills a segment in a short burst, so that the throttled
    /// cleaner pauses after rewriting it. The second writes slowly and continues after the
    /// recreation.
    pub(super) fn start_recreated_topic_producers(&mut self) {
        if !self.plan.recreates_compacted {
            return;
        }
        let until = self.now() + WRITE_DURATION;
        let slow = ProducerSettings {
            number: FIRST_PRODUCER,
            partition: (RECREATED_COMPACTED_TOPIC.into(), 0),
            // Use acks=0, because the history checker cannot distinguish offsets of the old and the
            // new topic.
            acks: 0,
            idempotent: false,
            batch_records_max: 1,
            padding_max: 0,
            keys: Some(1_000),
            tombstones: false,
            pause_max: Duration::from_millis(200),
            until,
        };
        self.clients.start_producer(ProducerSettings {
            number: FIRST_PRODUCER + 1,
            batch_records_max: 40,
            padding_max: 200,
            until: self.now() + SEGMENT_ROLL_INTERVAL,
            ..slow.clone()
        });
        self.clients.start_producer(slow);
        self.recreate_until = Some(until);
    }

    /// Recreates the topic as soon as a broker's cleaner has replaced a segment. This is detected
    /// by the `.log.deleted` file, which exists until the cleaner's next step.
    pub(super) fn recreate_during_cleaning(&mut self) {
        if self.recreate_until.is_none_or(|until| until < self.now()) {
            return;
        }
        let partition = format!("{RECREATED_COMPACTED_TOPIC}-0");
        let mut files = (0..self.plan.nodes).flat_map(|member| {
            let disk = self.cluster.simulation.disk(self.cluster.process(member));
            disk.list(&log_dirs::partition_path(disk, &partition))
                .unwrap_or_default()
        });
        if files.any(|file| file.name.ends_with(".log.deleted")) {
            self.recreate_until = None;
            self.increment_counter("a compacted topic recreated during a cleaning");
            let topic = RECREATED_COMPACTED_TOPIC.into();
            self.clients.submit_in_order([
                AdminOperation::DeleteTopic { topic },
                self.create_compacted_topic_operation(),
            ]);
        }
    }
}
