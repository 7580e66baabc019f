//! `cargo xtask failover --all`: the longest write gap and the lost records for each fault, on
//! both stores, beside Kafka.

use std::fmt::Write as _;

use conformance::harness::brokers::{Kind, released};
use conformance::harness::goal::{Goal, Verdict};
use conformance::suites::chaos::Case;
use conformance::suites::chaos::availability::{GAP_MAX, Outage, describe, faults, measure};
use conformance::suites::checks::Clients;
use conformance::suites::mission::Store;
use conformance::{tools, write_report};

type Measured = Result<Outage, String>;

/// What to measure.
struct Choice {
    stores: Vec<Store>,
    with_highwater: bool,
    with_kafka: bool,
    faults: Vec<Case>,
}

/// Measures the chosen faults and writes the table.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let choice = choose(arguments)?;
    let highwater = choice.with_highwater.then(released).transpose()?;
    let clients = Clients::find();
    let mut report = String::from("# Write gaps under faults\n");
    let mut missed = 0;
    for &store in &choice.stores {
        let (name, java) = match store {
            Store::Quorum => ("quorum", clients.java.clone()),
            Store::Zookeeper => ("ZooKeeper", tools::kafka_3()),
        };
        let kafka = choice.with_kafka.then_some(java).transpose();
        let kafka = kafka.map_err(|it| it.to_string())?.map(Kind::Kafka);
        let _ = write!(
            report,
            "\n| fault ({name}) | Highwater | Kafka |\n|---|---|---|\n"
        );
        for fault in &choice.faults {
            let [ours, theirs] = [highwater.as_ref(), kafka.as_ref()]
                .map(|kind| kind.map(|kind| measure(fault, (kind, store), &clients)));
            let verdict = judge(ours.as_ref(), theirs.as_ref());
            missed += usize::from(verdict != Verdict::Met);
            let (ours, theirs) = (cell(ours.as_ref()), cell(theirs.as_ref()));
            let _ = writeln!(report, "| {} | {ours} | {theirs} |", describe(fault));
            let figure = format!("{} ({name})", fault.name);
            let goal = format!("at most {} s and Kafka's gap, no loss", GAP_MAX.as_secs());
            let measured = format!("{ours}; Kafka: {theirs}");
            println!("{}", Goal::new(figure, goal, measured, verdict));
        }
    }
    write_report("fault-table.md", &report)?;
    match missed {
        0 => Ok(()),
        _ => Err(format!(
            "{missed} rows missed their goal or were not measured"
        )),
    }
}

/// Gaps are compared as they are printed, in tenths of a second.
fn judge(ours: Option<&Measured>, kafka: Option<&Measured>) -> Verdict {
    let tenths = |outage: &Outage| (outage.gap.as_millis() + 50) / 100;
    match (ours, kafka) {
        (Some(Ok(ours)), _) if !ours.keeps_promise() => Verdict::Missed,
        (Some(Err(_)), _) | (_, Some(Err(_))) => Verdict::Missing,
        (Some(Ok(ours)), Some(Ok(kafka))) => Verdict::of(tenths(ours) <= tenths(kafka)),
        (None, _) | (_, None) => Verdict::Met,
    }
}

fn cell(measured: Option<&Measured>) -> String {
    match measured {
        Some(Ok(outage)) => outage.to_string(),
        Some(Err(why)) => format!("failed: {}", why.replace(['|', '\n'], "/")),
        None => "not run".to_owned(),
    }
}

fn choose(arguments: &[String]) -> Result<Choice, String> {
    let all = faults();
    let names: Vec<&str> = all.iter().map(|fault| fault.name).collect();
    let usage = format!(
        "usage: cargo xtask failover --all [--store quorum|zookeeper] [--without-kafka | --only-kafka] [FAULT …]\nfaults: {}",
        names.join(" ")
    );
    let mut choice = Choice {
        stores: vec![Store::Quorum, Store::Zookeeper],
        with_highwater: true,
        with_kafka: true,
        faults: Vec::new(),
    };
    let mut words = arguments.iter().map(String::as_str);
    while let Some(word) = words.next() {
        match word {
            "--all" => {}
            "--without-kafka" => choice.with_kafka = false,
            "--only-kafka" => choice.with_highwater = false,
            "--store" => match words.next() {
                Some("quorum") => choice.stores = vec![Store::Quorum],
                Some("zookeeper") => choice.stores = vec![Store::Zookeeper],
                _ => return Err(usage),
            },
            name => match all.iter().find(|fault| fault.name == name) {
                Some(fault) => choice.faults.push(*fault),
                None => return Err(usage),
            },
        }
    }
    if !choice.with_highwater && !choice.with_kafka {
        return Err(usage);
    }
    if choice.faults.is_empty() {
        choice.faults = all;
    }
    Ok(choice)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn row_is_met_only_in_time_without_loss_and_not_behind_kafka() {
        let outage = |ms, has_resumed, lost| Outage {
            gap: Duration::from_millis(ms),
            has_resumed,
            lost,
        };
        let kafka = Ok(outage(4000, true, 0));
        for (ours, kafka, expected) in [
            (outage(3000, true, 0), Some(&kafka), Verdict::Met),
            (outage(4200, true, 0), Some(&kafka), Verdict::Missed),
            (outage(3000, true, 1), Some(&kafka), Verdict::Missed),
            (outage(3000, false, 0), None, Verdict::Missed),
            (outage(10_001, true, 0), None, Verdict::Missed),
            (
                outage(3000, true, 0),
                Some(&Err(String::new())),
                Verdict::Missing,
            ),
        ] {
            assert_eq!(judge(Some(&Ok(ours)), kafka), expected, "{ours}");
        }
    }
}
