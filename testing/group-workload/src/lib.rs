//! Members of all kinds of groups, and checkers for the guarantees that they rely on.
//!
//! The members follow the behaviour of Kafka's Java client. They also crash, pause, leave, change
//! their subscription or protocol, revoke partitions slowly and lose responses. They perform no
//! I/O: the simulator and the soak test send the requests that a [`Workload`] returns, and pass
//! the responses back. Each member has at most one request in flight.
//!
//! The checkers use only what the members observe. For a [`Group`] with the classic, consumer or
//! streams protocol, they verify that:
//!
//! - no two members own a partition or an active task at the same time;
//! - committed offsets never regress and are never lost;
//! - a commit is rejected if its epoch is older than the assignment of the partition, and accepted
//!   if the member has owned the partition since that epoch;
//! - a member's epoch never decreases;
//! - after [`Workload::settle`], every subscribed partition gets exactly one owner.
//!
//! A coordinator that was replaced may not know it yet, and keeps responding from outdated state.
//! It cannot write, however. Responses therefore count as evidence only after the same broker has
//! accepted a commit.
//!
//! For a [`ShareGroup`], they verify that no record is lost, and that none is delivered again after
//! its acceptance was confirmed.

mod checkers;
mod group;
mod member;
mod plan;
mod share;
mod topics;
mod wire;
mod workload;

pub use checkers::Check;
pub use group::{Group, Membership};
pub use plan::{
    BROKER_SETTINGS, GroupPlan, MemberPlan, Protocol, ProtocolSchedule, SHARE_BROKER_SETTINGS,
    STREAMS_BROKER_SETTINGS, ShareGroupPlan, Subscription,
};
pub use share::ShareGroup;
pub use wire::{Destination, RequestFailure, Step};
pub use workload::{RandomBelow, Workload};
