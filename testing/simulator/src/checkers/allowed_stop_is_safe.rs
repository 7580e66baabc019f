//! A stop that the stop check allows leaves enough running ISR members for `acks=all` writes.

use broker::Broker;
use metadata::Image;
use types::BrokerId;

use super::ClusterView;

/// Describes the partitions that could not be written without the broker `stopping`. `before` is
/// its metadata at the start of the check. Partitions that have changed since then are skipped,
/// because it is unknown which of their states the check used.
pub(crate) fn partitions_blocked_by_stop(
    view: &ClusterView<'_>,
    stopping: BrokerId,
    broker: &Broker,
    before: &Image,
) -> Vec<String> {
    let after = broker.image();
    let remains = |id: &&BrokerId| {
        **id != stopping && view.nodes.iter().any(|it| it.id == **id && it.is_running)
    };
    let mut violations = Vec::new();
    for topic in before.topics().iter() {
        let name = topic.name.as_str();
        let min_in_sync = broker.min_in_sync(before, name);
        for (index, partition) in topic.partitions.iter() {
            let latest = after.partition(topic.id, *index);
            let is_unchanged =
                latest.is_some_and(|it| it.partition_epoch == partition.partition_epoch);
            let remaining: Vec<_> = partition.in_sync.iter().filter(remains).collect();
            let required = partition.effective_min_in_sync(min_in_sync);
            if is_unchanged && partition.in_sync.contains(&stopping) && remaining.len() < required {
                violations.push(format!(
                    "an allowed stop is safe: {name}-{index} needs {required} in-sync replicas, \
                     but only {remaining:?} run besides broker {stopping}"
                ));
            }
        }
    }
    violations
}
