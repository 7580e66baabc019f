//! The runtime that all parts of a broker share: the event context, timers, outgoing requests,
//! the active controller, dynamic settings and locks.

pub mod agreed_retention;
pub mod calls;
pub mod context;
pub mod controllers;
pub mod deadlines;
pub mod epoch_request;
pub mod offload;
pub(crate) mod offsets_request;
pub(crate) mod partition_queue;
pub(crate) mod quorum_voters;
pub mod return_address;
pub mod shared;
pub mod sync;
pub mod topic_settings;
pub(crate) mod watched_lock;
