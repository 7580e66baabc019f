//! The API versions that a cluster's `metadata.version` guarantees on every node.
//!
//! A node can join only if its release supports the cluster's metadata version, and every such
//! release supports at least the API versions listed here. The first request to a node can
//! therefore be sent before its ApiVersions response arrives.

use metadata::MetadataVersion;
use protocol::ApiKey;

/// The metadata version level of the first Highwater release.
const FIRST_RELEASE: MetadataVersion = MetadataVersion(30);

/// For each inter-node API, pairs of a minimum metadata version and the highest API version that
/// all nodes then support.
const GUARANTEED_VERSIONS: [(ApiKey, &[(MetadataVersion, i16)]); 15] = [
    (
        ApiKey::Fetch,
        &[
            (MetadataVersion(10), 15),
            (MetadataVersion(19), 16),
            (MetadataVersion(21), 17),
            (MetadataVersion(27), 18),
        ],
    ),
    (
        ApiKey::ListOffsets,
        &[
            (MetadataVersion(7), 7),
            (MetadataVersion(9), 8),
            (MetadataVersion(21), 9),
            (MetadataVersion(25), 10),
            (MetadataVersion(29), 11),
        ],
    ),
    (ApiKey::OffsetForLeaderEpoch, &[(MetadataVersion(7), 4)]),
    (ApiKey::CreateTopics, &[(MetadataVersion(7), 7)]),
    (
        ApiKey::Vote,
        &[(MetadataVersion(21), 1), (MetadataVersion(22), 2)],
    ),
    (ApiKey::BeginQuorumEpoch, &[(MetadataVersion(21), 1)]),
    (ApiKey::EndQuorumEpoch, &[(MetadataVersion(21), 1)]),
    (ApiKey::AlterPartition, &[(MetadataVersion(10), 3)]),
    (ApiKey::Envelope, &[(MetadataVersion(7), 0)]),
    (ApiKey::FetchSnapshot, &[(MetadataVersion(21), 1)]),
    (ApiKey::BrokerRegistration, &[(MetadataVersion(22), 4)]),
    (
        ApiKey::BrokerHeartbeat,
        &[
            (MetadataVersion(7), 0),
            (MetadataVersion(17), 1),
            (MetadataVersion(30), 2),
        ],
    ),
    (ApiKey::AllocateProducerIds, &[(MetadataVersion(7), 0)]),
    (ApiKey::ControllerRegistration, &[(MetadataVersion(15), 0)]),
    (ApiKey::AssignReplicasToDirs, &[(MetadataVersion(17), 0)]),
];

/// Returns the highest version of `api` that every node supports at metadata version `level`, or
/// `None` if unknown.
pub(crate) fn guaranteed_version(api: ApiKey, level: MetadataVersion) -> Option<i16> {
    let (_, versions) = GUARANTEED_VERSIONS.iter().find(|(key, _)| *key == api)?;
    let reached = versions.iter().rev().find(|(from, _)| *from <= level);
    reached.map(|(_, version)| *version)
}

/// Returns the version to use for an API that a node supports without advertising it. In ZooKeeper
/// mode, the first Highwater release advertises only client APIs on its broker listeners.
pub(crate) fn unlisted_version(api: ApiKey) -> Option<i16> {
    guaranteed_version(api, FIRST_RELEASE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_metadata_version_guarantees_highest_api_versions() {
        for (api, _) in GUARANTEED_VERSIONS {
            let versions = api.versions();
            assert_eq!(
                guaranteed_version(api, MetadataVersion::LATEST),
                Some(versions.highest),
                "{api}"
            );
        }
    }

    #[test]
    fn metadata_version_4_2_guarantees_kafka_4_2_api_versions() {
        assert_eq!(
            guaranteed_version(ApiKey::BrokerHeartbeat, MetadataVersion(29)),
            Some(1)
        );
        assert_eq!(
            guaranteed_version(ApiKey::Fetch, MetadataVersion(29)),
            Some(18)
        );
        assert_eq!(guaranteed_version(ApiKey::Fetch, MetadataVersion(7)), None);
    }
}
