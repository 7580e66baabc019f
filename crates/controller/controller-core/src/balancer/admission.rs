//! Rejects drains and requests that cannot be met, before they are stored.

use balancer_core::{Activity, Obstacle, Status};
use metadata::Image;
use settings::{BalancerConfig, BalancerMode};
use types::BrokerId;

use super::snapshot::BalancerSnapshot;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BalancerRejection {
    #[error("The balancer is off. Set highwater.balancer.mode to advise, repair or full.")]
    Off,
    #[error(
        "Cannot drain broker {0}: it is not registered and has no replicas. `highwater cluster \
         describe` lists the brokers."
    )]
    UnknownBroker(BrokerId),
    #[error("Cannot drain all brokers. Add a broker first.")]
    NoBrokerLeft,
    #[error("Cannot drain broker {0}: {1}")]
    DrainBlocked(BrokerId, Box<Obstacle>),
    #[error("The balancer cannot move anything: {0}")]
    RequestBlocked(Box<Obstacle>),
    #[error("Changing {0} requires the Alter permission on the cluster, as well as AlterConfigs.")]
    NotAuthorized(&'static str),
}

/// Returns whether a change of settings starts a drain or makes a request. Other changes, including
/// all cancellations, are always accepted.
#[must_use]
pub fn adds_balancer_work(current: &BalancerConfig, proposed: &BalancerConfig) -> bool {
    !proposed.drain_brokers.is_subset(&current.drain_brokers) || adds_request(current, proposed)
}

fn adds_request(current: &BalancerConfig, proposed: &BalancerConfig) -> bool {
    proposed.request.is_some() && proposed.request != current.request
}

/// Checks whether the work that the settings in `proposed` add to `current` can be done. This runs
/// the planner.
pub fn check_balancer_work(
    current: &BalancerConfig,
    proposed: &BalancerSnapshot,
) -> Result<(), BalancerRejection> {
    let (image, config) = (&proposed.image, &proposed.config);
    if config.mode == BalancerMode::Off {
        return Err(BalancerRejection::Off);
    }
    let draining = &config.drain_brokers;
    let mut added = draining.difference(&current.drain_brokers).peekable();
    let adds_drain = added.peek().is_some();
    if let Some(&unknown) = added.find(|&&id| !is_known_broker(image, id)) {
        return Err(BalancerRejection::UnknownBroker(unknown));
    }
    if adds_drain && image.brokers().keys().all(|id| draining.contains(id)) {
        return Err(BalancerRejection::NoBrokerLeft);
    }
    let plan = proposed.plan();
    // A new drain can also take away the only target of an earlier one.
    for &broker in draining.iter().filter(|_| adds_drain) {
        if let Some(obstacle) = plan.drain_blockers(broker).next() {
            let obstacle = Box::new(obstacle.clone());
            return Err(BalancerRejection::DrainBlocked(broker, obstacle));
        }
    }
    let is_blocked = Status::new(config.mode.name(), &plan).activity == Activity::Blocked;
    match plan.obstacles.iter().find(|it| !it.kind.is_temporary()) {
        Some(obstacle) if is_blocked && adds_request(current, config) => Err(
            BalancerRejection::RequestBlocked(Box::new(obstacle.clone())),
        ),
        _ => Ok(()),
    }
}

fn is_known_broker(image: &Image, broker: BrokerId) -> bool {
    let mut partitions = image.topics().iter().flat_map(|it| it.partitions.values());
    image.broker(broker).is_some() || partitions.any(|it| it.replicas.contains(&broker))
}
