//! Opens and pools Kafka clients.

use std::sync::Arc;
use std::time::{Duration, Instant};

use authentication::Credentials;
use client::{ClientError, Cluster};
use fail_stop::Mutex;
use views::Failure;

use crate::{Config, Login};

/// Timeout for a request that only reads.
pub(crate) const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
const IDLE_CLIENTS_MAX: usize = 8;
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Opens clients for all accounts.
pub(crate) struct Connector {
    config: Arc<Config>,
    /// The last known broker addresses, which keep the console working if its bootstrap broker
    /// is down.
    brokers: Mutex<Vec<String>>,
}

impl Connector {
    pub(crate) fn new(config: Arc<Config>) -> Self {
        Self {
            config,
            brokers: Mutex::default(),
        }
    }

    pub(crate) fn connect(
        &self,
        credentials: Option<&Credentials>,
        timeout: Duration,
    ) -> Result<Cluster, ClientError> {
        let mut options = (self.config.client)();
        "highwater-console".clone_into(&mut options.client_id);
        options.timeout = timeout;
        if let Login::Sasl(_) = self.config.login {
            options.sasl_credentials = credentials.cloned();
        }
        for address in &*self.brokers.lock() {
            if !options.bootstrap.split(',').any(|it| it.trim() == address) {
                options.bootstrap = format!("{},{address}", options.bootstrap);
            }
        }
        let mut cluster = Cluster::connect(options)?;
        cluster.disable_internal_topic_creation();
        self.remember_brokers(&cluster);
        Ok(cluster)
    }

    fn remember_brokers(&self, cluster: &Cluster) {
        let addresses = cluster
            .brokers()
            .map(|it| format!("{}:{}", it.host, it.port));
        *self.brokers.lock() = addresses.collect();
    }
}

/// The clients of one account.
pub(crate) struct Clients {
    connector: Arc<Connector>,
    pub(crate) credentials: Option<Credentials>,
    idle: Mutex<Vec<(Instant, Cluster)>>,
}

impl Clients {
    pub(super) fn new(connector: Arc<Connector>, credentials: Option<Credentials>) -> Self {
        Self {
            connector,
            credentials,
            idle: Mutex::default(),
        }
    }

    /// Returns `None` until the console has reached the cluster.
    pub(crate) fn cluster_id(&self) -> Option<String> {
        (self.connector.config.client)().cluster_id.get().cloned()
    }

    /// Opens a client that is not pooled.
    pub(crate) fn connect(&self, timeout: Duration) -> Result<Cluster, ClientError> {
        self.connector.connect(self.credentials.as_ref(), timeout)
    }

    /// Runs `query` with a pooled client.
    pub(crate) fn run<T>(
        &self,
        query: impl FnOnce(&mut Cluster) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut cluster = self.take()?;
        let result = query(&mut cluster);
        self.put_back(cluster);
        result
    }

    fn take(&self) -> Result<Cluster, ClientError> {
        let pooled = self.idle.lock().pop();
        let Some((_, mut cluster)) = pooled else {
            return self.connect(QUERY_TIMEOUT);
        };
        cluster.revalidate()?;
        Ok(cluster)
    }

    fn put_back(&self, cluster: Cluster) {
        self.connector.remember_brokers(&cluster);
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_CLIENTS_MAX {
            idle.push((Instant::now(), cluster));
        }
    }

    pub(super) fn expire(&self, now: Instant) {
        self.idle
            .lock()
            .retain(|(since, _)| now < *since + IDLE_TIMEOUT);
    }
}
