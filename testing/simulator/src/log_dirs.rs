//! The log directories of a simulated node.

use std::path::{Path, PathBuf};

use environment::Disk as _;
use environment_sim::SimDisk;
use types::TopicId;

/// The first log directory, which also holds the metadata log.
pub(crate) const FIRST: &str = "/data";
/// The second log directory, which only some plans configure.
pub(crate) const SECOND: &str = "/data2";
pub(crate) const BOTH: [&str; 2] = [FIRST, SECOND];

/// Returns the log directory that has the log of `partition`, or the first if neither has it.
pub(crate) fn containing(disk: &SimDisk, partition: &str) -> &'static str {
    match disk.exists(&Path::new(SECOND).join(partition)) {
        true => SECOND,
        false => FIRST,
    }
}

/// Returns the topic ID that is stored in the directory of a partition.
pub(crate) fn stored_topic_id(disk: &SimDisk, partition_path: &Path) -> Option<TopicId> {
    let parse = |bytes: &[u8]| {
        let (_, id) = std::str::from_utf8(bytes).ok()?.split_once("topic_id:")?;
        id.trim().parse().ok()
    };
    disk.inspect(&partition_path.join("partition.metadata"), parse)?
}

/// Returns the directory with the segments of `partition`.
pub(crate) fn partition_path(disk: &SimDisk, partition: &str) -> PathBuf {
    Path::new(containing(disk, partition)).join(partition)
}
