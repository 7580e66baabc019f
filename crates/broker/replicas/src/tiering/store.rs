//! Requests of tasks to the object store.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use environment::{
    ObjectInfo, Output, StoreCall, StoreCallId, StoreError, StoreRequest, StoreResponse,
};
use tier_core::CorruptObject;

use super::status::{TierProblem, TierProblemKind};
use super::task::Task;
use crate::Replicas;
use crate::locked;
use crate::runtime::context::Context;

/// Generous, because a request that is cancelled and repeated never succeeds on a slow store.
const TIMEOUT: Duration = Duration::from_secs(30);
/// How often a request is sent before its whole procedure fails.
pub(super) const ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_millis(100);

impl Replicas {
    pub fn on_store_completed(
        &self,
        cx: &mut Context<'_>,
        id: StoreCallId,
        result: Result<StoreResponse, StoreError>,
    ) {
        let waiting = locked(&self.tier_waits.0).store_calls.remove(&id);
        if let Some(waiting) = waiting {
            waiting.resume(self, cx, result);
        }
    }
}

impl Task {
    /// Sends a request, and repeats it after brief failures. All requests are idempotent.
    pub(super) async fn store(&self, request: StoreRequest) -> Result<StoreResponse, TierProblem> {
        let result = self.store_with_retries(&request).await;
        result.map_err(|error| describe_failure(&request, &error))
    }

    /// Like [`Self::store`], but returns the store's own error.
    pub(super) async fn store_with_retries(
        &self,
        request: &StoreRequest,
    ) -> Result<StoreResponse, StoreError> {
        let mut attempt = 1;
        loop {
            match self.store_once(request.clone()).await {
                Err(StoreError::Failed(_)) if attempt < ATTEMPTS => {
                    self.sleep(RETRY_DELAY * attempt).await
                }
                result => return result,
            }
            attempt += 1;
        }
    }

    async fn store_once(&self, request: StoreRequest) -> Result<StoreResponse, StoreError> {
        self.wait(|replicas, cx, task| {
            let mut waits = locked(&replicas.tier_waits.0);
            let id = StoreCallId(waits.next_id());
            waits.store_calls.insert(id, task);
            cx.out.push(Output::Store(StoreCall {
                id,
                request,
                timeout: TIMEOUT,
            }));
            None
        })
        .await
    }

    /// Reads a range of an object, which must not end before the range.
    pub(super) async fn get(&self, key: &str, range: Range<u64>) -> Result<Bytes, TierProblem> {
        let start = range.start;
        let request = StoreRequest::Get {
            key: key.to_owned(),
            range,
        };
        let error = match self.store_with_retries(&request).await {
            Ok(StoreResponse::Bytes(bytes)) => return Ok(bytes),
            Ok(other) => unreachable!("the response to Get is {other:?}"),
            Err(error) => error,
        };
        if matches!(error, StoreError::Failed(_))
            && let Ok(StoreResponse::Size(size)) = self
                .store_once(StoreRequest::Head {
                    key: key.to_owned(),
                })
                .await
            && size <= start
        {
            let reason = CorruptObject(format!("it has only {size} bytes"));
            return Err(TierProblem::corrupt(key, &reason));
        }
        Err(describe_failure(&request, &error))
    }

    pub(super) async fn list(&self, directory: &str) -> Result<Vec<ObjectInfo>, TierProblem> {
        let directory = directory.to_owned();
        match self.store(StoreRequest::List { directory }).await? {
            StoreResponse::Objects(objects) => Ok(objects),
            other => unreachable!("the response to List is {other:?}"),
        }
    }

    pub(super) async fn size_of(&self, key: &str) -> Result<u64, TierProblem> {
        let key = key.to_owned();
        match self.store(StoreRequest::Head { key }).await? {
            StoreResponse::Size(size) => Ok(size),
            other => unreachable!("the response to Head is {other:?}"),
        }
    }

    pub(super) async fn exists(&self, key: &str) -> Result<bool, TierProblem> {
        match self.size_of(key).await {
            Err(problem) if problem.kind == TierProblemKind::MissingObject => Ok(false),
            size => size.map(|_| true),
        }
    }

    /// Fails unless the object exists and has the expected size.
    pub(super) async fn verify_size(&self, key: &str, expected: u64) -> Result<(), TierProblem> {
        let reason = match self.size_of(key).await {
            Ok(size) if size == expected => return Ok(()),
            Ok(size) => format!("has {size} bytes instead of {expected}"),
            Err(problem) if problem.kind == TierProblemKind::MissingObject => "is missing".into(),
            Err(problem) => return Err(problem),
        };
        let message = format!("the object {key} {reason} after it was written");
        Err(TierProblem::new(TierProblemKind::Store, message))
    }
}

pub(super) fn describe_failure(request: &StoreRequest, error: &StoreError) -> TierProblem {
    let (action, key) = match request {
        StoreRequest::Put { key, .. } => ("write", key),
        StoreRequest::Get { key, .. } | StoreRequest::Head { key } => ("read", key),
        StoreRequest::List { directory } => ("list", directory),
        StoreRequest::Copy { from, .. } => ("copy", from),
        StoreRequest::Delete { key } => ("delete", key),
    };
    let kind = match error {
        StoreError::NotFound => TierProblemKind::MissingObject,
        _ => TierProblemKind::Store,
    };
    TierProblem::new(kind, format!("cannot {action} {key}: {error}"))
}
