//! When a broker ends because no controller hears of it, and what it then says.

use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Due, Task};
use types::Now;

use super::obstacle;
use crate::broker::Broker;
use crate::cluster::lifecycle;

/// The setting that says where the controllers are.
pub(crate) fn finds_controllers_by(broker: &Broker) -> &'static str {
    match broker.shared.config.zookeeper {
        Some(_) => "zookeeper.connect",
        None => "controller.quorum.voters",
    }
}

/// What the controllers did not learn within the time that the settings give.
pub(super) fn fatal_timeout(broker: &Broker, now: Now) -> Option<String> {
    let life = &broker.lifecycle;
    let gives_up = {
        let state = locked(&life.state);
        (now.instant >= state.give_up_at && !state.stopping).then(|| state.obstacles.last())
    };
    if let Some(obstacle) = gives_up {
        return Some(format!(
            "broker {} is not registered after initial.broker.registration.timeout.ms={}: {}. Then start the broker again",
            broker.shared.id,
            life.first_registration_within.as_millis(),
            obstacle::describe_obstacle(broker, obstacle)
        ));
    }
    let state = locked(&life.state);
    let unreported = broker
        .replicas
        .offline
        .failed_at(state.directories_reported)?;
    (now.instant >= unreported + life.directory_failure_reported_within).then(|| {
            format!(
                "a log directory has failed, and no controller has acknowledged that within log.dir.failure.timeout.ms={}, so its \
                 partitions may have no leader: replace the disk, or remove the directory from log.dirs, and restart this broker",
                life.directory_failure_reported_within.as_millis()
            )
        })
}

/// A directory has failed: the controller is to know at once, and within a time at the latest.
pub(crate) fn report_failed_directory(broker: &Broker, cx: &mut Context<'_>) {
    let reported_by = cx.now.instant + broker.lifecycle.directory_failure_reported_within;
    broker
        .shared
        .deadlines
        .enter(reported_by, Due::Task(Task::Lifecycle), cx.out);
    lifecycle::heartbeat_now(broker, cx);
}
