//! All in-sync replicas serve `read_committed` consumers exactly the data that clients committed.
//!
//! Clients read each replica in full, which produces a [`Scan`]. This module selects the scans to
//! check and compares them across replicas; [`expectations`] checks each scan on its own.

mod expectations;

use std::collections::{BTreeMap, BTreeSet};

use metadata::{Image, PartitionRegistration, Position};
use types::{BrokerId, PartitionIndex};

use super::ClusterView;
use crate::clients::{IDLE_PARTITION, Scan, ScannedPartition, TABLE_TOPIC, TableHistory};
use expectations::{ObservedOutcomes, check_aborted_values, check_markers, visible_records};

#[derive(Debug, Default)]
pub(crate) struct ReplicasServeSameData {
    /// Whether the plan allows acknowledged records to be lost.
    allows_loss: bool,
    has_wrong_clocks: bool,
    outcomes: ObservedOutcomes,
    latest_scans: BTreeMap<(ScannedPartition, BrokerId), Scan>,
    /// Replicas of the table topic that lost data and have not rejoined the ISR.
    recovering_replicas: BTreeSet<(i32, BrokerId)>,
    /// Partitions that are not checked, because a known limitation may have caused a replica to
    /// miss tombstones or markers.
    exempt_partitions: BTreeSet<ScannedPartition>,
    newest_metadata: Option<Position>,
}

fn registration(image: &Image, partition: ScannedPartition) -> Option<&PartitionRegistration> {
    let topic = image.topic(partition.0)?;
    topic.partition(PartitionIndex(partition.1)).map(|it| &**it)
}

impl ReplicasServeSameData {
    pub(crate) fn new(allows_loss: bool, has_wrong_clocks: bool) -> Self {
        Self {
            allows_loss,
            has_wrong_clocks,
            ..Self::default()
        }
    }

    /// Checks the scans that have completed since the last call, and returns the first violation.
    pub(crate) fn check(
        &mut self,
        view: &ClusterView<'_>,
        scans: Vec<Scan>,
        history: &TableHistory,
    ) -> Result<(), String> {
        // A controller that has just restarted has outdated metadata.
        let image = view.newest_image();
        let image = image.filter(|image| Some(image.position()) >= self.newest_metadata);
        self.update_exemptions(view, image);
        let Some(image) = image else {
            return Ok(());
        };
        self.newest_metadata = Some(image.position());
        for scan in scans {
            let partition = registration(image, scan.partition);
            let is_in_sync = partition.is_some_and(|it| it.in_sync.contains(&scan.broker));
            let mut nodes = view.nodes.iter();
            if !is_in_sync || nodes.any(|node| node.id == scan.broker && node.has_lost_data) {
                continue;
            }
            let (topic, index) = scan.partition;
            self.check_scan(&scan, history).map_err(|violation| {
                let broker = scan.broker;
                format!(
                    "replicas serve the same data: {topic}-{index} on broker {broker} {violation}"
                )
            })?;
            self.latest_scans
                .insert((scan.partition, scan.broker), scan);
        }
        Ok(())
    }

    fn check_scan(&mut self, scan: &Scan, history: &TableHistory) -> Result<(), String> {
        check_markers(scan)?;
        // This partition has only one transaction, so no later commit can expose aborted records.
        if scan.partition == (TABLE_TOPIC, IDLE_PARTITION) {
            check_aborted_values(scan, history)?;
        }
        if scan.partition.0 == TABLE_TOPIC
            && !self.allows_loss
            && !self.exempt_partitions.contains(&scan.partition)
        {
            self.outcomes.check_records(scan, history)?;
            self.outcomes.check_keys(scan, history)?;
        }
        Ok(())
    }

    /// Exempts partitions affected by a known limitation (see `docs/guarantees.md`): a replica that
    /// lost data may never receive a tombstone that has expired on the other replicas. The broker
    /// repairs this by rebuilding the log, but only if its clock is correct and two other replicas
    /// are in sync.
    fn update_exemptions(&mut self, view: &ClusterView<'_>, image: Option<&Image>) {
        for index in [0, IDLE_PARTITION] {
            let partition = image.and_then(|image| registration(image, (TABLE_TOPIC, index)));
            for node in &view.nodes {
                if node.has_lost_data {
                    self.recovering_replicas.insert((index, node.id));
                }
                let is_recovering =
                    node.is_running && self.recovering_replicas.contains(&(index, node.id));
                let Some(partition) = partition.filter(|_| is_recovering) else {
                    continue;
                };
                let is_replica = partition.replicas.contains(&node.id);
                let others = partition.in_sync.iter().filter(|id| **id != node.id);
                if is_replica && (others.count() < 2 || self.has_wrong_clocks) {
                    self.exempt_partitions.insert((TABLE_TOPIC, index));
                }
                if !node.has_lost_data && partition.in_sync.contains(&node.id) {
                    self.recovering_replicas.remove(&(index, node.id));
                }
            }
        }
    }

    pub(crate) fn has_exemptions(&self) -> bool {
        !self.exempt_partitions.is_empty()
    }

    /// Discards the stored scans, so that [`Self::differences`] compares only later ones.
    pub(crate) fn discard_scans(&mut self) {
        self.latest_scans.clear();
    }

    /// Compares the latest scans after all transactions have ended. Every replica must be readable
    /// up to the leader's log end offset, and serve the same records.
    pub(crate) fn differences(
        &self,
        view: &ClusterView<'_>,
        partitions: &[ScannedPartition],
    ) -> Vec<String> {
        let mut violations = Vec::new();
        for partition in partitions
            .iter()
            .filter(|it| !self.exempt_partitions.contains(it))
        {
            let name = format!("{}-{}", partition.0, partition.1);
            let mut replicas = view.nodes.iter().flat_map(|node| &node.replicas);
            let leader =
                replicas.find(|it| it.isr_if_leader.is_some() && it.name.to_string() == name);
            let image = view.newest_image();
            let (Some(leader), Some(registration)) =
                (leader, image.and_then(|it| registration(it, *partition)))
            else {
                violations.push(format!("{name} has no leader"));
                continue;
            };
            let scans = registration.replicas.iter();
            let scans = scans.map(|id| (*id, self.latest_scans.get(&(*partition, *id))));
            let compared = compare_scans(scans, leader.log_end.0);
            violations.extend(compared.err().map(|it| format!("{name} {it}")));
        }
        violations
    }
}

fn compare_scans<'a>(
    scans: impl Iterator<Item = (BrokerId, Option<&'a Scan>)>,
    log_end: i64,
) -> Result<(), String> {
    let mut first = None;
    for (broker, scan) in scans {
        let scan = scan.ok_or_else(|| format!("cannot be read from broker {broker}"))?;
        if scan.last_stable != log_end {
            let last_stable = scan.last_stable;
            return Err(format!(
                "ends at {log_end}, but its last stable offset on broker {broker} is {last_stable}"
            ));
        }
        let visible = visible_records(scan);
        let (other, expected) = first.get_or_insert_with(|| (broker, visible.clone()));
        if let Some(offset) = visible.symmetric_difference(expected).next() {
            return Err(format!(
                "serves the record at offset {offset} on only one of the brokers {other} and \
                 {broker}"
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
