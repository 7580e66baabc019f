//! Which cluster this broker belongs to: what its log directories say, or, where they are new, what the controllers say.
//!
//! A directory learns its cluster once, before anything is kept in it, and refuses every other from then on.

use std::time::Duration;

use environment::{CallError, Output};
use protocol::ErrorCode;
use protocol::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Due, Task};
use types::BrokerId;

use super::{Obstacle, note_obstacle};
use crate::broker::Broker;
use crate::cluster::lifecycle;

/// The endpoint type of controllers (KIP-919).
const CONTROLLERS: i8 = 2;
/// Pause before a controller is asked again that does not know the cluster's id yet: the quorum is about to form.
const NOT_KNOWN_YET: Duration = Duration::from_millis(10);

/// Asks a controller for the cluster's id.
pub(crate) fn ask_cluster_id(broker: &Broker, cx: &mut Context<'_>) {
    let request = DescribeClusterRequest {
        endpoint_type: CONTROLLERS,
        ..DescribeClusterRequest::default()
    };
    let to = broker.shared.controllers.short_request();
    let controller = to.node;
    broker
        .calls
        .ask(cx, to, request, move |broker, cx, answer| {
            on_cluster_described(broker, cx, controller, answer);
        });
}

fn on_cluster_described(
    broker: &Broker,
    cx: &mut Context<'_>,
    controller: BrokerId,
    answer: Result<DescribeClusterResponse, CallError>,
) {
    let none = ErrorCode::None.code();
    let answer = answer
        .ok()
        .filter(|response| response.error_code == none)
        .map(|response| response.cluster_id.as_str().to_owned());
    let retry_after = match answer {
        Some(cluster_id) if !cluster_id.is_empty() => match join_cluster(broker, &cluster_id) {
            Ok(()) => Duration::ZERO,
            Err(why) => return cx.out.push(Output::Exit(why)),
        },
        Some(_) => {
            broker.shared.controllers.not_active(controller, None);
            note_obstacle(broker, cx.now, Obstacle::NoController);
            NOT_KNOWN_YET
        }
        None => {
            broker.shared.controllers.not_active(controller, None);
            note_obstacle(broker, cx.now, Obstacle::NoController);
            broker.shared.controllers.pause()
        }
    };
    let at = cx.now.instant + retry_after;
    broker.lifecycle.register_no_earlier(at);
    if retry_after.is_zero() {
        return lifecycle::advance(broker, cx);
    }
    broker
        .shared
        .deadlines
        .enter(at, Due::Task(Task::Lifecycle), cx.out);
}

/// Takes the id for good: every directory that is not another cluster's has it before anything is written there.
fn join_cluster(broker: &Broker, cluster_id: &str) -> Result<(), String> {
    for directory in broker.replicas.directories.lock().iter().flatten() {
        let written = directory.set_cluster_id(cluster_id);
        written.map_err(|error| error.to_string())?;
    }
    tracing::info!(cluster_id, "the log directories now belong to this cluster");
    let _ = broker.shared.cluster_id.set(cluster_id.to_owned());
    Ok(())
}
