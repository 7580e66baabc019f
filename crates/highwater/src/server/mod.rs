//! Runs a node in this process.
//!
//! [`wiring`] connects the node to the operating system's clock, disks and sockets. The other
//! modules provide the services that depend on the process or the machine: certificates, OAuth
//! keys and tokens, the audit log, the web console, and the HTTP endpoints for metrics and probes.

pub(crate) mod audit;
mod certificates;
mod console;
mod dynamic_security;
mod http;
mod lifecycle;
pub(crate) mod log_levels;
mod oauth;
pub(crate) mod object_store;
mod process;
mod request_metrics;
pub(crate) mod wiring;
