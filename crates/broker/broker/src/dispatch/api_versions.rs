//! Handles ApiVersions, using the same table as request dispatch (KIP-35, KIP-511, KIP-584).

use codec::Text;
use environment::Reply;
use metadata::KRAFT_VERSION;
use protocol::ErrorCode;
use protocol::messages::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::shared::Shared;

use super::versions::{advertised_versions, controller_apis};
use crate::api::request::Request;
use crate::cluster::lifecycle::controller_features;

pub(crate) fn api_versions(
    shared: &Shared,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: ApiVersionsRequest,
) -> Reply {
    let version = request.version();
    let error = if !body.is_valid(version) {
        ErrorCode::InvalidRequest
    } else if is_misrouted(shared, &body) {
        ErrorCode::RebootstrapRequired
    } else {
        return request.reply(&versions_response(shared, ErrorCode::None, version));
    };
    request.reply(&ApiVersionsResponse {
        error_code: error.code(),
        ..ApiVersionsResponse::default()
    })
}

/// Returns whether the client expects a different broker or cluster, which means that its metadata
/// is stale (KIP-1242).
fn is_misrouted(shared: &Shared, body: &ApiVersionsRequest) -> bool {
    body.cluster_id.as_deref().is_some_and(|expected| {
        let cluster_id = shared.cluster_id();
        cluster_id.is_some_and(|cluster_id| cluster_id != expected) || shared.id.0 != body.node_id
    })
}

/// Responds to an unsupported ApiVersions version with a version 0 response that lists the
/// supported APIs.
pub(crate) fn api_versions_unsupported(shared: &Shared, to: ReturnAddress) -> Reply {
    to.reply(&versions_response(
        shared,
        ErrorCode::UnsupportedVersion,
        to.version,
    ))
}

fn versions_response(shared: &Shared, error: ErrorCode, version: i16) -> ApiVersionsResponse {
    let image = shared.image.load();
    let has_controller = shared.config.zookeeper.is_some();
    let controller_keys = controller_apis().filter(|_| has_controller);
    let api_keys = advertised_versions()
        .chain(controller_keys)
        .map(|served| ApiVersion {
            api_key: served.api.code(),
            min_version: served.min_version,
            max_version: served.max_version,
        });
    // Version 3 clients fail on a minimum level of 0, so such features are omitted for them, as in
    // Kafka.
    let supported_features = controller_features()
        .into_iter()
        .filter(|(_, lowest, highest)| *highest > 0 && (*lowest > 0 || version >= 4))
        .map(|(name, lowest, highest)| SupportedFeatureKey {
            name: Text::from(name),
            min_version: lowest,
            max_version: highest,
        });
    let kraft_version = Some((KRAFT_VERSION, shared.controllers.kraft_version()));
    let finalized_features = (image.features().iter())
        .map(|(name, level)| (&**name, *level))
        .chain(kraft_version.filter(|(_, level)| *level > 0))
        .map(|(name, level)| FinalizedFeatureKey {
            name: Text::from(name),
            max_version_level: level,
            min_version_level: level,
        });
    ApiVersionsResponse {
        error_code: error.code(),
        api_keys: api_keys.collect(),
        supported_features: supported_features.collect(),
        finalized_features_epoch: image.position().offset.0,
        finalized_features: finalized_features.collect(),
        ..ApiVersionsResponse::default()
    }
}
