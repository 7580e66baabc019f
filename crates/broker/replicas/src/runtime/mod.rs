//! The runtime that all parts of a broker share: the event context, timers, outgoing requests,
//! the active controller, dynamic settings and locks.

pub mod agreed_retention;
pub mod calls;
pub mod context;
pub mod controllers;
pub mod deadlines;
pub mod metadata_age;
pub mod offload;
pub mod offset_requests;
pub(crate) mod partition_queue;
pub(crate) mod quorum_voters;
pub mod return_address;
pub mod settings_digest;
pub mod shared;
pub mod sync;
pub mod topic_settings;
pub(crate) mod watched_lock;
