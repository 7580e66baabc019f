//! Fetches the cluster ID from a controller when the log directories are new.
//!
//! The ID is written to each directory once, before any data. From then on, the directory cannot be
//! used with another cluster.

use std::time::Duration;

use environment::{CallError, Output};
use protocol::ErrorCode;
use protocol::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};
use replicas::Replicas;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::shared::Shared;
use types::BrokerId;

use super::join_failure::JoinFailure;
use super::{Lifecycle, LifecycleListener};

/// The endpoint type of controllers (KIP-919).
const ENDPOINT_TYPE_CONTROLLER: i8 = 2;
/// Retry backoff when a controller does not know the cluster ID yet because the quorum is still
/// forming.
const CLUSTER_ID_RETRY_BACKOFF: Duration = Duration::from_millis(10);

impl Lifecycle {
    pub(crate) fn request_cluster_id(&self, cx: &mut Context<'_>) {
        let request = DescribeClusterRequest {
            endpoint_type: ENDPOINT_TYPE_CONTROLLER,
            ..DescribeClusterRequest::default()
        };
        let to = self.shared.controllers.short_request_target();
        let controller = to.node;
        self.calls
            .send(cx, to, request, move |listener, cx, result| {
                listener
                    .lifecycle()
                    .on_cluster_described(listener, cx, controller, result);
            });
    }

    fn on_cluster_described(
        &self,
        listener: &dyn LifecycleListener,
        cx: &mut Context<'_>,
        controller: BrokerId,
        call_result: Result<DescribeClusterResponse, CallError>,
    ) {
        let none = ErrorCode::None.code();
        let received_id = call_result
            .ok()
            .filter(|response| response.error_code == none)
            .map(|response| response.cluster_id.as_str().to_owned());
        let retry_after = match received_id {
            Some(cluster_id) if !cluster_id.is_empty() => {
                match join_cluster(&self.shared, &self.replicas, &cluster_id) {
                    Ok(()) => Duration::ZERO,
                    Err(reason) => return cx.out.push(Output::Exit(reason)),
                }
            }
            Some(_) => {
                self.shared.controllers.note_not_active(controller, None);
                self.record_join_failure(cx.now, JoinFailure::NoController);
                CLUSTER_ID_RETRY_BACKOFF
            }
            None => {
                self.shared.controllers.note_not_active(controller, None);
                self.record_join_failure(cx.now, JoinFailure::NoController);
                self.shared.controllers.retry_delay()
            }
        };
        let at = cx.now.instant + retry_after;
        self.schedule_registration(at);
        if retry_after.is_zero() {
            return self.send_due_requests(listener, cx);
        }
        self.shared
            .deadlines
            .schedule(at, TimerEvent::Task(Task::Lifecycle), cx.out);
    }
}

/// Permanently stores the cluster ID in every online log directory. Fails if a directory belongs to
/// another cluster or cannot be written.
fn join_cluster(shared: &Shared, replicas: &Replicas, cluster_id: &str) -> Result<(), String> {
    for directory in replicas.directories.lock().iter().flatten() {
        let written = directory.set_cluster_id(cluster_id);
        written.map_err(|error| error.to_string())?;
    }
    tracing::info!(cluster_id, "the log directories now belong to this cluster");
    let _ = shared.cluster_id.set(cluster_id.to_owned());
    Ok(())
}
