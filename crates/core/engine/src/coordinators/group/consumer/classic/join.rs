//! JoinGroup (API key 11, versions 0-9) for a consumer group.

use alloc::string::{String, ToString};
use alloc::sync::Arc;

use bytes::Bytes;
use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::consumer::PROTOCOL_TYPE;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::consumer_group_member_metadata_value::{ClassicMemberMetadata, ClassicProtocol};
use ottla_protocol::messages::{
    ConsumerGroupMemberMetadataValue, ConsumerProtocolSubscription, JoinGroupRequest, JoinGroupResponse,
};

use super::super::validate::protocols_fit_record;
use super::super::{Caller, ConsumerGroup, Context, Migration, Outcome};
use crate::api::join_error_response;
use crate::coordinators::group::embedded;
use crate::coordinators::group::modern::{Header, Sender, Timer};

/// The error code and member id of a JoinGroup error response.
type JoinError = (ErrorCode, String);

impl ConsumerGroup {
    /// Handles JoinGroup. The response is immediate, because the coordinator assigns partitions without waiting for
    /// other members.
    pub(in crate::coordinators::group) fn classic_join(
        &mut self,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        cx: &Context<'_>,
        new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) {
        let before = self.stable_epoch();
        let response = self.join(caller, request, cx, new_uuid, out);
        out.reply(caller.request, response.unwrap_or_else(|error| error_response(caller.version, error)));
        self.report_if_stable(before, out);
    }

    fn join(
        &mut self,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        cx: &Context<'_>,
        new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) -> Result<JoinGroupResponse, JoinError> {
        let join_error = |code| (code, request.member_id.clone());
        self.check_join(request, cx).map_err(join_error)?;

        let generated_id = request.member_id.is_empty().then(|| new_uuid().to_string());
        let member_id = generated_id.as_deref().unwrap_or(&request.member_id);
        if generated_id.is_some() && request.group_instance_id.is_none() && caller.version >= 4 {
            // The client becomes a member only when it rejoins with this id, so a lost response leaves no orphaned
            // member (KIP-394).
            return Err((ErrorCode::MemberIdRequired, member_id.to_string()));
        }

        let sender = self.classic_sender(member_id, generated_id.is_some(), request).map_err(join_error)?;
        let subscription = request.protocols.first().and_then(|protocol| embedded::subscription(&protocol.metadata));
        let (_, subscription) = subscription.ok_or_else(|| join_error(ErrorCode::InconsistentGroupProtocol))?;
        if matches!(sender, Sender::New(_)) && !subscription.owned_partitions.is_empty() {
            // If an unknown member claims to own partitions, it must have been removed from the group, for example
            // because its session expired. Those partitions may have new owners, and this error makes the client give
            // them up.
            return Err(join_error(ErrorCode::UnknownMemberId));
        }

        let before = self.previous_member_state(&sender);
        let metadata = metadata(caller, request, &subscription);
        let owned = embedded::owned(&subscription, cx.topics);
        let member_id = self.update_member(sender, &before, metadata, Some(&owned), cx, out);
        self.timers.cancel(&Timer::Join(member_id.clone()));
        self.timers.cancel(&Timer::Sync(member_id.clone()));
        self.start_classic_timer(Timer::Sync(member_id.clone()), &member_id, cx);

        let generation_id = self.durable.members.get(&member_id).map_or(-1, |member| member.current.epoch);
        Ok(JoinGroupResponse {
            generation_id,
            protocol_type: (caller.version >= 7).then(|| PROTOCOL_TYPE.to_string()),
            protocol_name: request.protocols.first().map(|protocol| protocol.name.clone()),
            member_id: member_id.to_string(),
            ..JoinGroupResponse::default()
        })
    }

    /// Runs the checks that apply to both new and existing members, in Kafka's order.
    fn check_join(&self, request: &JoinGroupRequest, cx: &Context<'_>) -> Result<(), ErrorCode> {
        let classic = &cx.settings.classic;
        if request.group_id.is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }

        if !classic.allows_session_timeout(request.session_timeout_ms) {
            return Err(ErrorCode::InvalidSessionTimeout);
        }
        if !Header::ids_fit_record(&request.group_id, &request.member_id) {
            return Err(ErrorCode::UnknownMemberId);
        }

        let sizes = request.protocols.iter().map(|protocol| protocol.name.len() + protocol.metadata.len());
        if !protocols_fit_record(sizes, cx.settings) {
            // Kafka returns this code for a record that is too large.
            return Err(ErrorCode::UnknownServerError);
        }

        if cx.settings.migration == Migration::Disabled {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }

        self.check_max_size(&request.member_id, request.group_instance_id.as_deref(), cx)
            .map_err(|error| error.code)?;

        // Require a protocol that all classic members support, because a later downgrade needs one.
        let all_support = |name: &str| {
            self.durable.protocol.classic_protocols.get(name).copied().unwrap_or(0)
                == self.durable.protocol.classic_members
        };
        if request.protocol_type != PROTOCOL_TYPE
            || !request.protocols.iter().any(|protocol| all_support(&protocol.name))
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }

        Ok(())
    }

    fn classic_sender(
        &self,
        member_id: &str,
        is_generated_id: bool,
        request: &JoinGroupRequest,
    ) -> Result<Sender, ErrorCode> {
        let known = self.durable.members.get_key_value(member_id);
        let Some(instance_id) = &request.group_instance_id else {
            return Ok(known.map_or_else(|| Sender::New(member_id.into()), |(id, _)| Sender::Existing(id.clone())));
        };

        match self.durable.static_members.get(instance_id) {
            Some(holder) if **holder == *member_id => Ok(Sender::Existing(holder.clone())),
            Some(holder) if is_generated_id => {
                Ok(Sender::Successor { new_id: Arc::from(member_id), old_id: holder.clone() })
            }
            Some(_) => Err(ErrorCode::FencedInstanceId),
            None if is_generated_id => Ok(Sender::New(member_id.into())),
            None => Err(ErrorCode::UnknownMemberId),
        }
    }
}

fn metadata(
    caller: &Caller<'_>,
    request: &JoinGroupRequest,
    subscription: &ConsumerProtocolSubscription,
) -> ConsumerGroupMemberMetadataValue {
    let mut names = subscription.topics.clone();
    names.order();
    names.dedup();

    let protocols = request.protocols.iter().map(|protocol| ClassicProtocol {
        name: protocol.name.clone(),
        // Copy, so that a small slice does not keep the whole request frame in memory.
        metadata: Bytes::copy_from_slice(&protocol.metadata),
        ..ClassicProtocol::default()
    });

    let has_timeout = caller.version >= 1;
    ConsumerGroupMemberMetadataValue {
        instance_id: request.group_instance_id.clone(),
        rack_id: subscription.rack_id.clone(),
        client_id: caller.client_id.to_string(),
        client_host: caller.client_host(),
        subscribed_topic_names: names,
        subscribed_topic_regex: Some(String::new()),
        rebalance_timeout_ms: if has_timeout { request.rebalance_timeout_ms } else { request.session_timeout_ms },
        server_assignor: None,
        classic_member_metadata: Some(ClassicMemberMetadata {
            session_timeout_ms: request.session_timeout_ms,
            supported_protocols: protocols.collect(),
            ..ClassicMemberMetadata::default()
        }),
        ..ConsumerGroupMemberMetadataValue::default()
    }
}

fn error_response(version: i16, (code, member_id): JoinError) -> JoinGroupResponse {
    // Only these errors carry a member id. With any other error, the field is empty.
    let keeps_id =
        matches!(code, ErrorCode::InvalidGroupId | ErrorCode::InvalidSessionTimeout | ErrorCode::MemberIdRequired);
    join_error_response(version, if keeps_id { &member_id } else { "" }, code)
}
