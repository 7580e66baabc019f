//! Executes [`StoreRequest`]s against S3, Google Cloud Storage, Azure Blob Storage or a directory.
//!
//! Transfers run on a Tokio runtime of their own, and all file I/O runs in that runtime's blocking
//! pool, so a slow store or disk delays neither other transfers nor the threads that serve clients.

mod body;
mod cloud;
mod connect;
mod directory;
mod errors;
mod http;

use std::fmt;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use environment::{StoreError, StoreRequest, StoreResponse};
use fail_stop::Mutex;
use settings::{ObjectStoreConfig, StoreBackend};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::spawn_blocking;

use body::Body;
use cloud::Cloud;
use directory::Directory;

type Result<T, E = StoreError> = std::result::Result<T, E>;

const WORKER_THREADS: usize = 2;
/// Limits the threads that a hung file system can block.
const BLOCKING_THREADS_MAX: usize = 64;

/// A client of the configured object store.
pub struct OsStore {
    handle: Handle,
    /// `None` once stopped.
    runtime: Mutex<Option<Runtime>>,
    location: Arc<Location>,
}

struct Location {
    backend: Backend,
    prefix: String,
}

enum Backend {
    Cloud(Cloud),
    Directory(Directory),
}

impl OsStore {
    /// Starts the client's threads, without contacting the store. `variable` looks up environment
    /// variables. Fails if credentials are missing or malformed.
    pub fn open(
        config: &ObjectStoreConfig,
        variable: &dyn Fn(&str) -> Option<String>,
    ) -> Result<Self, String> {
        let backend = match &config.backend {
            StoreBackend::Directory(root) => Backend::Directory(Directory::new(root)),
            StoreBackend::S3(bucket) => Backend::Cloud(connect::s3(bucket, variable)?),
            StoreBackend::Gcs {
                bucket,
                endpoint,
                credentials,
            } => Backend::Cloud(connect::gcs(
                bucket,
                endpoint.as_deref(),
                credentials,
                variable,
            )?),
            StoreBackend::Azure {
                account,
                container,
                endpoint,
                credentials,
            } => {
                let endpoint = endpoint.as_deref();
                Backend::Cloud(connect::azure(
                    account,
                    container,
                    endpoint,
                    credentials,
                    variable,
                )?)
            }
        };
        let runtime = Builder::new_multi_thread()
            .worker_threads(WORKER_THREADS)
            .max_blocking_threads(BLOCKING_THREADS_MAX)
            .thread_name("store")
            .enable_all()
            .build()
            .map_err(|error| format!("cannot start the object store client: {error}"))?;
        let prefix = config.prefix.clone();
        Ok(Self {
            handle: runtime.handle().clone(),
            runtime: Mutex::new(Some(runtime)),
            location: Arc::new(Location { backend, prefix }),
        })
    }

    /// Executes a request, and blocks until it completes.
    pub fn call(&self, request: StoreRequest, timeout: Duration) -> Result<StoreResponse> {
        let (sender, receiver) = mpsc::channel();
        self.submit(request, timeout, move |result| drop(sender.send(result)));
        let stopped = |_| Err(StoreError::Failed("the client has stopped".into()));
        receiver.recv().unwrap_or_else(stopped)
    }

    /// Starts a request. `on_completion`, which must not block, is called exactly once unless the
    /// client stops first.
    pub(crate) fn submit(
        &self,
        request: StoreRequest,
        timeout: Duration,
        on_completion: impl FnOnce(Result<StoreResponse>) + Send + 'static,
    ) {
        let location = Arc::clone(&self.location);
        self.handle.spawn(async move {
            on_completion(errors::catch_panic(location.execute(request, timeout)).await);
        });
    }

    /// Cancels all requests, without waiting for blocked threads.
    pub(crate) fn stop(&self) {
        let mut runtime = self.runtime.lock();
        if let Some(runtime) = runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Drop for OsStore {
    fn drop(&mut self) {
        self.stop();
    }
}

impl fmt::Debug for OsStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OsStore").finish_non_exhaustive()
    }
}

/// Calls a method that both backends have.
macro_rules! dispatch {
    ($location:expr, $method:ident($($argument:expr),*)) => {
        async {
            match &$location.backend {
                Backend::Cloud(backend) => backend.$method($($argument),*).await,
                Backend::Directory(backend) => backend.$method($($argument),*).await,
            }
        }
    };
}

impl Location {
    async fn execute(&self, request: StoreRequest, timeout: Duration) -> Result<StoreResponse> {
        match request {
            StoreRequest::Put {
                key,
                body,
                max_bytes_per_second,
            } => {
                let (key, mut body) = (self.full_key(&key)?, Body::new(body, max_bytes_per_second));
                dispatch!(self, put(key, &mut body, timeout)).await?;
                body.wait_for_quota().await;
            }
            StoreRequest::Get { key, range } => {
                let key = self.full_key(&key)?;
                let bytes = within(timeout, dispatch!(self, get(key, range))).await;
                return bytes.map(StoreResponse::Bytes);
            }
            StoreRequest::Head { key } => {
                let key = self.full_key(&key)?;
                let size = within(timeout, dispatch!(self, head(key))).await;
                return size.map(StoreResponse::Size);
            }
            StoreRequest::List { directory } => {
                let prefix = match directory.as_str() {
                    "" => self.prefix.clone(),
                    _ => self.full_key(directory.strip_suffix('/').unwrap_or(&directory))? + "/",
                };
                let mut objects = within(timeout, dispatch!(self, list(prefix))).await?;
                objects.retain(|object| object.key.starts_with(&self.prefix));
                for object in &mut objects {
                    object.key.drain(..self.prefix.len());
                }
                objects.sort_unstable_by(|one, other| one.key.cmp(&other.key));
                return Ok(StoreResponse::Objects(objects));
            }
            StoreRequest::Copy { from, to } => {
                let (from, to) = (self.full_key(&from)?, self.full_key(&to)?);
                within(timeout, dispatch!(self, copy(from, to))).await?;
            }
            StoreRequest::Delete { key } => {
                let key = self.full_key(&key)?;
                match within(timeout, dispatch!(self, delete(key))).await {
                    Ok(()) | Err(StoreError::NotFound) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(StoreResponse::Done)
    }

    /// Adds the prefix. Rejects keys that could name an object outside of it.
    fn full_key(&self, key: &str) -> Result<String> {
        match key.split('/').any(|it| ["", ".", ".."].contains(&it)) {
            true => Err(StoreError::Failed(format!("{key:?} is not a valid key"))),
            false => Ok(format!("{}{key}", self.prefix)),
        }
    }
}

async fn within<T>(timeout: Duration, future: impl Future<Output = Result<T>>) -> Result<T> {
    let result = tokio::time::timeout(timeout, future).await;
    result.unwrap_or(Err(StoreError::TimedOut))
}

/// Runs `work` in the blocking pool.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let result = fail_stop::run_blocking(spawn_blocking, work).await;
    result.unwrap_or_else(|| Err(StoreError::Failed("no thread is available".into())))
}

#[cfg(test)]
mod tests;
