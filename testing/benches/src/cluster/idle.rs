//! Measures the CPU and memory usage of three idle brokers with many partitions.

use std::thread;
use std::time::{Duration, Instant};

use conformance::Failure;
use conformance::harness::cluster::{Cluster, Layout, NewTopic, until};

use crate::brokers::highwater;
use crate::procfs::{cpu_seconds, resident_megabytes};

/// Number of topics. Each has [`PARTITIONS`] partitions with three replicas.
const TOPICS: usize = 3;
const PARTITIONS: i32 = 1_000;
const ISR_TIMEOUT: Duration = Duration::from_secs(120);
/// Time for the cluster to settle before the measurement begins.
const SETTLE_TIME: Duration = Duration::from_secs(10);
const MEASUREMENT_TIME: Duration = Duration::from_secs(30);

/// The highest usage among the brokers.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct IdleUsage {
    /// CPU usage as a percentage of one core.
    pub(super) cpu_percent: f64,
    pub(super) resident_mb: f64,
}

pub(super) fn run() -> Result<IdleUsage, Failure> {
    let cluster = Cluster::start(&highwater(), &Layout::combined(3))?;
    let admin = cluster.admin();
    for number in 0..TOPICS {
        let name = format!("idle-{number}");
        admin.create_topic(&NewTopic::auto_assigned(&name, PARTITIONS, 3))?;
        until(ISR_TIMEOUT, "all replicas are in sync", || {
            let partitions = admin.topic(&name)?.partitions;
            let is_in_sync = partitions.iter().all(|partition| partition.isr.len() == 3);
            Ok(is_in_sync.then_some(()))
        })?;
    }
    thread::sleep(SETTLE_TIME);
    let ids = cluster.brokers().into_iter();
    let processes: Vec<u32> = ids.filter_map(|id| cluster.process_id(id)).collect();
    let cpu_times =
        || -> Result<Vec<f64>, Failure> { processes.iter().copied().map(cpu_seconds).collect() };
    let (start, before) = (Instant::now(), cpu_times()?);
    thread::sleep(MEASUREMENT_TIME);
    let (time, after) = (start.elapsed().as_secs_f64(), cpu_times()?);
    let mut max_usage = IdleUsage::default();
    for (before, after) in before.iter().zip(&after) {
        max_usage.cpu_percent = max_usage.cpu_percent.max((after - before) / time * 100.0);
    }
    for process in processes {
        max_usage.resident_mb = max_usage.resident_mb.max(resident_megabytes(process)?);
    }
    Ok(max_usage)
}
