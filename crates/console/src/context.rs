//! A handler's access to its request and to the cluster.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use client::Cluster;
use tokio::sync::{Semaphore, SemaphorePermit};
use views::Failure;

use crate::account::{Account, History, QUERY_TIMEOUT, Sample};
use crate::error::Error;
use crate::fields::Fields;
use crate::login::Caller;

const SEARCHES_MAX: usize = 2;
/// How long a search waits for its turn.
const SEARCH_WAIT: Duration = Duration::from_secs(2);
static SEARCHES: Semaphore = Semaphore::const_new(SEARCHES_MAX);

/// How current the results on a page are.
#[derive(Clone, Copy, Default)]
pub(crate) struct Freshness {
    /// The age of the oldest result.
    pub(crate) age: Duration,
    /// Whether a result is missing because its query is still running.
    pub(crate) is_pending: bool,
    /// Whether a result is shown although its replacement is overdue.
    pub(crate) is_stale: bool,
}

/// One authenticated request.
pub(crate) struct Context {
    pub(crate) caller: Caller,
    /// The relative URL of the route, without the query.
    pub(crate) path: String,
    pub(crate) query: Fields,
    pub(crate) is_read_only: bool,
    /// Whether [`Context::cached`] may return an earlier result. The API and forms always get a
    /// current one.
    pub(crate) uses_cache: bool,
    pub(crate) started: Instant,
    pub(crate) freshness: Cell<Freshness>,
}

impl Context {
    pub(crate) fn account(&self) -> &Account {
        &self.caller.account
    }

    /// Runs a query with a pooled client and waits for it. Pages should use [`Context::cached`].
    pub(crate) fn run<T>(
        &self,
        query: impl FnOnce(&mut Cluster) -> Result<T, Failure>,
    ) -> Result<T, Error> {
        self.account()
            .clients
            .run(query)
            .map_err(|it| self.record_failure(it))
    }

    /// Converts a failure. After an authentication failure, the next request verifies the
    /// credentials again.
    fn record_failure(&self, failure: Failure) -> Error {
        let error = Error::from(failure);
        if error.status == StatusCode::UNAUTHORIZED {
            self.account().is_rejected.store(true, Ordering::Relaxed);
        }
        error
    }

    /// Opens a client that is not pooled, for streams and for work that leaves requests in flight.
    pub(crate) fn connect(&self) -> Result<Cluster, Error> {
        self.account()
            .clients
            .connect(QUERY_TIMEOUT)
            .map_err(|it| self.record_failure(it.into()))
    }

    /// Returns the result of `query`, which is repeated once the result is older than `max_age`.
    /// The key must include everything that the query depends on.
    ///
    /// A page waits for at most one second in total. It then gets an older result or
    /// [`Error::pending`], and reloads itself until the query has finished.
    pub(crate) fn cached<T: Send + Sync + 'static>(
        &self,
        key: &str,
        max_age: Duration,
        query: impl FnOnce(&mut Cluster) -> Result<T, Failure> + Send + 'static,
    ) -> Result<Arc<T>, Error> {
        if !self.uses_cache {
            return self.run(query).map(Arc::new);
        }
        let clients = Arc::clone(&self.account().clients);
        let query = move || Ok(clients.run(query)?);
        let result = self.account().cache.get(key, max_age, self.started, query);
        self.record_age(result.as_ref().map(|(age, _)| *age), max_age);
        result.ok_or_else(Error::pending)?.1
    }

    /// Like [`Context::cached`], but never waits and never returns a result older than `max_age`.
    pub(crate) fn recent<T: Send + Sync + 'static>(
        &self,
        key: &str,
        max_age: Duration,
        query: impl FnOnce(&mut Cluster) -> Result<T, Failure> + Send + 'static,
    ) -> Result<Arc<T>, Error> {
        let clients = Arc::clone(&self.account().clients);
        let result = self
            .account()
            .cache
            .get_recent(key, max_age, move || Ok(clients.run(query)?));
        self.record_age(result.as_ref().map(|(age, _)| *age), max_age);
        result.ok_or_else(Error::pending)?.1
    }

    fn record_age(&self, age: Option<Duration>, max_age: Duration) {
        let mut freshness = self.freshness.get();
        freshness.is_pending |= age.is_none();
        freshness.is_stale |= age > Some(max_age + QUERY_TIMEOUT);
        freshness.age = freshness.age.max(age.unwrap_or_default());
        self.freshness.set(freshness);
    }

    /// Returns the samples for a chart without waiting. `measure` runs every `interval` for as
    /// long as the chart has viewers, and a failure leaves a gap.
    pub(crate) fn history(
        &self,
        key: &str,
        interval: Duration,
        mut measure: impl FnMut(&mut Cluster) -> Result<Sample, Failure> + Send + 'static,
    ) -> History {
        let clients = Arc::clone(&self.account().clients);
        let measure = move || clients.run(&mut measure).unwrap_or_default();
        self.account()
            .histories
            .get(key, interval, Box::new(measure))
    }

    /// Reserves one of the slots for reading records, until the permit is dropped.
    pub(crate) fn search_permit(&self) -> Result<SemaphorePermit<'static>, Error> {
        let acquire = tokio::time::timeout(SEARCH_WAIT, SEARCHES.acquire());
        match tokio::runtime::Handle::current().block_on(acquire) {
            Ok(Ok(permit)) => Ok(permit),
            _ => Err(Error::busy(SEARCHES_MAX, "searches")),
        }
    }
}
