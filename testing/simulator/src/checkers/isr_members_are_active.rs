//! A broker that is fenced or shutting down is not in the ISR, unless it is the last member
//! (KIP-841).

use super::ClusterView;

/// Checks the metadata image of every controller.
pub(super) fn isr_members_are_active(view: &ClusterView<'_>, violations: &mut Vec<String>) {
    for image in view.nodes.iter().filter_map(|node| node.image.as_ref()) {
        for topic in image.topics().iter() {
            for (partition, registration) in topic.partitions.iter() {
                // The ISR cannot shrink if the partition has no leader or only one member is left.
                if !registration.has_leader() || registration.in_sync.len() < 2 {
                    continue;
                }
                for member in registration
                    .in_sync
                    .iter()
                    .filter(|id| !image.is_active(**id))
                {
                    violations.push(format!(
                        "ISR members are active: {}-{}: broker {} is fenced or stopping, and in \
                         the ISR {:?}",
                        topic.name, partition.0, member.0, registration.in_sync
                    ));
                }
            }
        }
    }
}
