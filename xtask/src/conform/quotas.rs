//! `cargo xtask conformance quotas`: the rates that quotas leave to clients and new replicas, beside Kafka's.

use conformance::harness::brokers::{Kind, highwater};
use conformance::suites::checks::Clients;
use conformance::suites::quotas::{clients, problems, replication};

/// Runs it.
pub(super) fn run(arguments: &[String]) -> Result<(), String> {
    if !arguments.is_empty() {
        return Err("usage: cargo xtask conformance quotas".to_owned());
    }
    let java = Clients::find()
        .java
        .map_err(|missing| missing.to_string())?;
    let measure = |kind: &Kind| {
        let mut measured = clients(kind, &java)?;
        measured.extend(replication(kind, &java)?);
        for (name, number) in &measured {
            println!("{}: {name} {number}", kind.name());
        }
        Ok::<_, String>(measured)
    };
    measure(&Kind::Kafka(java.clone()))?;
    let problems = problems(&measure(&highwater()?)?);
    match problems.is_empty() {
        true => Ok(()),
        false => Err(problems.join("\n")),
    }
}
