//! `cargo xtask conformance permissions`: what a client may do by some hundred rules, with Kafka's answers as the measure.

use conformance::harness::brokers::{Kind, highwater};
use conformance::suites::checks::Clients;
use conformance::suites::permissions::{answers, differences};

/// Runs it.
pub(super) fn run(arguments: &[String]) -> Result<(), String> {
    if !arguments.is_empty() {
        return Err("usage: cargo xtask conformance permissions".to_owned());
    }
    let java = Clients::find()
        .java
        .map_err(|missing| missing.to_string())?;
    let kafka = answers(&Kind::Kafka(java.clone()), &java)?;
    let ours = answers(&highwater()?, &java)?;
    let differences = differences(&kafka, &ours);
    let (cases, different) = (kafka.len(), differences.len());
    println!("{cases} cases, {different} answered otherwise than by Kafka");
    match differences.is_empty() {
        true => Ok(()),
        false => Err(differences.join("\n")),
    }
}
