//! Translates between metadata records and znodes, without I/O.
//!
//! Writes are derived from two images and their delta. Reading a whole tree yields the records that
//! rebuild the image. Metadata that Kafka stores in ZooKeeper uses the same paths and formats as
//! Kafka 3.9.

mod acls;
mod cache;
pub(crate) mod content;
mod damage;
mod entities;
pub(crate) mod log_end;
pub(crate) mod migration;
pub(crate) mod paths;
mod read;
pub(crate) mod registrations;
pub(crate) mod restore;
pub(crate) mod rewrite;
pub(crate) mod shared;
mod write;

#[cfg(test)]
mod tests;

pub(crate) use cache::{ReadScope, ZnodeCache, is_deleted, read_scope};
pub(crate) use read::{ReadContext, read_tree, read_tree_lenient};
pub(crate) use write::{
    ExistingPaths, ImageChange, WritePlan, migrate_legacy_security_znodes, missing_partitions,
    plan_writes, topic_cleanup,
};
