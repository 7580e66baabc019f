//! Detects topics that ACLs hide from the user.
//!
//! A Metadata request for all topics silently omits those that the user may not describe.
//! DescribeLogDirs needs only a permission on the cluster, and names every topic on a broker's
//! disks.

use std::collections::BTreeSet;

use protocol::ErrorCode;

use crate::cluster::AutoCreate;
use crate::{ClientError, Cluster, DiskUsage, TopicState};

impl Cluster {
    /// Returns the number of topics in `usage` that the user may not describe. `visible` is the
    /// result of a request for all topics.
    pub fn count_hidden_topics(
        &mut self,
        usage: &DiskUsage,
        visible: &[TopicState],
    ) -> Result<usize, ClientError> {
        let directories = usage.values().flatten().flatten();
        let replicas = directories.flat_map(|directory| &directory.replicas);
        let mut unlisted: BTreeSet<&String> = replicas.map(|it| &it.partition.topic).collect();
        for topic in visible {
            unlisted.remove(&topic.name);
        }
        self.count_denied_topics(unlisted)
    }

    /// Returns how many of `topics` the user may not describe. A topic can also be missing from the
    /// metadata because it is being deleted.
    pub(crate) fn count_denied_topics<'a>(
        &mut self,
        topics: impl IntoIterator<Item = &'a String>,
    ) -> Result<usize, ClientError> {
        let names: Vec<String> = topics.into_iter().cloned().collect();
        if names.is_empty() {
            return Ok(0);
        }
        let response =
            self.with_retries(|cluster| cluster.metadata(Some(&names), AutoCreate::No))?;
        let denied = ErrorCode::TopicAuthorizationFailed.code();
        let topics = response.topics.iter();
        Ok(topics.filter(|topic| topic.error_code == denied).count())
    }
}
