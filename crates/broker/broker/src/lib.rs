//! A Kafka broker as a deterministic state machine.
//!
//! A driver calls [`Broker`] through [`environment::Node`]; the crate owns no threads, sockets or
//! timers. A request is handled on the thread that read it. If it has to wait, the thread that ends
//! the wait sends the response.
//!
//! # Layers
//!
//! A module imports only from the rows below its own, except that the top row forms one unit.
//!
//! | Modules | Purpose |
//! |---|---|
//! | `broker`, `dispatch`, `metadata_applier`, `metrics` | Own all features and route events to them |
//! | `maintenance`, `host` | Also in the top row: the state that probes and the process need |
//! | `lag` | The lag of groups |
//! | `share` | The delivery and the state of share groups |
//! | `records`, `discovery` | Produce and Fetch; Metadata and FindCoordinator |
//! | `transactions`, `admin` | Transactions and producer IDs; configurations and forwarding |
//! | `groups`, `security`, `cluster` | Groups; TLS, SASL and ACLs; cluster membership |
//! | `timeline_sync` | Exchanges cluster events with the controller, and serves them |
//! | `coordinator` | The runtime of the group, transaction and share coordinators |
//! | `api`, `background` | Request context and authorization; task ordering |
//!
//! Partitions, disks and the shared runtime are in the `replicas` crate, below all of these.
//!
//! Only the top row knows [`Broker`]. A request handler takes the parts that it uses as arguments,
//! and `dispatch::apis` lists them for each API. A part that continues after a timer or a response,
//! such as `Forwarding`, is a struct that holds its dependencies and its own calls in flight.
//! Events travel upwards in two ways: as `Effects` in the `Context`, or through the listener traits
//! of `cluster`, which [`Broker`] implements.

mod admin;
mod api;
mod background;
mod broker;
mod cluster;
mod coordinator;
mod discovery;
mod dispatch;
mod groups;
mod host;
mod lag;
mod maintenance;
mod metadata_applier;
mod metrics;
mod records;
#[cfg(all(test, feature = "schedules"))]
mod schedules;
mod security;
mod share;
mod timeline_sync;
mod timers;
mod transactions;

pub use admin::diagnostics::{Diagnostics, LogLevelChanges};
pub use broker::{Broker, BrokerParts, StartError};
pub use replicas::monitoring::events::directory_failure;
pub use replicas::{FollowedQuorum, Loss, ReplicaView, Voter};
pub use security::listeners::{
    ListenerSecurity, NoSecurityPlatform, SecurityPlatform, StoreReload, stored_listener_settings,
};
