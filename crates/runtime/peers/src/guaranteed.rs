//! The versions that every node of a cluster has, as its `metadata.version` proves it.
//!
//! A node joins only if its release knows the cluster's level, and a release that knows a level has at least these versions. So the
//! first request to a node can leave before that node has said which versions it has.

use metadata::Level;
use protocol::ApiKey;

/// The level that all nodes of the first release of Highwater have.
const FIRST_RELEASE: Level = Level(30);

/// For each API that nodes use among themselves: the highest version that all nodes have from a level on.
const TABLE: [(ApiKey, &[(Level, i16)]); 15] = [
    (
        ApiKey::Fetch,
        &[
            (Level(10), 15),
            (Level(19), 16),
            (Level(21), 17),
            (Level(27), 18),
        ],
    ),
    (
        ApiKey::ListOffsets,
        &[
            (Level(7), 7),
            (Level(9), 8),
            (Level(21), 9),
            (Level(25), 10),
            (Level(29), 11),
        ],
    ),
    (ApiKey::OffsetForLeaderEpoch, &[(Level(7), 4)]),
    (ApiKey::CreateTopics, &[(Level(7), 7)]),
    (ApiKey::Vote, &[(Level(21), 1), (Level(22), 2)]),
    (ApiKey::BeginQuorumEpoch, &[(Level(21), 1)]),
    (ApiKey::EndQuorumEpoch, &[(Level(21), 1)]),
    (ApiKey::AlterPartition, &[(Level(10), 3)]),
    (ApiKey::Envelope, &[(Level(7), 0)]),
    (ApiKey::FetchSnapshot, &[(Level(21), 1)]),
    (ApiKey::BrokerRegistration, &[(Level(22), 4)]),
    (
        ApiKey::BrokerHeartbeat,
        &[(Level(7), 0), (Level(17), 1), (Level(30), 2)],
    ),
    (ApiKey::AllocateProducerIds, &[(Level(7), 0)]),
    (ApiKey::ControllerRegistration, &[(Level(15), 0)]),
    (ApiKey::AssignReplicasToDirs, &[(Level(17), 0)]),
];

/// The highest version of an API that every node has in a cluster of this level; none where that is not known.
pub(crate) fn guaranteed(api: ApiKey, level: Level) -> Option<i16> {
    let (_, versions) = TABLE.iter().find(|(known, _)| *known == api)?;
    let reached = versions.iter().rev().find(|(from, _)| *from <= level);
    reached.map(|(_, version)| *version)
}

/// The version in which an API is requested that a node has and does not list: on the listeners of brokers in a cluster that is kept
/// in ZooKeeper, the first release lists only what clients may request.
pub(crate) fn unlisted(api: ApiKey) -> Option<i16> {
    guaranteed(api, FIRST_RELEASE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_ends_with_the_versions_of_this_release() {
        for (api, _) in TABLE {
            let versions = api.versions();
            assert_eq!(
                guaranteed(api, Level::LATEST),
                Some(versions.highest),
                "{api}"
            );
        }
    }

    #[test]
    fn a_cluster_of_kafka_4_2_guarantees_what_that_release_has() {
        assert_eq!(guaranteed(ApiKey::BrokerHeartbeat, Level(29)), Some(1));
        assert_eq!(guaranteed(ApiKey::Fetch, Level(29)), Some(18));
        assert_eq!(guaranteed(ApiKey::Fetch, Level(7)), None);
    }
}
