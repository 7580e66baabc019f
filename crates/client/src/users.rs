//! Users who log in with SCRAM.

use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;

use crate::admin::check;
use crate::{ClientError, Cluster};

/// One way in which a user logs in.
pub struct User {
    pub name: String,
    /// The number of its mechanism.
    pub mechanism: i8,
    pub iterations: i32,
}

/// What the cluster keeps of a password.
pub struct SaltedPassword {
    pub mechanism: i8,
    pub iterations: u32,
    pub salt: Vec<u8>,
    pub salted: Vec<u8>,
}

impl Cluster {
    /// All users, once for each mechanism.
    pub fn users(&mut self) -> Result<Vec<User>, ClientError> {
        let request = DescribeUserScramCredentialsRequest { users: None };
        let answer = self.retrying(|cluster| cluster.call_any(&request, i16::MAX))?;
        let message = answer.error_message.as_deref();
        check("listing users".to_owned(), answer.error_code, message)?;
        let mut users = Vec::new();
        for user in &answer.results {
            let ways = user.credential_infos.iter();
            users.extend(ways.map(|way| User {
                name: user.user.to_string(),
                mechanism: way.mechanism,
                iterations: way.iterations,
            }));
        }
        Ok(users)
    }

    /// Adds a user, or changes its password.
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

    /// Removes the ways in which a user logs in.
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
        let answer = self.retrying(|cluster| cluster.call_any(&request, i16::MAX))?;
        for reported in &answer.results {
            let message = reported.error_message.as_deref();
            check(
                format!("user {}", reported.user),
                reported.error_code,
                message,
            )?;
        }
        Ok(())
    }
}
