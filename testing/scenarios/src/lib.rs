//! The fixture and request builders for scripted tests of simulated clusters. The tests are a
//! separate package so that they are compiled without optimization, unlike the simulator.
//!
//! | Task | Start with |
//! |---|---|
//! | Start a cluster | [`Fixture::start_new`] and a [`Layout`] |
//! | Configure single nodes first | [`Fixture::new`], then [`Fixture::start`] |
//! | Create a topic | [`Fixture::create_topic`] |
//! | Produce and fetch | [`Fixture::produce`], [`Fixture::fetch`] |
//! | Send any request | [`Fixture::send`] and a builder such as [`metadata_request`] |
//! | Wait | [`Fixture::wait_until`], [`Fixture::run_for_ms`] |
//! | Inject a fault | [`Fixture::pause`], [`Fixture::disconnect`], [`Fixture::cluster`] |
//! | Run under load | [`Fixture::start_workload`], [`Fixture::assert_no_records_lost`] |
//! | Test a setting | [`ConfigSource`] |
//!
//! A `member` is the index of a node: member 0 has the node ID 1 and the host name `n1`. All
//! durations are in simulated time. Methods panic on failure, unless they return the error.
//!
//! A helper for a single subject belongs with that subject's tests, as a function that takes the
//! fixture.

mod admin;
mod backups;
mod client;
mod config_source;
mod faults;
mod fixture;
mod imports;
mod layout;
mod produce_fetch;
mod requests;
mod state;
mod waiting;
mod workload;

pub use client::{BROKER_PORT, CONTROLLER_PORT, Destination, PendingRequest};
pub use config_source::ConfigSource;
pub use fixture::{Fixture, GROUP, TOPIC, seeds};
pub use layout::{Layout, STORES, Store, broker_id, member_index};
pub use produce_fetch::{START_TIME_MS, single_record_batch};
pub use requests::*;
pub use state::stored_directory_id;
pub use waiting::TIMEOUT;
pub use workload::{WORKLOAD_TOPIC, workload_settings};
