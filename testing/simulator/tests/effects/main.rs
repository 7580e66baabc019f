//! Every supported setting has its effect, wherever it is set. `crates/base/settings/tests/effects/table.rs` says which test sees which one.

#[path = "../clusters/asking/mod.rs"]
mod asking;
mod audit;
mod changes;
mod compaction;
mod controllers;
mod creating;
mod disks;
mod groups;
mod hanging_transactions;
mod identity;
mod limits;
mod metadata_fetches;
mod permissions;
mod quotas;
mod replication;
mod stage;
mod topics;
mod transactions;
mod zookeeper;
