//! ApiVersions (18).

use controller_core::supported_features;
use environment::{Reply, RequestId};
use metadata::KRAFT_VERSION;
use protocol::messages::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};
use protocol::{ApiKey, ErrorCode};

use super::{IncomingRequest, SUPPORTED_APIS, decode_body};
use crate::reply::ReplyTo;
use crate::state::State;

/// First Fetch version with the last fetched epoch, which metadata log fetches need.
const MIN_FETCH_VERSION: i16 = 12;

fn supported_apis() -> Vec<ApiVersion> {
    let mut apis = SUPPORTED_APIS;
    apis.sort_unstable();
    let version = |api: ApiKey| {
        let versions = api.versions();
        let lowest = if api == ApiKey::Fetch {
            MIN_FETCH_VERSION
        } else {
            versions.lowest
        };
        ApiVersion {
            api_key: api.code(),
            min_version: lowest,
            max_version: versions.highest,
        }
    };
    apis.into_iter().map(version).collect()
}

pub(super) fn handle(state: &mut State, incoming: IncomingRequest<'_>) -> Reply {
    let to = incoming.to;
    match decode_body::<ApiVersionsRequest>(incoming) {
        Ok(request) if request.is_valid(to.version) => {}
        Ok(_) => {
            return to.reply(&ApiVersionsResponse {
                error_code: ErrorCode::InvalidRequest.code(),
                ..ApiVersionsResponse::default()
            });
        }
        Err(reply) => return reply,
    }
    let image = state.image();
    let supported = supported_features();
    // Omit feature ranges that clients reject: 0 to 0, and before version 4 any that starts at 0.
    let allows_level_zero = to.version >= 4;
    let supported = supported
        .iter()
        .filter(|(_, range)| range.max > 0 && (range.min > 0 || allows_level_zero));
    let finalized = image
        .features()
        .iter()
        .map(|(name, level)| (&**name, *level));
    let finalized = finalized.chain([(KRAFT_VERSION, state.kraft_version())]);
    let response = ApiVersionsResponse {
        api_keys: supported_apis(),
        supported_features: supported
            .map(|(name, range)| SupportedFeatureKey {
                name: (&**name).into(),
                min_version: range.min,
                max_version: range.max,
            })
            .collect(),
        finalized_features_epoch: image.position().offset.0,
        finalized_features: finalized
            .filter(|(_, level)| *level > 0)
            .map(|(name, level)| FinalizedFeatureKey {
                name: name.into(),
                max_version_level: level,
                min_version_level: level,
            })
            .collect(),
        ..ApiVersionsResponse::default()
    };
    to.reply(&response)
}

/// Responds to a request with an unsupported version. The response uses version 0, which every
/// client can decode (KIP-511).
pub(super) fn unsupported_version_reply(request: RequestId, correlation_id: i32) -> Reply {
    let to = ReplyTo {
        request,
        api: ApiKey::ApiVersions,
        version: 0,
        correlation_id,
        envelope: None,
    };
    let versions = ApiKey::ApiVersions.versions();
    let supported_range = ApiVersion {
        api_key: ApiKey::ApiVersions.code(),
        min_version: versions.lowest,
        max_version: versions.highest,
    };
    to.reply(&ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion.code(),
        api_keys: vec![supported_range],
        ..ApiVersionsResponse::default()
    })
}
