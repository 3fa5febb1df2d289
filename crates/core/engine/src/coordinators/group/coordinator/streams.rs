//! Routes the requests of streams groups (KIP-1071).

use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_protocol::messages::streams_group_describe_response::DescribedGroup;
use ottla_protocol::messages::{
    CreateTopicsResponse, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupTopologyDescriptionUpdateRequest,
};

use super::GroupCoordinator;
use super::admin::authorized_operations;
use crate::api::{Api, ApiError};
use crate::context::Context;
use crate::coordinators::group::streams::{self, Streams, StreamsGroup};
use crate::interface::input::Request;
use crate::metadata::STREAMS_VERSION;

/// The `topology_description_status` of a group for which no description is stored (KIP-1331).
const NOT_STORED: i8 = 1;

/// Returns whether the properties and the feature level allow the streams protocol.
fn is_enabled(cx: &Context<'_>) -> bool {
    streams::IS_INCLUDED && cx.config.groups.is_streams_protocol_enabled && cx.image.feature_level(STREAMS_VERSION) > 0
}

fn reject_as_disabled(request: &Request, body: &impl Api, cx: &mut Context<'_>) {
    cx.respond(request.id, body.error_response(request.version, &ErrorCode::UnsupportedVersion.into()).into());
}

/// Rejects a topology description (KIP-1331), as Apache Kafka does unless a plugin stores the descriptions. Clients
/// send one only if a heartbeat response requests it.
pub(super) fn update_description(
    request: &Request,
    body: &StreamsGroupTopologyDescriptionUpdateRequest,
    cx: &mut Context<'_>,
) {
    let error = ApiError::new(ErrorCode::UnsupportedVersion, "This broker does not store topology descriptions.");
    cx.respond(request.id, body.error_response(request.version, &error).into());
}

impl GroupCoordinator {
    pub(super) fn streams_heartbeat(
        &mut self,
        request: &Request,
        body: &StreamsGroupHeartbeatRequest,
        cx: &mut Context<'_>,
    ) {
        if !is_enabled(cx) {
            return reject_as_disabled(request, body, cx);
        }
        self.modern_heartbeat::<Streams>(request, body, StreamsGroup::convert, cx);
    }

    pub(super) fn describe_streams_groups(
        &mut self,
        request: &Request,
        body: &StreamsGroupDescribeRequest,
        cx: &mut Context<'_>,
    ) {
        if !is_enabled(cx) {
            return reject_as_disabled(request, body, cx);
        }

        self.describe_modern_groups::<Streams, _>(
            request,
            &body.group_ids,
            |id, group, group_cx| match group {
                Ok(group) => DescribedGroup {
                    authorized_operations: authorized_operations(body.include_authorized_operations),
                    topology_description_status: if body.include_topology_description { NOT_STORED } else { 0 },
                    ..group.describe(group_cx)
                },
                Err(error) => DescribedGroup {
                    group_id: id.to_string(),
                    error_code: error.code.code(),
                    error_message: error.to_message(),
                    ..Default::default()
                },
            },
            |groups| StreamsGroupDescribeResponse { groups, ..Default::default() }.into(),
            cx,
        );
    }

    /// Takes the id of a group and the topics that it needs, if the request that was just handled asks for any. The
    /// caller must create them on behalf of that request's sender, and call [`Self::on_topics_created`].
    pub(crate) const fn take_topics_to_create(&mut self) -> Option<(Arc<str>, Vec<CreatableTopic>)> {
        self.shared.topics_to_create.take()
    }

    pub(crate) fn on_topics_created(&mut self, id: &str, response: &CreateTopicsResponse, cx: &mut Context<'_>) {
        // Ignore the error: if the group has moved, its new coordinator sends its own request.
        let _ = self.execute(id, cx, |groups, _| {
            if let Some(group) = groups.state.groups.get_mut(id).and_then(|it| it.members.get_mut::<Streams>()) {
                group.on_topics_created(response);
            }
            Ok(())
        });
    }
}
