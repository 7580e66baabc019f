//! The keys of authorization servers, fetched again and again by a thread for each.

use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use authentication::KeySet;
use node::KeyServers;
use settings::{BrokerConfig, KeysEndpoint, SigningKeys};

use super::{Backoff, http};

/// Who forges tokens with names of keys has the server asked no more often than this.
const FETCHES_APART_MIN: Duration = Duration::from_secs(10);

const NOT_YET: &str = "they are being fetched";

type Newest = Arc<Mutex<Result<Vec<u8>, String>>>;

/// The keys of one server.
struct Followed {
    endpoint: KeysEndpoint,
    newest: Newest,
    /// Has them fetched before their time.
    soon: SyncSender<()>,
}

/// The keys of all servers that settings name.
#[derive(Default)]
pub(crate) struct FetchedKeys(Mutex<BTreeMap<String, Followed>>);

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn fetch(endpoint: &KeysEndpoint) -> Result<Vec<u8>, String> {
    let text = http::get(&endpoint.server)?;
    match KeySet::parse(&text) {
        Ok(_) => Ok(text),
        Err(error) => Err(error.to_string()),
    }
}

impl FetchedKeys {
    /// Fetches the keys that a node needs at its start. The log says which there are not.
    pub(crate) fn begin(&self, config: &BrokerConfig) {
        let tokens = config.sasl.values().filter_map(|it| it.tokens.as_ref());
        for tokens in tokens {
            if let SigningKeys::Endpoint(endpoint) = &tokens.keys {
                self.follow(endpoint, Some(fetch(endpoint)));
            }
        }
    }

    /// Fetches keys from now on. `first` is what was fetched before, if anything was.
    fn follow(&self, endpoint: &KeysEndpoint, first: Option<Result<Vec<u8>, String>>) {
        let mut backoff = Backoff::new(&endpoint.server);
        let wait = match &first {
            None => Duration::ZERO,
            Some(Ok(_)) => endpoint.refresh,
            Some(Err(why)) => backoff.failed(&endpoint.server, "the keys that sign tokens", why),
        };
        let first = first.unwrap_or_else(|| Err(NOT_YET.to_owned()));
        let newest: Newest = Arc::new(Mutex::new(first));
        let (soon, asked) = sync_channel(1);
        let followed = Followed {
            endpoint: endpoint.clone(),
            newest: Arc::clone(&newest),
            soon,
        };
        let endpoint = endpoint.clone();
        let url = endpoint.server.url.clone();
        let thread = thread::Builder::new().name("token keys".to_owned());
        let started = thread.spawn(move || fetch_all(&endpoint, &newest, &asked, backoff, wait));
        if let Err(error) = started {
            tracing::error!("cannot fetch keys from {url}: {error}");
        }
        // The thread of an endpoint with other settings ends when its channel does.
        lock(&self.0).insert(url, followed);
    }

    fn is_followed(&self, endpoint: &KeysEndpoint) -> bool {
        let known = lock(&self.0);
        let known = known.get(&endpoint.server.url);
        known.is_some_and(|known| known.endpoint == *endpoint)
    }
}

fn fetch_all(
    endpoint: &KeysEndpoint,
    newest: &Newest,
    asked: &Receiver<()>,
    mut backoff: Backoff,
    mut wait: Duration,
) {
    use std::sync::mpsc::RecvTimeoutError::{Disconnected, Timeout};
    loop {
        let pause = wait.min(FETCHES_APART_MIN);
        thread::sleep(pause);
        match asked.recv_timeout(wait - pause) {
            Ok(()) | Err(Timeout) => {}
            Err(Disconnected) => return,
        }
        wait = match fetch(endpoint) {
            Ok(text) => {
                *lock(newest) = Ok(text);
                backoff.succeeded(&endpoint.server);
                endpoint.refresh
            }
            Err(why) => {
                let wait = backoff.failed(&endpoint.server, "the keys that sign tokens", &why);
                // Earlier keys stay in use.
                let mut newest = lock(newest);
                if newest.is_err() {
                    *newest = Err(why);
                }
                wait
            }
        };
    }
}

impl KeyServers for FetchedKeys {
    fn newest(&self, endpoint: &KeysEndpoint) -> Result<Vec<u8>, String> {
        if !self.is_followed(endpoint) {
            // A setting was changed while the node runs.
            self.follow(endpoint, None);
        }
        let known = lock(&self.0);
        let known = known.get(&endpoint.server.url);
        known.map_or_else(
            || Err(NOT_YET.to_owned()),
            |known| lock(&known.newest).clone(),
        )
    }

    fn fetch_soon(&self, endpoint: &KeysEndpoint) {
        if let Some(known) = lock(&self.0).get(&endpoint.server.url) {
            // One wish is enough.
            let _ = known.soon.try_send(());
        }
    }
}
