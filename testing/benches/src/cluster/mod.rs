//! Three-broker benchmarks: replication cost, idle cost, and the startup time of `highwater dev`.

mod dev;
mod idle;
mod report;
// RENAME sides servers
mod sides;

use bytes::Bytes;
use conformance::Failure;

use crate::brokers::{highwater, kafka};
use crate::figures::median;
use crate::pairs::{Warmth, warm_memory};
use crate::requests::batch;
use sides::Side;

pub(crate) use report::run;

const ROUNDS: usize = 10;
/// Bytes produced per burst, before replication.
const BURST_BYTES: usize = 256 << 20;
/// Bytes written and deleted before each burst, so that no server pays for first-touch page faults.
const WARM_BURST_BYTES: usize = 900 << 20;
/// Number of unmeasured bursts per cluster.
const WARM_ROUNDS: usize = 2;

/// CPU seconds per GB of all three processes, for each round.
#[derive(Debug, Default)]
struct Costs {
    floor: Vec<f64>,
    /// A second run of the floor servers in each round, which shows the measurement noise.
    floor_again: Vec<f64>,
    // RENAME ours highwater
    ours: Vec<f64>,
    /// Empty if Kafka is not available.
    kafka: Vec<f64>,
    /// Number of bursts that Kafka needed to warm up.
    // RENAME kafka_warming kafka_warm_up_bursts
    kafka_warming: usize,
    /// The reason that Kafka is not available.
    // RENAME no_kafka kafka_error
    no_kafka: Option<Failure>,
}

fn measure() -> Result<Costs, Failure> {
    let batch = batch();
    let mut costs = Costs::default();
    let (floor, ours) = (Side::floor()?, Side::of(&highwater())?);
    let reference = match kafka().and_then(|kind| Side::of(&kind)) {
        Ok(side) => Some(side),
        Err(error) => {
            costs.no_kafka = Some(error);
            None
        }
    };
    let burst = |side: &Side, topic: &str| {
        warm_memory(WARM_BURST_BYTES)?;
        side.burst(topic, &batch, BURST_BYTES)
    };
    for warmed in 0..WARM_ROUNDS {
        burst(&floor, &format!("warm-{warmed}"))?;
        burst(&ours, &format!("warm-{warmed}"))?;
    }
    if let Some(reference) = &reference {
        costs.kafka_warming = warm(reference, &batch)?;
    }
    for round in 0..ROUNDS {
        let topic = format!("round-{round}");
        costs.floor.push(burst(&floor, &topic)?);
        costs.ours.push(burst(&ours, &topic)?);
        if let Some(reference) = &reference {
            costs.kafka.push(burst(reference, &topic)?);
        }
        costs.floor_again.push(burst(&floor, &topic)?);
        eprintln!(
            "round {} of {ROUNDS}: floor {:?}, ours {:?}, Kafka {:?}",
            round + 1,
            costs.floor.last(),
            costs.ours.last(),
            costs.kafka.last()
        );
    }
    Ok(costs)
}

/// Returns the CPU seconds per GB of each burst against a floor server with two followers.
pub(crate) fn floor_costs(bursts: usize) -> Result<Vec<f64>, Failure> {
    let (floor, batch) = (Side::floor()?, batch());
    let burst = |_| {
        warm_memory(WARM_BURST_BYTES)?;
        floor.burst("floor", &batch, BURST_BYTES)
    };
    (0..bursts).map(burst).collect()
}

/// Runs bursts until Kafka's cost stops falling. Returns the number of bursts.
// RENAME warm warm_kafka
fn warm(kafka: &Side, batch: &Bytes) -> Result<usize, Failure> {
    let mut warmth = Warmth::new();
    while !warmth.is_enough() {
        let topic = format!("warm-{}", warmth.bursts());
        let cost = kafka.burst(&topic, batch, BURST_BYTES)?;
        eprintln!("warming Kafka: {cost:.2}");
        warmth.add(cost);
    }
    Ok(warmth.bursts())
}

// RENAME middle median_or_zero
fn middle(values: &[f64]) -> f64 {
    median(values).unwrap_or(0.0)
}
