//! `cargo xtask conformance transfers`: transfers between accounts in transactions of three clients, while brokers are killed.

use std::time::Duration;

use conformance::harness::brokers::{Kind, highwater};
use conformance::suites::chaos;
use conformance::suites::checks::Clients;

/// Runs it.
pub(super) fn run(arguments: &[String]) -> Result<(), String> {
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let (kafka, minutes) = match words[..] {
        [] => (false, "0"),
        ["--kafka"] => (true, "0"),
        ["--minutes", minutes] => (false, minutes),
        ["--kafka", "--minutes", minutes] => (true, minutes),
        _ => {
            return Err(
                "usage: cargo xtask conformance transfers [--kafka] [--minutes N]".to_owned(),
            );
        }
    };
    let minutes: u64 = minutes
        .parse()
        .map_err(|_| format!("{minutes} is no number of minutes"))?;
    let clients = Clients::find();
    let kind = match kafka {
        true => Kind::Kafka(
            clients
                .java
                .clone()
                .map_err(|missing| missing.to_string())?,
        ),
        false => highwater()?,
    };
    let said = chaos::transfers(&kind, &clients, Duration::from_secs(60 * minutes))?;
    println!("{said}");
    Ok(())
}
