//! Converts a group to its `__consumer_offsets` record and its DescribeGroups entry.

use alloc::string::{String, ToString};

use bytes::Bytes;
use ottla_protocol::messages::GroupMetadataValue;
use ottla_protocol::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use ottla_protocol::messages::group_metadata_value::MemberMetadata;

use super::member::Member;
use super::{ClassicGroup, State};

impl ClassicGroup {
    /// Returns the value of the group's record in `__consumer_offsets`.
    #[must_use]
    pub fn to_record(&self) -> GroupMetadataValue {
        let member = |member: &Member| MemberMetadata {
            member_id: member.id.clone(),
            group_instance_id: member.instance_id.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            rebalance_timeout: member.rebalance_timeout_ms,
            session_timeout: member.session_timeout_ms,
            subscription: self.metadata_of(member),
            assignment: member.assignment.clone(),
            ..MemberMetadata::default()
        };

        GroupMetadataValue {
            protocol_type: self.protocol_type.clone().unwrap_or_default(),
            generation: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            current_state_timestamp: self.state_since.get(),
            members: self.members.iter().map(member).collect(),
            ..GroupMetadataValue::default()
        }
    }

    /// Returns the group's entry in DescribeGroups (API key 15). Member metadata and assignments are included only if
    /// the group is stable.
    #[must_use]
    pub fn describe(&self) -> DescribedGroup {
        let is_stable = self.state == State::Stable;
        let member = |member: &Member| DescribedGroupMember {
            member_id: member.id.clone(),
            group_instance_id: member.instance_id.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            member_metadata: if is_stable { self.metadata_of(member) } else { Bytes::new() },
            member_assignment: if is_stable { member.assignment.clone() } else { Bytes::new() },
            ..DescribedGroupMember::default()
        };

        DescribedGroup {
            group_id: self.id.clone(),
            group_state: self.state.name().to_string(),
            protocol_type: self.protocol_type.clone().unwrap_or_default(),
            protocol_data: if is_stable { self.protocol.clone().unwrap_or_default() } else { String::new() },
            members: self.members.iter().map(member).collect(),
            ..DescribedGroup::default()
        }
    }

    fn metadata_of(&self, member: &Member) -> Bytes {
        self.protocol.as_deref().and_then(|protocol| member.metadata(protocol)).cloned().unwrap_or_default()
    }
}
