//! Identifies and validates the sender of a heartbeat.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;

use super::member::MemberMetadata as _;
use super::member::{Assignment, LEAVE_GROUP_STATIC_MEMBER_EPOCH, Member, MemberState, partitions};
use super::{Context, ModernGroup, Protocol};
use crate::api::ApiError;
use crate::coordinators::group::GroupType;

/// The maximum length of an id in a record key, in bytes.
const MAX_ID_BYTES: usize = i16::MAX as usize;

/// The fields that the heartbeats of all group types have.
#[derive(Debug, Clone, Copy)]
pub(in crate::coordinators::group) struct Header<'a> {
    pub(in crate::coordinators::group) group_id: &'a str,
    pub(in crate::coordinators::group) member_id: &'a str,
    pub(in crate::coordinators::group) instance_id: Option<&'a str>,
    /// 0 to join, -1 to leave, and -2 to leave temporarily.
    pub(in crate::coordinators::group) member_epoch: i32,
}

impl Header<'_> {
    /// Returns whether the ids fit in the keys of a member's records.
    pub(in crate::coordinators::group) const fn ids_fit_record(group_id: &str, member_id: &str) -> bool {
        group_id.len() <= MAX_ID_BYTES && member_id.len() <= MAX_ID_BYTES
    }

    /// Validates the ids and the rack, in Kafka's order. `needs_member_id` is false if the coordinator may generate it.
    pub(in crate::coordinators::group) fn validate(
        &self,
        needs_member_id: bool,
        rack_id: Option<&str>,
    ) -> Result<(), ApiError> {
        if !Self::ids_fit_record(self.group_id, self.member_id) {
            return Err(invalid("GroupId or MemberId is too long."));
        }

        let fields = [
            ("MemberId", needs_member_id.then_some(self.member_id)),
            ("GroupId", Some(self.group_id)),
            ("InstanceId", self.instance_id),
            ("RackId", rack_id),
        ];
        match fields.into_iter().find(|(_, text)| text.is_some_and(|text| text.trim().is_empty())) {
            Some((name, _)) => Err(invalid(&format!("{name} can't be empty."))),
            None if self.member_epoch == LEAVE_GROUP_STATIC_MEMBER_EPOCH && self.instance_id.is_none() => {
                Err(invalid("InstanceId can't be null."))
            }
            None => Ok(()),
        }
    }
}

/// Returns an INVALID_REQUEST error.
pub(in crate::coordinators::group) fn invalid(message: &str) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

/// The sender of a heartbeat.
#[derive(Debug)]
pub(in crate::coordinators::group) enum Sender {
    /// A new member.
    New(Arc<str>),
    /// An existing member.
    Existing(Arc<str>),
    /// A new client that replaces a static member.
    Successor { new_id: Arc<str>, old_id: Arc<str> },
}

impl<P: Protocol> ModernGroup<P> {
    /// Identifies the sender of a join or a regular heartbeat, or rejects the request. `owned` holds the partitions
    /// that the sender reports as owned.
    pub(in crate::coordinators::group) fn admit(
        &self,
        header: Header<'_>,
        owned: Option<&Assignment<P::Key>>,
        cx: &Context<'_, P>,
    ) -> Result<Sender, ApiError> {
        let Header { member_id, instance_id, member_epoch, .. } = header;
        if member_epoch != 0 {
            self.check_exists(match P::TYPE {
                GroupType::Classic | GroupType::Consumer => "Consumer group",
                GroupType::Share => "Share group",
                GroupType::Streams => "Streams group",
            })?;
        }

        self.check_max_size(member_id, instance_id, cx)?;
        if member_epoch != 0 {
            let member_id = self.validate_member(member_id, instance_id)?;
            self.check_epoch(&member_id, member_epoch, owned)?;
            return Ok(Sender::Existing(member_id));
        }

        let known = self.durable.members.get(member_id);
        if known.is_some_and(|member| member.metadata.instance_id().map(String::as_str) != instance_id) {
            return Err(invalid("A member cannot change its instance id. It must leave the group first."));
        }

        let holder = instance_id.and_then(|id| self.durable.static_members.get(id));
        match (holder, self.durable.members.get_key_value(member_id)) {
            // Only a different member id counts as a replacement. A static member can therefore retry its join if it
            // missed the response. Apache Kafka rejects such a retry with an error that is fatal for the client.
            (Some(holder), _) if **holder != *member_id => self.replace_static(holder, member_id, instance_id),
            (_, Some((member_id, _))) => Ok(Sender::Existing(member_id.clone())),
            (_, None) => Ok(Sender::New(member_id.into())),
        }
    }

    /// Rejects a new member if the group is at its maximum size. The replacement of a static member does not count as
    /// new.
    pub(in crate::coordinators::group) fn check_max_size(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        cx: &Context<'_, P>,
    ) -> Result<(), ApiError> {
        let max_size = cx.settings.as_ref().max_size;
        let is_known = self.durable.members.contains_key(member_id)
            || instance_id.is_some_and(|instance_id| self.durable.static_members.contains_key(instance_id));
        if self.durable.members.len() < max_size || is_known {
            return Ok(());
        }

        let message = format!("The {} group has reached its maximum capacity of {max_size} members.", P::TYPE.name());
        Err(ApiError::new(ErrorCode::GroupMaxSizeReached, message))
    }

    /// Admits a client that replaces a static member. The old member must first have left temporarily (KIP-848).
    /// Classic members are exempt from this rule, because the classic protocol has no temporary leave.
    fn replace_static(
        &self,
        holder: &Arc<str>,
        member_id: &str,
        instance_id: Option<&str>,
    ) -> Result<Sender, ApiError> {
        let is_replaceable =
            |member: &Member<P>| member.current.epoch == LEAVE_GROUP_STATIC_MEMBER_EPOCH || member.is_classic();
        if self.durable.members.get(holder).is_some_and(is_replaceable) {
            return Ok(Sender::Successor { new_id: member_id.into(), old_id: holder.clone() });
        }

        let instance_id = instance_id.unwrap_or_default();
        let message = format!(
            "Static member {member_id} with instance id {instance_id} cannot join the group because the instance id \
             is owned by {holder} member."
        );
        Err(ApiError::new(ErrorCode::UnreleasedInstanceId, message))
    }

    /// Rejects a request if the group does not exist. `what` is the term that Kafka's error message uses for the group.
    pub(in crate::coordinators::group) fn check_exists(&self, what: &str) -> Result<(), ApiError> {
        if !self.durable.epochs.exists {
            let message = format!("{what} {} not found.", self.id);
            return Err(ApiError::new(ErrorCode::GroupIdNotFound, message));
        }
        Ok(())
    }

    fn check_epoch(&self, member_id: &str, received: i32, owned: Option<&Assignment<P::Key>>) -> Result<(), ApiError> {
        let Some(member) = self.durable.members.get(member_id) else { return Ok(()) };
        let current = &member.current;
        let group_type = P::TYPE.name();
        let fenced = |what: &str| {
            let message = format!(
                "The {group_type} group member has a {what} member epoch ({received}) than the one known by the group \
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
            let message = format!(
                "The {group_type} group member is in a unknown state. The member must abandon all its partitions and \
                 rejoin."
            );
            return Err(ApiError::new(ErrorCode::FencedMemberEpoch, message));
        }

        Ok(())
    }

    /// Checks that the member exists, and that `instance_id` belongs to it. Returns the group's shared copy of its id.
    pub(in crate::coordinators::group) fn validate_member(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
    ) -> Result<Arc<str>, ApiError> {
        if let Some(instance_id) = instance_id {
            return self.validate_instance_id(instance_id, member_id);
        }

        let found = self.durable.members.get_key_value(member_id);
        found.map(|(member_id, _)| member_id.clone()).ok_or_else(|| {
            let message = format!("Member {member_id} is not a member of group {}.", self.id);
            ApiError::new(ErrorCode::UnknownMemberId, message)
        })
    }

    fn validate_instance_id(&self, instance_id: &str, member_id: &str) -> Result<Arc<str>, ApiError> {
        let Some(holder) = self.durable.static_members.get(instance_id) else {
            let message = format!("Instance id {instance_id} is unknown.");
            return Err(ApiError::new(ErrorCode::UnknownMemberId, message));
        };

        if **holder != *member_id {
            let message =
                format!("Static member {member_id} with instance id {instance_id} was fenced by member {holder}.");
            return Err(ApiError::new(ErrorCode::FencedInstanceId, message));
        }

        Ok(holder.clone())
    }
}

fn is_subset<K: Ord>(part: &Assignment<K>, whole: &Assignment<K>) -> bool {
    part.iter().all(|(key, ids)| ids.is_empty() || whole.get(key).is_some_and(|whole| ids.is_subset(whole)))
}
