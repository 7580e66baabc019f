//! Runs queries in the background and caches their results.
//!
//! All viewers of a result share one query, and a page waits only briefly for it. A broker that
//! does not respond therefore makes a page stale or incomplete, but not slow.

use std::any::{Any, TypeId};
use std::collections::HashMap;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use fail_stop::{Condvar, Mutex};
use tokio::sync::Semaphore;

use crate::error::Error;

/// How long a page waits for a query if an older result is available.
const REFRESH_WAIT: Duration = Duration::from_millis(300);
/// How long a page waits for a query if there is no result to show.
const FIRST_WAIT: Duration = Duration::from_secs(1);
/// How long an outdated result is shown while its replacement is loading.
const STALE_MAX: Duration = Duration::from_secs(20);
const ERROR_AGE_MAX: Duration = Duration::from_secs(1);
const ENTRIES_MAX: usize = 64;

/// Limits the query threads of all accounts.
static QUERY_THREADS: Semaphore = Semaphore::const_new(48);

type Value = Result<Arc<dyn Any + Send + Sync>, Error>;
type Query = Box<dyn FnOnce() -> Value + Send>;
type Key = (TypeId, String);

#[derive(Default)]
pub(crate) struct Cache {
    /// The entries, each with the time at which it expires unless it is used again.
    entries: Mutex<HashMap<Key, (Instant, Arc<Entry>)>>,
}

#[derive(Default)]
struct Entry {
    state: Mutex<State>,
    completed: Condvar,
}

#[derive(Default)]
struct State {
    result: Option<(Instant, Value)>,
    is_running: bool,
}

impl Cache {
    /// Returns a result and its age, and starts `query` if the result is older than `max_age`.
    /// Waiting is measured from `started`, so that the waits of one page do not add up. Returns
    /// `None` if there is no result yet.
    pub(crate) fn get<T: Send + Sync + 'static>(
        &self,
        key: &str,
        max_age: Duration,
        started: Instant,
        query: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Option<(Duration, Result<Arc<T>, Error>)> {
        let entry = self.entry((TypeId::of::<T>(), key.to_owned()), max_age);
        let (age, value) = entry.get(max_age, started, Box::new(|| Ok(Arc::new(query()?))))?;
        Some((
            age,
            value.map(|it| it.downcast().expect("the key includes the type")),
        ))
    }

    /// Returns a result that is newer than `max_age`, without waiting. `query` starts well before
    /// the result expires, so that an open page always has one.
    pub(crate) fn get_recent<T: Send + Sync + 'static>(
        &self,
        key: &str,
        max_age: Duration,
        query: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Option<(Duration, Result<Arc<T>, Error>)> {
        let now = Instant::now();
        let started = now.checked_sub(FIRST_WAIT).unwrap_or(now);
        self.get(key, max_age / 4, started, query)
            .filter(|(age, _)| *age < max_age)
    }

    /// Returns the latest result if it is a success, without starting or waiting for a query.
    pub(crate) fn peek<T: Send + Sync + 'static>(&self, key: &str) -> Option<Arc<T>> {
        let key = (TypeId::of::<T>(), key.to_owned());
        let (_, entry) = self.entries.lock().get(&key)?.clone();
        let (_, value) = entry.state.lock().result.clone()?;
        value.ok()?.downcast().ok()
    }

    fn entry(&self, key: Key, max_age: Duration) -> Arc<Entry> {
        let mut entries = self.entries.lock();
        let entry = entries
            .remove(&key)
            .map(|(_, entry)| entry)
            .unwrap_or_default();
        if entries.len() >= ENTRIES_MAX {
            let earliest = entries.values().map(|(expiry, _)| *expiry).min();
            entries.retain(|_, (expiry, _)| Some(*expiry) != earliest);
        }
        entries.insert(
            key,
            (Instant::now() + max_age + STALE_MAX, Arc::clone(&entry)),
        );
        entry
    }

    /// Discards all results, including those of running queries.
    pub(crate) fn clear(&self) {
        self.entries.lock().clear();
    }

    pub(super) fn expire(&self, now: Instant) {
        self.entries.lock().retain(|_, (expiry, _)| now < *expiry);
    }
}

impl Entry {
    fn get(
        self: &Arc<Self>,
        max_age: Duration,
        started: Instant,
        query: Query,
    ) -> Option<(Duration, Value)> {
        let mut state = self.state.lock();
        state
            .result
            .take_if(|(time, _)| time.elapsed() > max_age + STALE_MAX);
        let is_fresh = state.result.as_ref().is_some_and(|(time, value)| {
            time.elapsed() < max_age && (value.is_ok() || time.elapsed() < ERROR_AGE_MAX)
        });
        if !is_fresh {
            state.is_running = state.is_running || Arc::clone(self).start(query);
            let wait = if state.result.is_some() {
                REFRESH_WAIT
            } else {
                FIRST_WAIT
            };
            let wait = wait.saturating_sub(started.elapsed());
            let waited = self
                .completed
                .wait_timeout_while(state, wait, |it| it.is_running);
            state = waited.0;
        }
        let (time, value) = state.result.as_ref()?;
        Some((time.elapsed(), value.clone()))
    }

    /// Returns `false` if no thread is available.
    fn start(self: Arc<Self>, query: Query) -> bool {
        let Ok(permit) = QUERY_THREADS.try_acquire() else {
            return false;
        };
        let run = move || {
            let value = fail_stop::catch(query).unwrap_or_else(|| Err(Error::internal()));
            drop(permit);
            *self.state.lock() = State {
                result: Some((Instant::now(), value)),
                is_running: false,
            };
            self.completed.notify_all();
        };
        thread::Builder::new()
            .name("console-query".to_owned())
            .spawn(run)
            .is_ok()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    fn wait_for(cache: &Cache, fallback: u8) -> u8 {
        loop {
            if let Some((_, value)) = cache.get("a", HOUR, Instant::now(), move || Ok(fallback)) {
                return *value.unwrap();
            }
        }
    }

    #[test]
    fn blocked_query_is_shared_and_does_not_block_the_page() {
        let (cache, (sender, receiver)) = (Cache::default(), channel::<u8>());
        let query = move || Ok(receiver.recv().unwrap());
        assert!(
            cache
                .get("a", HOUR, Instant::now() - FIRST_WAIT, query)
                .is_none()
        );
        sender.send(1).unwrap();
        assert_eq!(wait_for(&cache, 2), 1);
    }

    #[test]
    fn query_started_before_a_change_is_discarded() {
        let (cache, (sender, receiver)) = (Cache::default(), channel::<u8>());
        cache.get("a", HOUR, Instant::now() - FIRST_WAIT, move || {
            Ok(receiver.recv().unwrap())
        });
        cache.clear();
        sender.send(1).unwrap();
        assert_eq!(wait_for(&cache, 2), 2);
    }

    #[test]
    fn recent_result_is_never_stale() {
        let cache = Cache::default();
        wait_for(&cache, 1);
        assert!(cache.get_recent("a", HOUR, || Ok(2_u8)).is_some());
        assert!(cache.get_recent("a", Duration::ZERO, || Ok(2_u8)).is_none());
    }
}
