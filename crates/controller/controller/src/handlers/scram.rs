//! AlterUserScramCredentials (51).

use controller_core::{
    AlterScramError, SaltedPassword, ScramAlteration, decide_alter_scram_credentials,
};
use protocol::ErrorCode;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult,
};

use crate::error_map::ToErrorCode;
use crate::job::{Decide, DecisionContext, Outcome};

impl ToErrorCode for AlterScramError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::DuplicateUser => ErrorCode::DuplicateResource,
            Self::MetadataVersion => ErrorCode::UnsupportedVersion,
            Self::EmptyUserName | Self::TooFewIterations | Self::TooManyIterations => {
                ErrorCode::UnacceptableCredential
            }
            Self::UnknownMechanism => ErrorCode::UnsupportedSaslMechanism,
            Self::Unknown => ErrorCode::ResourceNotFound,
        }
    }
}

impl Decide for AlterUserScramCredentialsRequest {
    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<AlterUserScramCredentialsResponse> {
        let reject = |config| logins::reject_node_user_deletion(config, self);
        if let Some(response) = context.node.and_then(reject) {
            return Outcome::new(Vec::new(), response);
        }
        let deletions = self.deletions.iter().map(|change| ScramAlteration {
            user: change.name.as_str().to_owned(),
            mechanism: change.mechanism,
            password: None,
        });
        let upsertions = self.upsertions.iter().map(|change| ScramAlteration {
            user: change.name.as_str().to_owned(),
            mechanism: change.mechanism,
            password: Some(SaltedPassword {
                salt: change.salt.to_vec(),
                salted: change.salted_password.to_vec(),
                iterations: change.iterations,
            }),
        });
        let alterations: Vec<ScramAlteration> = deletions.chain(upsertions).collect();
        let decision = decide_alter_scram_credentials(context.cluster(), &alterations);
        let results = decision.outcome.into_iter().map(|(user, result)| {
            let error = result.err();
            let code = error
                .as_ref()
                .map_or(ErrorCode::None, ToErrorCode::error_code);
            AlterUserScramCredentialsResult {
                user: user.into(),
                error_code: code.code(),
                error_message: error.map(|error| error.to_string().into()),
            }
        });
        let response = AlterUserScramCredentialsResponse {
            results: results.collect(),
            ..AlterUserScramCredentialsResponse::default()
        };
        Outcome::new(decision.records, response)
    }

    fn error_response(&self, error: ErrorCode) -> AlterUserScramCredentialsResponse {
        let deleted = self.deletions.iter().map(|change| &change.name);
        let users = deleted.chain(self.upsertions.iter().map(|change| &change.name));
        let results = users.map(|user| AlterUserScramCredentialsResult {
            user: user.clone(),
            error_code: error.code(),
            error_message: None,
        });
        AlterUserScramCredentialsResponse {
            results: results.collect(),
            ..AlterUserScramCredentialsResponse::default()
        }
    }
}
