//! Lock-free counters and histograms, the table of all metrics, and the Prometheus text format.
//!
//! There is no registry. A component owns its counters and writes their values to an [`Exposition`]
//! when the node is scraped. The `*-core` crates record no metrics; their callers do. This crate
//! performs no I/O and reads no clock.

mod counter;
mod durations;
mod exposition;
mod table;

pub use counter::{Counter, SmallCounter};
pub use durations::{DurationHistogram, HistogramSnapshot};
pub use exposition::{Exposition, Number};
pub use table::{ALL, Kind, Metric, markdown, metric};
