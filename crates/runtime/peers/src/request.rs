//! Kafka requests that are encoded in a version negotiated with the peer.

use std::fmt::Debug;
use std::sync::Arc;

use codec::{DecodeError, EncodeError, Frame};
use environment::{OutgoingRequest, Response, Versions};
use metadata::MetadataVersion;
use protocol::{Request, decode_response, encode_request};

use crate::guaranteed::{guaranteed_version, unlisted_version};

#[derive(Debug)]
struct NegotiatedRequest<R> {
    request: R,
    client_id: &'static str,
    versions: Versions,
}

impl<R: Request + Debug + Send + Sync> OutgoingRequest for NegotiatedRequest<R> {
    fn api_key(&self) -> i16 {
        R::KEY.code()
    }

    fn versions(&self) -> Versions {
        self.versions
    }

    fn encode(&self, version: i16, correlation_id: i32) -> Result<Frame, EncodeError> {
        encode_request(version, correlation_id, Some(self.client_id), &self.request)
    }
}

/// Wraps a request so that it is sent in the highest version that both nodes support. `level` is
/// the cluster's metadata version, if known. It determines which API version is used until the
/// peer's ApiVersions response arrives.
pub fn negotiated_request<R>(
    request: R,
    client_id: &'static str,
    level: Option<MetadataVersion>,
) -> Arc<dyn OutgoingRequest>
where
    R: Request + Debug + Send + Sync + 'static,
{
    let versions = R::KEY.versions();
    Arc::new(NegotiatedRequest {
        request,
        client_id,
        versions: Versions::Between {
            lowest: versions.lowest,
            highest: versions.highest,
            guaranteed: level.and_then(|level| guaranteed_version(R::KEY, level)),
            unlisted: unlisted_version(R::KEY),
        },
    })
}

pub fn parse_response<R: Request>(response: Response) -> Result<R::Response, DecodeError> {
    decode_response::<R>(response.version, response.frame).map(|(_, response)| response)
}
