//! Routes consumer protocol requests (KIP-848).

use alloc::string::ToString as _;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::consumer_group_describe_response::DescribedGroup;
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest, ResponseBody,
};

use super::GroupCoordinator;
use super::admin::authorized_operations;
use crate::api::Api;
use crate::context::Context;
use crate::coordinators::group::consumer::{Consumer, ConsumerGroup};
use crate::interface::input::Request;
use crate::metadata::GROUP_VERSION;

/// Returns the response to a request if a property or the feature level turns the consumer protocol off. Like Kafka's,
/// it has no message: the Java client explains this error itself.
fn if_disabled(request: &Request, body: &impl Api, cx: &Context<'_>) -> Option<ResponseBody> {
    let is_enabled = cx.config.groups.is_consumer_protocol_enabled && cx.image.feature_level(GROUP_VERSION) > 0;
    (!is_enabled).then(|| body.error_response(request.version, &ErrorCode::UnsupportedVersion.into()).into())
}

impl GroupCoordinator {
    pub(super) fn consumer_heartbeat(
        &mut self,
        request: &Request,
        body: &ConsumerGroupHeartbeatRequest,
        cx: &mut Context<'_>,
    ) {
        if let Some(response) = if_disabled(request, body, cx) {
            return cx.respond(request.id, response);
        }
        self.modern_heartbeat::<Consumer>(request, body, ConsumerGroup::upgrade, cx);
    }

    pub(super) fn describe_consumer_groups(
        &mut self,
        request: &Request,
        body: &ConsumerGroupDescribeRequest,
        cx: &mut Context<'_>,
    ) {
        if let Some(response) = if_disabled(request, body, cx) {
            return cx.respond(request.id, response);
        }

        let authorized_operations = authorized_operations(body.include_authorized_operations);
        self.describe_modern_groups::<Consumer, _>(
            request,
            &body.group_ids,
            |id, group, group_cx| match group {
                Ok(group) => DescribedGroup { authorized_operations, ..group.describe(group_cx) },
                Err(error) => DescribedGroup {
                    group_id: id.to_string(),
                    error_code: error.code.code(),
                    error_message: error.to_message(),
                    ..Default::default()
                },
            },
            |groups| ConsumerGroupDescribeResponse { groups, ..Default::default() }.into(),
            cx,
        );
    }
}
