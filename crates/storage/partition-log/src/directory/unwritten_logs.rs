//! The `.highwater-unwritten-logs` file, which lists the broker's logs that had no files at a clean
//! shutdown.
//!
//! If the operator then moves all partitions off a disk and removes it, such a log would look like
//! one on an unmounted volume. Every directory therefore lists those of the whole broker.

use environment::OpenMode;
use types::{BrokerEpoch, PartitionIndex, TopicId};

use super::partition_list::{self, Partitions};
use super::{LogDirectory, Restart};
use crate::error::{IoContext as _, LogError};
use crate::files::allow_missing;

pub(super) const UNWRITTEN_LOGS_FILE: &str = ".highwater-unwritten-logs";

/// The epoch ties the list to one shutdown.
fn header(epoch: BrokerEpoch) -> String {
    format!("0\n{}\n", epoch.0)
}

impl LogDirectory {
    /// Writes the list for the shutdown in `epoch`. It is not flushed, because a missing entry
    /// only makes an election wait.
    pub fn write_unwritten_logs(
        &self,
        epoch: BrokerEpoch,
        logs: &Partitions,
    ) -> Result<(), LogError> {
        let path = self.path().join(UNWRITTEN_LOGS_FILE);
        let text = partition_list::encode(&header(epoch), logs);
        // In a new file, a crash cannot leave old entries below the new header.
        allow_missing(self.disk().remove_file(&path))
            .and_then(|()| self.disk().open(&path, OpenMode::Create))
            .and_then(|it| it.write_all_at(&[text.as_bytes()], 0))
            .context(|| format!("writing {}", path.display()))
    }

    /// Returns whether a log had no files when the previous run ended. The first call blocks.
    #[must_use]
    pub fn was_unwritten(&self, topic: TopicId, index: PartitionIndex) -> bool {
        let Restart::Clean { broker_epoch } = self.restart else {
            return false;
        };
        let logs = self.unwritten_logs.get_or_init(|| {
            let path = self.path().join(UNWRITTEN_LOGS_FILE);
            partition_list::read(self.disk(), &path, &header(broker_epoch)).unwrap_or_default()
        });
        logs.contains(&(topic, index))
    }
}
