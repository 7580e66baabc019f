//! Compares the CPU cost of the floor server, Highwater and Kafka in interleaved bursts.

use std::time::{Duration, Instant};

use bytes::Bytes;
use conformance::{Failure, target};

use crate::brokers::{CpuCost, Server, highwater, kafka, start_broker};
use crate::requests::batch;
use crate::statistics::median;

/// Bytes produced per burst.
const BURST_BYTES: usize = 256 << 20;
/// Number of times that a burst fetches its data. A single pass is too short to measure, because
/// CPU time has a resolution of 10 ms.
const BURST_PASSES: usize = 4;
/// Bytes written and deleted before the first measurement, to fault in the memory behind the page
/// cache.
const CACHE_WARM_UP_BYTES: usize = 2 << 30;
/// Bytes written and deleted before each burst. On a virtual machine, the first write to a page
/// costs several times as much as later writes, which would penalize the server that runs first.
const WARM_BURST_BYTES: usize = 320 << 20;
/// Number of unmeasured bursts per server.
const WARM_UP_ROUNDS: usize = 2;
/// Window size, in bursts, for detecting that Kafka's JIT compilation has finished.
const WARM_UP_WINDOW_BURSTS: usize = 4;
/// Kafka counts as warmed up once a window's median cost is at least this fraction of the previous
/// window's.
const WARM_UP_STABLE_RATIO: f64 = 0.95;
/// Bounds on the duration of Kafka's warm-up.
const KAFKA_WARM_UP_MIN: Duration = Duration::from_secs(40);
const KAFKA_WARM_UP_MAX: Duration = Duration::from_secs(150);

/// The cost of each round, per server.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    pub(crate) floor: Vec<CpuCost>,
    /// A second run of the floor server in each round, which shows the measurement noise.
    pub(crate) floor_repeat: Vec<CpuCost>,
    pub(crate) highwater: Vec<CpuCost>,
    /// Empty if Kafka is not available.
    pub(crate) kafka: Vec<CpuCost>,
    pub(crate) kafka_warm_up_bursts: usize,
    pub(crate) kafka_error: Option<Failure>,
}

pub(crate) fn run(rounds: usize) -> Result<Comparison, Failure> {
    let batch = batch();
    let mut comparison = Comparison::default();
    let floor = Server::start_floor_server()?;
    let ours = Server::Broker(Box::new(start_broker(highwater())?));
    let reference = match kafka().and_then(start_broker) {
        Ok(broker) => Some(Server::Broker(Box::new(broker))),
        Err(error) => {
            comparison.kafka_error = Some(error);
            None
        }
    };
    warm_page_cache(CACHE_WARM_UP_BYTES)?;
    for warm_up_round in 0..WARM_UP_ROUNDS {
        let topic = format!("warm-{warm_up_round}");
        floor.run_burst(&topic, &batch, BURST_BYTES, BURST_PASSES)?;
        ours.run_burst(&topic, &batch, BURST_BYTES, BURST_PASSES)?;
    }
    if let Some(reference) = &reference {
        comparison.kafka_warm_up_bursts = warm_kafka(reference, &batch)?;
    }
    for round in 0..rounds {
        let topic = format!("round-{round}");
        let burst = |server: &Server| {
            warm_page_cache(WARM_BURST_BYTES)?;
            server.run_burst(&topic, &batch, BURST_BYTES, BURST_PASSES)
        };
        comparison.floor.push(burst(&floor)?);
        comparison.highwater.push(burst(&ours)?);
        if let Some(reference) = &reference {
            comparison.kafka.push(burst(reference)?);
        }
        comparison.floor_repeat.push(burst(&floor)?);
        eprintln!(
            "round {} of {rounds}: floor {:?}, ours {:?}, Kafka {:?}",
            round + 1,
            comparison.floor.last(),
            comparison.highwater.last(),
            comparison.kafka.last()
        );
    }
    Ok(comparison)
}

/// Runs bursts until Kafka's cost stops falling. Returns the number of bursts.
fn warm_kafka(kafka: &Server, batch: &Bytes) -> Result<usize, Failure> {
    let mut warm_up = WarmUp::new();
    while !warm_up.is_complete() {
        let topic = format!("warm-{}", warm_up.bursts());
        let cost = kafka.run_burst(&topic, batch, BURST_BYTES, BURST_PASSES)?;
        eprintln!("warming Kafka: {cost:?}");
        warm_up.add(cost.produce);
    }
    Ok(warm_up.bursts())
}

pub(crate) struct WarmUp {
    started_at: Instant,
    costs: Vec<f64>,
}

impl WarmUp {
    pub(crate) fn new() -> Self {
        Self {
            started_at: Instant::now(),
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
        let elapsed = self.started_at.elapsed();
        let mut groups = self.costs.rchunks(WARM_UP_WINDOW_BURSTS);
        let (last, before) = (groups.next(), groups.next());
        let is_stable = match (last.and_then(median), before.and_then(median)) {
            (Some(last), Some(before)) => last >= before * WARM_UP_STABLE_RATIO,
            _ => false,
        };
        let has_run_long_enough =
            self.bursts() >= 2 * WARM_UP_WINDOW_BURSTS && elapsed >= KAFKA_WARM_UP_MIN;
        elapsed >= KAFKA_WARM_UP_MAX || is_stable && has_run_long_enough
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
