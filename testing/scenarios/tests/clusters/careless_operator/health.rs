//! Checks that a cluster whose brokers report no problem can be written and read.

use scenarios::{Fixture, TOPIC, broker_id};

use crate::ledger::{has_unaccepted_rollback, leader, read_all};

/// Returns whether the metadata and the brokers show none of the problems for which
/// `cluster health` fails.
pub(super) fn is_healthy(fixture: &mut Fixture) -> bool {
    let mut brokers = fixture.first_broker..fixture.cluster.len();
    let Some(partition) = fixture.find_partition(TOPIC, 0) else {
        return false;
    };
    partition.has_leader()
        && partition.in_sync.len() == partition.replicas.len()
        && !has_unaccepted_rollback(fixture)
        && (brokers.clone())
            .all(|it| fixture.is_serving(it) && fixture.image().is_active(broker_id(it)))
        && brokers.all(|member| {
            let problems = fixture.replica_report(member, TOPIC, "highwater.replica.problems");
            problems.is_empty()
        })
}

/// Checks a cluster that was healthy before a write. It must have acknowledged that write and
/// return all `numbers`, or no longer look healthy.
pub(super) fn check_claim(fixture: &mut Fixture, is_acknowledged: bool, numbers: &[u8]) {
    let read = leader(fixture).map(|member| read_all(fixture, member));
    let has_all = |read: &Vec<u8>| numbers.iter().all(|it| read.contains(it));
    assert!(
        is_acknowledged && read.as_ref().is_some_and(has_all) || !is_healthy(fixture),
        "seed {}: a healthy cluster returned {read:?} instead of {numbers:?}; the last write was \
         acknowledged: {is_acknowledged}",
        fixture.seed
    );
}
