//! A consumer that reads records from the disk instead of the page cache.

use std::fs::File;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use conformance::Failure;
use conformance::clients::wire::Connection;
use conformance::harness::cluster::{Cluster, NewTopic};
use rustix::fs::{Advice, fadvise};

use crate::burst::{self, ServerKind};
use crate::requests::{
    BATCH_BYTES, PRODUCE_VERSION, batch, delete_topic, encode_frame, produce_request,
    produce_with_retries,
};

const TOPIC_BYTES: usize = 256 << 20;

/// A topic with one partition on one broker.
pub(super) struct ColdTopic {
    name: String,
    leader: String,
    segments: Vec<PathBuf>,
}

impl ColdTopic {
    pub(super) fn create(cluster: &mut Cluster, name: &str) -> Result<Self, Failure> {
        let topic = NewTopic::with_assignment(name, &[&[0]]);
        cluster.admin().create_topic(&topic)?;
        let (leader, batch) = (cluster.node(0)?.bootstrap(), batch());
        produce_with_retries(&mut Connection::open(&leader)?, name, 0, &batch)?;
        let frame = encode_frame(PRODUCE_VERSION, &produce_request(name, 0, 1, &batch))?;
        let batches = TOPIC_BYTES / BATCH_BYTES;
        burst::produce(&leader, &[frame], batches, ServerKind::Broker)?;
        let topic = Self {
            name: name.to_owned(),
            leader,
            segments: cluster.node(0)?.segments(name, 0)?,
        };
        topic.evict()?;
        Ok(topic)
    }

    /// Reads the topic again and again, as fast as the disk allows, until `run` returns.
    pub(super) fn read_during<T>(
        &self,
        run: impl FnOnce() -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let is_done = AtomicBool::new(false);
        let read = || {
            while !is_done.load(Ordering::Relaxed) {
                burst::consume(&self.leader, &self.name, TOPIC_BYTES, 1, ServerKind::Broker)?;
                self.evict()?;
            }
            Ok::<_, Failure>(())
        };
        std::thread::scope(|scope| {
            let reader = scope.spawn(read);
            let result = run();
            is_done.store(true, Ordering::Relaxed);
            reader.join().map_err(|_| "the cold reader panicked")??;
            result
        })
    }

    pub(super) fn delete(self) -> Result<(), Failure> {
        delete_topic(&self.leader, &self.name)
    }

    /// Removes the topic's segments from the page cache.
    fn evict(&self) -> Result<(), Failure> {
        self.segments.iter().try_for_each(|path| {
            let evict = || -> std::io::Result<()> {
                let file = File::open(path)?;
                file.sync_data()?;
                Ok(fadvise(&file, 0, None, Advice::DontNeed)?)
            };
            evict().map_err(|error| format!("{}: {error}", path.display()))
        })
    }
}
