//! Starts Highwater, Kafka and the floor server (the minimal baseline) as separate processes, and
//! measures their CPU time.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use conformance::harness::brokers::{Broker, BrokerKind};
use conformance::harness::process::{BackgroundProcess, Run};
use conformance::tools::java;
use conformance::{Failure, target};

use crate::burst::{self, ServerKind};
use crate::procfs::cpu_seconds;
use crate::requests::{
    BATCH_BYTES, PRODUCE_VERSION, batch, create_topic, delete_topic, encode_frame, produce_request,
};

/// Applied to both brokers, so that deleted topics free their disk space quickly.
const SHORT_DELETE_DELAY: [&str; 1] = ["log.segment.delete.delay.ms=1000"];

/// Returns the dist build of Highwater, or the binary named by `HIGHWATER_BINARY`.
pub(crate) fn highwater() -> BrokerKind {
    let configured = std::env::var_os("HIGHWATER_BINARY");
    BrokerKind::Highwater(configured.map_or_else(|| target().join("dist/highwater"), PathBuf::from))
}

/// Returns Kafka, or an error if Java is not available.
pub(crate) fn kafka() -> Result<BrokerKind, Failure> {
    java()
        .map(BrokerKind::Kafka)
        .map_err(|missing| missing.to_string())
}

pub(crate) fn start_broker(kind: BrokerKind) -> Result<Broker, Failure> {
    Broker::start(kind, &SHORT_DELETE_DELAY)
}

pub(crate) enum Server {
    Floor {
        bootstrap: String,
        running: BackgroundProcess,
        directory: PathBuf,
    },
    Broker(Box<Broker>),
}

/// CPU time of one burst, in seconds per GB (10^9 bytes).
#[derive(Clone, Copy, Debug)]
pub(crate) struct CpuCost {
    pub(crate) produce: f64,
    pub(crate) fetch: f64,
}

impl Server {
    pub(crate) fn start_floor_server() -> Result<Self, Failure> {
        let directory = target()
            .join("brokers")
            .join(format!("floor-{}", std::process::id()));
        let (running, bootstrap) = start_floor(&directory, 0, 1)?;
        Ok(Self::Floor {
            bootstrap,
            running,
            directory,
        })
    }

    fn bootstrap(&self) -> String {
        match self {
            Self::Floor { bootstrap, .. } => bootstrap.clone(),
            Self::Broker(broker) => broker.bootstrap(),
        }
    }

    fn process_id(&self) -> Result<u32, Failure> {
        match self {
            Self::Floor { running, .. } => Ok(running.id()),
            Self::Broker(broker) => broker
                .process_id()
                .ok_or_else(|| "the broker has exited".to_owned()),
        }
    }

    /// Produces `bytes` to a new topic, fetches them `passes` times, and deletes the topic.
    pub(crate) fn run_burst(
        &self,
        topic: &str,
        batch: &Bytes,
        bytes: usize,
        passes: usize,
    ) -> Result<CpuCost, Failure> {
        let (bootstrap, process) = (self.bootstrap(), self.process_id()?);
        let server_kind = match self {
            Self::Floor { .. } => ServerKind::Floor,
            Self::Broker(_) => ServerKind::Broker,
        };
        let frame = encode_frame(PRODUCE_VERSION, &produce_request(topic, 0, 1, batch))?;
        match self {
            Self::Floor { .. } => burst::produce(&bootstrap, &[new_log_request()], 1, server_kind)?,
            Self::Broker(_) => create_topic(&bootstrap, topic, 1, batch)?,
        }
        let frames = [frame];
        let before = cpu_seconds(process)?;
        burst::produce(&bootstrap, &frames, bytes / BATCH_BYTES, server_kind)?;
        let between = cpu_seconds(process)?;
        burst::consume(&bootstrap, topic, bytes, passes, server_kind)?;
        let after = cpu_seconds(process)?;
        if matches!(self, Self::Broker(_)) {
            delete_topic(&bootstrap, topic)?;
        }
        let gigabytes = bytes as f64 / 1e9;
        Ok(CpuCost {
            produce: (between - before) / gigabytes,
            fetch: (after - between) / gigabytes / passes as f64,
        })
    }
}

/// Starts a floor (baseline) server that waits for `followers` followers. Returns its process and
/// address.
pub(crate) fn start_floor(
    directory: &Path,
    followers: usize,
    partitions: usize,
) -> Result<(BackgroundProcess, String), Failure> {
    let port = TcpListener::bind("127.0.0.1:0")
        .and_then(|listener| listener.local_addr())
        .map_err(|error| error.to_string())?
        .port();
    let args = [port.to_string(), directory.display().to_string()];
    let running = spawn_self(
        directory,
        &[
            "floor",
            &args[0],
            &args[1],
            &followers.to_string(),
            &partitions.to_string(),
        ],
    )?;
    let bootstrap = format!("127.0.0.1:{port}");
    for _ in 0..1000 {
        if std::net::TcpStream::connect(&bootstrap).is_ok() {
            return Ok((running, bootstrap));
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    Err("the floor server did not start".to_owned())
}

/// Runs this executable in a child process that writes its output to a file in `directory`.
pub(crate) fn spawn_self(
    directory: &Path,
    arguments: &[&str],
) -> Result<BackgroundProcess, Failure> {
    std::fs::create_dir_all(directory).map_err(|error| error.to_string())?;
    let program = std::env::current_exe().map_err(|error| error.to_string())?;
    Run::new(program)
        .args(arguments)
        .start(&directory.join("floor.txt"))
}

/// Produces and fetches 1 GiB on a broker that is already running.
pub(crate) fn burst_running_broker(bootstrap: &str) -> Result<(), Failure> {
    const BYTES: usize = 1 << 30;
    let (batch, topic) = (batch(), format!("burst-{}", std::process::id()));
    create_topic(bootstrap, &topic, 1, &batch)?;
    let frame = encode_frame(PRODUCE_VERSION, &produce_request(&topic, 0, 1, &batch))?;
    burst::produce(bootstrap, &[frame], BYTES / BATCH_BYTES, ServerKind::Broker)?;
    burst::consume(bootstrap, &topic, BYTES, 1, ServerKind::Broker)?;
    delete_topic(bootstrap, &topic)
}

/// Returns a request that makes the floor server start a new log file.
pub(crate) fn new_log_request() -> Vec<u8> {
    [0, 0, 0, 4, 0, 19, 0, 0].to_vec()
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Self::Floor {
            running, directory, ..
        } = self
        {
            running.kill();
            // Best effort: a leftover directory is harmless.
            drop(std::fs::remove_dir_all(directory));
        }
    }
}
