//! DescribeCluster (60), which lists the controllers on this listener (KIP-919).

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::describe_cluster::response::DescribeClusterBroker;
use protocol::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};

use super::{IncomingRequest, decode_body};
use crate::state::State;

const CONTROLLER_ENDPOINT_TYPE: i8 = 2;
/// Indicates that authorized operations were not requested.
const NO_OPERATIONS: i32 = i32::MIN;

pub(super) fn describe_cluster(state: &mut State, incoming: IncomingRequest<'_>) -> Reply {
    let to = incoming.to;
    let request = match decode_body::<DescribeClusterRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    if to.version >= 1 && request.endpoint_type != CONTROLLER_ENDPOINT_TYPE {
        let message = "The request was sent to an endpoint of type CONTROLLER, but we wanted an \
                       endpoint of type BROKER";
        return to.reply(&DescribeClusterResponse {
            error_code: ErrorCode::MismatchedEndpointType.code(),
            error_message: Some(message.into()),
            cluster_authorized_operations: NO_OPERATIONS,
            ..DescribeClusterResponse::default()
        });
    }
    let cluster_id = state.cluster_id().unwrap_or_default();
    let controller_id = state.leader().1.map_or(-1, |leader| leader.0);
    let controllers = state.controllers();
    let brokers = controllers
        .iter()
        .map(|(id, endpoint)| DescribeClusterBroker {
            broker_id: id.0,
            host: endpoint.host.as_str().into(),
            port: i32::from(endpoint.port),
            ..DescribeClusterBroker::default()
        });
    to.reply(&DescribeClusterResponse {
        endpoint_type: CONTROLLER_ENDPOINT_TYPE,
        cluster_id: cluster_id.into(),
        controller_id,
        brokers: brokers.collect(),
        cluster_authorized_operations: NO_OPERATIONS,
        ..DescribeClusterResponse::default()
    })
}
