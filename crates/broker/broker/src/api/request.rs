//! A decoded request on its way through the broker, and where its answer goes.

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

/// What every handler receives beside the body of the request.
pub(crate) struct Request<'a> {
    pub(crate) from: &'a ConnectionInfo,
    pub(crate) to: ReturnAddress,
    /// How long it is.
    pub(crate) bytes: usize,
    /// Whether the time that it takes counts for the quota of its client.
    pub(crate) takes_time: Cell<bool>,
    pub(crate) client_id: Option<Text>,
    /// The current metadata image, which holds the ACLs.
    pub(crate) metadata: &'a Swap<Image>,
    pub(crate) authorizer: Option<Authorizer<'a>>,
    pub(crate) requester: Requester,
}

impl Request<'_> {
    /// What the client may do, by an image.
    pub(crate) fn access<'i>(&'i self, image: &'i Image) -> Access<'i> {
        Access::new(self.authorizer, &self.requester, image)
    }

    /// The topics, for what the client may do with them.
    pub(crate) fn topics<'i>(&'i self, image: &'i Image) -> Topics<'i> {
        self.access(image).topics()
    }

    /// Whether the client may do something that it asks for.
    ///
    /// # Errors
    /// With the code for this type of resource where it may not.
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

    /// The same request, whose client is throttled for so many milliseconds.
    pub(crate) fn throttled(&self, throttle_time_ms: i32) -> Self {
        Self {
            from: self.from,
            to: ReturnAddress {
                throttle_time_ms,
                ..self.to
            },
            bytes: self.bytes,
            takes_time: self.takes_time.clone(),
            client_id: self.client_id.clone(),
            metadata: self.metadata,
            authorizer: self.authorizer,
            requester: self.requester.clone(),
        }
    }

    /// The client as quotas distinguish it.
    pub(crate) fn client(&self) -> ClientName<'_> {
        quotas::name(&self.from.principal, self.client_id.as_ref())
    }

    /// Returns the client and API that this request's changes are attributed to.
    pub(crate) fn origin(&self) -> Origin {
        Origin::new(&self.from.principal, &self.from.host, self.to.api.name())
    }

    /// Who asks.
    pub(crate) fn principal(&self) -> &Arc<Principal> {
        &self.from.principal
    }

    /// The answer, at once.
    pub(crate) fn reply<M: Message>(&self, response: &M) -> Reply {
        self.to.reply(response)
    }

    /// The version that the client speaks.
    pub(crate) fn version(&self) -> i16 {
        self.to.version
    }
}

/// The part of a request behind its header.
pub(crate) struct Body<'a> {
    pub(crate) header: &'a RequestHeader,
    pub(crate) reader: Reader,
}

impl Body<'_> {
    /// One that cannot be decoded ends the connection, as in Kafka: nothing after it can be trusted.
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
