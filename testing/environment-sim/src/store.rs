//! The contents and the faults of the simulated object store.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use environment::{ObjectInfo, StoreError, StoreRequest, StoreResponse};
use types::Instant;

use crate::ProcessId;
use crate::clock::true_wall_time;

/// How the store treats all requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum StoreAvailability {
    #[default]
    Up,
    /// Requests fail without effect.
    Down,
    /// Requests are held, and take effect when the store recovers, even if they have timed out.
    Hung,
    /// Requests fail with [`StoreError::Denied`].
    KeysExpired,
    /// Requests that would change the store fail with [`StoreError::Denied`].
    ReadOnly,
    /// Requests reach a private store that starts empty, like the mount point of a missing volume.
    Unmounted,
}

/// The behavior of the store. The default is a healthy store. Probabilities apply to each request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StoreFaults {
    pub availability: StoreAvailability,
    /// Minimum and maximum delay of a request, and again of its response.
    pub latency: (Duration, Duration),
    /// The request is rejected without effect.
    pub throttled_per_million: u32,
    /// The request is lost: it has no effect and times out.
    pub lost_per_million: u32,
    /// The request takes effect, but is reported as failed.
    pub false_failure_per_million: u32,
    /// The request times out, and takes effect up to `late_effect_delay_max` afterwards.
    pub late_effect_per_million: u32,
    pub late_effect_delay_max: Duration,
    /// A `Get` succeeds, but the end of its body is missing.
    pub short_body_per_million: u32,
    /// A `Get` succeeds, but one bit of its body is flipped.
    pub corrupt_body_per_million: u32,
    /// A `Put` succeeds, but the end of the stored object is missing.
    pub short_upload_per_million: u32,
    /// Listings show the store as it was this long ago.
    pub listing_lag: Duration,
    /// The error of the clock that sets [`ObjectInfo::modified_ms`].
    pub clock_skew_ms: i64,
}

impl Default for StoreFaults {
    fn default() -> Self {
        Self {
            availability: StoreAvailability::Up,
            latency: (Duration::from_millis(1), Duration::from_millis(10)),
            throttled_per_million: 0,
            lost_per_million: 0,
            false_failure_per_million: 0,
            late_effect_per_million: 0,
            late_effect_delay_max: Duration::from_secs(60),
            short_body_per_million: 0,
            corrupt_body_per_million: 0,
            short_upload_per_million: 0,
            listing_lag: Duration::ZERO,
            clock_skew_ms: 0,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredObject {
    pub bytes: Bytes,
    /// The simulation time of the write.
    pub written_at: Instant,
    /// The time of the write by the store's clock.
    pub modified_ms: i64,
    /// `None` if the test itself inserted the object.
    pub writer: Option<ProcessId>,
}

/// The removal of an existing object by a `Delete` request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoreDeletion {
    pub key: String,
    pub object: StoredObject,
    pub at: Instant,
    /// The process that sent the request. It may have ended since.
    pub sender: ProcessId,
}

/// The objects of the store, which all processes of a simulation share.
#[derive(Debug, Default)]
pub struct SimStore {
    pub(crate) objects: BTreeMap<String, StoredObject>,
    deletions: Vec<StoreDeletion>,
}

impl SimStore {
    #[must_use]
    pub fn objects(&self) -> &BTreeMap<String, StoredObject> {
        &self.objects
    }

    /// Returns the contents of an object.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Bytes> {
        self.objects.get(key).map(|object| &object.bytes)
    }

    /// Returns all deletions, oldest first.
    #[must_use]
    pub fn deletions(&self) -> &[StoreDeletion] {
        &self.deletions
    }

    pub(crate) fn insert(
        &mut self,
        now: Instant,
        writer: Option<ProcessId>,
        clock_skew_ms: i64,
        key: String,
        bytes: Bytes,
    ) {
        let object = StoredObject {
            bytes,
            written_at: now,
            modified_ms: true_wall_time(now).0 + clock_skew_ms,
            writer,
        };
        self.objects.insert(key, object);
    }

    /// Executes a request. The body of a `Put` must already be in memory.
    pub(crate) fn execute(
        &mut self,
        now: Instant,
        sender: ProcessId,
        faults: &StoreFaults,
        request: StoreRequest,
    ) -> Result<StoreResponse, StoreError> {
        let find = |key: &str| self.get(key).cloned().ok_or(StoreError::NotFound);
        let (key, bytes) = match request {
            StoreRequest::Put { key, body, .. } => {
                let bytes = body.into_bytes();
                (key, bytes.map_err(|it| StoreError::Failed(it.to_string()))?)
            }
            StoreRequest::Copy { from, to } => (to, find(&from)?),
            StoreRequest::Get { key, range } => {
                let bytes = find(&key)?;
                let end = range.end.min(bytes.len() as u64);
                if range.start >= end {
                    let reason = format!("the range {range:?} is outside the object");
                    return Err(StoreError::Failed(reason));
                }
                let body = bytes.slice(range.start as usize..end as usize);
                return Ok(StoreResponse::Bytes(body));
            }
            StoreRequest::Head { key } => return Ok(StoreResponse::Size(find(&key)?.len() as u64)),
            StoreRequest::List { directory } => {
                let objects = self.list(now, faults.listing_lag, &directory);
                return Ok(StoreResponse::Objects(objects));
            }
            StoreRequest::Delete { key } => {
                if let Some(object) = self.objects.remove(&key) {
                    self.deletions.push(StoreDeletion {
                        key,
                        object,
                        at: now,
                        sender,
                    });
                }
                return Ok(StoreResponse::Done);
            }
        };
        self.insert(now, Some(sender), faults.clock_skew_ms, key, bytes);
        Ok(StoreResponse::Done)
    }

    /// Lists the objects that existed `lag` ago.
    fn list(&self, now: Instant, lag: Duration, directory: &str) -> Vec<ObjectInfo> {
        let deletions = self.deletions.iter().rev();
        let deleted = deletions.take_while(|deletion| deletion.at + lag > now);
        let visible: BTreeMap<_, _> = deleted
            .map(|deletion| (&deletion.key, &deletion.object))
            .chain(&self.objects)
            .filter(|(key, object)| key.starts_with(directory) && object.written_at + lag <= now)
            .collect();
        let infos = visible.into_iter().map(|(key, object)| ObjectInfo {
            key: key.clone(),
            size: object.bytes.len() as u64,
            modified_ms: object.modified_ms,
        });
        infos.collect()
    }
}
