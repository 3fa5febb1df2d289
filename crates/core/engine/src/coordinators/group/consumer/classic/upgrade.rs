//! Upgrades a classic group to a consumer group.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use ottla_collections::{OrdSet, Order as _};
use ottla_protocol::ErrorCode;
use ottla_protocol::consumer::PROTOCOL_TYPE;
use ottla_protocol::ids::{LogId, TopicId};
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
    /// The partitions that it owned when it last joined.
    reported: Partitions,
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
    ///
    /// The classic assignments need not give each partition one owner, even in a stable group (KAFKA-21684). In a
    /// cooperative rebalance, a partition that moves is in none of them, while its old owner is still revoking it.
    fn adopt(&mut self, epoch: i32, mut converted: Vec<ConvertedMember>, cx: &Context<'_>, out: &mut Outcome) {
        let mut taken = OrdSet::new();
        let mut has_overlap = false;
        for member in &mut converted {
            has_overlap |= take_free(&mut member.assigned, &mut taken);
        }
        let is_complete = !has_overlap && covers_subscriptions(&taken, &converted, cx);

        let with_epoch = |partitions: &Partitions| -> AssignmentWithEpochs<TopicId> {
            partitions.iter().map(|(topic, ids)| (*topic, ids.iter().map(|id| (*id, epoch)).collect())).collect()
        };
        for ConvertedMember { member_id, metadata, assigned, reported: mut revoking } in converted {
            take_free(&mut revoking, &mut taken);
            let current = CurrentAssignment {
                epoch,
                previous_epoch: epoch,
                state: if revoking.is_empty() { MemberState::Stable } else { MemberState::UnrevokedPartitions },
                assigned: with_epoch(&assigned),
                revoking: with_epoch(&revoking),
            };

            self.update(Update::Member(&member_id, Some(metadata)), out);
            self.update(Update::Target(&member_id, Some(&assigned)), out);
            self.update(Update::Current(&member_id, Some(&current)), out);
        }

        // A group epoch above that of the assignment calls for a new one.
        let group_epoch = if is_complete { epoch } else { epoch.saturating_add(1) };
        self.update(Update::Epoch(Some((group_epoch, Consumer::metadata_hash(self, cx)))), out);
        self.update(Update::AssignmentEpoch(Some((epoch, cx.now.wall))), out);
        self.on_loaded(cx);
    }
}

/// Drops the `partitions` that are already taken, and takes the others. Returns whether it has dropped any.
fn take_free(partitions: &mut Partitions, taken: &mut OrdSet<LogId>) -> bool {
    let mut has_dropped = false;
    partitions.retain(|&topic_id, ids| {
        let count = ids.len();
        ids.retain(|&partition| taken.insert(LogId { topic_id, partition }));
        has_dropped |= ids.len() < count;
        !ids.is_empty()
    });
    has_dropped
}

/// Returns whether `assigned` has every partition to which a member subscribes.
fn covers_subscriptions(assigned: &OrdSet<LogId>, members: &[ConvertedMember], cx: &Context<'_>) -> bool {
    let names = OrdSet::from_iter(members.iter().flat_map(|member| &member.metadata.subscribed_topic_names));
    let mut topics = names.into_iter().filter_map(|name| cx.topics.by_name(name));
    topics.all(|topic| topic.iter().all(|(partition, _)| assigned.contains(&LogId { topic_id: topic.id, partition })))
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
    let reported = embedded::owned(&subscription, cx.topics);

    let mut names = subscription.topics;
    names.order();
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
    Ok(ConvertedMember { member_id: member.member_id.clone(), metadata, assigned, reported })
}
