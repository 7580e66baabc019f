//! Describes the logs of topics that the metadata lacks. The broker neither opens nor deletes them.

use std::collections::BTreeMap;
use std::path::PathBuf;

use metadata::Image;
use metadata::internal_topics::CLUSTER_METADATA;
use partition_log::{DirectoryKind, LogDirectory};
use types::{BrokerId, TopicPartition};

use crate::runtime::sync::Mutex;
use crate::{Replicas, locked};

/// The logs that had no topic at startup, by the index of their directory. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct UnknownLogs(Mutex<Vec<(usize, TopicPartition)>>);

impl UnknownLogs {
    /// Call this after the unassigned logs of known topics have become strays.
    pub(crate) fn add_directory(
        &self,
        index: usize,
        directory: &LogDirectory,
        image: &Image,
        local: BrokerId,
    ) {
        let logs = directory
            .listed_directories()
            .iter()
            .filter(|it| it.kind == DirectoryKind::Log);
        let unknown = logs
            .map(|it| &it.partition)
            .filter(|it| is_unknown(it, image, local) && directory.has_log(it));
        locked(&self.0).extend(unknown.map(|it| (index, it.clone())));
    }
}

/// Another topic may have the name by now, so only an assignment shows that the log is in use.
fn is_unknown(log: &TopicPartition, image: &Image, local: BrokerId) -> bool {
    let partition = image
        .topic(log.topic.as_str())
        .and_then(|it| it.partition(log.partition));
    log.topic.as_str() != CLUSTER_METADATA
        && partition.is_none_or(|it| !it.replicas.contains(&local))
}

impl Replicas {
    /// Returns the path of one log of each unknown topic.
    pub fn unknown_logs(&self) -> Vec<PathBuf> {
        let (image, logs) = (
            self.shared.image.load(),
            locked(&self.unknown_logs.0).clone(),
        );
        let mut paths = BTreeMap::new();
        for (index, log) in &logs {
            if is_unknown(log, &image, self.shared.id)
                && !paths.contains_key(&log.topic)
                && let Some(directory) = self.online_directory(*index)
                && directory.has_log(log)
            {
                paths.insert(&log.topic, directory.path().join(log.to_string()));
            }
        }
        paths.into_values().collect()
    }
}
