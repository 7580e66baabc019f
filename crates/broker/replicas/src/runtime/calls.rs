//! Outgoing requests to other nodes, and their response callbacks.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use environment::{Call, CallError, CallId, Endpoint, Lane, Output, Response, Role};
use protocol::Request;
use types::BrokerId;

use crate::locked;
use crate::runtime::context::Context;
use crate::runtime::shared::Shared;
use crate::runtime::sync::{AtomicU64, Mutex, Ordering};

pub const LANE_CONTROL: Lane = Lane::Control;
pub const LANE_METADATA: Lane = Lane::Metadata;
pub const LANE_FORWARD: Lane = Lane::Forward;
pub(crate) const LANE_REPAIR: Lane = Lane::Repair;
pub const LANE_MARKERS: Lane = Lane::Markers;
pub const LANE_TRANSACTIONS: Lane = Lane::Transactions;

/// The destination and timeout of a request.
#[derive(Clone, Debug)]
pub struct Target {
    pub node: BrokerId,
    pub endpoint: Endpoint,
    /// Whether the request is for the node's broker or its controller.
    pub role: Role,
    /// Calls on the same lane share a connection.
    pub lane: Lane,
    pub timeout: Duration,
}

/// Generates call IDs that are unique across all parts of a broker.
#[derive(Clone, Debug, Default)]
pub struct CallIds(Arc<AtomicU64>);

impl CallIds {
    fn next(&self) -> u64 {
        self.0.fetch_add(1, Ordering::Relaxed) + 1
    }
}

type ResponseCallback<T> =
    Box<dyn FnOnce(&T, &mut Context<'_>, Result<Response, CallError>) + Send + 'static>;

/// The in-flight calls of one broker component `T`. A leaf lock.
pub struct Calls<T: ?Sized> {
    ids: CallIds,
    shared: Arc<Shared>,
    in_flight: Mutex<BTreeMap<CallId, (Lane, ResponseCallback<T>)>>,
}

impl<T: ?Sized> fmt::Debug for Calls<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Calls")
            .field("under_way", &locked(&self.in_flight).keys())
            .finish_non_exhaustive()
    }
}

impl<T: ?Sized> Calls<T> {
    pub fn new(ids: CallIds, shared: Arc<Shared>) -> Self {
        Self {
            ids,
            shared,
            in_flight: Mutex::default(),
        }
    }

    /// Sends a request in the highest version that both nodes support. `then` is called exactly
    /// once, with the response or the error.
    pub fn send<R>(
        &self,
        cx: &mut Context<'_>,
        to: Target,
        request: R,
        then: impl FnOnce(&T, &mut Context<'_>, Result<R::Response, CallError>) + Send + 'static,
    ) where
        R: Request + fmt::Debug + Send + Sync + 'static,
    {
        let id = CallId(self.ids.next());
        let level = self.shared.image.load().finalized_level();
        let then: ResponseCallback<T> =
            Box::new(move |caller, cx, result| then(caller, cx, decode_response::<R>(result)));
        locked(&self.in_flight).insert(id, (to.lane, then));
        cx.out.push(Output::Call(Call {
            id,
            peer: to.node,
            endpoint: to.endpoint,
            role: to.role,
            lane: to.lane,
            request: peers::negotiated_request(request, "highwater", level),
            deadline: cx.now.instant + to.timeout,
        }));
    }

    /// Removes a call. Returns its lane and callback, or `None` if another part of the broker made
    /// it.
    pub fn take(&self, id: CallId) -> Option<(Lane, ResponseCallback<T>)> {
        locked(&self.in_flight).remove(&id)
    }
}

pub(crate) fn describe_call_error(error: &CallError) -> &'static str {
    match error {
        CallError::Refused => "connection refused",
        CallError::Disconnected => "the connection ended",
        CallError::TimedOut => "no response in time",
        CallError::Unsupported => "it supports none of the request versions of this release",
    }
}

/// Decodes a response. A malformed response is treated as a broken connection.
fn decode_response<R: Request>(
    result: Result<Response, CallError>,
) -> Result<R::Response, CallError> {
    match peers::parse_response::<R>(result?) {
        Ok(response) => Ok(response),
        Err(error) => {
            tracing::warn!(api = R::KEY.name(), %error,
                "cannot decode the response of another node: treating the connection as broken");
            Err(CallError::Disconnected)
        }
    }
}
