//! A broker: requests in, answers and effects out.
//!
//! A driver calls [`Broker`] as a [`environment::Node`]. The crate owns no thread, socket or timer. A request comes in on the thread that
//! read it and is carried as far as it goes on that thread; what has to wait is answered by the thread that ends the wait.
//!
//! A part of the broker is a struct with its state, and functions over a [`Broker`] in the module of that struct. Everything about
//! replicas is in the crate `replicas`, which knows nothing of this one.

mod admin;
mod api;
mod background;
mod broker;
mod cluster;
mod coordinator;
mod discovery;
mod dispatch;
mod groups;
mod metadata_applier;
mod metrics;
mod records;
mod security;
mod startup_gate;
mod transactions;
#[cfg(all(test, feature = "schedules"))]
mod schedules;

pub use broker::{Broker, BrokerParts, StartError};
pub use replicas::{Loss, ReplicaView, Voter};
pub use security::listeners::{
    ListenerSecurity, NoSecurityPlatform, SecurityPlatform, stored_listener_settings,
};
