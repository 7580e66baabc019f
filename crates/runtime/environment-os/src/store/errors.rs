//! Converts the errors of the `object_store` crate into short messages without credentials.

use std::error::Error;
use std::sync::Arc;

use environment::StoreError;
use object_store::RetryError;
use tokio::task::JoinError;

use super::Result;

const MESSAGE_CHARS_MAX: usize = 300;
/// Error codes for which S3 responds with status 400 although the credentials are at fault.
const TOKEN_ERRORS: [&str; 3] = ["ExpiredToken", "InvalidToken", "TokenRefreshRequired"];

#[derive(Clone)]
pub(super) struct ErrorTranslator {
    secrets: Arc<[String]>,
}

impl ErrorTranslator {
    pub(super) fn new(secrets: Vec<String>) -> Self {
        Self {
            secrets: secrets.into(),
        }
    }

    pub(super) async fn translate<T>(
        &self,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T> {
        request.await.map_err(|error| self.convert(&error))
    }

    /// Keeps only the status, code and message of an error response. Its other elements can repeat
    /// the signed request, including the session token.
    pub(super) fn convert(&self, error: &object_store::Error) -> StoreError {
        let response = find_response(error);
        let Some((response, status)) = response.and_then(|it| Some((it, it.status()?))) else {
            let cause = causes(error).last().map(ToString::to_string);
            return StoreError::Failed(self.sanitize(cause.unwrap_or_default()));
        };
        let [code, message] = ["Code", "Message"].map(|name| element(response, name));
        let details = [code, message].into_iter().flatten();
        let text = details.fold(format!("HTTP {status}"), |text, it| format!("{text}: {it}"));
        let is_denied = [401, 403].contains(&status.as_u16())
            || code.is_some_and(|code| TOKEN_ERRORS.contains(&code));
        match is_denied {
            true => StoreError::Denied(self.sanitize(text)),
            false => StoreError::Failed(self.sanitize(text)),
        }
    }

    fn sanitize(&self, text: String) -> String {
        let secrets = self.secrets.iter();
        let text = secrets.fold(text, |text, secret| text.replace(secret, "[hidden]"));
        let chars = text.chars().take(MESSAGE_CHARS_MAX);
        chars
            .map(|it| if it.is_control() { ' ' } else { it })
            .collect()
    }
}

/// Returns whether the response has an error code that distinguishes a missing object from a
/// missing bucket.
pub(super) fn names_missing_object(error: &object_store::Error) -> bool {
    let code = find_response(error).and_then(|response| element(response, "Code"));
    matches!(code, Some("NoSuchKey" | "BlobNotFound"))
}

/// Turns a panic of the client library into an error. The library panics on some malformed
/// responses, which would otherwise stop every broker that uses the store.
pub(super) async fn catch_panic<T>(request: impl Future<Output = Result<T>>) -> Result<T> {
    let result = fail_stop::catch_async(request).await;
    result.unwrap_or_else(|| Err(StoreError::Failed("the client panicked".into())))
}

pub(super) fn task_failed<T>(_: JoinError) -> Result<T> {
    Err(StoreError::Failed("the request was cancelled".into()))
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}

fn find_response(error: &object_store::Error) -> Option<&RetryError> {
    causes(error).find_map(|cause| cause.downcast_ref())
}

/// Returns the text of an element of the response's XML body.
fn element<'a>(response: &'a RetryError, name: &str) -> Option<&'a str> {
    let (_, rest) = response.body()?.split_once(&format!("<{name}>"))?;
    Some(rest.split_once('<')?.0)
}
