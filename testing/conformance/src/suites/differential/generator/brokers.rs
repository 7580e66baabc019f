//! Generates requests about brokers.

use super::{Random, random_partitions};
use crate::suites::differential::spec::BrokerRequest;

/// Config resource types: topic, broker, broker logger, client metrics, group, and an invalid type.
const RESOURCE_TYPES: [i8; 6] = [2, 4, 8, 16, 32, 99];

/// Returns a request that changes nothing, because the log directory, broker or user that it refers
/// to does not exist.
pub(super) fn request(random: &mut Random) -> BrokerRequest {
    match random.below(16) {
        0..5 => BrokerRequest::DescribeLogDirs(
            (!random.chance_percent(20)).then(|| random_partitions(random)),
        ),
        5 | 6 => BrokerRequest::AlterLogDirs(random_partitions(random)),
        7 => BrokerRequest::DescribeQuorum(
            random.choose_mostly(&["__cluster_metadata"], &["marker", ""]),
            random.choose_mostly(&[0], &[1]),
        ),
        8 if random.chance_percent(50) => BrokerRequest::Unregister(random.choose(&[77, -1])),
        8 => {
            let (feature, level) = random.choose(&[("marker", 1), ("metadata.version", 99)]);
            BrokerRequest::UpdateFeature(feature, level)
        }
        9 | 10 => BrokerRequest::ListConfigResources(
            (0..random.below(3))
                .map(|_| random.choose(&RESOURCE_TYPES))
                .collect(),
        ),
        11..14 => {
            BrokerRequest::SaslHandshake(random.choose(&["PLAIN", "SCRAM-SHA-512", "GSSAPI"]))
        }
        14 => BrokerRequest::SaslAuthenticate,
        _ => BrokerRequest::ConsumerGroupHeartbeat,
    }
}
