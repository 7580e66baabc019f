//! Randomized simulations of a whole cluster. One seeded run is called a *history*.
//!
//! A seed determines a [`Plan`]: the nodes, their settings, the clients and a schedule of faults.
//! [`run`] executes the plan in two phases. While faults are injected, the safety invariants must
//! hold. After the faults end, the cluster must also recover completely. The same plan always
//! produces the same history, byte for byte.
//!
//! The trace and its digest include the `Debug` output of faults, and a [`Feature`] depends on the
//! order of its random draws. Changing either changes the digests.

mod availability;
mod balancer;
mod base;
mod combination;
mod compaction;
mod deletions;
mod directories;
mod disks;
mod display;
mod fault;
mod feature;
mod groups;
mod lasting_fault;
mod lost_members;
mod memory;
mod permissions;
mod plan;
mod retention;
mod run;
mod share_and_streams;
mod shrink;
mod stop_checks;
mod table;
mod tiering;
mod transactions;
mod zookeeper;

pub use availability::{AvailabilityPlan, Episode};
pub use balancer::{BalancerEvent, BalancerPlan};
pub use directories::{DirectoryEvent, DirectoryPlan};
pub use fault::{Fault, Target, TopicChange, TransientDiskFault, ZookeeperFault};
pub use feature::{Feature, Features};
pub use lasting_fault::{Flow, LastingDiskFault, LastingFault};
pub use plan::{Durability, Plan, ProducerPlan, RecreatedTopicPlan, TopicPlan};
pub use retention::{RETENTION_TOPIC, RetainedTopic, Retention};
pub(crate) use run::{LIVENESS_CHECKED, LOSS_CHECKED};
pub use run::{Outcome, Run, run};
pub use shrink::shrink;
pub use table::{LongTransaction, TablePlan};
pub use tiering::{RemoteLoss, StoreFault, TieringPlan};
pub use transactions::TransactionalProducerPlan;
