//! Scenario tests of the transaction coordinator's responses and log records.

mod batch_size;
mod ending;
mod failover;
mod first_version;
mod invariants;
mod producers;
mod reconciliation;
mod simulation;
mod time;
