//! The `uniform` assignor.
//!
//! It has three goals, and pursues each only as far as the earlier ones allow:
//!
//! 1. **Balance.** Members with equal subscriptions differ by at most one partition, and all others
//!    by as little as their subscriptions allow.
//! 2. **Rack awareness.** As many partitions as possible have a replica in their owner's rack.
//! 3. **Stickiness.** As few partitions as possible change owner.
//!
//! The result is optimal, so repeating the assignment for an unchanged group moves nothing. If the
//! solver reaches its round limit, the result is still balanced but may fall short of the other two
//! goals; a previous assignment that is balanced is then kept.

use crate::balance::split_into_tiers;
use crate::group::{Group, Placement};
use crate::placement::place_partitions;

pub(crate) fn assign(group: &Group) -> Vec<Placement> {
    split_into_tiers(group)
        .iter()
        .flat_map(place_partitions)
        .collect()
}
