//! Runs the franz-go checks in `testing/conformance/go`.

use super::{Clients, program_outcomes};
use crate::harness::brokers::Broker;
use crate::report::Outcome;

pub(super) fn suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    match &clients.go {
        Ok(go) => program_outcomes(
            "franz-go",
            go.run()
                .args(["checks", &broker.bootstrap(), "go"])
                .timeout_seconds(600)
                .output(),
        ),
        Err(missing) => vec![Outcome::skipped("franz-go", missing)],
    }
}
