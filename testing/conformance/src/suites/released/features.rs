//! Recorded data for compaction, transactions and security. The first release has none of it.

use std::fmt::Write as _;

use super::data::{query, summarize_records};
use super::security::{self, SaslListener};
use super::{compaction, transactions};
use crate::Failure;
use crate::harness::cluster::Cluster;

/// The compacted topic, transactions and security metadata of a single-node cluster.
#[derive(Debug)]
pub(super) struct Features {
    listener: SaslListener,
}

impl Features {
    /// Adds the required settings to a cluster that has not started yet.
    pub(super) fn enable(cluster: &mut Cluster, in_zookeeper: bool) -> Result<Self, Failure> {
        for line in compaction::SETTINGS.iter().chain(&transactions::SETTINGS) {
            cluster.node(0)?.append_setting(line)?;
        }
        let listener = SaslListener::add(cluster, in_zookeeper)?;
        Ok(Self { listener })
    }

    pub(super) fn fill(&self, cluster: &Cluster) -> Result<(), Failure> {
        self.listener.fill(cluster)?;
        compaction::fill(cluster)?;
        transactions::fill(cluster)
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
        Ok(text)
    }

    /// Commits the transaction that the release left open, and compacts its log again.
    pub(super) fn resume(cluster: &Cluster) -> Result<(), Failure> {
        transactions::resume(cluster)?;
        compaction::resume(cluster)
    }
}
