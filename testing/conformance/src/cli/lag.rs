//! `cargo xtask conformance lag`: checks the diagnosis of consumer lag.

use super::{is_selected, print_outcomes};
use crate::Failure;
use crate::harness::brokers::{BrokerKind, highwater};
use crate::suites::lag::{self, PROTOCOLS};
use crate::tools;

#[derive(Debug, clap::Args)]
pub(super) struct Options {
    /// Run Highwater's command line against Kafka brokers
    #[arg(long)]
    kafka: bool,
    /// Group protocols [default: both]
    #[arg(value_parser = PROTOCOLS)]
    protocols: Vec<String>,
}

pub(super) fn run(options: &Options) -> Result<(), Failure> {
    let python = tools::python().map_err(|missing| missing.to_string())?;
    let BrokerKind::Highwater(cli) = highwater()? else {
        return Err("the suite needs Highwater's command line".to_owned());
    };
    let kind = match options.kafka {
        true => BrokerKind::Kafka(tools::java().map_err(|missing| missing.to_string())?),
        false => BrokerKind::Highwater(cli.clone()),
    };
    let mut outcomes = Vec::new();
    for protocol in PROTOCOLS {
        if is_selected(&options.protocols, protocol) {
            outcomes.extend(lag::run(&kind, &cli, &python, protocol)?);
        }
    }
    print_outcomes(outcomes)
}
