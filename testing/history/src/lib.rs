//! A format for client histories, and a checker for them.
//!
//! A history lists the operations that clients invoked and the results that they received.
//! Simulated clients record it as [`Entry`] values in memory, and real clients as JSON lines (see
//! [`read`] and [`write`]). [`check`] searches a history for anomalies such as lost or duplicated
//! records. It uses only the clients' observations and knows nothing about brokers, so it applies
//! to any log with Kafka's semantics.

mod checker;
mod format;

pub use checker::{Anomaly, AnomalyKind, Guarantees, Report, check};
pub use format::{ClientEvent, ConsumedRecord, Entry, Operation, Outcome, Value, read, write};
