//! Plans replica moves that repair, drain and balance a cluster.
//!
//! [`plan()`] is a pure function from a [`Cluster`] to a [`Plan`]. The controller executes its
//! steps, and the command line prints its moves. `docs/decisions/0017-balancer.md` explains the
//! rules.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod cluster;
mod counts;
mod disk;
mod findings;
mod goals;
mod layout;
mod obstacle;
mod paths;
mod plan;
mod planner;
mod status;
mod steps;

pub use cluster::{
    Broker, Cluster, Directory, FailedReplica, Goals, Mover, Options, Partition, REST_PERIOD,
    STALL_TIMEOUT, Topic,
};
pub use obstacle::{Obstacle, ObstacleKind};
pub use plan::{Action, BrokerOutcome, Load, Move, Plan, Reason, Step};
pub use planner::plan;
pub use status::{Activity, DrainStatus, STATUS_KEY, Status, StatusError};
