//! Seeded histories of whole clusters.
//!
//! A seed gives a [`Plan`]: how many nodes, which settings, which clients, and what goes wrong when. [`run`] carries it out in
//! two phases: with faults, in which nothing that was promised may break, and without, in which everything has to heal. The
//! same plan gives the same history, byte for byte.

mod availability;
mod combination;
mod compaction;
mod ensembles;
mod fault;
mod lasting_fault;
mod lost_members;
mod memory;
mod permissions;
mod plan;
mod retention;
mod run;
mod shown;
mod shrink;
mod table;
mod transactions;

pub use availability::{AvailabilityPlan, Episode};
pub use fault::{DiskTrouble, EnsembleTrouble, Fault, Target};
pub use lasting_fault::{Flow, LastingDiskFault, LastingFault};
pub use plan::{Durability, EDITION, Plan, TopicAgain, TopicPlan};
pub use retention::{RETAINED, RetainedTopic, Retention};
pub(crate) use run::PREMISE_HELD;
pub use run::{Outcome, Run, run};
pub use shrink::shrink;
pub use table::{LongTransaction, TablePlan};
pub use transactions::TransactorPlan;
