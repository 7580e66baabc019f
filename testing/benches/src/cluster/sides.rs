//! Three processes that replicate one log: a floor server with two followers, or three brokers.

use std::path::PathBuf;

use bytes::Bytes;
use conformance::clients::wire::Connection;
use conformance::harness::brokers::Kind;
use conformance::harness::cluster::{Cluster, Layout, NewTopic};
use conformance::harness::process::Running;
use conformance::{Failure, target};

use crate::brokers::{create_file, run_self, start_floor};
use crate::burst::{self, Answers};
use crate::measure::processor_seconds;
use crate::requests::{
    BATCH_BYTES, PRODUCE_VERSION, delete_topic, framed, produce, until_acknowledged,
};

// RENAME COPIES REPLICAS
const COPIES: usize = 3;
/// Makes deleted topics free their disk space quickly.
const SETTING: &str = "log.segment.delete.delay.ms=1000";

// RENAME Side Servers
pub(super) enum Side {
    Floor {
        bootstrap: String,
        running: Vec<Running>,
        directory: PathBuf,
    },
    Brokers(Box<Cluster>),
}

impl Side {
    /// Starts a floor server and its followers.
    pub(super) fn floor() -> Result<Self, Failure> {
        let directory = target()
            .join("brokers")
            .join(format!("floors-{}", std::process::id()));
        let (leader, bootstrap) = start_floor(&directory.join("0"), COPIES - 1)?;
        let mut running = vec![leader];
        for number in 1..COPIES {
            let directory = directory.join(number.to_string());
            let words = [
                "floor-follower",
                &bootstrap,
                &directory.display().to_string(),
            ];
            running.push(run_self(&directory, &words)?);
        }
        Ok(Self::Floor {
            bootstrap,
            running,
            directory,
        })
    }

    /// Starts three combined broker and controller nodes.
    // RENAME of start_brokers
    pub(super) fn of(kind: &Kind) -> Result<Self, Failure> {
        let cluster = Cluster::start(kind, &Layout::combined(COPIES).with(SETTING))?;
        Ok(Self::Brokers(Box::new(cluster)))
    }

    fn processes(&self) -> Vec<u32> {
        match self {
            Self::Floor { running, .. } => running.iter().map(Running::id).collect(),
            Self::Brokers(cluster) => cluster.process_ids(),
        }
    }

    /// Returns the total CPU seconds of all processes so far.
    // RENAME used total_cpu_seconds
    fn used(&self) -> Result<f64, Failure> {
        self.processes().into_iter().map(processor_seconds).sum()
    }

    /// Produces `bytes` with `acks=all`, and returns the total CPU seconds per GB.
    pub(super) fn burst(&self, topic: &str, batch: &Bytes, bytes: usize) -> Result<f64, Failure> {
        let (bootstrap, server_kind) = match self {
            Self::Floor { bootstrap, .. } => {
                burst::produce(bootstrap, &[create_file()], 1, Answers::Floor)?;
                (bootstrap.clone(), Answers::Floor)
            }
            Self::Brokers(cluster) => {
                let place = NewTopic::placed(topic, &[&[0, 1, 2]]);
                let place = place.with("min.insync.replicas", "2");
                cluster.admin().create(&place)?;
                let brokers = cluster.bootstrap();
                let leader = brokers.split(',').next().unwrap_or_default().to_owned();
                until_acknowledged(&mut Connection::open(&leader)?, topic, 0, batch)?;
                (leader, Answers::Broker)
            }
        };
        let frames = [framed(PRODUCE_VERSION, &produce(topic, 0, -1, batch))?];
        let before = self.used()?;
        burst::produce(&bootstrap, &frames, bytes / BATCH_BYTES, server_kind)?;
        let used = self.used()? - before;
        if matches!(self, Self::Brokers(_)) {
            delete_topic(&bootstrap, topic)?;
        }
        Ok(used / (bytes as f64 / 1e9))
    }
}

impl Drop for Side {
    fn drop(&mut self) {
        if let Self::Floor {
            running, directory, ..
        } = self
        {
            running.iter_mut().for_each(Running::kill);
            // Best effort: a leftover directory is harmless.
            drop(std::fs::remove_dir_all(directory));
        }
    }
}
