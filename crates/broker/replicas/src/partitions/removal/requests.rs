//! Asks the leaders about the logs of removed replicas.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::Image;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition,
};
use protocol::offset_timestamps::EARLIEST;
use types::{BrokerId, Instant};

use super::{RemovedLog, Results, lacks_log_start};
use crate::runtime::calls::LANE_REPAIR;
use crate::runtime::context::Context;
use crate::runtime::offset_requests::{
    epoch_ends_by_key, epoch_request, offsets_by_key, offsets_request,
};
use crate::{PartitionKey, Replicas, locked};

/// The leader lists a directory for each partition of a request.
const PARTITIONS_PER_REQUEST_MAX: usize = 20;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

impl Replicas {
    /// Asks the leaders about the removed logs that are due.
    pub fn check_removed_logs(&self, cx: &mut Context<'_>) {
        let image = self.shared.image.load();
        let mut by_leader: BTreeMap<BrokerId, BTreeMap<PartitionKey, RemovedLog>> = BTreeMap::new();
        for log in locked(&self.removed_logs.by_path).values_mut() {
            let partition = image.partition(log.key.0, log.key.1);
            let batch = by_leader
                .entry(partition.map_or(BrokerId::NONE, |it| it.leader))
                .or_default();
            // A request can name each partition only once.
            let fits = batch.len() < PARTITIONS_PER_REQUEST_MAX && !batch.contains_key(&log.key);
            if log.next_attempt <= cx.now.instant && fits {
                log.next_attempt = Instant::NEVER;
                log.first_attempt = log.first_attempt.min(cx.now.instant);
                batch.insert(log.key, log.clone());
            }
        }
        for (leader, batch) in by_leader.into_iter().filter(|(_, it)| !it.is_empty()) {
            let logs = Vec::from_iter(batch.into_values());
            match self
                .shared
                .broker_target(&image, leader, LANE_REPAIR, REQUEST_TIMEOUT)
            {
                Some(to) => {
                    let request = build_request(&image, self.shared.id, &logs);
                    self.calls
                        .send(cx, to, request, move |replicas, cx, result| {
                            let image = replicas.shared.image.load();
                            let results = epoch_ends_by_key(&image, result.unwrap_or_default());
                            replicas.add_log_starts(cx, leader, logs, results);
                        });
                }
                None => self.on_removals_checked(cx, leader, logs, &Results::new()),
            }
        }
        self.schedule_removal_checks(cx);
    }

    /// Asks for the log start offsets that are required and that `results` lack, as those of Kafka
    /// and earlier releases do. Then handles the results.
    fn add_log_starts(
        &self,
        cx: &mut Context<'_>,
        leader: BrokerId,
        logs: Vec<RemovedLog>,
        mut results: Results,
    ) {
        let image = self.shared.image.load();
        let requiring = logs.iter().filter(|it| it.removal.required_start.is_some());
        let lacking = requiring.filter(|log| results.get(&log.key).is_some_and(lacks_log_start));
        let partitions = lacking
            .filter_map(|log| Some((log.key, image.partition(log.key.0, log.key.1)?.leader_epoch)));
        let request = offsets_request(&image, self.shared.id, EARLIEST, partitions);
        let finish = move |replicas: &Self, cx: &mut Context<'_>, results: Results| {
            replicas.offload(cx, move |replicas, cx| {
                replicas.on_removals_checked(cx, leader, logs, &results);
            });
        };
        let to = (self.shared).broker_target(&image, leader, LANE_REPAIR, REQUEST_TIMEOUT);
        let Some(to) = to.filter(|_| !request.topics.is_empty()) else {
            return finish(self, cx, results);
        };
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                let starts =
                    offsets_by_key(&replicas.shared.image.load(), response.unwrap_or_default());
                for (key, start) in starts {
                    (results.entry(key)).and_modify(|it| it.log_start_offset = start.0);
                }
                finish(replicas, cx, results);
            });
    }
}

/// `logs` must be sorted by topic.
fn build_request(
    image: &Image,
    sender: BrokerId,
    logs: &[RemovedLog],
) -> OffsetForLeaderEpochRequest {
    let partitions = logs.iter().filter_map(|log| {
        let partition = OffsetForLeaderPartition {
            partition: log.key.1.0,
            // A leader that has not applied the removal yet rejects this epoch.
            current_leader_epoch: image.partition(log.key.0, log.key.1)?.leader_epoch.0,
            leader_epoch: log.removal.end.epoch.0,
            end_offset: log.removal.end.end_offset.0,
            last_batch_crc: log.removal.last_batch_crc.map_or(-1, i64::from),
        };
        Some((log.key.0, partition))
    });
    OffsetForLeaderEpochRequest {
        requires_intact_log: true,
        ..epoch_request(image, sender, partitions)
    }
}
