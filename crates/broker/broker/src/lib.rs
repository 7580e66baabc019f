//! A broker: requests in, answers and effects out.
//!
//! A driver calls [`Broker`] as a [`environment::Node`]. The crate owns no thread, socket or timer. A request comes in on the thread that
//! read it and is carried as far as it goes on that thread; what has to wait is answered by the thread that ends the wait.
//!
//! A part of the broker is a struct with its state, and functions over a [`Broker`] in the module of that struct. Everything about
//! replicas is in the crate `replicas`, which knows nothing of this one.

mod access;
mod background;
mod broker;
mod coordinators;
mod dispatch;
mod error_map;
mod fetch_sessions;
mod forwarding;
mod handlers;
mod hanging_transactions;
mod identity;
mod leader_queries;
mod lifecycle;
mod listener_security;
mod markers;
mod metadata_applier;
mod metadata_log;
mod metrics;
mod producer_ids;
mod quotas;
mod request;
#[cfg(all(test, feature = "schedules"))]
mod schedules;
mod startup_gate;
mod topic_creation;
mod verification;
mod versions;

pub use broker::{Broker, BrokerParts, StartError};
pub use listener_security::{
    ListenerSecurity, NoSecurityPlatform, SecurityPlatform, stored_listener_settings,
};
pub use replicas::{Loss, ReplicaView, Voter};
