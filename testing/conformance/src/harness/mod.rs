//! Starts, stops and inspects Highwater and Kafka processes, alone or as clusters.

pub mod brokers;
pub mod cluster;
pub mod goal;
pub mod process;

pub use devtools::ports;
