//! Moves of replicas between the log directories of one broker.

mod crashes;
mod fixture;
mod recovery;
mod scenarios;
mod under_load;
