//! Keeps a running broker from continuing its metadata with that of a restored controller.
//!
//! A restored controller can reuse epochs and offsets, so the position of a fetch does not show
//! whether the two logs agree. The broker's history stamp does.

use metadata::StampCheck;
use metadata_store::FetchedLog;
use metadata_store::wire::MetadataFetchRequest;
use quorum_core::FetchPlan;

use super::State;

impl State {
    /// Removes the metadata from `fetched`, unless the history contains the fetcher's stamp.
    pub(crate) fn check_fetcher_history(
        &self,
        request: &MetadataFetchRequest,
        fetched: FetchedLog,
    ) -> FetchedLog {
        let has_metadata = matches!(
            fetched.outcome,
            FetchPlan::Read { .. } | FetchPlan::Snapshot(_)
        );
        let Some(stamp) = request.stamp.filter(|_| has_metadata && !self.is_passive()) else {
            return fetched;
        };
        let position = request.fetch.request.log_end;
        // Only this controller's own term shows where the previous one ended.
        let outcome = if self.term_epoch != Some(fetched.epoch) {
            let until = position.offset;
            FetchPlan::Read { until }
        } else if self.image.check_stamp(stamp) == StampCheck::Contained {
            return fetched;
        } else {
            FetchPlan::Diverging(position)
        };
        FetchedLog {
            outcome,
            high_watermark: None,
            records: Default::default(),
            ..fetched
        }
    }
}
