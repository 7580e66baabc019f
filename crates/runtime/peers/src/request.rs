//! Kafka requests that are encoded in a version negotiated with the peer.

use std::fmt::Debug;
use std::sync::Arc;

use codec::{DecodeError, EncodeError, Frame};
use environment::{Question, Response, Versions};
use metadata::Level;
use protocol::{Request, decode_response, encode_request};

use crate::guaranteed::{guaranteed, unlisted};

#[derive(Debug)]
// RENAME Negotiated NegotiatedRequest
struct Negotiated<R> {
    request: R,
    client_id: &'static str,
    versions: Versions,
}

impl<R: Request + Debug + Send + Sync> Question for Negotiated<R> {
    fn api(&self) -> i16 {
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
/// the cluster's metadata version, if known. It determines the version to use until the peer has
/// reported its own.
// RENAME question negotiated_request
pub fn question<R>(request: R, client_id: &'static str, level: Option<Level>) -> Arc<dyn Question>
where
    R: Request + Debug + Send + Sync + 'static,
{
    let versions = R::KEY.versions();
    Arc::new(Negotiated {
        request,
        client_id,
        versions: Versions::Between {
            lowest: versions.lowest,
            highest: versions.highest,
            guaranteed: level.and_then(|level| guaranteed(R::KEY, level)),
            unlisted: unlisted(R::KEY),
        },
    })
}

/// Decodes the response to a request of type `R`.
// RENAME read_answer parse_response
// RENAME answer response
pub fn read_answer<R: Request>(answer: Response) -> Result<R::Response, DecodeError> {
    decode_response::<R>(answer.version, answer.frame).map(|(_, response)| response)
}
