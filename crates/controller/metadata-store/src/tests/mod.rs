//! Tests of the store implementations. Each module runs the checks in [`contract`], and adds tests
//! that are specific to its store.

mod contract;
mod embedded;
mod memory;
mod zookeeper;

use contract::*;
