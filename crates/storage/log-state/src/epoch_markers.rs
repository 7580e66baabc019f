//! The markers of a producer's current epoch, for a coordinator that has lost its decisions.

use types::Timestamp;

/// Snapshots do not record this, so it covers only the markers that were appended or replayed
/// since.
#[derive(Clone, Copy, Debug)]
pub struct EpochMarkers {
    /// Whether the marker that began the epoch has committed a transaction of the one before.
    pub has_committed_previous_epoch: bool,
    /// When a transaction last ended without an epoch bump, or `NONE`.
    pub last_marker_at: Timestamp,
}

impl EpochMarkers {
    pub const UNKNOWN: Self = Self {
        has_committed_previous_epoch: false,
        last_marker_at: Timestamp::NONE,
    };
}

/// Always equal, so that a producer's state equals that of its snapshot.
impl PartialEq for EpochMarkers {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for EpochMarkers {}
