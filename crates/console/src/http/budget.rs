//! Limits the memory of responses that clients have not read yet.

use axum::body::to_bytes;
use axum::http::StatusCode;
use axum::response::Response;
use bytes::Bytes;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::error::Error;

const BUDGET_BYTES: u32 = 24 << 20;
/// Smaller responses are bounded by the connection limit, so ordinary pages are never rejected.
const EXEMPT_BYTES_MAX: usize = 256 << 10;

static BUDGET: Semaphore = Semaphore::const_new(BUDGET_BYTES as usize);

struct ReservedBuffer {
    bytes: Bytes,
    _permit: SemaphorePermit<'static>,
}

impl AsRef<[u8]> for ReservedBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Counts a complete response towards the budget until it has been sent.
pub(super) async fn charge(response: Response) -> Result<Response, Error> {
    let (head, body) = response.into_parts();
    let bytes = to_bytes(body, usize::MAX)
        .await
        .map_err(|_| Error::internal())?;
    Ok(Response::from_parts(head, reserve(bytes)?.into()))
}

fn reserve(bytes: Bytes) -> Result<Bytes, Error> {
    if bytes.len() <= EXEMPT_BYTES_MAX {
        return Ok(bytes);
    }
    let size = u32::try_from(bytes.len())
        .unwrap_or(u32::MAX)
        .min(BUDGET_BYTES);
    let permit = BUDGET.try_acquire_many(size).map_err(|_| {
        let limit = BUDGET_BYTES >> 20;
        Error::new(
            StatusCode::TOO_MANY_REQUESTS,
            format!("the console has reached its limit of {limit} MiB of unsent responses"),
            "Try again when other downloads have finished.",
        )
    })?;
    Ok(Bytes::from_owner(ReservedBuffer {
        bytes,
        _permit: permit,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exhausted_budget_rejects_only_large_responses_until_released() {
        let respond = |size| reserve(vec![0; size].into());
        let unsent = respond(BUDGET_BYTES as usize + 1).unwrap();
        assert!(respond(EXEMPT_BYTES_MAX).is_ok());
        assert!(respond(EXEMPT_BYTES_MAX + 1).is_err());
        drop(unsent);
        assert!(respond(EXEMPT_BYTES_MAX + 1).is_ok());
    }
}
