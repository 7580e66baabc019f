//! Measures the elapsed time and the broker's CPU time from the first join until a large group has
//! a stable assignment.
//!
//! Members learn about changes only from their heartbeats, so the elapsed time is close to a
//! multiple of the heartbeat interval.

use std::time::Instant;

use conformance::Failure;
use conformance::harness::brokers::{Broker, BrokerKind};
use conformance::harness::goal::{Goal, Verdict};

use super::group::ConnectedMembers;
use super::{Options, plan_topics};
use crate::brokers::highwater;
use crate::procfs::cpu_seconds;
use crate::requests::{create_topic, single_record};
use crate::statistics::{format_summary, median};

/// The measurements of one broker, with one value per round.
#[derive(Default)]
struct Samples {
    elapsed_seconds: Vec<f64>,
    cpu_seconds: Vec<f64>,
}

pub(super) fn run(options: &Options) -> Result<(), Failure> {
    println!(
        "{} members join on {} partitions",
        options.members, options.partitions
    );
    let reference = options.reference()?;
    let ours = measure_joins(highwater(), options)?;
    let kafka = match reference {
        Some(kind) => measure_joins(kind, options)?,
        None => Samples::default(),
    };
    let goals = [
        ratio_goal("time", &ours.elapsed_seconds, &kafka.elapsed_seconds, 1.0),
        ratio_goal("CPU time", &ours.cpu_seconds, &kafka.cpu_seconds, 0.5),
    ];
    goals.iter().for_each(|goal| println!("{goal}"));
    Ok(())
}

fn measure_joins(kind: BrokerKind, options: &Options) -> Result<Samples, Failure> {
    let name = kind.name();
    let broker = Broker::start(kind, &[])?;
    let process = broker.process_id().ok_or("the broker has exited")?;
    let (bootstrap, topics) = (broker.bootstrap(), plan_topics(options.partitions));
    // Writing to every partition ensures that no log is still being created during a measurement.
    for (topic, partitions) in &topics {
        create_topic(&bootstrap, topic, *partitions, &single_record(b"a record"))?;
    }

    let mut samples = Samples::default();
    for round in 0..options.warm_ups + options.rounds {
        let group_id = format!("join-{round}");
        let members = ConnectedMembers::connect(&bootstrap, &group_id, &topics, options.members)?;
        let (started_at, cpu_before) = (Instant::now(), cpu_seconds(process)?);
        let mut group = members.join()?;
        let stable = group.wait_until_stable()?;
        let cpu_used = cpu_seconds(process)? - cpu_before;
        let elapsed = (stable.reached_at - started_at).as_secs_f64();
        if !group.is_described_as_stable(stable.epoch)? {
            return Err(format!("{name} does not describe {group_id} as stable"));
        }
        let heartbeats: usize = group.read_statuses(|status| status.heartbeats).iter().sum();
        group.leave()?;

        eprintln!(
            "{name}, {group_id}: {elapsed:.2} s, {cpu_used:.2} s of CPU, {heartbeats} heartbeats"
        );
        if round >= options.warm_ups {
            samples.elapsed_seconds.push(elapsed);
            samples.cpu_seconds.push(cpu_used);
        }
    }
    println!(
        "  {name}: stable after {} s, using {} s of CPU time",
        format_summary(&samples.elapsed_seconds, 2),
        format_summary(&samples.cpu_seconds, 2)
    );
    Ok(samples)
}

/// Compares the median of Highwater's samples with the median of Kafka's.
fn ratio_goal(quantity: &str, ours: &[f64], kafka: &[f64], max_ratio: f64) -> Goal {
    let (measured, verdict) = match (median(ours), median(kafka)) {
        (Some(ours), Some(kafka)) if kafka > 0.0 => {
            let ratio = ours / kafka;
            (
                format!("{ratio:.3}"),
                Verdict::from_bool(ratio <= max_ratio),
            )
        }
        _ => ("not measured".to_owned(), Verdict::Missing),
    };
    let figure = format!("{quantity} until a group is stable, relative to Kafka");
    Goal::new(figure, format!("≤ {max_ratio}"), measured, verdict)
}
