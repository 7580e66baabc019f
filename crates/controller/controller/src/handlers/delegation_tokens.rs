//! CreateDelegationToken (38), RenewDelegationToken (39) and ExpireDelegationToken (40).

use authentication::DelegationTokenKey;
use authorizer_core::{Operation, Resource};
use controller_core::{
    DelegationTokenError, NewDelegationToken, decide_create_delegation_token,
    decide_expire_delegation_token, decide_renew_delegation_token,
};
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::create_delegation_token::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse,
};
use protocol::messages::expire_delegation_token::{
    ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
};
use protocol::messages::renew_delegation_token::{
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};
use settings::DelegationTokensConfig;
use types::{Principal, Uuid};

use super::{IncomingRequest, decode_body, submit};
use crate::error_map::ToErrorCode;
use crate::job::{Decide, DecisionContext, Outcome, RequiredPermission};
use crate::state::State;

/// The timestamp in error responses.
const NO_TIME: i64 = -1;
/// First version whose response includes the token's requester.
const REQUESTER_VERSION: i16 = 3;

impl ToErrorCode for DelegationTokenError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::Disabled => ErrorCode::DelegationTokenAuthDisabled,
            Self::MetadataVersion => ErrorCode::UnsupportedVersion,
            Self::NotUser => ErrorCode::InvalidPrincipalType,
            Self::Unknown => ErrorCode::DelegationTokenNotFound,
            Self::Expired => ErrorCode::DelegationTokenExpired,
            Self::NotRenewer => ErrorCode::DelegationTokenOwnerMismatch,
        }
    }
}

/// Queues a token request if the client is authenticated, and did not use a delegation token to
/// authenticate. For a forwarded request, the broker has already checked this.
pub(super) fn submit_if_authenticated<R: Decide + 'static>(
    state: &mut State,
    incoming: IncomingRequest<'_>,
) -> Reply {
    let (to, from) = (incoming.to, incoming.from);
    let is_allowed = match to.envelope {
        Some(_) => !from.principal.token_authenticated,
        None => from.may_request_tokens(),
    };
    if is_allowed {
        return submit::<R>(state, incoming);
    }
    match decode_body::<R>(incoming) {
        Ok(request) => {
            to.reply(&request.error_response(ErrorCode::DelegationTokenRequestNotAllowed))
        }
        Err(reply) => reply,
    }
}

fn config<'a>(context: &DecisionContext<'a>) -> Option<&'a DelegationTokensConfig> {
    context.node?.delegation_tokens.as_ref()
}

fn to_principal(kind: &str, name: &str) -> Principal {
    Principal {
        kind: kind.into(),
        ..Principal::user(name)
    }
}

fn response_without_token(
    error: ErrorCode,
    owner: &Principal,
    requester: Option<&Principal>,
) -> CreateDelegationTokenResponse {
    CreateDelegationTokenResponse {
        error_code: error.code(),
        principal_type: (&*owner.kind).into(),
        principal_name: (&*owner.name).into(),
        token_requester_principal_type: requester.map_or("", |it| &*it.kind).into(),
        token_requester_principal_name: requester.map_or("", |it| &*it.name).into(),
        issue_timestamp_ms: NO_TIME,
        expiry_timestamp_ms: NO_TIME,
        max_timestamp_ms: NO_TIME,
        ..CreateDelegationTokenResponse::default()
    }
}

impl Decide for CreateDelegationTokenRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::EachResource;

    fn decide(
        &self,
        version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<CreateDelegationTokenResponse> {
        let requester = context.principal;
        let reported_requester = (version >= REQUESTER_VERSION).then_some(requester);
        let owner_name = self.owner_principal_name.as_deref();
        let owner = match owner_name.filter(|name| !name.is_empty()) {
            Some(name) => to_principal(
                self.owner_principal_type.as_deref().unwrap_or_default(),
                name,
            ),
            None => requester.clone(),
        };
        let resource = owner.to_string();
        let is_allowed = owner == *requester
            || context
                .access
                .check(Operation::CreateTokens, Resource::user(&resource))
                .is_ok();
        if !is_allowed {
            let error = ErrorCode::DelegationTokenAuthorizationFailed;
            return Outcome::without_records(response_without_token(
                error,
                &owner,
                reported_requester,
            ));
        }
        let renewers = self.renewers.iter();
        let new_token = NewDelegationToken {
            id: Uuid::random(|id| context.entropy.fill(id)).to_string(),
            owner: owner.clone(),
            requester: requester.clone(),
            renewers: renewers
                .map(|renewer| to_principal(&renewer.principal_type, &renewer.principal_name))
                .collect(),
            lifetime_ms: self.max_lifetime_ms,
        };
        let config = config(context);
        let decision =
            decide_create_delegation_token(context.cluster(), config, new_token, context.now.wall);
        let response = match (decision.outcome, config) {
            (Ok(token), Some(config)) => CreateDelegationTokenResponse {
                issue_timestamp_ms: token.issue_timestamp,
                expiry_timestamp_ms: token.expiration_timestamp,
                max_timestamp_ms: token.max_timestamp,
                hmac: DelegationTokenKey::new(&config.secret)
                    .hmac(&token.token_id)
                    .into(),
                token_id: token.token_id,
                ..response_without_token(ErrorCode::None, &owner, reported_requester)
            },
            (Err(error), _) => {
                response_without_token(error.error_code(), &owner, reported_requester)
            }
            (Ok(_), None) => response_without_token(
                ErrorCode::DelegationTokenAuthDisabled,
                &owner,
                reported_requester,
            ),
        };
        Outcome::new(decision.records, response)
    }

    fn error_response(&self, error: ErrorCode) -> CreateDelegationTokenResponse {
        response_without_token(error, &Principal::anonymous(), None)
    }
}

macro_rules! change {
    ($request:ident, $response:ident, $period:ident, $decide:ident) => {
        impl Decide for $request {
            const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::EachResource;

            fn decide(&self, _version: i16, context: &DecisionContext<'_>) -> Outcome<$response> {
                let decision = $decide(
                    context.cluster(),
                    config(context),
                    (&self.hmac, context.principal),
                    self.$period,
                    context.now.wall,
                );
                let response = match decision.outcome {
                    Ok(expiry_timestamp_ms) => $response {
                        expiry_timestamp_ms,
                        ..$response::default()
                    },
                    Err(error) => self.error_response(error.error_code()),
                };
                Outcome::new(decision.records, response)
            }

            fn error_response(&self, error: ErrorCode) -> $response {
                $response {
                    error_code: error.code(),
                    expiry_timestamp_ms: NO_TIME,
                    ..$response::default()
                }
            }
        }
    };
}

change!(
    RenewDelegationTokenRequest,
    RenewDelegationTokenResponse,
    renew_period_ms,
    decide_renew_delegation_token
);
change!(
    ExpireDelegationTokenRequest,
    ExpireDelegationTokenResponse,
    expiry_time_period_ms,
    decide_expire_delegation_token
);
