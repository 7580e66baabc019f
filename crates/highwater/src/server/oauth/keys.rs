//! The public keys that verify OAuth tokens: one cached key set for each server or file, refreshed
//! by its own thread.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread;
use std::time::Duration;

use authentication::KeySet;
use fail_stop::Mutex;
use node::KeyServers;
use settings::{BrokerConfig, KeysEndpoint, SigningKeys};

use super::{Backoff, http};

/// Minimum interval between refreshes triggered by a token with an unknown key ID.
const FETCH_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// Lower bound for `sasl.oauthbearer.jwks.endpoint.refresh.ms`.
const REFRESH_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// Interval between reads of a key file.
const FILE_INTERVAL: Duration = Duration::from_secs(1);

/// A key set, or the error from loading it.
type LoadResult = Result<Arc<KeySet>, String>;

struct CachedKeySet {
    source: SigningKeys,
    newest: Arc<Mutex<LoadResult>>,
    /// Requests an early refresh. Dropping it ends the thread.
    refresh_requests: SyncSender<()>,
}

/// The cached key sets of all configured sources.
#[derive(Default)]
pub(crate) struct KeySetCache(Mutex<Vec<CachedKeySet>>);

fn parse(text: &[u8]) -> LoadResult {
    KeySet::parse(text)
        .map(Arc::new)
        .map_err(|error| error.to_string())
}

impl KeySetCache {
    /// Loads the keys that the listeners need at startup, and logs failures.
    pub(crate) fn preload(&self, config: &BrokerConfig) {
        let mut entries = self.0.lock();
        for tokens in config.sasl.values().filter_map(|it| it.tokens.as_ref()) {
            if entries.iter().all(|entry| entry.source != tokens.keys) {
                entries.push(CachedKeySet::start(&tokens.keys, FirstLoad::Blocking));
            }
        }
    }
}

/// The thread that loads a key set for the first time.
enum FirstLoad {
    /// The calling thread.
    Blocking,
    /// The refresh thread.
    Background,
}

impl CachedKeySet {
    /// Starts the refresh thread.
    fn start(source: &SigningKeys, first_load: FirstLoad) -> Self {
        let mut refresher = Refresher::new(source);
        let newest = Arc::clone(&refresher.newest);
        let delay = match first_load {
            FirstLoad::Blocking => refresher.refresh(),
            FirstLoad::Background => Duration::ZERO,
        };
        let (sender, requests) = sync_channel(1);
        let thread = thread::Builder::new().name("token keys".to_owned());
        if let Err(error) = thread.spawn(move || refresher.run(delay, &requests)) {
            tracing::error!(
                "cannot start the thread that refreshes the keys of \
                 sasl.oauthbearer.jwks.endpoint.url: {error}"
            );
        }
        Self {
            source: source.clone(),
            newest,
            refresh_requests: sender,
        }
    }
}

pub(super) struct Refresher {
    source: SigningKeys,
    newest: Arc<Mutex<LoadResult>>,
    /// Set while requests to the server fail.
    backoff: Option<Backoff>,
}

impl Refresher {
    pub(super) fn new(source: &SigningKeys) -> Self {
        Self {
            source: source.clone(),
            newest: Arc::new(Mutex::new(Err("they are being fetched".to_owned()))),
            backoff: None,
        }
    }

    fn run(mut self, mut delay: Duration, requests: &Receiver<()>) {
        loop {
            let pause = delay.min(FETCH_INTERVAL_MIN);
            thread::sleep(pause);
            if requests.recv_timeout(delay - pause) == Err(RecvTimeoutError::Disconnected) {
                return;
            }
            delay = self.refresh();
        }
    }

    /// Loads the keys, and returns the delay until the next refresh.
    pub(super) fn refresh(&mut self) -> Duration {
        match self.source.clone() {
            SigningKeys::File(path) => self.reload_file(&path),
            SigningKeys::Endpoint(endpoint) => self.fetch(&endpoint),
        }
    }

    /// Reloads the keys from a file. Emptying or deleting the file revokes its keys.
    fn reload_file(&self, path: &Path) -> Duration {
        let text = std::fs::read(path).map_err(|error| error.to_string());
        let loaded = text.and_then(|text| parse(&text));
        let previous = std::mem::replace(&mut *self.newest.lock(), loaded.clone());
        if let Err(reason) = &loaded
            && previous != loaded
        {
            tracing::warn!(
                "cannot load the token signing keys from {}: {reason}",
                path.display()
            );
        }
        FILE_INTERVAL
    }

    /// Fetches the keys from a JWKS endpoint. The previous keys stay in use if the request fails.
    fn fetch(&mut self, endpoint: &KeysEndpoint) -> Duration {
        let server = &endpoint.server;
        let loaded = http::get(server).and_then(|text| parse(&text));
        let delay = match &loaded {
            Ok(_) => {
                self.backoff = None;
                endpoint.refresh.max(REFRESH_INTERVAL_MIN)
            }
            Err(reason) => {
                let backoff = self.backoff.get_or_insert_with(|| Backoff::new(server));
                backoff.record_failure(server, "the token signing keys", reason)
            }
        };
        let mut newest = self.newest.lock();
        if loaded.is_ok() || newest.is_err() {
            *newest = loaded;
        }
        delay
    }
}

impl KeyServers for KeySetCache {
    fn cached_keys(&self, source: &SigningKeys) -> LoadResult {
        let mut entries = self.0.lock();
        if let Some(entry) = entries.iter().find(|entry| entry.source == *source) {
            return entry.newest.lock().clone();
        }
        // A dynamic config change added this source. Load a file synchronously, so that the first
        // authentication does not fail.
        let first_load = match source {
            SigningKeys::File(_) => FirstLoad::Blocking,
            _ => FirstLoad::Background,
        };
        let entry = CachedKeySet::start(source, first_load);
        let newest = entry.newest.lock().clone();
        entries.push(entry);
        newest
    }

    fn request_refresh(&self, source: &SigningKeys) {
        if let Some(entry) = self.0.lock().iter().find(|entry| entry.source == *source) {
            // A request may already be pending.
            let _ = entry.refresh_requests.try_send(());
        }
    }
}
