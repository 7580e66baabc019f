//! Follows the committed metadata, to update the balancer's history and to trigger plans.

use balancer_core::{Action, Activity, Mover, Reason, Step};
use controller_core::{PartitionId, final_replicas};
use metadata::{Image, PartitionRegistration, Record};
use types::{Instant, PartitionIndex};

use super::{Balancer, reporting};

impl Balancer {
    /// Handles committed `records`, which turn the image `before` into `after`.
    pub(crate) fn observe(
        &mut self,
        before: &Image,
        after: &Image,
        records: &[Record],
        now: Instant,
    ) {
        self.is_dirty |= !records.is_empty();
        if before.brokers() != after.brokers() {
            self.history.observe_brokers(before, after, now);
            self.plan_soon();
        }
        if !before.configs().ptr_eq(after.configs()) {
            self.observe_settings(after);
        }
        let is_unfinished = self.has_unfinished_moves() || self.activity() == Activity::Waiting;
        for record in records {
            if let Record::PartitionChange(change) = record {
                let id = (change.topic_id, PartitionIndex(change.partition_id));
                self.observe_partition(id, before, after, now);
            }
            if is_unfinished
                && matches!(record, Record::PartitionChange(_) | Record::RemoveTopic(_))
            {
                self.plan_soon();
            }
        }
    }

    fn observe_settings(&mut self, image: &Image) {
        let config = self.config_in(image);
        if config == self.config {
            return;
        }
        match (&self.config.request, &config.request) {
            (old, new @ Some(_)) if old != new => self.unmet_request.clear(),
            (Some(old), None) => tracing::info!("the balancer's {} request has ended", old.name()),
            _ => {}
        }
        self.config = config;
        self.plan_soon();
    }

    fn observe_partition(&mut self, id: PartitionId, before: &Image, after: &Image, now: Instant) {
        let (Some(topic), Some(old), Some(new)) = (
            after.topics().by_id(id.0),
            before.partition(id.0, id.1),
            after.partition(id.0, id.1),
        ) else {
            return;
        };
        let own_step = self.take_own_step(id, old, new);
        if let Some(step) = &own_step {
            reporting::log_step(step, old, new);
            if matches!(step.action, Action::Reassign(_)) {
                *self.started_moves.entry(step.reason).or_default() += 1;
                self.has_own_moves = true;
                if step.reason == Reason::Repair {
                    self.history.observe_repair(before, old, now);
                }
            }
            self.plan_soon();
        }
        if old.replicas == new.replicas && old.removing_replicas == new.removing_replicas {
            return;
        }
        if final_replicas(old) != final_replicas(new) {
            let mover = own_step.map_or(Mover::Operator, |step| Mover::Balancer(step.reason));
            self.history.observe_move_start(id, mover, now);
        }
        if old.is_reassigning() && !new.is_reassigning() {
            self.history.observe_move_end(id, now);
            let partition = (topic.name.as_str(), id.1);
            self.poller.sizes.observe_move_end(partition, old, new, now);
        }
        self.plan_soon();
    }

    /// Removes and returns the pending step that caused a partition's change, if any.
    fn take_own_step(
        &mut self,
        id: PartitionId,
        old: &PartitionRegistration,
        new: &PartitionRegistration,
    ) -> Option<Step> {
        let steps = self.pending_steps.as_mut()?;
        let is_cause = match &steps.get(&id)?.action {
            Action::Reassign(target) => final_replicas(new) == *target,
            Action::Cancel => !new.is_reassigning() && final_replicas(new) != final_replicas(old),
            Action::ElectPreferred => {
                old.leader != new.leader && new.leader == new.preferred_leader()
            }
        };
        is_cause.then(|| steps.remove(&id)).flatten()
    }
}
