//! Requests and caches the API versions that other nodes support.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use codec::Frame;
use environment::{Endpoint, Versions};
use fail_stop::{Mutex, MutexGuard};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::{decode_response, encode_request};

/// The version of the ApiVersions request. Every possible cluster member supports it.
const API_VERSIONS_VERSION: i16 = 3;

pub(crate) fn api_versions_request(correlation_id: i32) -> Option<Frame> {
    let request = ApiVersionsRequest {
        client_software_name: "highwater".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    encode_request(
        API_VERSIONS_VERSION,
        correlation_id,
        Some("highwater"),
        &request,
    )
    .ok()
}

/// The API key, lowest version and highest version of each API that a node supports, sorted by key.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct SupportedVersions(Vec<(i16, i16, i16)>);

impl SupportedVersions {
    /// Parses an ApiVersions response. A malformed or error response yields no APIs.
    pub(crate) fn read(frame: Bytes) -> Self {
        let response = decode_response::<ApiVersionsRequest>(API_VERSIONS_VERSION, frame);
        let response = response.ok().map(|(_, response)| response);
        let keys = response.filter(|response| response.error_code == 0);
        let keys = keys.into_iter().flat_map(|response| response.api_keys);
        let mut ranges: Vec<_> = keys
            .map(|api| (api.api_key, api.min_version, api.max_version))
            .collect();
        ranges.sort_unstable();
        Self(ranges)
    }

    fn range(&self, api: i16) -> Option<(i16, i16)> {
        let index = self.0.binary_search_by_key(&api, |(api, ..)| *api).ok()?;
        self.0
            .get(index)
            .map(|(_, lowest, highest)| (*lowest, *highest))
    }

    /// Returns whether the node supports this version. An API that it does not list is assumed to
    /// be supported.
    pub(crate) fn supports(&self, api: i16, version: i16) -> bool {
        let range = self.range(api);
        range.is_none_or(|(lowest, highest)| lowest <= version && version <= highest)
    }

    /// Returns the highest version that both nodes support.
    pub(crate) fn choose_version(&self, api: i16, versions: &Versions) -> Option<i16> {
        match (versions, self.range(api)) {
            (Versions::Exactly(version), _) => Some(*version),
            (Versions::Between { unlisted, .. }, None) => *unlisted,
            (
                Versions::Between {
                    lowest, highest, ..
                },
                Some((from, to)),
            ) => {
                let version = (*highest).min(to);
                (version >= from && version >= *lowest).then_some(version)
            }
        }
    }
}

/// The versions that peers reported on earlier connections. The cache is shared across the process,
/// so that the first request on a new connection does not wait for ApiVersions.
#[derive(Clone, Debug, Default)]
pub struct VersionCache(Arc<Mutex<BTreeMap<Endpoint, Arc<SupportedVersions>>>>);

impl VersionCache {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Endpoint, Arc<SupportedVersions>>> {
        self.0.lock()
    }

    pub(crate) fn get(&self, endpoint: &Endpoint) -> Option<Arc<SupportedVersions>> {
        self.lock().get(endpoint).cloned()
    }

    pub(crate) fn insert(
        &self,
        endpoint: &Endpoint,
        supported: SupportedVersions,
    ) -> Arc<SupportedVersions> {
        let supported = Arc::new(supported);
        self.lock().insert(endpoint.clone(), Arc::clone(&supported));
        supported
    }
}
