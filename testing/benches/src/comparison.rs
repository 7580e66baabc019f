//! Compares the CPU cost of the floor server, Highwater and Kafka in interleaved bursts.

use std::time::{Duration, Instant};

use bytes::Bytes;
use conformance::{Failure, target};

use crate::brokers::{Cost, Server, highwater, kafka, start};
use crate::requests::batch;
use crate::statistics::median;

/// Bytes produced per burst.
const BURST_BYTES: usize = 256 << 20;
/// Number of times that a burst fetches its data. A single pass is too cheap for the 10 ms
/// resolution of CPU time.
const BURST_PASSES: usize = 4;
/// Bytes written and deleted before the first measurement, to fault in the memory behind the page
/// cache.
const WARM_BYTES: usize = 2 << 30;
/// Bytes written and deleted before each burst. On a virtual machine, the first write to a page
/// costs several times as much as later writes, which would penalize the server that runs first.
const WARM_BURST_BYTES: usize = 320 << 20;
/// Number of unmeasured bursts per server.
// RENAME WARM_ROUNDS WARM_UP_ROUNDS
const WARM_ROUNDS: usize = 2;
/// Window size, in bursts, for detecting that Kafka's JIT compilation has finished.
// RENAME WARM_KAFKA_BURSTS WARM_UP_WINDOW_BURSTS
const WARM_KAFKA_BURSTS: usize = 4;
/// Kafka counts as warmed up once a window's median cost is at least this fraction of the previous
/// window's.
// RENAME WARM_KAFKA_GAIN WARM_UP_STABLE_RATIO
const WARM_KAFKA_GAIN: f64 = 0.95;
/// Bounds on the duration of Kafka's warm-up.
// RENAME WARM_KAFKA_MIN KAFKA_WARM_UP_MIN
const WARM_KAFKA_MIN: Duration = Duration::from_secs(40);
// RENAME WARM_KAFKA_MAX KAFKA_WARM_UP_MAX
const WARM_KAFKA_MAX: Duration = Duration::from_secs(150);

/// The cost of each round, per server.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    pub(crate) floor: Vec<Cost>,
    /// A second run of the floor server in each round, which shows the measurement noise.
    pub(crate) floor_again: Vec<Cost>,
    pub(crate) highwater: Vec<Cost>,
    /// Empty if Kafka is not available.
    pub(crate) kafka: Vec<Cost>,
    /// Number of bursts that Kafka needed to warm up.
    pub(crate) kafka_warm_up_bursts: usize,
    /// The reason that Kafka is not available.
    pub(crate) kafka_error: Option<Failure>,
}

pub(crate) fn run(rounds: usize) -> Result<Comparison, Failure> {
    let batch = batch();
    let mut pairs = Comparison::default();
    let floor = Server::floor()?;
    let ours = Server::Broker(Box::new(start(highwater())?));
    let reference = match kafka().and_then(start) {
        Ok(broker) => Some(Server::Broker(Box::new(broker))),
        Err(error) => {
            pairs.kafka_error = Some(error);
            None
        }
    };
    warm_page_cache(WARM_BYTES)?;
    for warmed in 0..WARM_ROUNDS {
        let topic = format!("warm-{warmed}");
        floor.burst(&topic, &batch, BURST_BYTES, BURST_PASSES)?;
        ours.burst(&topic, &batch, BURST_BYTES, BURST_PASSES)?;
    }
    if let Some(reference) = &reference {
        pairs.kafka_warm_up_bursts = warm_kafka(reference, &batch)?;
    }
    for round in 0..rounds {
        let topic = format!("round-{round}");
        let burst = |side: &Server| {
            warm_page_cache(WARM_BURST_BYTES)?;
            side.burst(&topic, &batch, BURST_BYTES, BURST_PASSES)
        };
        pairs.floor.push(burst(&floor)?);
        pairs.highwater.push(burst(&ours)?);
        if let Some(reference) = &reference {
            pairs.kafka.push(burst(reference)?);
        }
        pairs.floor_again.push(burst(&floor)?);
        eprintln!(
            "round {} of {rounds}: floor {:?}, ours {:?}, Kafka {:?}",
            round + 1,
            pairs.floor.last(),
            pairs.highwater.last(),
            pairs.kafka.last()
        );
    }
    Ok(pairs)
}

/// Runs bursts until Kafka's cost stops falling. Returns the number of bursts.
fn warm_kafka(kafka: &Server, batch: &Bytes) -> Result<usize, Failure> {
    let mut warmth = WarmUp::new();
    while !warmth.is_complete() {
        let topic = format!("warm-{}", warmth.bursts());
        let cost = kafka.burst(&topic, batch, BURST_BYTES, BURST_PASSES)?;
        eprintln!("warming Kafka: {cost:?}");
        warmth.add(cost.produce);
    }
    Ok(warmth.bursts())
}

/// Tracks the cost of warm-up bursts to decide when Kafka is warm.
pub(crate) struct WarmUp {
    // RENAME began started_at
    began: Instant,
    costs: Vec<f64>,
}

impl WarmUp {
    pub(crate) fn new() -> Self {
        Self {
            began: Instant::now(),
            costs: Vec::new(),
        }
    }

    pub(crate) fn bursts(&self) -> usize {
        self.costs.len()
    }

    pub(crate) fn add(&mut self, cost: f64) {
        self.costs.push(cost);
    }

    pub(crate) fn is_complete(&self) -> bool {
        let elapsed = self.began.elapsed();
        let mut groups = self.costs.rchunks(WARM_KAFKA_BURSTS);
        let (last, before) = (groups.next(), groups.next());
        let is_stable = match (last.and_then(median), before.and_then(median)) {
            (Some(last), Some(before)) => last >= before * WARM_KAFKA_GAIN,
            _ => false,
        };
        let has_run_long_enough =
            self.bursts() >= 2 * WARM_KAFKA_BURSTS && elapsed >= WARM_KAFKA_MIN;
        elapsed >= WARM_KAFKA_MAX || is_stable && has_run_long_enough
    }
}

/// Writes and deletes a file of `bytes`, so that later page cache writes do not pay for first-touch
/// page faults.
pub(crate) fn warm_page_cache(bytes: usize) -> Result<(), Failure> {
    let path = target()
        .join("brokers")
        .join(format!("warm-{}", std::process::id()));
    let write = || -> std::io::Result<()> {
        let mut file = std::fs::File::create(&path)?;
        let chunk = vec![1; 1 << 20];
        for _ in 0..bytes >> 20 {
            std::io::Write::write_all(&mut file, &chunk)?;
        }
        Ok(())
    };
    let written = write();
    // Best effort: a leftover file is harmless.
    drop(std::fs::remove_file(&path));
    written.map_err(|error| format!("{}: {error}", path.display()))
}
// RENAME all pairs comparison
// RENAME all warmed warm_up_round
// RENAME all side server
// RENAME all warmth warm_up
