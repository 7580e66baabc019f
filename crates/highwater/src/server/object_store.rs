//! Opens the object store of tiered storage, and tests it for `highwater config check`.

use std::time::Duration;

use bytes::Bytes;
use environment::{Entropy as _, StoreError, StoreRequest, StoreResponse};
use environment_os::{OsEntropy, OsStore};
use settings::{ObjectStoreConfig, StoreBackend};

const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// No topic's objects are here, because their directories end with a topic ID.
const PROBE_DIRECTORY: &str = ".highwater-check/";
const PROBE_BODY: Bytes = Bytes::from_static(b"Written by `highwater config check`.\n");

/// Creates the client without contacting the store, so that an outage cannot delay startup.
pub(crate) fn open(config: &ObjectStoreConfig) -> Result<OsStore, String> {
    OsStore::open(config, &|name| std::env::var(name).ok())
}

/// Returns whether the store is known to lack the marks of every cluster.
pub(crate) fn is_unmarked(store: &OsStore) -> bool {
    let directory = remote_format::claims::PREFIX.to_owned();
    let listed = store.call(StoreRequest::List { directory }, PROBE_TIMEOUT);
    listed == Ok(StoreResponse::Objects(Vec::new()))
}

/// Writes, reads, lists and deletes a small object. Returns a diagnosis of the first failure.
pub(crate) fn probe(config: &ObjectStoreConfig, store: &OsStore) -> Result<(), String> {
    let mut random = [0; 8];
    OsEntropy.fill(&mut random);
    let key = format!("{PROBE_DIRECTORY}{:016x}", u64::from_be_bytes(random));
    let call = |action: &str, request| {
        store.call(request, PROBE_TIMEOUT).map_err(|error| {
            let (url, remedy) = (config.url(), remedy(&config.backend, action, &error));
            let message = error.to_string();
            let message = message.trim_end_matches('.');
            format!("cannot {action} objects in {url}: {message}. {remedy}")
        })
    };
    let put = StoreRequest::Put {
        key: key.clone(),
        body: PROBE_BODY.into(),
        max_bytes_per_second: None,
    };
    call("write", put)?;
    let verify = || {
        let (range, directory) = (0..PROBE_BODY.len() as u64, PROBE_DIRECTORY.to_owned());
        let key = key.clone();
        if call("read", StoreRequest::Get { key, range })? != StoreResponse::Bytes(PROBE_BODY) {
            let url = config.url();
            return Err(format!(
                "{url} returned other bytes than were written. Check the endpoint"
            ));
        }
        // A listing may be stale, so it need not contain the object.
        call("list", StoreRequest::List { directory })
    };
    let verified = verify();
    verified
        .and(call("delete", StoreRequest::Delete { key }))
        .map(drop)
}

fn remedy(backend: &StoreBackend, action: &str, error: &StoreError) -> String {
    let message = error.to_string();
    let mentions = |codes: &[&str]| codes.iter().any(|code| message.contains(code));
    match error {
        _ if matches!(backend, StoreBackend::Directory(_)) => {
            "Check that the directory exists and that this user may write to it".into()
        }
        _ if mentions(&["NoSuchBucket", "ContainerNotFound", "InvalidBucketName"]) => {
            "Create the bucket, or correct its name".into()
        }
        _ if mentions(&["InvalidAccessKeyId"]) => "Check the access key ID".into(),
        _ if mentions(&["SignatureDoesNotMatch"]) => "Check the secret access key".into(),
        _ if mentions(&["RequestTimeTooSkewed"]) => "Correct this machine's clock".into(),
        _ if mentions(&["AuthorizationHeaderMalformed", "Redirect"]) => "Check the region".into(),
        _ if mentions(&["certificate"]) => {
            "Check the endpoint, and that the system trust store or SSL_CERT_FILE has its CA".into()
        }
        StoreError::Denied(_) => format!("Check the credentials and their permission to {action}"),
        _ => "Check the endpoint, and that this machine can reach it without a proxy".into(),
    }
}
