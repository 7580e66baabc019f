//! Decides whether nodes can stop without making a partition or the quorum unavailable.
//!
//! Stopping is safe if every partition with a replica on these nodes keeps a leader and its
//! effective `min.insync.replicas`, and the cluster keeps an active controller. Only nodes that are
//! known to be running count: a broker that was killed a moment ago is still in the ISR, and a dead
//! voter still looks caught up. The caller therefore contacts the brokers, and confirms the voters
//! with a [`VoterWatch`]. If it cannot collect these facts, it must answer no.
//!
//! A partition or quorum may have too few replicas ever to survive a stop. Waiting does not help
//! then, so it is reported separately, and the operator can [accept the downtime](Downtime).
//!
//! The answer is not a lock. Two nodes that ask at the same time can both be told yes.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod stop;
#[cfg(test)]
mod tests;
mod voters;

pub use stop::{Assessment, Controllers, Downtime, Partition, Shortfall, StopCheck};
pub use voters::{QuorumSample, VoterSample, VoterWatch};
