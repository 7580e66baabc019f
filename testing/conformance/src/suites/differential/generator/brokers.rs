//! Generates requests about brokers.

use super::{Random, places};
use crate::suites::differential::ask::BrokerAsk;

/// Config resource types: topic, broker, broker logger, client metrics, group, and an invalid type.
// RENAME KINDS RESOURCE_TYPES
const KINDS: [i8; 6] = [2, 4, 8, 16, 32, 99];

/// Returns a request that changes nothing, because the log directory, broker or user that it refers
/// to does not exist.
// RENAME ask request
pub(super) fn ask(random: &mut Random) -> BrokerAsk {
    match random.below(16) {
        0..5 => BrokerAsk::Directories((!random.percent(20)).then(|| places(random))),
        5 | 6 => BrokerAsk::Move(places(random)),
        7 => BrokerAsk::Quorum(
            random.mostly(&["__cluster_metadata"], &["marker", ""]),
            random.mostly(&[0], &[1]),
        ),
        8 if random.percent(50) => BrokerAsk::Unregister(random.one(&[77, -1])),
        8 => {
            let (feature, level) = random.one(&[("marker", 1), ("metadata.version", 99)]);
            BrokerAsk::Feature(feature, level)
        }
        9 | 10 => BrokerAsk::Resources((0..random.below(3)).map(|_| random.one(&KINDS)).collect()),
        11..14 => BrokerAsk::Mechanism(random.one(&["PLAIN", "SCRAM-SHA-512", "GSSAPI"])),
        14 => BrokerAsk::Login,
        _ => random.one(&[BrokerAsk::ConsumerMember, BrokerAsk::ShareMember]),
    }
}
