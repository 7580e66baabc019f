//! Tests of the leader epochs and producer state of a log.

mod golden;
mod leader_epochs;
mod producers;
mod verification;
