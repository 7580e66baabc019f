//! The object store interface of a node: requests for the objects of tiered storage.
//!
//! Requests are independent and unordered. A request that fails or times out may still take effect,
//! even later or after the process has died. The driver does not retry.
//!
//! Keys are relative to the configured prefix, and use `/` as the separator.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use codec::Frame;

/// The most memory that the driver uses for one [`StoreRequest::Put`], however large the object.
pub const PUT_MEMORY_BYTES: u64 = 16 << 20;

/// Identifies a store call. Assigned by the node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct StoreCallId(pub u64);

/// A request to the object store.
#[derive(Clone, Debug)]
pub struct StoreCall {
    /// Identifies the call in [`Event::StoreCompleted`](crate::Event::StoreCompleted).
    pub id: StoreCallId,
    pub request: StoreRequest,
    /// When to report [`StoreError::TimedOut`]. For a `Put`, it restarts with every part.
    pub timeout: Duration,
}

#[derive(Clone, Debug)]
pub enum StoreRequest {
    /// Creates or replaces an object. Readers see all of it or none of it.
    Put {
        key: String,
        /// Bytes and file ranges. The driver reads the files while it uploads.
        body: Frame,
        /// Limits the rate of the upload, part by part.
        max_bytes_per_second: Option<u64>,
    },
    /// Reads a non-empty range of an object. The result is shorter if the object ends inside the
    /// range, and the request fails if it ends before the range.
    Get { key: String, range: Range<u64> },
    /// Returns the size of an object.
    Head { key: String },
    /// Lists all objects below a directory, at any depth. The result may be stale.
    List {
        /// A key prefix that ends with `/`, or the empty string.
        directory: String,
    },
    /// Copies an object inside the store.
    Copy { from: String, to: String },
    /// Deletes an object. Succeeds if it does not exist.
    Delete { key: String },
}

/// An entry of a listing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ObjectInfo {
    pub key: String,
    pub size: u64,
    /// When the object was written, in milliseconds since the Unix epoch by the store's clock.
    pub modified_ms: i64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StoreResponse {
    /// The result of `Put`, `Copy` or `Delete`.
    Done,
    /// The result of `Get`.
    Bytes(Bytes),
    /// The result of `Head`.
    Size(u64),
    /// The result of `List`, sorted by key.
    Objects(Vec<ObjectInfo>),
}

/// The reason why a store call failed. Messages never contain credentials.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StoreError {
    /// The bucket exists, but the object does not.
    #[error("the object does not exist")]
    NotFound,
    #[error("the object store did not respond in time")]
    TimedOut,
    /// The store rejected the credentials, or they lack a permission.
    #[error("the object store denied access: {0}")]
    Denied(String),
    /// Any other failure, such as throttling, an outage or a missing bucket.
    #[error("the object store request failed: {0}")]
    Failed(String),
}
