//! Withdraws the replicas whose logs are [frozen](partition_log::FrozenLog).

use std::time::Duration;

use types::Instant;

use crate::Replicas;
use crate::reports::directory_assignments::LeadershipBlock;
use crate::reports::withdrawals::WriteImpact;

impl Replicas {
    /// Makes frozen replicas ineligible for leadership while their partitions can do without them.
    pub fn check_frozen_logs(&self, now: Instant) {
        let frozen = self.partitions.filter(|it| it.disk_flags.is_frozen());
        let directories = frozen.iter().map(|it| it.directory()).collect();
        self.frozen_log_impact
            .update(now, &directories, Duration::ZERO);
        for hosted in frozen {
            let problem = (&self.frozen_log_impact, LeadershipBlock::Frozen);
            self.update_withdrawal(&hosted, problem, |_| WriteImpact::Stopped);
        }
    }
}
