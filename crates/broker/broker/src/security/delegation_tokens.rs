//! Handles the delegation token APIs. DescribeDelegationToken is served locally, and the others are
//! forwarded to the controller.

use authentication::DelegationTokenKey;
use bytes::Bytes;
use environment::Reply;
use metadata::records::DelegationTokenRecord;
use protocol::messages::create_delegation_token::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse,
};
use protocol::messages::describe_delegation_token::request::DescribeDelegationTokenOwner;
use protocol::messages::describe_delegation_token::response::{
    DescribedDelegationToken, DescribedDelegationTokenRenewer,
};
use protocol::messages::describe_delegation_token::{
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse,
};
use protocol::messages::expire_delegation_token::ExpireDelegationTokenResponse;
use protocol::messages::renew_delegation_token::RenewDelegationTokenResponse;
use protocol::{ErrorCode, Text, decode_request, decode_request_header};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

/// Timestamp in error responses.
const NO_TIME: i64 = -1;
/// First version whose responses include the token requester.
const REQUESTER_VERSION: i16 = 3;

/// Defines a check that the connection may make token requests. The broker must do this, because
/// the controller cannot see how the client authenticated.
macro_rules! forward_if_allowed {
    ($name:ident, $response:ident) => {
        pub(crate) fn $name(request: &Request<'_>, frame: Bytes) -> Result<Bytes, Reply> {
            if request.from.may_request_tokens() {
                return Ok(frame);
            }
            Err(request.reply(&$response {
                error_code: ErrorCode::DelegationTokenRequestNotAllowed.code(),
                expiry_timestamp_ms: NO_TIME,
                ..$response::default()
            }))
        }
    };
}

/// Checks that the connection may create tokens. As in Kafka, the error response includes the
/// requester and the owner.
pub(crate) fn create(request: &Request<'_>, frame: Bytes) -> Result<Bytes, Reply> {
    if request.from.may_request_tokens() {
        return Ok(frame);
    }
    let (header, reader) =
        decode_request_header(frame).map_err(|error| Reply::Close(error.to_string()))?;
    let body: CreateDelegationTokenRequest =
        decode_request(&header, reader).map_err(|error| Reply::Close(error.to_string()))?;
    let requester = split_principal(&request.from.principal.to_string().into());
    let (principal_type, principal_name) = match body.owner_principal_name {
        Some(name) if !name.is_empty() => (body.owner_principal_type.unwrap_or_default(), name),
        _ => requester.clone(),
    };
    let mut response = CreateDelegationTokenResponse {
        error_code: ErrorCode::DelegationTokenRequestNotAllowed.code(),
        principal_type,
        principal_name,
        issue_timestamp_ms: NO_TIME,
        expiry_timestamp_ms: NO_TIME,
        max_timestamp_ms: NO_TIME,
        ..CreateDelegationTokenResponse::default()
    };
    if request.version() >= REQUESTER_VERSION {
        (
            response.token_requester_principal_type,
            response.token_requester_principal_name,
        ) = requester;
    }
    Err(request.reply(&response))
}

forward_if_allowed!(renew, RenewDelegationTokenResponse);
forward_if_allowed!(expire, ExpireDelegationTokenResponse);

/// Returns whether `user` is the owner, the requester or a renewer of the token.
fn belongs_to(token: &DelegationTokenRecord, user: &str) -> bool {
    let mut users = token
        .renewers
        .iter()
        .chain([&token.owner, &token.requester]);
    users.any(|it| it.as_str() == user)
}

/// Splits a `type:name` principal into its type and name.
fn split_principal(user: &Text) -> (Text, Text) {
    let (kind, name) = user.as_str().split_once(':').unwrap_or_default();
    (kind.into(), name.into())
}

fn describe_token(
    token: &DelegationTokenRecord,
    key: &DelegationTokenKey,
    version: i16,
) -> DescribedDelegationToken {
    let (principal_type, principal_name) = split_principal(&token.owner);
    let requester = match version {
        REQUESTER_VERSION.. => split_principal(&token.requester),
        _ => Default::default(),
    };
    let renewers = token.renewers.iter().map(|renewer| {
        let (principal_type, principal_name) = split_principal(renewer);
        DescribedDelegationTokenRenewer {
            principal_type,
            principal_name,
        }
    });
    DescribedDelegationToken {
        principal_type,
        principal_name,
        token_requester_principal_type: requester.0,
        token_requester_principal_name: requester.1,
        issue_timestamp: token.issue_timestamp,
        expiry_timestamp: token.expiration_timestamp,
        max_timestamp: token.max_timestamp,
        token_id: token.token_id.clone(),
        hmac: key.hmac(&token.token_id).into(),
        renewers: renewers.collect(),
    }
}

/// Returns the client's own tokens and any others that it is authorized to describe.
pub(crate) fn describe(
    shared: &Shared,
    _: &mut Context<'_>,
    request: &Request<'_>,
    requested: DescribeDelegationTokenRequest,
) -> Reply {
    let reject = |error: ErrorCode| {
        request.reply(&DescribeDelegationTokenResponse {
            error_code: error.code(),
            ..DescribeDelegationTokenResponse::default()
        })
    };
    if !request.from.may_request_tokens() {
        return reject(ErrorCode::DelegationTokenRequestNotAllowed);
    }
    let Some(config) = &shared.config.delegation_tokens else {
        return reject(ErrorCode::DelegationTokenAuthDisabled);
    };
    let owners = requested.owners.map(|owners| {
        let name = |owner: &DescribeDelegationTokenOwner| {
            format!("{}:{}", owner.principal_type, owner.principal_name)
        };
        owners.iter().map(name).collect::<Vec<String>>()
    });
    let image = shared.image.load();
    let access = request.access(&image);
    let principal = request.principal().to_string();
    let matches_owners = |token: &DelegationTokenRecord| match &owners {
        Some(owners) => owners.iter().any(|owner| belongs_to(token, owner)),
        None => true,
    };
    let may_describe = |token: &DelegationTokenRecord| {
        belongs_to(token, &principal)
            || access.is_allowed(
                Operation::Describe,
                Resource::delegation_token(&token.token_id),
            )
            || access.is_allowed(Operation::DescribeTokens, Resource::user(&token.owner))
    };
    let key = DelegationTokenKey::new(&config.secret);
    let tokens = image.security_and_quotas().delegation_tokens.values();
    let tokens = tokens.filter(|token| matches_owners(token) && may_describe(token));
    request.reply(&DescribeDelegationTokenResponse {
        tokens: tokens
            .map(|token| describe_token(token, &key, request.version()))
            .collect(),
        ..DescribeDelegationTokenResponse::default()
    })
}
