//! The client task that keeps the partition leaders up to date.

use std::time::Duration;

use bytes::Bytes;
use environment::CallError;

use super::{ClientRequest, Context, Failure, Task, TaskAction, wire};

pub(super) const METADATA_BACKOFF: Duration = Duration::from_millis(50);

/// Refreshes the leader cache periodically, and soon after an error.
pub(super) struct MetadataUpdater;

impl Task for MetadataUpdater {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        context.shared.needs_metadata = false;
        TaskAction::Send(ClientRequest {
            to: context.shared.random_broker(context.random),
            frame: wire::metadata(),
            timeout: Duration::from_secs(1),
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let leaders = outcome
            .map_err(Failure::Call)
            .and_then(wire::decode_leaders);
        match leaders {
            Ok(leaders) => {
                context.shared.update_leaders(leaders);
                Duration::from_secs(2)
            }
            Err(failure) => {
                context.shared.record_failure("lookup", &failure);
                METADATA_BACKOFF
            }
        }
    }
}
