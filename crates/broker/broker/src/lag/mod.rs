//! Consumer lag: the queries that `lag-core` defines, and the metrics that are built on them.
//!
//! A group's coordinator knows its committed offsets, but only the leaders know what follows them.
//! Leaders therefore answer queries by offset ([`LeaderLag`]), both from the command line and from
//! coordinators that export metrics ([`LagExporter`]). Nothing here runs during a produce request.

mod describe;
mod exporter;
mod leader;
mod refresh;
mod share_progress;
mod snapshot;

pub(crate) use describe::{describe_lag, is_lag_query};
pub(crate) use exporter::LagExporter;
pub(crate) use leader::LeaderLag;
