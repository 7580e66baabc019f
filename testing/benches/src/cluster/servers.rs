//! Three processes that replicate one log: a floor server with two followers, or three brokers.

use std::path::PathBuf;

use bytes::Bytes;
use conformance::clients::wire::Connection;
use conformance::harness::brokers::BrokerKind;
use conformance::harness::cluster::{Cluster, Layout, NewTopic};
use conformance::harness::process::BackgroundProcess;
use conformance::{Failure, target};

use crate::brokers::{new_log_request, spawn_self, start_floor};
use crate::burst::{self, ServerKind};
use crate::procfs::cpu_seconds;
use crate::requests::{
    BATCH_BYTES, PRODUCE_VERSION, delete_topic, encode_frame, produce_request, produce_with_retries,
};

const REPLICAS: usize = 3;
/// Makes deleted topics free their disk space quickly.
const SHORT_DELETE_DELAY: &str = "log.segment.delete.delay.ms=1000";

pub(super) enum Servers {
    Floor {
        bootstrap: String,
        running: Vec<BackgroundProcess>,
        directory: PathBuf,
    },
    Brokers(Box<Cluster>),
}

impl Servers {
    /// Starts a floor server and its followers. Each request is divided among `partitions`.
    pub(super) fn floor(partitions: usize) -> Result<Self, Failure> {
        let directory = target()
            .join("brokers")
            .join(format!("floors-{}", std::process::id()));
        let (leader, bootstrap) = start_floor(&directory.join("0"), REPLICAS - 1, partitions)?;
        let mut running = vec![leader];
        for number in 1..REPLICAS {
            let directory = directory.join(number.to_string());
            let args = [
                "floor-follower",
                &bootstrap,
                &directory.display().to_string(),
                &partitions.to_string(),
            ];
            running.push(spawn_self(&directory, &args)?);
        }
        Ok(Self::Floor {
            bootstrap,
            running,
            directory,
        })
    }

    /// Starts three combined broker and controller nodes.
    pub(super) fn start_brokers(kind: &BrokerKind) -> Result<Self, Failure> {
        let cluster = Cluster::start(
            kind,
            &Layout::combined(REPLICAS).with_setting(SHORT_DELETE_DELAY),
        )?;
        Ok(Self::Brokers(Box::new(cluster)))
    }

    fn process_ids(&self) -> Vec<u32> {
        match self {
            Self::Floor { running, .. } => running.iter().map(BackgroundProcess::id).collect(),
            Self::Brokers(cluster) => cluster.process_ids(),
        }
    }

    fn total_cpu_seconds(&self) -> Result<f64, Failure> {
        self.process_ids().into_iter().map(cpu_seconds).sum()
    }

    /// Produces `bytes` with `acks=all`, and returns the total CPU seconds per GB.
    pub(super) fn run_burst(
        &self,
        topic: &str,
        batch: &Bytes,
        bytes: usize,
    ) -> Result<f64, Failure> {
        let (bootstrap, server_kind) = match self {
            Self::Floor { bootstrap, .. } => {
                burst::produce(bootstrap, &[new_log_request()], 1, ServerKind::Floor)?;
                (bootstrap.clone(), ServerKind::Floor)
            }
            Self::Brokers(cluster) => {
                let new_topic = NewTopic::with_assignment(topic, &[&[0, 1, 2]]);
                let new_topic = new_topic.with_config("min.insync.replicas", "2");
                cluster.admin().create_topic(&new_topic)?;
                let brokers = cluster.bootstrap();
                let leader = brokers.split(',').next().unwrap_or_default().to_owned();
                produce_with_retries(&mut Connection::open(&leader)?, topic, 0, batch)?;
                (leader, ServerKind::Broker)
            }
        };
        let frames = [encode_frame(
            PRODUCE_VERSION,
            &produce_request(topic, 0, -1, batch),
        )?];
        let before = self.total_cpu_seconds()?;
        burst::produce(&bootstrap, &frames, bytes / BATCH_BYTES, server_kind)?;
        let used = self.total_cpu_seconds()? - before;
        if matches!(self, Self::Brokers(_)) {
            delete_topic(&bootstrap, topic)?;
        }
        Ok(used / (bytes as f64 / 1e9))
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        if let Self::Floor {
            running, directory, ..
        } = self
        {
            running.iter_mut().for_each(BackgroundProcess::kill);
            // Best effort: a leftover directory is harmless.
            drop(std::fs::remove_dir_all(directory));
        }
    }
}
