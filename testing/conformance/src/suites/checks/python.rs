//! Runs the confluent-kafka and kafka-python checks in `testing/conformance/python`.

use super::{Clients, program_outcomes};
use crate::harness::brokers::Broker;
use crate::report::Outcome;

pub(super) fn suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    let programs = [
        ("confluent-kafka", "confluent_checks.py", "confluent"),
        ("kafka-python", "kafka_python_checks.py", "kpython"),
    ];
    let mut outcomes = Vec::new();
    for (client, file, prefix) in programs {
        match &clients.python {
            Ok(python) => {
                let run = python
                    .run(file)
                    .args(["checks", &broker.bootstrap(), prefix]);
                outcomes.extend(program_outcomes(client, run.timeout_seconds(600).output()));
            }
            Err(missing) => outcomes.push(Outcome::skipped(client, missing)),
        }
    }
    outcomes
}
