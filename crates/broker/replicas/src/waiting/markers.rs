//! The state of a WriteTxnMarkers request while its markers are being committed.

use protocol::ErrorCode;
use protocol::messages::write_txn_markers::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
    WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

use super::pending::{PartitionResults, PendingRequest, Slot};

pub type PendingMarkers = PendingRequest<MarkerResults>;

/// A WriteTxnMarkers request and the result for each partition, in request order.
/// [`Slot::partition`] is an index across all markers and topics.
#[derive(Debug)]
pub struct MarkerResults {
    request: WriteTxnMarkersRequest,
    outcomes: Vec<WritableTxnMarkerPartitionResult>,
}

impl MarkerResults {
    /// Creates the results with no error for any partition.
    #[must_use]
    pub fn new(request: WriteTxnMarkersRequest) -> Self {
        let topics = request.markers.iter().flat_map(|marker| &marker.topics);
        let partitions = topics.map(|topic| topic.partition_indexes.len()).sum();
        Self {
            request,
            outcomes: vec![Default::default(); partitions],
        }
    }

    /// Creates the results with `error` for every partition.
    #[must_use]
    pub fn rejected(request: WriteTxnMarkersRequest, error: ErrorCode) -> Self {
        let mut results = Self::new(request);
        results
            .outcomes
            .iter_mut()
            .for_each(|it| it.error_code = error.code());
        results
    }

    #[must_use]
    pub fn into_response(self) -> WriteTxnMarkersResponse {
        let mut outcomes = self.outcomes.into_iter();
        let mut partition = |partition_index: i32| WritableTxnMarkerPartitionResult {
            partition_index,
            ..outcomes.next().unwrap_or_default()
        };
        let markers = self.request.markers.into_iter().map(|marker| {
            let topics = marker.topics.into_iter();
            let topics = topics.map(|topic| WritableTxnMarkerTopicResult {
                name: topic.name,
                partitions: topic
                    .partition_indexes
                    .into_iter()
                    .map(&mut partition)
                    .collect(),
            });
            WritableTxnMarkerResult {
                producer_id: marker.producer_id,
                topics: topics.collect(),
            }
        });
        WriteTxnMarkersResponse {
            markers: markers.collect(),
        }
    }
}

impl PartitionResults for MarkerResults {
    type Entry = WritableTxnMarkerPartitionResult;

    fn entry_mut(&mut self, slot: Slot) -> Option<&mut Self::Entry> {
        self.outcomes.get_mut(slot.partition)
    }

    fn has_failed(entry: &Self::Entry) -> bool {
        entry.error_code != 0
    }

    fn keep_failure(_: &mut Self::Entry, _: &Self::Entry) {}
}
