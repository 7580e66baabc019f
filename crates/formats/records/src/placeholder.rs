//! Empty batches that take the place of records that are lost on every replica.
//!
//! Clients and Kafka treat a placeholder like any batch that compaction has emptied. It has no
//! maximum timestamp, and its otherwise unused base timestamp holds the first lost offset.
//! Compaction never produces that combination: it leaves a base timestamp of -1, or equal to the
//! maximum.

use std::ops::Range;

use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::batch::Batch;
use crate::error::BatchError;
use crate::header::{BatchHeader, HEADER_LEN, NO_SEQUENCE};

impl Batch {
    /// Returns a placeholder that occupies only the last offset of `lost`.
    pub fn placeholder(lost: Range<Offset>, leader_epoch: LeaderEpoch) -> Result<Self, BatchError> {
        let header = BatchHeader {
            base_offset: Offset(lost.end.0 - 1),
            length: 0,
            leader_epoch,
            crc: 0,
            attributes: 0,
            last_offset_delta: 0,
            base_timestamp: Timestamp(lost.start.0),
            max_timestamp: Timestamp::NONE,
            producer_id: ProducerId::NONE,
            producer_epoch: ProducerEpoch::NONE,
            base_sequence: NO_SEQUENCE,
            record_count: 0,
        };
        Self::from_header_and_records(header, vec![0; HEADER_LEN])
    }
}

impl BatchHeader {
    /// If this is a [placeholder](Batch::placeholder), returns the lost offsets up to its own.
    #[must_use]
    pub fn lost_offsets(&self) -> Option<Range<Offset>> {
        let start = Offset(self.base_timestamp.0);
        let is_placeholder = self.record_count == 0
            && self.max_timestamp == Timestamp::NONE
            && (Offset::ZERO..=self.base_offset).contains(&start);
        is_placeholder.then(|| start..self.next_offset())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::BatchBuilder;

    #[test]
    fn placeholder_is_valid_and_differs_from_an_emptied_batch() {
        let lost = Offset(0)..Offset(9);
        let placeholder = Batch::placeholder(lost.clone(), LeaderEpoch(2)).unwrap();
        let parsed = Batch::parse_first(placeholder.bytes()).unwrap();
        parsed.verify_crc().unwrap();
        assert_eq!(parsed.header().lost_offsets(), Some(lost));
        for timestamp in [Timestamp::NONE, Timestamp(9)] {
            let mut builder = BatchBuilder::new(Offset(0));
            builder.append(timestamp, None, None, &[]);
            let batch = Batch::parse_first(&builder.build()).unwrap();
            assert_eq!(
                batch.without_records().unwrap().header().lost_offsets(),
                None
            );
        }
    }
}
