//! Typed views of a cluster, shared by the command line and the console.
//!
//! A function in this crate queries or changes a cluster through [`client::Cluster`] and returns a
//! view. The command line prints the view as a table or as JSON, and the console renders it as a
//! page or returns the same JSON from its API. Nothing here prints or prompts.
//!
//! Field names are part of the stable interface, and doc comments appear in the OpenAPI
//! description.

pub mod acl;
pub mod certificate;
pub mod cluster;
pub mod command;
pub mod configs;
pub mod explain;
pub mod failure;
#[doc(hidden)]
pub mod fixtures;
pub mod group;
pub mod humanize;
pub mod offsets;
pub mod partition_names;
pub mod position;
pub mod quota;
pub mod reassignment;
pub mod records;
pub mod remote;
pub mod sizes;
pub mod timeline;
pub mod topics;
pub mod user;

pub use failure::Failure;

/// Converts a view to JSON.
pub fn to_json(view: &impl serde::Serialize) -> serde_json::Value {
    serde_json::to_value(view).expect("views have only string and integer keys")
}
