//! Measures the resident memory of a broker with 100 partitions.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use conformance::Failure;
use conformance::harness::brokers::BrokerKind;

use crate::brokers::{highwater, kafka, start_broker};
use crate::burst::{self, ServerKind};
use crate::procfs::resident_megabytes;
use crate::requests::{
    BATCH_BYTES, PRODUCE_VERSION, batch, create_topic, encode_frame, produce_request,
};

const PARTITIONS: i32 = 100;
/// Total bytes produced across all partitions.
const TOTAL_BYTES: usize = 200_000_000;
const PRODUCER_COUNT: usize = 4;
/// Time without traffic after which a broker counts as idle.
const IDLE_DELAY: Duration = Duration::from_secs(3);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

/// Resident memory in megabytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MemoryUsage {
    /// Measured after the broker has become idle.
    pub(crate) idle_mb: f64,
    pub(crate) peak_mb: f64,
}

/// Returns the results for Highwater and, if it is available, for Kafka.
pub(crate) fn run() -> Result<(MemoryUsage, Option<MemoryUsage>), Failure> {
    let ours = measure_broker(highwater())?;
    let reference = kafka().ok().map(measure_broker).transpose()?;
    Ok((ours, reference))
}

fn measure_broker(kind: BrokerKind) -> Result<MemoryUsage, Failure> {
    let broker = start_broker(kind)?;
    let process = broker.process_id().ok_or("the broker has exited")?;
    let (bootstrap, batch) = (broker.bootstrap(), batch());
    create_topic(&bootstrap, "memory", PARTITIONS, &batch)?;
    let frames = (0..PARTITIONS)
        .map(|partition| {
            encode_frame(
                PRODUCE_VERSION,
                &produce_request("memory", partition, 1, &batch),
            )
        })
        .collect::<Result<Vec<_>, _>>()?;
    let done = AtomicBool::new(false);
    let peak = thread::scope(|scope| {
        let sampler = scope.spawn(|| {
            let mut max = 0.0_f64;
            while !done.load(Ordering::SeqCst) {
                max = max.max(resident_megabytes(process).unwrap_or(0.0));
                thread::sleep(SAMPLE_INTERVAL);
            }
            max
        });
        let clients: Vec<_> = (0..PRODUCER_COUNT)
            .map(|_| {
                scope.spawn(|| {
                    let count = TOTAL_BYTES / PRODUCER_COUNT / BATCH_BYTES;
                    burst::produce(&bootstrap, &frames, count, ServerKind::Broker)
                })
            })
            .collect();
        let results: Result<Vec<()>, Failure> = clients
            .into_iter()
            .map(|client| client.join().map_err(|_| "a client failed".to_owned())?)
            .collect();
        done.store(true, Ordering::SeqCst);
        results?;
        sampler
            .join()
            .map_err(|_| "the memory sampler failed".to_owned())
    })?;
    thread::sleep(IDLE_DELAY);
    let idle = resident_megabytes(process)?;
    Ok(MemoryUsage {
        idle_mb: idle,
        peak_mb: peak,
    })
}
