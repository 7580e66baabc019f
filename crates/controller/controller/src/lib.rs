//! The controller node: tracks broker sessions, applies metadata changes and serves the metadata
//! log.
//!
//! A [`Controller`] is one member of the metadata quorum (or of another metadata store). The store
//! elects the active controller. Every controller replays the log, but only the active one changes
//! it. Requests, session expirations and timers become *jobs*. `controller-core` turns a job and
//! the metadata image into records, the store commits them, and the response is sent once they are
//! replayed.
//!
//! Invariants:
//! - Decisions are serialized, and each sees the records of all earlier ones, committed or not.
//! - A response that reports a change is sent only after the change is committed and replayed.
//! - A heartbeat renews its broker's session on arrival, not when it leaves the job queue.

mod balancer;
mod changes;
mod connections;
mod controller_metrics;
mod driver;
mod error_map;
mod handlers;
mod job;
mod mutations;
mod node;
mod publisher;
mod refusal_probes;
mod reply;
mod routing;
mod sessions;
mod settings;
mod state;
mod triggers;

pub use node::Controller;
pub use routing::{creates_topics, is_for_controller};
pub use settings::{ControllerError, ControllerSettings, ControllerStore};
