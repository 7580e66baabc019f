//! Formats a plan as readable text.

use std::fmt;

use super::plan::Plan;

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "seed {}: {} nodes, {} of them vote, {:?}, unclean elections {}, faults for {:?}",
            self.seed,
            self.nodes,
            self.controllers,
            self.durability,
            if self.allows_unclean_election {
                "allowed"
            } else {
                "forbidden"
            },
            self.fault_duration
        )?;
        writeln!(f, "  features: {}", self.feature_list())?;
        if let Some(zookeeper) = &self.zookeeper {
            writeln!(f, "  in ZooKeeper: {zookeeper:?}")?;
        }
        if let Some(memory) = &self.memory_store_faults {
            writeln!(f, "  in memory: {memory:?}")?;
        }
        writeln!(f, "  {}", self.properties.join(" "))?;
        for topic in &self.topics {
            writeln!(
                f,
                "  topic {} of {} partitions, replication factor {}, {:?}",
                topic.name, topic.partitions, topic.replication_factor, topic.configs
            )?;
        }
        for producer in &self.producers {
            writeln!(f, "  {producer:?}")?;
        }
        if let Some(recreated) = self.recreated_topic {
            writeln!(f, "  {recreated:?}")?;
        }
        writeln!(f, "  {:?}", self.network)?;
        if let Some(configs) = &self.compacted_topic_configs {
            writeln!(f, "  a compacted topic: {configs:?}")?;
        }
        if let Some(retained) = &self.retention_topic {
            writeln!(f, "  a topic with retention: {retained:?}")?;
        }
        if let Some(configs) = &self.expiring_topic_configs {
            writeln!(f, "  a transactional topic with retention: {configs:?}")?;
        }
        for transactor in &self.transactional_producers {
            writeln!(f, "  {transactor:?}")?;
        }
        if let Some(table) = &self.table {
            writeln!(f, "  {table:?}")?;
        }
        for group in &self.groups {
            writeln!(f, "  {group:?}")?;
        }
        if let Some(group) = &self.share_group {
            writeln!(f, "  {group:?}")?;
        }
        if self.revokes_with_deny_acl {
            writeln!(f, "  the permission is revoked with a deny ACL")?;
        }
        self.write_faults(f)
    }
}

impl Plan {
    /// Returns the names of the features, separated by commas.
    pub(crate) fn feature_list(&self) -> String {
        Vec::from_iter(self.features.iter().map(ToString::to_string)).join(",")
    }

    fn write_faults(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(balancer) = &self.balancer {
            let (racks, late_node) = (balancer.racks, balancer.late_node);
            writeln!(
                f,
                "  the balancer runs: {racks} racks, late node {late_node:?}"
            )?;
        }
        if let Some(directories) = &self.directories {
            writeln!(f, "  {directories:?}")?;
        }
        if let Some(tiering) = &self.tiering {
            writeln!(f, "  {tiering:?}")?;
        }
        if let Some(availability) = &self.availability {
            writeln!(f, "  request memory: {:?}", availability.request_memory)?;
            for episode in &availability.episodes {
                writeln!(f, "  {episode:?}")?;
            }
        }
        for (at, fault) in &self.faults {
            writeln!(f, "  after {at:?}: {fault:?}")?;
        }
        Ok(())
    }
}
