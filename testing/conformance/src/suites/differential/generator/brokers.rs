//! Requests about brokers.

use super::{Random, places};
use crate::suites::differential::ask::BrokerAsk;

/// What has settings, as the protocol numbers it: topics, brokers, their loggers, client metrics, groups, and nothing.
const KINDS: [i8; 6] = [2, 4, 8, 16, 32, 99];

/// None of them changes anything: there is no such directory, broker or login.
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
