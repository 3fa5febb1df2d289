//! Identifies and validates the sender of a heartbeat.

use alloc::format;
use alloc::string::ToString;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::ConsumerGroupHeartbeatRequest;

use super::member::{LEAVE_GROUP_STATIC_MEMBER_EPOCH, Member, MemberState, partitions};
use super::{ConsumerGroup, Context};
use crate::api::ApiError;
use crate::group::assign::Partitions;

/// The sender of a heartbeat.
#[derive(Debug)]
pub(super) enum Sender {
    /// A new member.
    New(Arc<str>),
    /// An existing member.
    Existing(Arc<str>),
    /// A new client that replaces a static member.
    Successor { new_id: Arc<str>, old_id: Arc<str> },
}

impl ConsumerGroup {
    /// Identifies the sender of a heartbeat, or rejects the heartbeat.
    pub(super) fn admit(
        &self,
        request: &ConsumerGroupHeartbeatRequest,
        owned: Option<&Partitions>,
        cx: &Context<'_>,
        new_uuid: &mut dyn FnMut() -> Uuid,
    ) -> Result<Sender, ApiError> {
        let is_join = request.member_epoch == 0;
        if !is_join {
            self.check_exists("Consumer group")?;
        }
        self.check_max_size(&request.member_id, request.instance_id.as_deref(), cx)?;
        if !is_join {
            let member_id = match &request.instance_id {
                Some(instance_id) => self.validate_instance_id(instance_id, &request.member_id)?,
                None => self.validate_member_id(&request.member_id)?,
            };
            self.check_epoch(&member_id, request.member_epoch, owned)?;
            return Ok(Sender::Existing(member_id));
        }
        // In version 0, the client may leave the member id empty for the coordinator to generate.
        let generated_id = request.member_id.is_empty().then(|| new_uuid().to_string());
        let member_id = generated_id.as_deref().unwrap_or(&request.member_id);
        let holder = request.instance_id.as_ref().and_then(|id| self.durable.static_members.get(id));
        match (holder, self.durable.members.get_key_value(member_id)) {
            // Only a different member id counts as a replacement. A static member can therefore retry its join if it
            // missed the response. Apache Kafka rejects such a retry with an error that is fatal for the client.
            (Some(holder), _) if **holder != *member_id => self.replace_static(holder, member_id, request),
            (_, Some((member_id, _))) => Ok(Sender::Existing(member_id.clone())),
            (_, None) => Ok(Sender::New(member_id.into())),
        }
    }

    /// Rejects a new member if the group is at its maximum size. The replacement of a static member does not count as
    /// new.
    pub(super) fn check_max_size(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        cx: &Context<'_>,
    ) -> Result<(), ApiError> {
        let max_size = cx.settings.max_size;
        let is_known = self.durable.members.contains_key(member_id)
            || instance_id.is_some_and(|instance_id| self.durable.static_members.contains_key(instance_id));
        if self.len() < max_size || is_known {
            return Ok(());
        }
        let message = format!("The consumer group has reached its maximum capacity of {max_size} members.");
        Err(ApiError::new(ErrorCode::GroupMaxSizeReached, message))
    }

    /// Admits a client that replaces a static member. The old member must first have left temporarily (KIP-848).
    /// Classic members are exempt from this rule, because the classic protocol has no temporary leave.
    fn replace_static(
        &self,
        holder: &Arc<str>,
        member_id: &str,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> Result<Sender, ApiError> {
        let is_replaceable =
            |member: &Member| member.current.epoch == LEAVE_GROUP_STATIC_MEMBER_EPOCH || member.is_classic();
        if self.durable.members.get(holder).is_some_and(is_replaceable) {
            return Ok(Sender::Successor { new_id: member_id.into(), old_id: holder.clone() });
        }
        let instance_id = request.instance_id.as_deref().unwrap_or_default();
        let message = format!(
            "Static member {member_id} with instance id {instance_id} cannot join the group because the instance id \
             is owned by {holder} member."
        );
        Err(ApiError::new(ErrorCode::UnreleasedInstanceId, message))
    }

    /// Rejects a request if the group does not exist. `what` is the term that Kafka's error message uses for the group.
    pub(super) fn check_exists(&self, what: &str) -> Result<(), ApiError> {
        if self.is_dead() {
            let message = format!("{what} {} not found.", self.id);
            return Err(ApiError::new(ErrorCode::GroupIdNotFound, message));
        }
        Ok(())
    }

    fn check_epoch(&self, member_id: &str, received: i32, owned: Option<&Partitions>) -> Result<(), ApiError> {
        let Some(member) = self.durable.members.get(member_id) else { return Ok(()) };
        let current = &member.current;
        let fenced = |what: &str| {
            let message = format!(
                "The consumer group member has a {what} member epoch ({received}) than the one known by the group \
                 coordinator ({}). The member must abandon all its partitions and rejoin.",
                current.epoch
            );
            Err(ApiError::new(ErrorCode::FencedMemberEpoch, message))
        };
        // The member may have missed the response with its new epoch. So accept the previous epoch if the request lists
        // the owned partitions, and all of them are still assigned to the member.
        let missed_epoch_bump = || {
            received == current.previous_epoch
                && owned.is_some_and(|owned| is_subset(owned, &partitions(&current.assigned)))
        };
        if received > current.epoch {
            return fenced("greater");
        }
        if received < current.epoch && !missed_epoch_bump() {
            return fenced("smaller");
        }
        if current.state == MemberState::Unknown && owned.is_none_or(|owned| !owned.is_empty()) {
            let message = "The consumer group member is in a unknown state. The member must abandon all its \
                 partitions and rejoin.";
            return Err(ApiError::new(ErrorCode::FencedMemberEpoch, message));
        }
        Ok(())
    }

    /// Checks that the member exists, and returns the group's shared copy of its id.
    pub(super) fn validate_member_id(&self, member_id: &str) -> Result<Arc<str>, ApiError> {
        let found = self.durable.members.get_key_value(member_id);
        found.map(|(member_id, _)| member_id.clone()).ok_or_else(|| {
            let message = alloc::format!("Member {member_id} is not a member of group {}.", self.id);
            ApiError::new(ErrorCode::UnknownMemberId, message)
        })
    }

    /// Checks that `instance_id` belongs to `member_id`, and returns the group's shared copy of the member id.
    pub(super) fn validate_instance_id(&self, instance_id: &str, member_id: &str) -> Result<Arc<str>, ApiError> {
        let Some(holder) = self.durable.static_members.get(instance_id) else {
            let message = alloc::format!("Instance id {instance_id} is unknown.");
            return Err(ApiError::new(ErrorCode::UnknownMemberId, message));
        };
        if **holder != *member_id {
            let message = alloc::format!(
                "Static member {member_id} with instance id {instance_id} was fenced by member {holder}."
            );
            return Err(ApiError::new(ErrorCode::FencedInstanceId, message));
        }
        Ok(holder.clone())
    }
}

fn is_subset(part: &Partitions, whole: &Partitions) -> bool {
    part.iter().all(|(topic, ids)| ids.is_empty() || whole.get(topic).is_some_and(|whole| ids.is_subset(whole)))
}
