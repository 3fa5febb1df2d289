//! Downgrades a consumer group to a classic group.

use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::consumer::PROTOCOL_TYPE;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::messages::group_metadata_value::MemberMetadata;
use ottla_protocol::messages::{GroupMetadataKey, GroupMetadataValue};

use super::super::{AnyGroup as _, ConsumerGroup, Context, Member, Outcome};
use crate::coordinators::group::embedded;
use crate::coordinators::group::modern::partitions;

impl ConsumerGroup {
    /// Downgrades the group if only classic members remain and the migration policy allows it. The group must also be
    /// within `group.max.size`, and its members must fit in one classic group record.
    ///
    /// Must be called after any step in which members may have left. On a downgrade, this method adds the consumer
    /// group's tombstones and the classic group's record to `out`. It also returns that record. Afterwards this group
    /// [`is_dead`](super::super::AnyGroup::is_dead).
    ///
    /// The record names no leader, which makes a coordinator start a rebalance when it loads the record. The rebalance
    /// is needed because the partitions of the departed members have no owner.
    pub(in crate::coordinators::group) fn downgrade(
        &mut self,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> Option<GroupMetadataValue> {
        let is_due = !self.is_empty()
            && self.durable.protocol.classic_members == self.len()
            && cx.settings.migration.allows_downgrade()
            && self.len() <= cx.settings.classic.max_size
            && self.classic_metadata_bytes() <= cx.settings.common.member_max_bytes;
        if !is_due {
            return None;
        }

        let record = self.to_classic(cx)?;
        let members: Vec<Arc<str>> = self.durable.members.keys().cloned().collect();
        for member_id in members {
            self.erase(&member_id, out);
        }
        self.delete(out);

        let key = GroupMetadataKey { group: self.id.clone(), ..GroupMetadataKey::default() };
        self.write(GroupRecord::GroupMetadata(key, Some(record.clone())), out);
        Some(record)
    }

    /// Estimates the size of the classic group's record in bytes. The group is not downgraded if the record would be
    /// too large.
    fn classic_metadata_bytes(&self) -> usize {
        let supported = |member: &Member| {
            let protocols =
                member.metadata.classic_member_metadata.iter().flat_map(|classic| &classic.supported_protocols);
            protocols.map(|protocol| protocol.metadata.len()).max().unwrap_or(0)
        };
        self.durable.members.iter().map(|(member_id, member)| member_id.len() + supported(member)).sum()
    }

    /// Builds the classic group's record. Returns `None` if the members have no protocol in common, or if a member's
    /// subscription or assignment cannot be converted.
    fn to_classic(&self, cx: &Context<'_>) -> Option<GroupMetadataValue> {
        let (_, first) = self.durable.members.first_key_value()?;
        let is_common = |name: &&String| self.durable.protocol.classic_protocols.get(*name) == Some(&self.len());

        let protocols = &first.metadata.classic_member_metadata.as_ref()?.supported_protocols;
        let protocol = protocols.iter().map(|protocol| &protocol.name).find(is_common)?;
        let member = |(member_id, member): (&Arc<str>, &Member)| {
            let classic = member.metadata.classic_member_metadata.as_ref()?;
            let metadata = &classic.supported_protocols.iter().find(|supported| supported.name == *protocol)?.metadata;
            let (version, _) = embedded::subscription(metadata)?;
            Some(MemberMetadata {
                member_id: member_id.to_string(),
                group_instance_id: member.metadata.instance_id.clone(),
                client_id: member.metadata.client_id.clone(),
                client_host: member.metadata.client_host.clone(),
                rebalance_timeout: member.metadata.rebalance_timeout_ms,
                session_timeout: classic.session_timeout_ms,
                subscription: metadata.clone(),
                assignment: embedded::encode_assignment(&partitions(&member.current.assigned), cx.topics, version)?,
                ..MemberMetadata::default()
            })
        };

        // Use the highest member epoch as the generation, not the group epoch. The group epoch was bumped when the last
        // consumer protocol member left. The remaining members have not seen that bump, so using the group epoch would
        // make their offset commits fail the generation check.
        let generation = self.durable.members.values().map(|member| member.current.epoch).max()?;
        Some(GroupMetadataValue {
            protocol_type: PROTOCOL_TYPE.to_string(),
            generation,
            protocol: Some(protocol.clone()),
            leader: None,
            current_state_timestamp: cx.now.wall.get(),
            members: self.durable.members.iter().map(member).collect::<Option<_>>()?,
            ..GroupMetadataValue::default()
        })
    }
}
