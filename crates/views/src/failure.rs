//! Failed operations, each with a message, a suggested remedy and an exit code.

use std::io;

use client::ClientError;

/// Exit code for a general failure.
pub const FAILED: u8 = 1;
/// Exit code for invalid arguments or settings.
pub const USAGE: u8 = 2;
/// Exit code for a request that the cluster rejected.
pub const REJECTED: u8 = 3;
/// Exit code for partial success.
pub const PARTIAL: u8 = 4;

/// The error type of all views and commands.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    code: u8,
    message: String,
    remedy: String,
    cause: Option<Box<ClientError>>,
}

impl Failure {
    pub fn new(code: u8, message: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            remedy: remedy.into(),
            cause: None,
        }
    }

    pub fn failed(message: impl Into<String>) -> Self {
        Self::new(FAILED, message, "")
    }

    pub fn usage(message: impl Into<String>) -> Self {
        Self::new(USAGE, message, "See --help.")
    }

    /// Returns a failure that only sets the exit code, for commands that have already printed the
    /// details.
    pub fn silent(code: u8) -> Self {
        Self::new(code, "", "")
    }

    /// Combines the failures of a batch in which `done` operations succeeded. Returns `Ok` if there
    /// are no failures.
    pub fn combine(done: usize, failures: Vec<Self>) -> Result<(), Self> {
        let Some(worst) = failures.iter().map(|failure| failure.code).max() else {
            return Ok(());
        };
        let code = if done > 0 { PARTIAL } else { worst };
        let messages: Vec<&str> = failures
            .iter()
            .map(|failure| failure.message.as_str())
            .collect();
        let remedy = failures.iter().find(|failure| !failure.remedy.is_empty());
        let remedy = remedy
            .map(|failure| failure.remedy.clone())
            .unwrap_or_default();
        Err(Self {
            code,
            message: messages.join("\n       "),
            remedy,
            cause: failures.iter().find_map(|failure| failure.cause.clone()),
        })
    }

    /// Replaces the exit code, and appends a note about the work completed before the failure.
    pub fn with_progress(mut self, code: u8, done: &str) -> Self {
        self.code = code;
        self.message = format!("{}; {done}", self.message);
        self
    }

    /// Sets the cause, from which the console derives the HTTP status.
    pub(crate) fn with_cause(self, cause: ClientError) -> Self {
        Self {
            cause: Some(Box::new(cause)),
            ..self
        }
    }

    /// Returns whether retrying cannot help: the arguments are invalid or were rejected, or another
    /// cluster has responded.
    pub fn is_permanent(&self) -> bool {
        matches!(self.code, USAGE | REJECTED)
            || matches!(self.cause(), Some(ClientError::OtherCluster { .. }))
    }

    /// Returns the suggested remedy, which may be empty.
    pub fn remedy(&self) -> &str {
        &self.remedy
    }

    pub fn exit_code(&self) -> u8 {
        self.code
    }

    /// Returns the failed request that caused this failure, if there is one.
    pub fn cause(&self) -> Option<&ClientError> {
        self.cause.as_deref()
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let code = if error.is_rejection() {
            REJECTED
        } else {
            FAILED
        };
        Self {
            code,
            message: error.to_string(),
            remedy: error.remedy().unwrap_or_default().to_owned(),
            cause: Some(Box::new(error)),
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::failed(error.to_string())
    }
}
