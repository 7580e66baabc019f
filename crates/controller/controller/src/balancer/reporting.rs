//! The balancer's log messages and metrics.

use balancer_core::{Action, Obstacle, ObstacleKind, Reason, Step};
use metadata::{Image, PartitionRegistration};
use metrics::{Exposition, metric};
use settings::BalancerConfig;
use types::BrokerId;

use super::Balancer;

fn format_ids(ids: &[BrokerId]) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    ids.join(",")
}

/// Logs a committed step, which changed a partition from `old` to `new`.
pub(super) fn log_step(step: &Step, old: &PartitionRegistration, new: &PartitionRegistration) {
    let (partition, reason) = (&step.partition, step.reason);
    match &step.action {
        Action::Reassign(target) => tracing::info!(
            %reason, bytes = step.bytes,
            "the balancer reassigns {partition} from brokers {} to {}",
            format_ids(&old.replicas), format_ids(target)
        ),
        Action::Cancel => tracing::info!(
            %reason, "the balancer cancelled the reassignment of {partition}"
        ),
        Action::ElectPreferred => tracing::info!(
            %reason, "the balancer moved the leadership of {partition} from broker {} to {}",
            old.leader, new.leader
        ),
    }
}

impl Balancer {
    /// Warns if the properties file names a mode other than the one in effect.
    pub(crate) fn warn_if_file_mode_is_ignored(&self) {
        let (key, mode) = (BalancerConfig::MODE, self.config.mode.name());
        let in_file = self.node.as_ref().and_then(|node| node.static_value(key));
        if let Some(in_file) = in_file.map(str::trim).filter(|it| *it != mode) {
            tracing::warn!(
                "this cluster's balancer mode is {mode}, so {key}={in_file} in the properties \
                 file has no effect. To change the mode, run `highwater config set brokers \
                 {key}={in_file}`"
            );
        }
    }

    /// Logs the obstacles that have appeared or cleared since the previous plan.
    pub(super) fn log_obstacles(&mut self, obstacles: &[Obstacle]) {
        if !self.has_work() {
            self.logged_obstacles.clear();
            return;
        }
        let is_in = |obstacle: &Obstacle, list: &[Obstacle]| {
            let mut list = list.iter();
            list.any(|it| (it.kind, it.broker) == (obstacle.kind, obstacle.broker))
        };
        let logged = &self.logged_obstacles;
        for obstacle in obstacles.iter().filter(|it| !is_in(it, logged)) {
            let is_routine = obstacle.kind.is_temporary()
                || matches!(
                    obstacle.kind,
                    ObstacleKind::BrokerDown | ObstacleKind::RecentlyReassigned
                );
            match is_routine {
                true => tracing::info!("balancer obstacle: {obstacle}"),
                false => tracing::warn!("the balancer is blocked: {obstacle}"),
            }
        }
        for obstacle in logged.iter().filter(|it| !is_in(it, obstacles)) {
            tracing::info!("balancer obstacle cleared: {}", obstacle.problem);
        }
        self.logged_obstacles = obstacles.to_vec();
    }

    /// Writes the metrics. The gauges are zero on a standby.
    pub(crate) fn expose(&self, image: &Image, is_active: bool, text: &mut Exposition) {
        let topics = image.topics().iter().filter(|_| is_active);
        let partitions = topics.flat_map(|topic| topic.partitions.values());
        let ongoing = partitions.filter(|it| it.is_reassigning()).count();
        text.value(&metric::BALANCER_MOVES_IN_PROGRESS, ongoing);
        let plan = self.last_plan.as_ref().filter(|_| self.has_work());
        let status = plan.map(|it| it.status.clone()).unwrap_or_default();
        text.value(&metric::BALANCER_MOVES_REMAINING, status.remaining_moves);
        let bytes = status.remaining_bytes.saturating_add(status.ongoing_bytes);
        text.value(&metric::BALANCER_REMAINING_BYTES, bytes);
        text.value(&metric::BALANCER_OBSTACLES, status.obstacles.len());
        let draining = self.config.drain_brokers.len();
        text.value(&metric::BALANCER_DRAINING_BROKERS, draining);
        for reason in Reason::ALL {
            let count = self.started_moves.get(&reason).copied().unwrap_or(0);
            text.labelled(&metric::BALANCER_MOVES_STARTED, &[reason.name()], count);
        }
    }
}
