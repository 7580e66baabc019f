//! Recorded data for the features that were added after the first release.

use std::fmt::Write as _;
use std::path::Path;

use super::data::{query, summarize_records};
use super::security::{self, SaslListener};
use super::{V0_3, compaction, groups, is_at_least, quorum, tiering, transactions};
use crate::Failure;
use crate::harness::cluster::Cluster;

/// The features in a recording. All have compaction, transactions and security metadata.
#[derive(Debug)]
pub(super) struct Features {
    listener: SaslListener,
    has_tiering_and_groups: bool,
    pub(super) has_dynamic_quorum: bool,
}

impl Features {
    /// Adds the required settings to a cluster that has not started yet.
    pub(super) fn enable(
        cluster: &mut Cluster,
        release: &Path,
        in_zookeeper: bool,
    ) -> Result<Self, Failure> {
        for line in compaction::SETTINGS.iter().chain(&transactions::SETTINGS) {
            cluster.node(0)?.append_setting(line)?;
        }
        let listener = SaslListener::add(cluster, in_zookeeper)?;
        let has_tiering_and_groups = is_at_least(release, V0_3);
        if has_tiering_and_groups {
            tiering::enable(cluster)?;
            groups::enable(cluster)?;
        }
        Ok(Self {
            listener,
            has_tiering_and_groups,
            has_dynamic_quorum: is_at_least(release, V0_3) && !in_zookeeper,
        })
    }

    pub(super) fn fill(&self, cluster: &Cluster) -> Result<(), Failure> {
        self.listener.fill(cluster)?;
        compaction::fill(cluster)?;
        transactions::fill(cluster)?;
        if self.has_tiering_and_groups {
            tiering::fill(cluster)?;
            groups::fill(cluster)?;
        }
        Ok(())
    }

    /// Reads the data back, as lines of the form `name: value`.
    pub(super) fn snapshot(&self, cluster: &Cluster) -> Result<String, Failure> {
        let mut text = String::new();
        for topic in [compaction::TOPIC, transactions::TOPIC] {
            text += &summarize_records(cluster, topic)?;
            text += &query(cluster, &["topic", "config", topic])?;
        }
        let _ = writeln!(text, "transactions: {}", transactions::snapshot(cluster)?);
        for arguments in [
            &["transaction", "list"][..],
            &["transaction", "describe", "open"],
        ] {
            text += &query(cluster, arguments)?;
        }
        for arguments in security::QUERIES {
            text += &query(cluster, arguments)?;
        }
        let _ = writeln!(text, "credentials: {}", self.listener.snapshot(cluster)?);
        if self.has_tiering_and_groups {
            text += &tiering::snapshot(cluster)?;
            text += &groups::snapshot(cluster)?;
        }
        if self.has_dynamic_quorum {
            let _ = writeln!(text, "features: {}", quorum::feature_levels(cluster)?);
        }
        Ok(text)
    }

    /// Continues to use each feature from the state in which the release left it.
    pub(super) fn resume(&self, cluster: &mut Cluster) -> Result<(), Failure> {
        transactions::resume(cluster)?;
        compaction::resume(cluster)?;
        if self.has_tiering_and_groups {
            tiering::resume(cluster)?;
            groups::resume(cluster)?;
        }
        if self.has_dynamic_quorum {
            quorum::resume(cluster)?;
        }
        Ok(())
    }
}
