//! Users of SCRAM: what is kept of their passwords.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use authentication::{Hash, ITERATIONS_MAX, ITERATIONS_MIN, ScramKeys};
use metadata::records::{RemoveUserScramCredentialRecord, UserScramCredentialRecord};
use metadata::{Level, Record};

use crate::decision::Decision;
use crate::policy::Cluster;

/// A change of one user's credentials for one mechanism.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramAlteration {
    /// The user.
    pub user: String,
    /// The number of the mechanism.
    pub mechanism: i8,
    /// What the user gets; none if its credentials are removed.
    pub password: Option<SaltedPassword>,
}

/// A password as the client has salted it.
#[derive(Clone, PartialEq, Eq)]
pub struct SaltedPassword {
    /// What was added to it.
    pub salt: Vec<u8>,
    /// The result.
    pub salted: Vec<u8>,
    /// How often it was hashed.
    pub iterations: i32,
}

/// Why a user's credentials stay as they are.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AlterScramError {
    /// The request names the user twice.
    Twice,
    /// The metadata cannot hold credentials yet.
    MetadataVersion,
    /// The user has no name.
    NoName,
    /// There is no mechanism of this number.
    UnknownMechanism,
    /// Guessing the password would be too cheap.
    TooFewIterations,
    /// Logging in would be too expensive.
    TooManyIterations,
    /// There is nothing to remove.
    Unknown,
}

impl fmt::Display for AlterScramError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Twice => "A user credential cannot be altered twice in the same request",
            Self::MetadataVersion => "The current metadata.version does not support SCRAM",
            Self::NoName => "Username must not be empty",
            Self::UnknownMechanism => "Unknown SCRAM mechanism",
            Self::TooFewIterations => "Too few iterations",
            Self::TooManyIterations => "Too many iterations",
            Self::Unknown => "Attempt to delete a user credential that does not exist",
        })
    }
}

impl std::error::Error for AlterScramError {}

/// What became of each user, by name.
pub type AlterScramAnswers = BTreeMap<String, Result<(), AlterScramError>>;

/// Changes credentials. A user that is named twice keeps what it has.
pub fn decide_alter_scram_credentials(
    cluster: Cluster<'_>,
    alterations: &[ScramAlteration],
) -> Decision<AlterScramAnswers> {
    let mut decided: BTreeMap<String, Result<Record, AlterScramError>> = BTreeMap::new();
    for alteration in alterations {
        let record = match decided.get(&alteration.user) {
            // The first fault is reported.
            Some(Err(_)) => continue,
            Some(Ok(_)) => Err(AlterScramError::Twice),
            None => record(cluster, alteration),
        };
        decided.insert(alteration.user.clone(), record);
    }
    let mut records = Vec::new();
    let answers = decided.into_iter().map(|(user, record)| {
        let answer = record.map(|record| records.push(record));
        (user, answer)
    });
    let answers = answers.collect();
    Decision::atomic(records, answers)
}

fn record(cluster: Cluster<'_>, alteration: &ScramAlteration) -> Result<Record, AlterScramError> {
    let ScramAlteration {
        user,
        mechanism,
        password,
    } = alteration;
    if cluster.image.level() < Level::SCRAM {
        return Err(AlterScramError::MetadataVersion);
    }
    if user.is_empty() {
        return Err(AlterScramError::NoName);
    }
    let hash = Hash::of(*mechanism).ok_or(AlterScramError::UnknownMechanism)?;
    let Some(password) = password else {
        let known = &cluster.image.security_and_quotas().scram_credentials;
        let key: (Arc<str>, i8) = (user.as_str().into(), *mechanism);
        return match known.get(&key) {
            Some(_) => Ok(RemoveUserScramCredentialRecord {
                name: user.as_str().into(),
                mechanism: *mechanism,
            }
            .into()),
            None => Err(AlterScramError::Unknown),
        };
    };
    let iterations = u32::try_from(password.iterations).unwrap_or(0);
    if iterations < ITERATIONS_MIN {
        return Err(AlterScramError::TooFewIterations);
    }
    if iterations > ITERATIONS_MAX {
        return Err(AlterScramError::TooManyIterations);
    }
    let keys = ScramKeys::of_salted(hash, &password.salted, password.salt.clone(), iterations);
    Ok(UserScramCredentialRecord {
        name: user.as_str().into(),
        mechanism: *mechanism,
        salt: keys.salt.into(),
        stored_key: keys.stored_key.into(),
        server_key: keys.server_key.into(),
        iterations: password.iterations,
    }
    .into())
}
