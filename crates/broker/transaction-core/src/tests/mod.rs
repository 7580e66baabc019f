//! Scenarios: what clients are answered, and what the log keeps.

mod batch_size;
mod ending;
mod failover;
mod first_version;
mod invariants;
mod producers;
mod simulation;
mod time;
