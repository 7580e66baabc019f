//! Selects the histories that use the in-memory reference store, and plans its faults.

use std::time::Duration;

use environment_sim::Random;
use metadata_store::MemoryFaults;

use super::fault::Fault;
use super::plan::random_millis;

/// One in this many histories without ZooKeeper uses the in-memory store.
const MEMORY_STORE_ONE_IN: u64 = 6;

/// Returns the store's fault settings if this history uses it, and adds controller failovers to
/// `faults`.
pub(super) fn plan_memory_store(
    random: &mut Random,
    fault_duration: Duration,
    faults: &mut Vec<(Duration, Fault)>,
) -> Option<MemoryFaults> {
    if random.below(MEMORY_STORE_ONE_IN) > 0 {
        return None;
    }
    for _ in 0..1 + random.below(5) {
        let at = random.between(
            Duration::from_secs(1),
            fault_duration - Duration::from_secs(2),
        );
        faults.push((at, Fault::Deposed));
    }
    // Do not inject partial commits: the in-memory store would split commits in ways that cannot
    // happen with KRaft or ZooKeeper.
    Some(MemoryFaults {
        delay_max: random_millis(random, 1, 60),
        ..MemoryFaults::default()
    })
}
