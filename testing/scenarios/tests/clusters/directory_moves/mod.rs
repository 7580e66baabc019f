//! Moves of replicas between the log directories of one broker.

mod crashes;
mod recovery;
mod scenarios;
mod steps;
mod under_load;
