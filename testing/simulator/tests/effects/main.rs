//! Checks that every supported setting takes effect at every level at which it can be set.
//! `crates/base/settings/tests/effects/table.rs` maps the settings to these tests.

mod audit;
#[path = "../clusters/test_client.rs"]
mod test_client;
// RENAME changes dynamic_configs
mod changes;
mod compaction;
mod controllers;
// RENAME creating topic_creation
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
// RENAME stage fixture
mod stage;
mod topics;
mod transactions;
mod zookeeper;
