//! The special values of the timestamp in a ListOffsets request.

/// The end offset that is visible at the request's isolation level.
pub const LATEST: i64 = -1;
/// The log start offset.
pub const EARLIEST: i64 = -2;
/// The record with the largest timestamp (KIP-734).
pub const MAX_TIMESTAMP: i64 = -3;
/// The local log start offset (KIP-405).
pub const EARLIEST_LOCAL: i64 = -4;
/// The last offset in tiered storage (KIP-1005).
pub const LATEST_TIERED: i64 = -5;
/// The first offset that has not been uploaded to tiered storage (KIP-1023).
pub const EARLIEST_PENDING_UPLOAD: i64 = -6;
