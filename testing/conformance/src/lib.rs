//! Tests that run real clients and Kafka's own tools against Highwater, and against Kafka for
//! comparison.
//!
//! [`suites`] has the tests and [`cli`] their command line. They start brokers with [`harness`] and
//! drive them with [`clients`]. [`tools`] downloads third-party programs into the target directory;
//! nothing is installed system-wide. A JDK, Go and Python must already be installed, or the tests
//! that need them are skipped.

pub mod cli;
pub mod clients;
pub mod harness;
pub mod suites;
pub mod tools;

pub use devtools::{Failure, report, root, target, write_report};
use devtools::{build, steps, today};
