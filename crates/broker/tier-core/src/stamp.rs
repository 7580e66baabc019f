//! The record header with which a partition's leader marks its catalogue records. Kafka ignores it.

use records::RecordHeader;
use types::{LeaderEpoch, Offset};

/// The state of the leader that wrote a catalogue record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LeaderStamp {
    pub leader_epoch: LeaderEpoch,
    pub log_start: Offset,
}

/// The reason why a catalogue partition's leader rejects a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StampRejection {
    /// The writer is no longer the leader.
    Fenced,
    /// The writer's partition or epoch is not in this broker's metadata.
    Unknown,
}

impl LeaderStamp {
    pub const HEADER_KEY: &[u8] = b"highwater.leader";

    /// Returns the value of the header: both fields, big-endian. Later versions may add to it.
    #[must_use]
    pub fn encode(self) -> Vec<u8> {
        [
            &self.leader_epoch.0.to_be_bytes()[..],
            &self.log_start.0.to_be_bytes(),
        ]
        .concat()
    }

    #[must_use]
    pub fn find(headers: &[RecordHeader]) -> Option<Self> {
        let header = headers.iter().find(|it| it.key == Self::HEADER_KEY)?;
        let (epoch, rest) = header.value.as_deref()?.split_first_chunk()?;
        Some(Self {
            leader_epoch: LeaderEpoch(i32::from_be_bytes(*epoch)),
            log_start: Offset(i64::from_be_bytes(*rest.first_chunk()?)),
        })
    }

    /// Checks the writer against its partition's epoch in the metadata of the catalogue's leader.
    ///
    /// A newer epoch is rejected too, until the metadata has caught up. The epochs in the catalogue
    /// then never decrease, because each of its leaders has newer metadata than the one before.
    pub fn check(self, current_epoch: Option<LeaderEpoch>) -> Result<(), StampRejection> {
        match current_epoch {
            Some(current) if self.leader_epoch == current => Ok(()),
            Some(current) if self.leader_epoch < current => Err(StampRejection::Fenced),
            _ => Err(StampRejection::Unknown),
        }
    }
}
