//! Three-broker benchmarks: replication cost, idle cost, and the startup time of `highwater dev`.

mod dev;
mod idle;
mod report;
mod servers;

use bytes::Bytes;
use conformance::Failure;

use crate::brokers::{highwater, kafka};
use crate::comparison::{WarmUp, warm_page_cache};
use crate::requests::batch;
use crate::statistics::median;
use servers::Servers;

pub(crate) use report::run;

const ROUNDS: usize = 10;
/// Bytes produced per burst, before replication.
const BURST_BYTES: usize = 256 << 20;
/// Bytes written and deleted before each burst, so that no server pays for first-touch page faults.
const WARM_BURST_BYTES: usize = 900 << 20;
/// Number of unmeasured bursts per cluster.
const WARM_UP_ROUNDS: usize = 2;

/// CPU seconds per GB of all three processes, for each round.
#[derive(Debug, Default)]
struct Costs {
    floor: Vec<f64>,
    /// A second run of the floor servers in each round, which shows the measurement noise.
    floor_repeat: Vec<f64>,
    highwater: Vec<f64>,
    /// Empty if Kafka is not available.
    kafka: Vec<f64>,
    kafka_warm_up_bursts: usize,
    kafka_error: Option<Failure>,
}

fn measure_costs() -> Result<Costs, Failure> {
    let batch = batch();
    let mut costs = Costs::default();
    let (floor, ours) = (Servers::floor(1)?, Servers::start_brokers(&highwater())?);
    let reference = match kafka().and_then(|kind| Servers::start_brokers(&kind)) {
        Ok(servers) => Some(servers),
        Err(error) => {
            costs.kafka_error = Some(error);
            None
        }
    };
    let burst = |servers: &Servers, topic: &str| {
        warm_page_cache(WARM_BURST_BYTES)?;
        servers.run_burst(topic, &batch, BURST_BYTES)
    };
    for warm_up_round in 0..WARM_UP_ROUNDS {
        burst(&floor, &format!("warm-{warm_up_round}"))?;
        burst(&ours, &format!("warm-{warm_up_round}"))?;
    }
    if let Some(reference) = &reference {
        costs.kafka_warm_up_bursts = warm_kafka(reference, &batch)?;
    }
    for round in 0..ROUNDS {
        let topic = format!("round-{round}");
        costs.floor.push(burst(&floor, &topic)?);
        costs.highwater.push(burst(&ours, &topic)?);
        if let Some(reference) = &reference {
            costs.kafka.push(burst(reference, &topic)?);
        }
        costs.floor_repeat.push(burst(&floor, &topic)?);
        eprintln!(
            "round {} of {ROUNDS}: floor {:?}, ours {:?}, Kafka {:?}",
            round + 1,
            costs.floor.last(),
            costs.highwater.last(),
            costs.kafka.last()
        );
    }
    Ok(costs)
}

/// Returns the CPU seconds per GB of each burst against a floor server with two followers. Each
/// request of 64 KB has one batch for each of `partitions`.
pub(crate) fn floor_costs(bursts: usize, partitions: usize) -> Result<Vec<f64>, Failure> {
    let (floor, batch) = (Servers::floor(partitions)?, batch());
    let burst = |_| {
        warm_page_cache(WARM_BURST_BYTES)?;
        floor.run_burst("floor", &batch, BURST_BYTES)
    };
    (0..bursts).map(burst).collect()
}

/// Runs bursts until Kafka's cost stops falling. Returns the number of bursts.
fn warm_kafka(kafka: &Servers, batch: &Bytes) -> Result<usize, Failure> {
    let mut warm_up = WarmUp::new();
    while !warm_up.is_complete() {
        let topic = format!("warm-{}", warm_up.bursts());
        let cost = kafka.run_burst(&topic, batch, BURST_BYTES)?;
        eprintln!("warming Kafka: {cost:.2}");
        warm_up.add(cost);
    }
    Ok(warm_up.bursts())
}

fn median_or_zero(values: &[f64]) -> f64 {
    median(values).unwrap_or(0.0)
}
