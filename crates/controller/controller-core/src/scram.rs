//! Changes to users' SCRAM credentials.

use std::collections::BTreeMap;
use std::sync::Arc;

use authentication::{Hash, ITERATIONS_MAX, ITERATIONS_MIN, ScramKeys};
use metadata::records::{RemoveUserScramCredentialRecord, UserScramCredentialRecord};
use metadata::{MetadataVersion, Record};

use crate::decision::Decision;
use crate::policy::Cluster;

/// A change to one user's credential for one mechanism.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramAlteration {
    pub user: String,
    /// Kafka's code for the SCRAM mechanism.
    pub mechanism: i8,
    /// The new password, or `None` to delete the credential.
    pub password: Option<SaltedPassword>,
}

/// A password that the client has already salted and hashed.
#[derive(Clone, PartialEq, Eq)]
pub struct SaltedPassword {
    pub salt: Vec<u8>,
    /// The `SaltedPassword` value of RFC 5802.
    pub salted: Vec<u8>,
    pub iterations: i32,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum AlterScramError {
    #[error("A user credential cannot be altered twice in the same request")]
    DuplicateUser,
    /// The `metadata.version` does not support SCRAM.
    #[error("The current metadata.version does not support SCRAM")]
    MetadataVersion,
    #[error("Username must not be empty")]
    EmptyUserName,
    #[error("Unknown SCRAM mechanism")]
    UnknownMechanism,
    /// The iteration count would make brute-force attacks too cheap.
    #[error("Too few iterations")]
    TooFewIterations,
    /// The iteration count would make authentication too expensive.
    #[error("Too many iterations")]
    TooManyIterations,
    /// The credential to delete does not exist.
    #[error("Attempt to delete a user credential that does not exist")]
    Unknown,
}

/// The result for each user name.
pub type AlterScramResults = BTreeMap<String, Result<(), AlterScramError>>;

/// Handles AlterUserScramCredentials. All changes for a user are rejected if the user is listed
/// more than once.
pub fn decide_alter_scram_credentials(
    cluster: Cluster<'_>,
    alterations: &[ScramAlteration],
) -> Decision<AlterScramResults> {
    let mut decided: BTreeMap<String, Result<Record, AlterScramError>> = BTreeMap::new();
    for alteration in alterations {
        let record = match decided.get(&alteration.user) {
            // Report the user's first error.
            Some(Err(_)) => continue,
            Some(Ok(_)) => Err(AlterScramError::DuplicateUser),
            None => credential_record(cluster, alteration),
        };
        decided.insert(alteration.user.clone(), record);
    }
    let mut records = Vec::new();
    let results = decided.into_iter().map(|(user, record)| {
        let result = record.map(|record| records.push(record));
        (user, result)
    });
    let results = results.collect();
    Decision::atomic(records, results)
}

fn credential_record(
    cluster: Cluster<'_>,
    alteration: &ScramAlteration,
) -> Result<Record, AlterScramError> {
    let ScramAlteration {
        user,
        mechanism,
        password,
    } = alteration;
    if cluster.image.level() < MetadataVersion::SCRAM {
        return Err(AlterScramError::MetadataVersion);
    }
    if user.is_empty() {
        return Err(AlterScramError::EmptyUserName);
    }
    let hash = Hash::from_number(*mechanism).ok_or(AlterScramError::UnknownMechanism)?;
    let Some(password) = password else {
        let credentials = &cluster.image.security_and_quotas().scram_credentials;
        let key: (Arc<str>, i8) = (user.as_str().into(), *mechanism);
        return match credentials.get(&key) {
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
    let keys =
        ScramKeys::from_salted_password(hash, &password.salted, password.salt.clone(), iterations);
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
