//! Scenario tests and seeded random tests of the group coordinator.

mod cluster;
mod consumer;
mod deleted_topics;
mod history;
mod late_commits;
mod managed;
mod membership;
mod offsets;
mod random;
mod simulation;
mod transactions;
