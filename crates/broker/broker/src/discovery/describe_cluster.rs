//! Handles DescribeCluster for brokers (KIP-700, KIP-1073). Only controllers describe controller
//! endpoints (KIP-919).

use codec::Text;
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use super::metadata::advertised_controller;
use crate::api::access::OPERATIONS_OMITTED;
use crate::api::request::Request;

const ENDPOINT_TYPE_BROKER: i8 = 1;
const ENDPOINT_TYPE_CONTROLLER: i8 = 2;

pub(crate) fn describe_cluster(
    shared: &Shared,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeClusterRequest,
) -> Reply {
    if request.version() >= 1 && body.endpoint_type != ENDPOINT_TYPE_BROKER {
        let (error, message) = match body.endpoint_type {
            ENDPOINT_TYPE_CONTROLLER => (
                ErrorCode::MismatchedEndpointType,
                "only controllers describe controllers: connect to the listener of one with \
                 --bootstrap-controller",
            ),
            _ => (
                ErrorCode::UnsupportedEndpointType,
                "the endpoint type is invalid: 1 selects brokers, 2 controllers",
            ),
        };
        return request.reply(&DescribeClusterResponse {
            error_code: error.code(),
            error_message: Some(Text::from(message)),
            ..DescribeClusterResponse::default()
        });
    }
    let image = shared.image.load();
    let brokers = image
        .brokers()
        .values()
        .filter(|broker| body.include_fenced_brokers || !broker.fenced);
    let brokers = brokers.filter_map(|broker| {
        let endpoint = broker.endpoint(&request.from.listener)?;
        Some(DescribeClusterBroker {
            broker_id: broker.id.0,
            host: Text::from(&*endpoint.host),
            port: i32::from(endpoint.port),
            rack: broker.rack.as_deref().map(Text::from),
            is_fenced: broker.fenced,
        })
    });
    request.reply(&DescribeClusterResponse {
        endpoint_type: ENDPOINT_TYPE_BROKER,
        cluster_id: Text::from(shared.cluster_id().unwrap_or_default()),
        controller_id: advertised_controller(shared, &image).0,
        brokers: brokers.collect(),
        cluster_authorized_operations: if body.include_cluster_authorized_operations {
            request.access(&image).cluster_operations()
        } else {
            OPERATIONS_OMITTED
        },
        ..DescribeClusterResponse::default()
    })
}
