//! Tests of the store implementations. Each runs the checks of [`contract`] and its own.

mod contract;
mod embedded;
mod memory;
mod zookeeper;

use contract::*;
