//! Injects faults into the object store, and runs the phases of a history with tiered storage.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use environment_sim::{Crash, StoreAvailability, StoreFaults};
use metadata::internal_topics::REMOTE_LOG_METADATA;
use types::{Instant, PartitionIndex};

use super::{Action, Run};
use crate::checkers::TieringChecker;
use crate::clients::PartitionKey;
use crate::histories::{Fault, RemoteLoss, StoreFault, Target};
use crate::log_dirs;

/// The counter of histories that end with the loss of remote records.
pub(crate) const LOSS_CHECKED: &str = "tiering: a read of lost records fails";

/// The files that record how far each log reached.
const END_CHECKPOINTS: [&str; 2] = [
    "/recovery-point-offset-checkpoint",
    "/replication-offset-checkpoint",
];

/// A fault of the object store that has not ended.
#[derive(Debug)]
pub(super) struct ActiveStoreFault {
    fault: StoreFault,
    /// The only node that is affected, if any.
    member: Option<usize>,
    until: Instant,
    /// The key and the original content of a lost or corrupt object.
    object: Option<(String, Bytes)>,
}

fn apply(fault: StoreFault, faults: &mut StoreFaults) {
    match fault {
        StoreFault::Slow => faults.latency = (Duration::from_millis(50), Duration::from_secs(1)),
        StoreFault::Hung => faults.availability = StoreAvailability::Hung,
        StoreFault::Throttled => faults.throttled_per_million = 600_000,
        StoreFault::Down => faults.availability = StoreAvailability::Down,
        StoreFault::KeysExpired => faults.availability = StoreAvailability::KeysExpired,
        StoreFault::FalseFailures => faults.false_failure_per_million = 500_000,
        StoreFault::Timeouts => {
            (faults.lost_per_million, faults.late_effect_per_million) = (10_000, 30_000);
            faults.late_effect_delay_max = Duration::from_secs(15);
        }
        StoreFault::ShortBodies => {
            (
                faults.short_body_per_million,
                faults.short_upload_per_million,
            ) = (300_000, 200_000);
        }
        StoreFault::CorruptBodies => faults.corrupt_body_per_million = 400_000,
        StoreFault::StaleListings => faults.listing_lag = Duration::from_secs(15),
        StoreFault::ClockSkew(skew_ms) => faults.clock_skew_ms = skew_ms,
        StoreFault::LostObject | StoreFault::CorruptObject => {}
    }
}

impl Run {
    pub(super) fn inject_store_fault(
        &mut self,
        target: Option<Target>,
        fault: StoreFault,
        duration: Duration,
    ) -> bool {
        let mut object = None;
        if matches!(fault, StoreFault::LostObject | StoreFault::CorruptObject) {
            object = self.damage_object(fault);
            if object.is_none() {
                return false;
            }
        }
        let member = target.map(|it| self.resolve_target(it));
        self.store_faults.push(ActiveStoreFault {
            fault,
            member,
            until: self.now() + duration,
            object,
        });
        self.schedule(duration, Action::EndStoreFaults);
        self.update_store_faults(self.now());
        true
    }

    /// Removes or corrupts an object of a finished segment. Returns its key and original content.
    fn damage_object(&mut self, fault: StoreFault) -> Option<(String, Bytes)> {
        let mut keys = self.tiering_checker.as_ref()?.verified_keys();
        let damaged = self.store_faults.iter().filter_map(|it| it.object.as_ref());
        keys.retain(|key| damaged.clone().all(|(damaged, _)| damaged != key));
        let index = self.random_index(keys.len())?;
        let key = keys.swap_remove(index);
        let original = match fault {
            StoreFault::LostObject => self.cluster.simulation.lose_object(&key),
            _ => self.cluster.simulation.corrupt_object(&key),
        };
        Some((key, original?))
    }

    /// Ends the faults that last until `time` at most, and applies the others.
    pub(super) fn update_store_faults(&mut self, time: Instant) {
        if self.plan.tiering.is_none() {
            return;
        }
        for ended in self.store_faults.extract_if(.., |it| it.until <= time) {
            // If the segment was deleted in the meantime, this creates an orphan.
            if let Some((key, bytes)) = ended.object {
                self.cluster.simulation.insert_object(&key, bytes);
            }
        }
        let faults_of = |member: Option<usize>| {
            let mut faults = StoreFaults::default();
            let active = self.store_faults.iter();
            for active in active.filter(|it| it.member.is_none() || it.member == member) {
                apply(active.fault, &mut faults);
            }
            faults
        };
        self.cluster.simulation.set_store_faults(faults_of(None));
        for member in self.store_faults.iter().filter_map(|it| it.member) {
            let (process, faults) = (self.cluster.process(member), faults_of(Some(member)));
            self.cluster.simulation.set_store_faults_of(process, faults);
        }
    }

    /// Restores the object that was deleted last, as a very late upload would.
    pub(super) fn create_orphan(&mut self) {
        let mut deletions = self.cluster.simulation.store().deletions().iter();
        let last = deletions.rfind(|it| !it.key.starts_with(remote_format::claims::PREFIX));
        if let Some(deletion) = last.cloned() {
            let (key, bytes) = (deletion.key, deletion.object.bytes);
            self.cluster.simulation.insert_object(&key, bytes);
        }
    }

    pub(super) fn start_cold_readers(&self) {
        let tiered = self.plan.tiering.iter().flat_map(|it| &it.topics);
        let mut partitions = self.partitions();
        partitions.retain(|(topic, _)| tiered.clone().any(|it| **it == **topic));
        for (number, partition) in (1..).zip(partitions) {
            self.clients
                .start_cold_reader(&format!("cold-reader-{number}"), partition);
        }
    }

    /// Waits until all closed segments are uploaded and all obsolete objects are deleted.
    pub(super) fn await_tiering(&mut self) {
        if self.plan.tiering.is_none() {
            return;
        }
        // Deletions wait for the wall clock.
        for member in 0..self.plan.nodes {
            let process = self.cluster.process(member);
            self.cluster.simulation.set_wall_error_ms(process, 0);
        }
        let mut faults = self.plan.faults.iter();
        let had_clock_steps = faults.any(|(_, it)| matches!(it, Fault::ClockStep(..)));
        self.wait_until_resolved("tiered storage converges", |run| {
            let (view, store) = (run.view(), run.cluster.simulation.store());
            let had_unclean_election = run.checker.unclean_elections() > 0;
            let pending = |it: &TieringChecker| {
                it.pending_work(&view, store, had_clock_steps, had_unclean_election)
            };
            run.tiering_checker.as_ref().map_or_else(Vec::new, pending)
        });
    }

    /// Loses what is needed to read the oldest records of a partition. Consumers must get a storage
    /// error unless the records can be found again, and the log start offset must stay where it is.
    pub(super) fn lose_remote_records(&mut self) {
        let loss = self.plan.tiering.as_ref().and_then(|it| it.final_loss);
        let partition = (self.plan.topics[0].name.as_str().into(), 0);
        let (Some(loss), Some((offset, keys))) = (loss, self.oldest_remote_record(&partition))
        else {
            return;
        };
        if self.has_violations() {
            return;
        }
        self.note(format!("permanent loss: {loss:?}"));
        // The restart clears the caches.
        for member in 0..self.plan.nodes {
            self.crash(member, Crash::Process, Duration::from_millis(100));
        }
        match loss {
            RemoteLoss::Objects => {
                for key in &keys {
                    self.cluster.simulation.lose_object(key);
                }
            }
            RemoteLoss::Catalogue => self.lose_catalogue(),
            RemoteLoss::CatalogueAndManifests => {
                self.lose_catalogue();
                let simulation = &mut self.cluster.simulation;
                let all = Vec::from_iter(simulation.store().objects().keys().cloned());
                for key in all.iter().filter(|it| it.ends_with(".rsm-manifest")) {
                    simulation.lose_object(key);
                }
            }
        }
        let count_before = self.clients.violations().len();
        self.clients
            .read_lost_record(partition, offset, loss == RemoteLoss::Catalogue);
        self.wait_until_resolved("read of lost records", Self::unfinished_requests);
        // Leave time for a scan for orphans.
        let is_catalogue_lost = loss != RemoteLoss::Objects;
        self.advance(Duration::from_secs(if is_catalogue_lost { 10 } else { 2 }));
        let violations = self.clients.violations().into_iter().skip(count_before);
        self.outcome.violations.extend(violations);
        let store = self.cluster.simulation.store();
        if is_catalogue_lost && keys.iter().all(|key| store.get(key).is_none()) {
            self.report_violation(format!("tiering: the only copies are deleted: {keys:?}"));
        }
        self.increment_counter(match loss {
            RemoteLoss::Catalogue => "tiering: records without catalogue entries are read",
            RemoteLoss::Objects | RemoteLoss::CatalogueAndManifests => LOSS_CHECKED,
        });
    }

    /// Returns the first retained offset and the keys of its copies, if no replica has it on disk.
    fn oldest_remote_record(&self, partition: &PartitionKey) -> Option<(i64, Vec<String>)> {
        let view = self.view();
        let topic = view.newest_image()?.topic(&partition.0)?;
        let checker = self.tiering_checker.as_ref()?;
        checker.oldest_remote_record(&view, (topic.id, PartitionIndex(partition.1)))
    }

    /// Deletes the records of all catalogue replicas, and the checkpoints from which the brokers
    /// would notice that. The nodes must be down.
    fn lose_catalogue(&mut self) {
        if let Some(topic) = self.tiering_checker.as_mut().and_then(TieringChecker::stop) {
            self.checker.forget_records(topic);
        }
        for member in 0..self.plan.nodes {
            let process = self.cluster.process(member);
            let disk = self.cluster.simulation.disk(process);
            let files = log_dirs::BOTH.map(|it| disk.files_below(Path::new(it)));
            let is_lost = |path: &&String| {
                (path.contains(REMOTE_LOG_METADATA) && !path.ends_with("partition.metadata"))
                    || END_CHECKPOINTS.iter().any(|name| path.ends_with(name))
            };
            for path in files.iter().flatten().filter(is_lost) {
                if let Err(error) = self.cluster.simulation.lose_file(process, Path::new(path)) {
                    self.report_violation(format!("cannot delete {path}: {error}"));
                }
            }
        }
    }

    pub(super) fn check_tiering(&mut self) {
        let Some(mut checker) = self.tiering_checker.take() else {
            return;
        };
        let result = checker.check(&self.view(), &self.cluster, &self.checker);
        (self.outcome.violations).extend(result.err().map(|it| format!("tiering: {it}")));
        self.tiering_checker = Some(checker);
    }
}
