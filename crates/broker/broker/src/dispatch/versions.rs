//! The API versions that this broker supports and advertises.

use protocol::{ApiKey, Listener};

use super::apis::{APIS, Api};

/// The keys of [`APIS`]. A unit test that used the table itself would compile every handler again.
const KEYS: [ApiKey; APIS.len()] = {
    let mut keys = [ApiKey::Produce; APIS.len()];
    let mut index = 0;
    while index < keys.len() {
        keys[index] = APIS[index].key;
        index += 1;
    }
    keys
};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ApiVersionRange {
    pub(crate) api: ApiKey,
    pub(crate) min_version: i16,
    pub(crate) max_version: i16,
}

pub(crate) fn supported_versions() -> impl Iterator<Item = ApiVersionRange> {
    KEYS.into_iter().map(stable_range)
}

/// Returns the range of stable versions of an API.
fn stable_range(api: ApiKey) -> ApiVersionRange {
    let versions = api.versions();
    ApiVersionRange {
        api,
        min_version: versions.lowest,
        max_version: versions.highest,
    }
}

/// Returns the table entry for an API if `version` is supported.
pub(crate) fn find(key: ApiKey, version: i16) -> Option<&'static Api> {
    position(key, version).map(|index| &APIS[index])
}

fn position(key: ApiKey, version: i16) -> Option<usize> {
    let index = KEYS.iter().position(|it| *it == key);
    index.filter(|_| key.versions().is_stable(version))
}

/// Explains why [`find`] has no entry for a request.
pub(crate) fn unsupported_message(api: ApiKey, version: i16) -> String {
    let versions = api.versions();
    if KEYS.contains(&api) {
        let (lowest, highest) = (versions.lowest, versions.highest);
        format!("{api} has no version {version}; versions {lowest} to {highest} are supported")
    } else if api.listeners().contains(&Listener::Broker) {
        format!("{api} is not supported")
    } else {
        format!("{api} is a request for controllers, and this is a broker's listener")
    }
}

/// APIs that a controller serves to other nodes. In ZooKeeper mode it does so on the broker's
/// listeners.
const CONTROLLER_APIS: [ApiKey; 8] = [
    ApiKey::AlterPartition,
    ApiKey::Envelope,
    ApiKey::FetchSnapshot,
    ApiKey::BrokerRegistration,
    ApiKey::BrokerHeartbeat,
    ApiKey::AllocateProducerIds,
    ApiKey::ControllerRegistration,
    ApiKey::AssignReplicasToDirs,
];

/// Returns the additional APIs of a listener that is shared with a controller.
pub(crate) fn controller_apis() -> impl Iterator<Item = ApiVersionRange> {
    CONTROLLER_APIS.into_iter().map(stable_range)
}

/// Returns the version ranges for ApiVersions responses. As in Kafka, Produce is advertised from
/// version 0, because librdkafka infers the supported compression codecs from that range. Requests
/// with versions 0 to 2 still close the connection.
pub(crate) fn advertised_versions() -> impl Iterator<Item = ApiVersionRange> {
    supported_versions().map(|served| match served.api {
        ApiKey::Produce => ApiVersionRange {
            min_version: 0,
            ..served
        },
        _ => served,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsupported_message_lists_versions_only_for_supported_apis() {
        for (api, version, expected) in [
            (
                ApiKey::GetTelemetrySubscriptions,
                3,
                "GetTelemetrySubscriptions is not supported",
            ),
            (
                ApiKey::GetTelemetrySubscriptions,
                99,
                "GetTelemetrySubscriptions is not supported",
            ),
            (ApiKey::Fetch, 99, "versions 4 to 18 are supported"),
            (ApiKey::BrokerHeartbeat, 1, "controllers"),
        ] {
            assert_eq!(position(api, version), None);
            let message = unsupported_message(api, version);
            assert!(message.contains(expected), "{message}");
        }
    }
}
