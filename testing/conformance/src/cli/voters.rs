//! `cargo xtask conformance voters`: changes the voters of real clusters.

use super::print_outcomes;
use crate::Failure;
use crate::harness::brokers::highwater;
use crate::suites::voters;
use crate::tools;

pub(super) fn run(with_kafka: bool) -> Result<(), Failure> {
    let go = tools::go_client().map_err(|missing| missing.to_string())?;
    let java = with_kafka.then(tools::java).transpose();
    let java = java.map_err(|missing| missing.to_string())?;
    print_outcomes(voters::run(&highwater()?, &go, java.as_ref()))
}
