//! Which versions of its APIs this broker serves.

use protocol::{ApiKey, Listener};

use super::apis::{APIS, Api};

/// One served API.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Served {
    pub(crate) api: ApiKey,
    pub(crate) lowest: i16,
    pub(crate) highest: i16,
}

/// What is served, by key.
pub(crate) fn served() -> impl Iterator<Item = Served> {
    APIS.iter().map(|api| of(api.key))
}

/// All stable versions of an API.
fn of(api: ApiKey) -> Served {
    let versions = api.versions();
    Served {
        api,
        lowest: versions.lowest,
        highest: versions.highest,
    }
}

/// An API, if this version of it is served.
pub(crate) fn find(key: ApiKey, version: i16) -> Option<&'static Api> {
    let api = APIS.iter().find(|api| api.key == key);
    api.filter(|api| api.key.versions().is_stable(version))
}

/// Why a request is refused that [`find`] does not find.
pub(crate) fn refusal(api: ApiKey, version: i16) -> String {
    let versions = api.versions();
    if APIS.iter().any(|known| known.key == api) {
        let (lowest, highest) = (versions.lowest, versions.highest);
        format!("{api} has no version {version}; versions {lowest} to {highest} are supported")
    } else if api.listeners().contains(&Listener::Broker) {
        format!("{api} is not supported")
    } else {
        format!("{api} is a request for controllers, and this is a broker's listener")
    }
}

/// What controllers serve to other nodes. In a cluster that is kept in ZooKeeper they do so on the listeners of brokers.
const FOR_NODES: [ApiKey; 8] = [
    ApiKey::AlterPartition,
    ApiKey::Envelope,
    ApiKey::FetchSnapshot,
    ApiKey::BrokerRegistration,
    ApiKey::BrokerHeartbeat,
    ApiKey::AllocateProducerIds,
    ApiKey::ControllerRegistration,
    ApiKey::AssignReplicasToDirs,
];

/// What a node with a controller behind the same listener serves besides.
pub(crate) fn served_to_nodes() -> impl Iterator<Item = Served> {
    FOR_NODES.into_iter().map(of)
}

/// What clients see. Produce is listed from version 0, as Kafka does: librdkafka takes its versions for a sign of which
/// codecs the broker knows. A request in version 0 to 2 ends its connection, as in Kafka.
pub(crate) fn advertised() -> impl Iterator<Item = Served> {
    served().map(|served| match served.api {
        ApiKey::Produce => Served {
            lowest: 0,
            ..served
        },
        _ => served,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_versions_only_where_there_are_some() {
        for (api, version, says) in [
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
            assert!(find(api, version).is_none());
            let refusal = refusal(api, version);
            assert!(refusal.contains(says), "{refusal}");
        }
    }
}
