//! Tests of share partitions and their stored state.

mod partition;
mod store;
