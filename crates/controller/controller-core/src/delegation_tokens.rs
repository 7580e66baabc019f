//! Creation, renewal and expiry of delegation tokens.

use std::sync::Arc;

use authentication::DelegationTokenKey;
use metadata::records::{DelegationTokenRecord, RemoveDelegationTokenRecord};
use metadata::{MetadataVersion, Record};
use settings::DelegationTokensConfig;
use types::{Principal, Timestamp};

use crate::decision::Decision;
use crate::policy::Cluster;

/// The only principal type that can hold tokens, because token authentication always yields a
/// `User` principal.
const USER_PRINCIPAL_TYPE: &str = "User";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewDelegationToken {
    /// Token ID. It must be unpredictable.
    pub id: String,
    /// The principal that the token authenticates as.
    pub owner: Principal,
    pub requester: Principal,
    /// Principals other than the owner that may renew the token.
    pub renewers: Vec<Principal>,
    /// Requested maximum lifetime, capped at the configured limit. Zero or less selects that limit.
    pub lifetime_ms: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DelegationTokenError {
    /// This node has no `delegation.token.secret.key`.
    #[error("the controller has no delegation.token.secret.key")]
    Disabled,
    /// The `metadata.version` does not support delegation tokens.
    #[error("metadata.version is too low for delegation tokens")]
    MetadataVersion,
    /// The owner or a renewer is not a `User` principal.
    #[error("only principals of the type User have delegation tokens")]
    NotUser,
    #[error("there is no such delegation token")]
    Unknown,
    #[error("the delegation token has expired")]
    Expired,
    /// The requester is neither the owner nor a renewer.
    #[error("only its owner and its renewers may change a delegation token")]
    NotRenewer,
}

fn require_enabled<'c>(
    cluster: Cluster<'_>,
    config: Option<&'c DelegationTokensConfig>,
) -> Result<&'c DelegationTokensConfig, DelegationTokenError> {
    let config = config.ok_or(DelegationTokenError::Disabled)?;
    match cluster.image.level() < MetadataVersion::DELEGATION_TOKENS {
        true => Err(DelegationTokenError::MetadataVersion),
        false => Ok(config),
    }
}

/// Creates a token and returns its record as the outcome.
pub fn decide_create_delegation_token(
    cluster: Cluster<'_>,
    config: Option<&DelegationTokensConfig>,
    request: NewDelegationToken,
    now: Timestamp,
) -> Decision<Result<DelegationTokenRecord, DelegationTokenError>> {
    let mut users = request.renewers.iter().chain([&request.owner]);
    if users.any(|user| &*user.kind != USER_PRINCIPAL_TYPE) {
        return Decision::no_change(Err(DelegationTokenError::NotUser));
    }
    let config = match require_enabled(cluster, config) {
        Ok(config) => config,
        Err(error) => return Decision::no_change(Err(error)),
    };
    let lifetime_ms = match request.lifetime_ms {
        ..=0 => config.lifetime_ms_max,
        requested_ms => requested_ms.min(config.lifetime_ms_max),
    };
    let max_timestamp = now.0.saturating_add(lifetime_ms);
    let token = DelegationTokenRecord {
        owner: request.owner.to_string().into(),
        requester: request.requester.to_string().into(),
        renewers: request
            .renewers
            .iter()
            .map(|it| it.to_string().into())
            .collect(),
        issue_timestamp: now.0,
        max_timestamp,
        expiration_timestamp: now
            .0
            .saturating_add(config.expiry_time_ms)
            .min(max_timestamp),
        token_id: request.id.into(),
    };
    Decision::atomic(vec![token.clone().into()], Ok(token))
}

/// Finds the token with this HMAC and checks that `user` may change it. Also returns the configured
/// expiry time in milliseconds.
fn find_renewable_token<'a>(
    cluster: Cluster<'a>,
    config: Option<&DelegationTokensConfig>,
    hmac: &[u8],
    user: &Principal,
) -> Result<(&'a Arc<DelegationTokenRecord>, i64), DelegationTokenError> {
    let config = require_enabled(cluster, config)?;
    let key = DelegationTokenKey::new(&config.secret);
    let tokens = &cluster.image.security_and_quotas().delegation_tokens;
    let mut tokens = tokens.values();
    let token = tokens.find(|token| key.is_hmac_of(&token.token_id, hmac));
    let token = token.ok_or(DelegationTokenError::Unknown)?;
    let user = user.to_string();
    let mut allowed = token.renewers.iter().chain([&token.owner]);
    match allowed.any(|it| *it.as_str() == *user) {
        true => Ok((token, config.expiry_time_ms)),
        false => Err(DelegationTokenError::NotRenewer),
    }
}

/// Returns whether the token can no longer be used to authenticate.
#[must_use]
pub fn is_expired(token: &DelegationTokenRecord, now: Timestamp) -> bool {
    token.expiration_timestamp.min(token.max_timestamp) < now.0
}

/// Sets a token's expiry time, capped at its maximum lifetime.
fn set_expiry(
    token: &DelegationTokenRecord,
    expiry_ms: i64,
) -> Decision<Result<i64, DelegationTokenError>> {
    let expiry_ms = expiry_ms.min(token.max_timestamp);
    let changed = DelegationTokenRecord {
        expiration_timestamp: expiry_ms,
        ..token.clone()
    };
    Decision::atomic(vec![changed.into()], Ok(expiry_ms))
}

/// Renews a token for `period_ms`, capped at the configured expiry time. The outcome is the new
/// expiry timestamp.
pub fn decide_renew_delegation_token(
    cluster: Cluster<'_>,
    config: Option<&DelegationTokensConfig>,
    (hmac, user): (&[u8], &Principal),
    period_ms: i64,
    now: Timestamp,
) -> Decision<Result<i64, DelegationTokenError>> {
    match find_renewable_token(cluster, config, hmac, user) {
        Err(error) => Decision::no_change(Err(error)),
        Ok((token, _)) if is_expired(token, now) => {
            Decision::no_change(Err(DelegationTokenError::Expired))
        }
        Ok((token, max_period_ms)) => {
            let period_ms = if period_ms > 0 {
                max_period_ms.min(period_ms)
            } else {
                max_period_ms
            };
            set_expiry(token, now.0.saturating_add(period_ms))
        }
    }
}

/// Expires a token after `period_ms`, or removes it immediately if the period is negative. The
/// outcome is the new expiry timestamp.
pub fn decide_expire_delegation_token(
    cluster: Cluster<'_>,
    config: Option<&DelegationTokensConfig>,
    (hmac, user): (&[u8], &Principal),
    period_ms: i64,
    now: Timestamp,
) -> Decision<Result<i64, DelegationTokenError>> {
    match find_renewable_token(cluster, config, hmac, user) {
        Err(error) => Decision::no_change(Err(error)),
        Ok((token, _)) if period_ms < 0 => Decision::atomic(vec![removal_record(token)], Ok(now.0)),
        Ok((token, _)) if is_expired(token, now) => {
            Decision::no_change(Err(DelegationTokenError::Expired))
        }
        Ok((token, _)) => set_expiry(token, now.0.saturating_add(period_ms)),
    }
}

fn removal_record(token: &DelegationTokenRecord) -> Record {
    let token_id = token.token_id.clone();
    RemoveDelegationTokenRecord { token_id }.into()
}

/// Removes all expired tokens. The outcome is their number.
pub fn decide_remove_expired_delegation_tokens(
    cluster: Cluster<'_>,
    now: Timestamp,
) -> Decision<usize> {
    let tokens = &cluster.image.security_and_quotas().delegation_tokens;
    let expired = tokens.values().filter(|token| is_expired(token, now));
    let records: Vec<Record> = expired.map(|token| removal_record(token)).collect();
    let count = records.len();
    Decision::splittable(records, count)
}
