//! The Kafka clients and query results of one set of credentials. Accounts share no data, so a user
//! never sees a result that was authorized for another.

mod cache;
mod clients;
mod history;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use authentication::Credentials;
use fail_stop::Mutex;

pub(crate) use cache::Cache;
pub(crate) use clients::{Clients, Connector, QUERY_TIMEOUT};
pub(crate) use history::{Histories, History, SAMPLE_INTERVAL, Sample, Series};

pub(crate) struct Account {
    pub(crate) clients: Arc<Clients>,
    pub(crate) cache: Cache,
    pub(crate) histories: Histories,
    /// The ID and the message of the latest change, for the page that follows it.
    pub(crate) notice: Mutex<Option<(String, String)>>,
    /// Set if a broker has rejected the credentials since they were verified.
    pub(crate) is_rejected: AtomicBool,
}

impl Account {
    pub(crate) fn new(connector: Arc<Connector>, credentials: Option<Credentials>) -> Self {
        Self {
            clients: Arc::new(Clients::new(connector, credentials)),
            cache: Cache::default(),
            histories: Histories::default(),
            notice: Mutex::default(),
            is_rejected: AtomicBool::new(false),
        }
    }

    /// Releases the connections and results that have not been used recently.
    pub(crate) fn expire(&self, now: Instant) {
        self.clients.expire(now);
        self.cache.expire(now);
        self.histories.expire(now);
    }
}
