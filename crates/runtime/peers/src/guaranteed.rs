//! The API versions that a cluster's `metadata.version` guarantees on every node.
//!
//! A node can join only if its release supports the cluster's level, and every such release
//! supports at least the versions listed here. The first request to a node can therefore be sent
//! before its ApiVersions response arrives.

use metadata::Level;
use protocol::ApiKey;

/// The metadata version level of the first Highwater release.
const FIRST_RELEASE: Level = Level(30);

/// For each inter-node API, the highest version that all nodes support at or above each level.
// RENAME TABLE GUARANTEED_VERSIONS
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

/// Returns the highest version of `api` that every node supports at `level`, or `None` if unknown.
// RENAME guaranteed guaranteed_version
pub(crate) fn guaranteed(api: ApiKey, level: Level) -> Option<i16> {
    let (_, versions) = TABLE.iter().find(|(known, _)| *known == api)?;
    let reached = versions.iter().rev().find(|(from, _)| *from <= level);
    reached.map(|(_, version)| *version)
}

/// Returns the version to use for an API that a node supports without advertising it. In ZooKeeper
/// mode, the first Highwater release advertises only client APIs on its broker listeners.
// RENAME unlisted unlisted_version
pub(crate) fn unlisted(api: ApiKey) -> Option<i16> {
    guaranteed(api, FIRST_RELEASE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_level_guarantees_highest_supported_versions() {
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
    fn kafka_4_2_level_guarantees_versions_of_that_release() {
        assert_eq!(guaranteed(ApiKey::BrokerHeartbeat, Level(29)), Some(1));
        assert_eq!(guaranteed(ApiKey::Fetch, Level(29)), Some(18));
        assert_eq!(guaranteed(ApiKey::Fetch, Level(7)), None);
    }
}
