//! Delegation tokens: who has them, and until when.

use std::fmt;
use std::sync::Arc;

use authentication::DelegationTokenKey;
use metadata::records::{DelegationTokenRecord, RemoveDelegationTokenRecord};
use metadata::{Level, Record};
use settings::DelegationTokensConfig;
use types::{Principal, Timestamp};

use crate::decision::Decision;
use crate::policy::Cluster;

/// Logins with a token make users, and so only users have tokens.
const USER: &str = "User";

/// A token that somebody asks for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewDelegationToken {
    /// Its id, which nobody has foreseen.
    pub id: String,
    /// Who logs in with it.
    pub owner: Principal,
    /// Who asks for it.
    pub requester: Principal,
    /// Who else may renew it.
    pub renewers: Vec<Principal>,
    /// How long it may be renewed, if less than the most; zero and less mean the most.
    pub lifetime_ms: i64,
}

/// Why a token is not made or changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DelegationTokenError {
    /// This node has no key for them.
    Disabled,
    /// The metadata cannot hold tokens yet.
    MetadataVersion,
    /// Its owner or a renewer is not a user.
    NotUser,
    /// There is no such token.
    Unknown,
    /// It has expired.
    Expired,
    /// Somebody else may change it.
    NotRenewer,
}

impl fmt::Display for DelegationTokenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Disabled => "the controller has no delegation.token.secret.key",
            Self::MetadataVersion => "metadata.version is too low for delegation tokens",
            Self::NotUser => "only principals of the type User have delegation tokens",
            Self::Unknown => "there is no such delegation token",
            Self::Expired => "the delegation token has expired",
            Self::NotRenewer => "only its owner and its renewers may change a delegation token",
        })
    }
}

impl std::error::Error for DelegationTokenError {}

fn enabled<'c>(
    cluster: Cluster<'_>,
    config: Option<&'c DelegationTokensConfig>,
) -> Result<&'c DelegationTokensConfig, DelegationTokenError> {
    let config = config.ok_or(DelegationTokenError::Disabled)?;
    match cluster.image.level() < Level::DELEGATION_TOKENS {
        true => Err(DelegationTokenError::MetadataVersion),
        false => Ok(config),
    }
}

/// Makes a token. The outcome is its record.
pub fn decide_create_delegation_token(
    cluster: Cluster<'_>,
    config: Option<&DelegationTokensConfig>,
    asked: NewDelegationToken,
    now: Timestamp,
) -> Decision<Result<DelegationTokenRecord, DelegationTokenError>> {
    let mut users = asked.renewers.iter().chain([&asked.owner]);
    if users.any(|user| &*user.kind != USER) {
        return Decision::nothing(Err(DelegationTokenError::NotUser));
    }
    let config = match enabled(cluster, config) {
        Ok(config) => config,
        Err(error) => return Decision::nothing(Err(error)),
    };
    let lifetime_ms = match asked.lifetime_ms {
        ..=0 => config.lifetime_ms_max,
        wanted => wanted.min(config.lifetime_ms_max),
    };
    let max_timestamp = now.0.saturating_add(lifetime_ms);
    let token = DelegationTokenRecord {
        owner: asked.owner.to_string().into(),
        requester: asked.requester.to_string().into(),
        renewers: asked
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
        token_id: asked.id.into(),
    };
    Decision::atomic(vec![token.clone().into()], Ok(token))
}

/// The token of an HMAC, if `user` may change it.
fn find<'a>(
    cluster: Cluster<'a>,
    config: Option<&DelegationTokensConfig>,
    hmac: &[u8],
    user: &Principal,
) -> Result<(&'a Arc<DelegationTokenRecord>, i64), DelegationTokenError> {
    let config = enabled(cluster, config)?;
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

/// Whether nobody can log in with a token any more.
#[must_use]
pub fn is_expired(token: &DelegationTokenRecord, now: Timestamp) -> bool {
    token.expiration_timestamp.min(token.max_timestamp) < now.0
}

/// The same token with another end, no later than it may have.
fn until(token: &DelegationTokenRecord, end: i64) -> Decision<Result<i64, DelegationTokenError>> {
    let end = end.min(token.max_timestamp);
    let changed = DelegationTokenRecord {
        expiration_timestamp: end,
        ..token.clone()
    };
    Decision::atomic(vec![changed.into()], Ok(end))
}

/// Renews a token for `period_ms`, or for as long as the settings say. The outcome is when it expires then.
pub fn decide_renew_delegation_token(
    cluster: Cluster<'_>,
    config: Option<&DelegationTokensConfig>,
    (hmac, user): (&[u8], &Principal),
    period_ms: i64,
    now: Timestamp,
) -> Decision<Result<i64, DelegationTokenError>> {
    match find(cluster, config, hmac, user) {
        Err(error) => Decision::nothing(Err(error)),
        Ok((token, _)) if is_expired(token, now) => {
            Decision::nothing(Err(DelegationTokenError::Expired))
        }
        Ok((token, most)) => {
            let period_ms = if period_ms > 0 {
                most.min(period_ms)
            } else {
                most
            };
            until(token, now.0.saturating_add(period_ms))
        }
    }
}

/// Has a token end after `period_ms`; a negative one removes it at once. The outcome is when it expires.
pub fn decide_expire_delegation_token(
    cluster: Cluster<'_>,
    config: Option<&DelegationTokensConfig>,
    (hmac, user): (&[u8], &Principal),
    period_ms: i64,
    now: Timestamp,
) -> Decision<Result<i64, DelegationTokenError>> {
    match find(cluster, config, hmac, user) {
        Err(error) => Decision::nothing(Err(error)),
        Ok((token, _)) if period_ms < 0 => Decision::atomic(vec![removed(token)], Ok(now.0)),
        Ok((token, _)) if is_expired(token, now) => {
            Decision::nothing(Err(DelegationTokenError::Expired))
        }
        Ok((token, _)) => until(token, now.0.saturating_add(period_ms)),
    }
}

fn removed(token: &DelegationTokenRecord) -> Record {
    let token_id = token.token_id.clone();
    RemoveDelegationTokenRecord { token_id }.into()
}

/// Removes all tokens that have expired. The outcome is how many there are.
pub fn decide_remove_expired_delegation_tokens(
    cluster: Cluster<'_>,
    now: Timestamp,
) -> Decision<usize> {
    let tokens = &cluster.image.security_and_quotas().delegation_tokens;
    let expired = tokens.values().filter(|token| is_expired(token, now));
    let records: Vec<Record> = expired.map(|token| removed(token)).collect();
    let count = records.len();
    Decision::in_parts(records, count)
}
