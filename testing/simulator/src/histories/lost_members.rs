//! Plans in which a follower loses records while its addition to the ISR is pending (KIP-903).

use std::time::Duration;

use environment_sim::Random;

use super::combination::data_loss_during_isr_expansion;
use super::fault::Fault;
use super::plan::Plan;

impl Plan {
    /// Adds randomly timed faults, which only occasionally coincide with a pending ISR expansion.
    fn add_losses_during_expansion(&mut self, random: &mut Random) {
        self.ensure_property("replica.fetch.max.bytes=1");
        for _ in 0..2 {
            let at = self.random_loss_time(random);
            let sequence = data_loss_during_isr_expansion(random).into_iter();
            self.faults
                .extend(sequence.map(|(after, fault)| (at + after, fault)));
        }
    }

    /// Adds precisely timed faults, so that the data loss usually happens while the leader's ISR
    /// expansion request is in flight.
    pub(super) fn add_stale_expansions(&mut self, random: &mut Random) {
        if random.below(2) == 0 {
            self.add_losses_during_expansion(random);
        }
        for _ in 0..2 {
            let at = self.random_loss_time(random);
            self.faults.push((at, Fault::StaleExpansion));
        }
    }

    fn random_loss_time(&self, random: &mut Random) -> Duration {
        let last = self.fault_duration - Duration::from_secs(12);
        random.between(Duration::from_secs(2), last)
    }
}
