//! Inspecting nodes, metadata, disks and the trace. No simulated time passes.

use std::sync::Arc;

use broker::Broker;
use bytes::Bytes;
use controller::Controller;
use environment_sim::SimDisk;
use metadata::{Image, PartitionRegistration};
use metrics::Exposition;
use types::{PartitionIndex, Uuid};

use crate::Fixture;

/// Returns the ID of the first log directory, or `None` if it is not formatted.
pub fn stored_directory_id(disk: &SimDisk) -> Option<Uuid> {
    disk.inspect("/data/meta.properties".as_ref(), |bytes| {
        let mut lines = std::str::from_utf8(bytes).ok()?.lines();
        let id = lines.find_map(|it| it.strip_prefix("directory.id="))?;
        id.parse().ok()
    })?
}

impl Fixture {
    #[track_caller]
    pub fn broker(&self, member: usize) -> &Arc<Broker> {
        self.cluster.broker(member).expect("a running broker")
    }

    #[track_caller]
    pub fn controller(&self, member: usize) -> &Arc<Controller> {
        self.cluster
            .controller(member)
            .expect("a running controller")
    }

    /// Returns the member with the active controller. If a replaced controller still considers
    /// itself active, returns its successor.
    pub fn find_active_controller(&self) -> Option<usize> {
        let is_active = |it: &usize| {
            self.cluster
                .controller(*it)
                .is_some_and(|it| it.is_active())
        };
        let active = (0..self.cluster.len()).filter(is_active);
        active.max_by_key(|it| self.controller(*it).leader().0)
    }

    #[track_caller]
    pub fn active_controller(&self) -> usize {
        self.find_active_controller().expect("an active controller")
    }

    /// Returns the metadata of the active controller.
    pub fn find_image(&self) -> Option<Image> {
        Some(self.controller(self.find_active_controller()?).image())
    }

    #[track_caller]
    pub fn image(&self) -> Image {
        self.find_image().expect("an active controller")
    }

    /// Returns the state of a partition on the active controller.
    pub fn find_partition(&self, topic: &str, index: i32) -> Option<PartitionRegistration> {
        let image = self.find_image()?;
        Some((**image.topic(topic)?.partition(PartitionIndex(index))?).clone())
    }

    #[track_caller]
    pub fn partition(&self, topic: &str, index: i32) -> PartitionRegistration {
        let partition = self.find_partition(topic, index);
        partition.expect("an active controller that has the partition")
    }

    /// Returns whether a broker runs and accepts requests.
    pub fn is_serving(&self, member: usize) -> bool {
        let broker = self.cluster.broker(member);
        broker.is_some_and(|it| it.has_started()) && self.exit_reason(member).is_none()
    }

    /// Returns the reason if a node has exited on its own.
    pub fn exit_reason(&self, member: usize) -> Option<&str> {
        self.cluster.simulation.exited(self.cluster.process(member))
    }

    /// Returns the metrics of a broker in the Prometheus text format.
    pub fn scrape(&self, member: usize) -> String {
        let mut text = Exposition::default();
        self.broker(member).expose(&mut text);
        text.finish()
    }

    pub fn disk(&self, member: usize) -> SimDisk {
        let process = self.cluster.process(member);
        self.cluster.simulation.disk(process).clone()
    }

    /// Returns the concatenated segments of a replica, or `None` if the node has no such replica.
    pub fn log(&self, member: usize, topic: &str, partition: i32) -> Option<Bytes> {
        let log = self.cluster.log_on_disk(member, topic, partition);
        log.expect("a readable disk")
    }

    /// Counts the files of partition 0 on the first broker that have the given suffix.
    pub fn count_files(&self, topic: &str, suffix: &str) -> usize {
        let directory = format!("/data/{topic}-0");
        let files = self.disk(self.first_broker).files_below(directory.as_ref());
        files.iter().filter(|path| path.ends_with(suffix)).count()
    }

    /// Returns the size of a file of partition 0 on the first broker, or 0 if it does not exist.
    pub fn file_size(&self, topic: &str, file: &str) -> usize {
        let path = format!("/data/{topic}-0/{file}");
        let disk = self.disk(self.first_broker);
        disk.inspect(path.as_ref(), <[u8]>::len).unwrap_or_default()
    }

    /// Counts the trace lines that contain all `words`.
    pub fn count_trace_lines(&self, words: &[&str]) -> usize {
        let has_all = |line: &&String| words.iter().all(|word| line.contains(word));
        let lines = self.cluster.simulation.trace().lines();
        lines.iter().filter(has_all).count()
    }

    #[track_caller]
    pub fn assert_same_trace(&self, other: &Self) {
        let [first, second] = [self, other].map(|it| it.cluster.simulation.trace());
        for (line, (one, other)) in first.lines().iter().zip(second.lines()).enumerate() {
            assert_eq!(one, other, "line {line}");
        }
        assert_eq!(first.lines().len(), second.lines().len());
        assert_eq!(first.digest(), second.digest());
    }
}
