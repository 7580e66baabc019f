//! Describes and alters SCRAM credentials.

use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;

use crate::admin::check_error_code;
use crate::{ClientError, Cluster};

/// A user's credential for one SCRAM mechanism.
pub struct UserCredential {
    pub name: String,
    /// Kafka's numeric code for the mechanism.
    pub mechanism: i8,
    pub iterations: i32,
}

/// A salted password and its SCRAM parameters.
pub struct SaltedPassword {
    pub mechanism: i8,
    pub iterations: u32,
    pub salt: Vec<u8>,
    pub salted: Vec<u8>,
}

impl Cluster {
    /// Returns one entry for each user and mechanism.
    pub fn users(&mut self) -> Result<Vec<UserCredential>, ClientError> {
        let request = DescribeUserScramCredentialsRequest { users: None };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let message = response.error_message.as_deref();
        check_error_code("listing users".to_owned(), response.error_code, message)?;
        let mut users = Vec::new();
        for user in &response.results {
            let credentials = user.credential_infos.iter();
            users.extend(credentials.map(|credential| UserCredential {
                name: user.user.to_string(),
                mechanism: credential.mechanism,
                iterations: credential.iterations,
            }));
        }
        Ok(users)
    }

    /// Creates or replaces a user's credential.
    pub fn set_password(
        &mut self,
        name: &str,
        password: &SaltedPassword,
    ) -> Result<(), ClientError> {
        let upsertion = ScramCredentialUpsertion {
            name: name.into(),
            mechanism: password.mechanism,
            iterations: i32::try_from(password.iterations).unwrap_or(i32::MAX),
            salt: password.salt.clone().into(),
            salted_password: password.salted.clone().into(),
        };
        self.alter_users(AlterUserScramCredentialsRequest {
            upsertions: vec![upsertion],
            ..AlterUserScramCredentialsRequest::default()
        })
    }

    /// Deletes a user's credentials for the given mechanisms.
    pub fn remove_user(&mut self, name: &str, mechanisms: &[i8]) -> Result<(), ClientError> {
        let deletions = mechanisms.iter().map(|&mechanism| ScramCredentialDeletion {
            name: name.into(),
            mechanism,
        });
        self.alter_users(AlterUserScramCredentialsRequest {
            deletions: deletions.collect(),
            ..AlterUserScramCredentialsRequest::default()
        })
    }

    fn alter_users(
        &mut self,
        request: AlterUserScramCredentialsRequest,
    ) -> Result<(), ClientError> {
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        for result in &response.results {
            let message = result.error_message.as_deref();
            check_error_code(format!("user {}", result.user), result.error_code, message)?;
        }
        Ok(())
    }
}
