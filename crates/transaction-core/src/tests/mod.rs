//! Scenarios: what clients are answered, and what the log keeps.

mod ending;
mod failover;
mod first_version;
mod producers;
mod simulation;
mod time;
