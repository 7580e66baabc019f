//! Plans in which a follower loses records while its addition to the ISR is pending (KIP-903).

use std::time::Duration;

use environment_sim::Random;

use super::combination::data_loss_during_isr_expansion;
use super::fault::Fault;
use super::plan::{Durability, Plan};

impl Plan {
    /// Adds faults whose random timing rarely hits the pending expansion.
    pub(super) fn add_losses_during_expansion(&mut self, random: &mut Random) {
        if !self.may_lose_members() || random.below(2) == 0 {
            return;
        }
        let one_by_one = "replica.fetch.max.bytes=1".to_owned();
        if !self.properties.contains(&one_by_one) {
            self.properties.push(one_by_one);
        }
        for _ in 0..2 {
            let at = self.random_loss_time(random);
            let together = data_loss_during_isr_expansion(random).into_iter();
            self.faults
                .extend(together.map(|(after, fault)| (at + after, fault)));
        }
    }

    /// Adds faults that control when the leader requests the expansion, and so hit it more often.
    pub(super) fn add_stale_expansions(&mut self, random: &mut Random) {
        if !self.may_lose_members() {
            return;
        }
        for _ in 0..2 {
            let at = self.random_loss_time(random);
            self.faults.push((at, Fault::StaleExpansion));
        }
    }

    fn may_lose_members(&self) -> bool {
        self.durability == Durability::PageCache && self.controllers > 1
    }

    fn random_loss_time(&self, random: &mut Random) -> Duration {
        let last = self.fault_duration - Duration::from_secs(12);
        random.between(Duration::from_secs(2), last)
    }
}
