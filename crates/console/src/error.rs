//! Failed HTTP requests, and the status codes for Kafka's errors.

use axum::http::StatusCode;
use client::ClientError;
use protocol::ErrorCode;
use schemars::JsonSchema;
use serde::Serialize;
use views::failure::{self, Failure};

/// The body of an error response.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub(crate) struct Error {
    #[serde(skip)]
    pub(crate) status: StatusCode,
    /// The name of Kafka's error code, if a broker rejected a request.
    pub(crate) code: Option<&'static str>,
    pub(crate) message: String,
    /// The suggested remedy, which may be empty.
    pub(crate) remedy: String,
}

impl Error {
    pub(crate) fn new(
        status: StatusCode,
        message: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self {
            status,
            code: None,
            message: message.into(),
            remedy: remedy.into(),
        }
    }

    pub(crate) fn invalid(message: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message, remedy)
    }

    pub(crate) fn forbidden(message: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, message, remedy)
    }

    pub(crate) fn not_found(message: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, message, remedy)
    }

    /// Returns the error for a request that would exceed `limit` concurrent `operations`.
    pub(crate) fn busy(limit: usize, operations: &str) -> Self {
        let message =
            format!("the console has reached its limit of {limit} concurrent {operations}");
        Self::new(
            StatusCode::TOO_MANY_REQUESTS,
            message,
            "Try again when one of them has finished.",
        )
    }

    /// Returns the error for a confirmation whose preview no longer describes the change.
    pub(crate) fn outdated_preview(subject: &str) -> Self {
        Self::new(
            StatusCode::CONFLICT,
            format!("{subject} changed since the preview"),
            "Nothing was applied. Preview the change again.",
        )
    }

    /// Returns the placeholder for a query that is still running in the background.
    pub(crate) fn pending() -> Self {
        Self::new(
            StatusCode::ACCEPTED,
            "the brokers have not responded yet",
            "This page updates when they do.",
        )
    }

    pub(crate) fn internal() -> Self {
        Self::new(
            StatusCode::INTERNAL_SERVER_ERROR,
            "the console failed to handle this request",
            "See the log of the process that serves the console.",
        )
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        let cause = failure.cause();
        let status = match (cause, failure.exit_code()) {
            (Some(cause), _) => status_of(cause),
            (None, failure::USAGE) => StatusCode::BAD_REQUEST,
            (None, _) => StatusCode::CONFLICT,
        };
        // The remedies of connection errors and invalid arguments refer to command-line options.
        let remedy = match (status, failure.remedy()) {
            _ if matches!(cause, Some(ClientError::OtherCluster { .. })) => {
                "If the cluster was replaced, restart the console. Otherwise check \
                 advertised.listeners."
            }
            (StatusCode::SERVICE_UNAVAILABLE, _) if cause.is_some_and(|it| it.code().is_none()) => {
                "Check that the brokers are running and that the console can reach them."
            }
            (StatusCode::FORBIDDEN, "") => "Ask an administrator for an ACL that allows this.",
            (StatusCode::UNAUTHORIZED, _) => "Sign in again.",
            (_, remedy) if remedy.contains(" --") && !remedy.contains('`') => "",
            (_, remedy) => remedy,
        };
        Self {
            code: cause.and_then(ClientError::code).map(ErrorCode::name),
            ..Self::new(status, failure.to_string(), remedy)
        }
    }
}

impl From<ClientError> for Error {
    fn from(error: ClientError) -> Self {
        Failure::from(error).into()
    }
}

fn status_of(error: &ClientError) -> StatusCode {
    let code = match error {
        ClientError::Rejected { code, .. } => *code,
        ClientError::AuthenticationFailed { .. } => return StatusCode::UNAUTHORIZED,
        ClientError::Unsupported { .. } => return StatusCode::NOT_IMPLEMENTED,
        ClientError::Protocol { .. } => return StatusCode::BAD_GATEWAY,
        _ => return StatusCode::SERVICE_UNAVAILABLE,
    };
    match code {
        ErrorCode::ClusterAuthorizationFailed
        | ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::TransactionalIdAuthorizationFailed => StatusCode::FORBIDDEN,
        ErrorCode::UnknownTopicOrPartition
        | ErrorCode::UnknownTopicId
        | ErrorCode::GroupIdNotFound => StatusCode::NOT_FOUND,
        ErrorCode::TopicAlreadyExists | ErrorCode::NonEmptyGroup => StatusCode::CONFLICT,
        ErrorCode::SecurityDisabled => StatusCode::NOT_IMPLEMENTED,
        ErrorCode::ThrottlingQuotaExceeded => StatusCode::TOO_MANY_REQUESTS,
        _ if error.is_rejection() => StatusCode::BAD_REQUEST,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    }
}
