//! Upgrades a classic group to a consumer group.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::consumer::PROTOCOL_TYPE;
use ottla_protocol::messages::consumer_group_member_metadata_value::{ClassicMemberMetadata, ClassicProtocol};
use ottla_protocol::messages::group_metadata_value::MemberMetadata;
use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupMemberMetadataValue, GroupMetadataValue};

use super::super::validate::protocols_fit_record;
use super::super::{Consumer, ConsumerGroup, Context, CurrentAssignment, Outcome};
use crate::api::ApiError;
use crate::coordinators::group::GroupType;
use crate::coordinators::group::assign::Partitions;
use crate::coordinators::group::classic::{ClassicGroup, State as ClassicState};
use crate::coordinators::group::embedded;
use crate::coordinators::group::modern::{AssignmentWithEpochs, MemberState, Protocol as _, Update};

/// A member of the classic group, converted for the consumer group.
struct ConvertedMember {
    member_id: String,
    metadata: ConsumerGroupMemberMetadataValue,
    assigned: Partitions,
}

impl ConsumerGroup {
    /// Converts a classic group and all its members when a consumer protocol member joins. Must be called before that
    /// member's [`heartbeat`](Self::heartbeat).
    ///
    /// # Errors
    ///
    /// Returns the heartbeat's error if the request is not a join or the group cannot be converted. While the
    /// classic group is rebalancing, partition ownership is unknown. The error is then COORDINATOR_LOAD_IN_PROGRESS,
    /// which makes the client retry.
    pub(in crate::coordinators::group) fn upgrade(
        id: &str,
        classic: &ClassicGroup,
        request: &ConsumerGroupHeartbeatRequest,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> Result<Self, ApiError> {
        if classic.generation() == 0 && classic.state() == ClassicState::Empty {
            // The group only stores offsets.
            return Ok(Self::new(id.to_string()));
        }

        if request.member_epoch != 0 {
            return Err(GroupType::Consumer.mismatch(id));
        }

        let record = classic.to_record();
        let converted = match classic.state() {
            ClassicState::Empty | ClassicState::Dead => Vec::new(),
            _ if !cx.settings.migration.allows_upgrade() => {
                return Err(ineligible(id, "online upgrade is disabled"));
            }
            ClassicState::Stable => convert_members(id, &record, cx)?,
            ClassicState::PreparingRebalance | ClassicState::CompletingRebalance => {
                let message = format!("Classic group {id} is rebalancing.");
                return Err(ApiError::new(ErrorCode::CoordinatorLoadInProgress, message));
            }
        };

        let mut group = Self::replace_classic(id, out);
        if !converted.is_empty() {
            group.adopt(record.generation, converted, cx, out);
        }

        Ok(group)
    }

    /// Adds the converted members with their current partitions, using the classic generation as the epoch.
    fn adopt(&mut self, epoch: i32, converted: Vec<ConvertedMember>, cx: &Context<'_>, out: &mut Outcome) {
        for ConvertedMember { member_id, metadata, assigned } in converted {
            let held = assigned.iter().map(|(topic, ids)| (*topic, ids.iter().map(|id| (*id, epoch)).collect()));
            let current = CurrentAssignment {
                epoch,
                previous_epoch: epoch,
                state: MemberState::Stable,
                assigned: held.collect(),
                revoking: AssignmentWithEpochs::new(),
            };

            self.update(Update::Member(&member_id, Some(metadata)), out);
            self.update(Update::Target(&member_id, Some(&assigned)), out);
            self.update(Update::Current(&member_id, Some(&current)), out);
        }

        self.update(Update::Epoch(Some((epoch, Consumer::metadata_hash(self, cx)))), out);
        self.update(Update::AssignmentEpoch(Some((epoch, cx.now.wall))), out);
        self.on_loaded(cx);
    }
}

fn ineligible(id: &str, why: &str) -> ApiError {
    let message = format!("Cannot upgrade classic group {id} to consumer group because {why}.");
    ApiError::new(ErrorCode::GroupIdNotFound, message)
}

fn convert_members(id: &str, record: &GroupMetadataValue, cx: &Context<'_>) -> Result<Vec<ConvertedMember>, ApiError> {
    let reject = |why: &str| Err(ineligible(id, why));
    if record.protocol_type != PROTOCOL_TYPE {
        return reject("the group does not use the consumer embedded protocol");
    }
    if record.members.len() > cx.settings.common.max_size {
        return reject("the group size exceeds the consumer group maximum size");
    }

    let protocol = record.protocol.as_deref().unwrap_or_default();
    let size = |member: &MemberMetadata| protocol.len() + member.subscription.len();
    if !record.members.iter().all(|member| protocols_fit_record(core::iter::once(size(member)), cx.settings)) {
        return reject("the subscription of a member is too large for its record");
    }

    record.members.iter().map(|member| convert(member, protocol, cx)).collect::<Result<_, _>>().or_else(reject)
}

fn convert(member: &MemberMetadata, protocol: &str, cx: &Context<'_>) -> Result<ConvertedMember, &'static str> {
    let (_, subscription) = embedded::subscription(&member.subscription).ok_or(embedded::MALFORMED)?;
    let mut names = subscription.topics;
    names.sort_unstable();
    names.dedup();

    let supported =
        ClassicProtocol { name: protocol.to_string(), metadata: member.subscription.clone(), ..Default::default() };
    let metadata = ConsumerGroupMemberMetadataValue {
        instance_id: member.group_instance_id.clone(),
        rack_id: subscription.rack_id,
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        subscribed_topic_names: names,
        subscribed_topic_regex: Some(String::new()),
        rebalance_timeout_ms: member.rebalance_timeout,
        server_assignor: None,
        classic_member_metadata: Some(ClassicMemberMetadata {
            session_timeout_ms: member.session_timeout,
            supported_protocols: alloc::vec![supported],
            ..ClassicMemberMetadata::default()
        }),
        ..ConsumerGroupMemberMetadataValue::default()
    };

    let assigned = embedded::assignment(&member.assignment, cx.topics)?;
    Ok(ConvertedMember { member_id: member.member_id.clone(), metadata, assigned })
}
