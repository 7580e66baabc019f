//! The context of a request: its sender, its permissions and its return address.

use std::cell::Cell;
use std::sync::Arc;

use authorizer_core::{Authorizer, Origin, Requester};
use codec::Text;
use environment::{ConnectionInfo, Reply};
use metadata::Image;
use protocol::{ErrorCode, Message, Reader, Request as WireRequest, RequestHeader, decode_request};
use quota_core::ClientName;
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::sync::Swap;
use types::Principal;

use super::access::{Access, Operation, Resource, Topics};
use super::quotas;

/// The context that every handler receives along with the request body.
pub(crate) struct Request<'a> {
    pub(crate) from: &'a ConnectionInfo,
    pub(crate) to: ReturnAddress,
    pub(crate) size_bytes: usize,
    /// Whether the handling time counts towards the client's request time quota.
    pub(crate) counts_toward_time_quota: Cell<bool>,
    pub(crate) client_id: Option<Text>,
    /// The current metadata image, which holds the ACLs.
    pub(crate) metadata: &'a Swap<Image>,
    pub(crate) authorizer: Option<Authorizer<'a>>,
    pub(crate) requester: Requester,
}

impl Request<'_> {
    /// Returns the client's permissions according to `image`.
    pub(crate) fn access<'i>(&'i self, image: &'i Image) -> Access<'i> {
        Access::new(self.authorizer, &self.requester, image)
    }

    /// Returns a topic lookup that enforces the client's ACLs.
    pub(crate) fn topics<'i>(&'i self, image: &'i Image) -> Topics<'i> {
        self.access(image).topics()
    }

    /// Authorizes an operation against the current metadata image. See [`Access::check`].
    pub(crate) fn check(
        &self,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Result<(), ErrorCode> {
        match self.requester {
            Requester::Trusted => Ok(()),
            Requester::Client(_) => {
                let image = self.metadata.load();
                self.access(&image).check(operation, resource)
            }
        }
    }

    /// Returns a copy of this request whose response carries the given throttle time.
    pub(crate) fn throttled(&self, throttle_time_ms: i32) -> Self {
        Self {
            from: self.from,
            to: ReturnAddress {
                throttle_time_ms,
                ..self.to
            },
            size_bytes: self.size_bytes,
            counts_toward_time_quota: self.counts_toward_time_quota.clone(),
            client_id: self.client_id.clone(),
            metadata: self.metadata,
            authorizer: self.authorizer,
            requester: self.requester.clone(),
        }
    }

    /// Returns the user and client ID that quotas are matched against.
    pub(crate) fn client(&self) -> ClientName<'_> {
        quotas::client_name(&self.from.principal, self.client_id.as_ref())
    }

    /// Returns the client and API that this request's changes are attributed to.
    pub(crate) fn origin(&self) -> Origin {
        Origin::new(&self.from.principal, &self.from.host, self.to.api.name())
    }

    pub(crate) fn principal(&self) -> &Arc<Principal> {
        &self.from.principal
    }

    /// Encodes `response` as an immediate reply.
    pub(crate) fn reply<M: Message>(&self, response: &M) -> Reply {
        self.to.reply(response)
    }

    pub(crate) fn version(&self) -> i16 {
        self.to.version
    }
}

/// A request body that has not been decoded yet.
pub(crate) struct Body<'a> {
    pub(crate) header: &'a RequestHeader,
    pub(crate) reader: Reader,
}

impl Body<'_> {
    /// Decodes the body. As in Kafka, a malformed request closes the connection, because the bytes
    /// that follow it cannot be trusted.
    pub(crate) fn decode<R: WireRequest>(self) -> Result<R, Reply> {
        decode_request(self.header, self.reader).map_err(|error| {
            Reply::Close(format!(
                "{} version {} cannot be decoded: {error}",
                R::KEY.name(),
                self.header.api_version
            ))
        })
    }
}
