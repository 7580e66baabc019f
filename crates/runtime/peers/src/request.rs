//! Requests of Kafka's protocol, encoded in a version that the other node has.

use std::fmt::Debug;
use std::sync::Arc;

use codec::{DecodeError, EncodeError, Frame};
use environment::{Question, Response, Versions};
use metadata::Level;
use protocol::{Request, decode_response, encode_request};

use crate::guaranteed::{guaranteed, unlisted};

#[derive(Debug)]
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

/// A request that is sent in the highest version that both nodes have. `level` is that of the cluster, where known: it
/// guarantees versions until the other node has said which it has.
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

/// Reads the answer to a request of this kind.
///
/// # Errors
/// When the bytes are no such answer.
pub fn read_answer<R: Request>(answer: Response) -> Result<R::Response, DecodeError> {
    decode_response::<R>(answer.version, answer.frame).map(|(_, response)| response)
}
