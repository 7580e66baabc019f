//! `cargo xtask schedules`: runs the broker under many thread interleavings.

use devtools::Failure;
use devtools::steps::cargo;

/// The package `highwater` has no library, and is listed only so that dependencies keep their
/// features. Two crates are compiled again, and optimizing them would cost more than it saves.
const ARGUMENTS: &str = "test --locked -p highwater -p highwater-broker --features schedules \
                         --config profile.dev.package.highwater-replicas.opt-level=0 \
                         --config profile.dev.package.highwater-broker.opt-level=0 \
                         --lib schedules:: -- --nocapture";

pub(crate) fn run() -> Result<(), Failure> {
    let arguments: Vec<&str> = ARGUMENTS.split(' ').collect();
    println!("{}", summarize(&cargo(&arguments)?)?);
    Ok(())
}

/// Sums the `800 orders: …` lines, one per scenario.
fn summarize(output: &str) -> Result<String, Failure> {
    let orders = output.lines().filter_map(|line| {
        let (before, _) = line.split_once(" orders: ")?;
        before.rsplit(' ').next()?.parse::<usize>().ok()
    });
    let orders: Vec<usize> = orders.collect();
    match orders.iter().sum::<usize>() {
        0 => Err("no thread interleaving was explored".to_owned()),
        total => Ok(format!(
            "{total} thread interleavings in {} scenarios",
            orders.len()
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedule_counts_are_summed_over_scenarios() {
        let output = "test a ... 800 orders: a reader\nok\n20 orders: a topic\n";
        assert_eq!(
            summarize(output).unwrap(),
            "820 thread interleavings in 2 scenarios"
        );
        assert!(summarize("running 0 tests\n").is_err());
    }
}
