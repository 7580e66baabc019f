//! The history of a cluster: elections, ISR changes, fencings, reassignments, disk events and data
//! loss, each with its cause.
//!
//! The node that knows a cause records an [`Event`] in its [`Journal`]. Events are immutable and
//! have unique IDs, so journals converge by sending each other the events that the other's
//! [`Cursor`] does not cover. A client reads the timeline in the same way, and [`group_events`]
//! combines the events that have a common cause into one [`Incident`].
//!
//! Journals hold events as encoded [`Line`]s. This makes their size exact, and lets a node relay
//! kinds and causes that only a later release knows.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod event;
mod incident;
mod journal;
mod line;
mod message;
#[cfg(test)]
mod tests;

pub use event::{Cause, Change, Election, Event, EventId, Kind, LogSpan, PartitionState};
pub use incident::{Incident, group_events};
pub use journal::{Cursor, JOURNAL_BYTES_MAX, Journal};
pub use line::Line;
pub use message::{Message, SyncStatus, TIMELINE_KEY};
