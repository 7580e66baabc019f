//! Checks that every supported setting takes effect, whether it is set statically, dynamically or
//! on a topic. `crates/base/settings/tests/effects/table.rs` maps the settings to these tests.

mod audit;
mod balancer;
mod compaction;
mod consumer_group_apis;
mod consumer_group_settings;
mod controllers;
mod deferred_logs;
mod disks;
mod dynamic_configs;
mod group_configs;
mod groups;
mod hanging_transactions;
mod identity;
mod lag;
mod limits;
mod metadata_fetches;
mod move_throttle;
mod permissions;
mod quotas;
mod replication;
mod setting_case;
mod share;
mod streams_groups;
mod tiering;
mod topic_creation;
mod topics;
mod transactions;
mod watermark_updates;
mod zookeeper;
