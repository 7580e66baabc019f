//! `cargo xtask conformance migration`: moves real clusters between products and metadata stores.

use super::print_outcomes;
use crate::Failure;
use crate::harness::brokers::highwater;
use crate::suites::migration::{self, Programs};
use crate::tools;

pub(super) fn run() -> Result<(), Failure> {
    let programs = Programs {
        highwater: highwater()?,
        kafka_3: tools::kafka_3().map_err(|missing| missing.to_string())?,
        kafka_4: tools::java().map_err(|missing| missing.to_string())?,
        go: tools::go_client().map_err(|missing| missing.to_string())?,
    };
    print_outcomes(migration::run(&programs))
}
