//! A smoke test of a few minutes with real clients, which every change must pass. It runs only
//! against Highwater.

pub mod manual;

use crate::Failure;
use crate::harness::brokers::{Broker, highwater};
use crate::report::Outcome;
use crate::suites::checks::{kcat_smoke, program_outcomes, run_bad_input_checks, run_fetch_checks};
use crate::suites::disks;
use crate::suites::faults;
use crate::suites::released;
use crate::tools;

/// Runs kcat across a `kill -9`, a Java client, a Go client, and the quick protocol, disk, release
/// and fault checks. Skips clients that are missing.
pub fn run() -> Result<Vec<Outcome>, Failure> {
    let kind = highwater()?;
    let mut broker = Broker::start(kind.clone(), &[])?;
    let mut outcomes = match tools::kcat() {
        Ok(kcat) => kcat_smoke(&kcat, &mut broker),
        Err(missing) => vec![Outcome::skipped("smoke: kcat", missing)],
    };
    let bootstrap = broker.bootstrap();
    outcomes.extend(match tools::java() {
        Ok(java) => {
            let run = java
                .checks_program()
                .args(["smoke", &bootstrap, "smoke-java"]);
            program_outcomes("smoke: java", run.timeout_seconds(180).output())
        }
        Err(missing) => vec![Outcome::skipped("smoke: java", missing)],
    });
    outcomes.extend(match tools::go_client() {
        Ok(go) => {
            let run = go.run().args(["smoke", &bootstrap, "smoke-go"]);
            program_outcomes("smoke: go", run.timeout_seconds(180).output())
        }
        Err(missing) => vec![Outcome::skipped("smoke: go", missing)],
    });
    outcomes.extend(run_fetch_checks(&mut broker));
    outcomes.extend(run_bad_input_checks(&mut broker));
    outcomes.push(Outcome::of("smoke: a clean stop", broker.stop()));
    outcomes.extend(disks::suite(&kind));
    outcomes.extend(released::check(&kind));
    outcomes.extend(faults::smoke(&kind));
    Ok(outcomes)
}
