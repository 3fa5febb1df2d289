//! DescribeCluster (KIP-700, KIP-919, KIP-1073).

use alloc::format;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::describe_cluster_request::DescribeClusterRequest;
use ottla_protocol::messages::describe_cluster_response::{DescribeClusterBroker, DescribeClusterResponse};

use super::{ALL_CLUSTER_OPERATIONS, AUTHORIZED_OPERATIONS_OMITTED, View};

const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

/// Handles DescribeCluster on a broker listener: returns the brokers and the cluster id.
pub(super) fn handle(view: View<'_>, request: &DescribeClusterRequest) -> DescribeClusterResponse {
    if request.endpoint_type != BROKERS {
        return wrong_endpoint_response(
            view,
            request,
            CONTROLLERS,
            "BROKER, but we wanted an endpoint of type CONTROLLER",
        );
    }

    let visible = view.image.brokers.iter().filter(|(_, broker)| request.include_fenced_brokers || !broker.is_fenced);
    let brokers = visible.filter_map(|(id, broker)| {
        let (host, port) = view.address(*id, broker)?;
        Some(DescribeClusterBroker {
            broker_id: id.get(),
            host,
            port,
            rack: broker.rack.clone(),
            is_fenced: broker.is_fenced,
            ..Default::default()
        })
    });

    DescribeClusterResponse {
        endpoint_type: BROKERS,
        cluster_id: view.config.cluster_id.clone(),
        controller_id: view.any_live_broker(),
        brokers: brokers.collect(),
        cluster_authorized_operations: operations(request),
        ..Default::default()
    }
}

/// Handles DescribeCluster on a controller listener: returns the controllers and the cluster id (KIP-919). `leader` is
/// the quorum leader, if known.
pub(super) fn handle_on_controller(
    view: View<'_>,
    request: &DescribeClusterRequest,
    leader: Option<NodeId>,
) -> DescribeClusterResponse {
    if request.endpoint_type != CONTROLLERS {
        return wrong_endpoint_response(view, request, BROKERS, "CONTROLLER, but we wanted an endpoint of type BROKER");
    }

    let controllers = view.image.controllers.values().filter_map(|controller| {
        let endpoint = controller.end_points.iter().find(|endpoint| *endpoint.name == *view.request.origin.listener)?;
        Some(DescribeClusterBroker {
            broker_id: controller.controller_id,
            host: endpoint.host.clone(),
            port: endpoint.port.into(),
            ..Default::default()
        })
    });

    DescribeClusterResponse {
        endpoint_type: CONTROLLERS,
        cluster_id: view.config.cluster_id.clone(),
        controller_id: leader.map_or(-1, NodeId::get),
        brokers: controllers.collect(),
        cluster_authorized_operations: operations(request),
        ..Default::default()
    }
}

/// Builds the error response for a request with the wrong endpoint type. `other` is the valid endpoint type that this
/// listener does not serve: `CONTROLLERS` on a broker listener, and `BROKERS` on a controller listener.
fn wrong_endpoint_response(
    view: View<'_>,
    request: &DescribeClusterRequest,
    other: i8,
    detail: &str,
) -> DescribeClusterResponse {
    let (code, message) = if request.endpoint_type == other {
        (ErrorCode::MismatchedEndpointType, format!("The request was sent to an endpoint of type {detail}"))
    } else {
        (ErrorCode::UnsupportedEndpointType, "Unsupported endpoint type".into())
    };
    DescribeClusterResponse {
        error_code: if view.request.version == 0 { ErrorCode::InvalidRequest } else { code } as i16,
        error_message: Some(message),
        ..Default::default()
    }
}

const fn operations(request: &DescribeClusterRequest) -> i32 {
    if request.include_cluster_authorized_operations { ALL_CLUSTER_OPERATIONS } else { AUTHORIZED_OPERATIONS_OMITTED }
}
