//! Scenario tests and seeded random tests of the group coordinator.

mod history;
mod membership;
mod offsets;
mod simulation;
mod transactions;
