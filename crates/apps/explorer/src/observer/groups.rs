//! Translates group coordinator events. The engine uses the same event and field names for both group protocols.

use ottla_engine::EventKind;
use ottla_engine::event::{FieldValue, GroupChange};
use ottla_extension::event::names;

use super::Observer;
use crate::contract::{Detail, Group, Id, MemberState, Name};
use crate::recording::Recording;

#[derive(Default)]
struct Fields {
    member_id: String,
    reason: Name,
    generation: Option<i32>,
    is_empty: bool,
}

impl Fields {
    fn of(kind: &EventKind) -> Self {
        let mut fields = Self::default();
        kind.fields(&mut |name, value| match (name, value) {
            ("member", FieldValue::Text(id)) => id.clone_into(&mut fields.member_id),
            ("reason", FieldValue::Text(reason)) => fields.reason = reason.into(),
            ("gen", FieldValue::Integer(number)) => fields.generation = number.try_into().ok(),
            ("state", FieldValue::Text(state)) => fields.is_empty = state == "Empty",
            _ => {}
        });

        fields
    }
}

impl Observer {
    /// Records a consumer's current member id.
    pub(crate) fn joined(&mut self, consumer: Id, member_id: String) {
        self.member_ids.insert(consumer, member_id);
    }

    pub(super) fn on_group_event(
        &self,
        node: Id,
        id: &Name,
        change: &GroupChange,
        kind: &EventKind,
        recording: &mut Recording,
    ) -> Option<()> {
        let Fields { member_id, reason, generation, is_empty } = Fields::of(kind);

        // An isolated former coordinator keeps managing its groups. Ignore its events.
        let known = recording.state().group(id).filter(|it| it.coordinator.map(Id::Broker).as_ref() == Some(&node))?;
        let generation = generation.unwrap_or(known.generation);
        let session_us = known.session_us;
        let state = |classic, consumer| {
            let state = if matches!(change, GroupChange::Classic(_)) { classic } else { consumer };
            Detail::GroupState { group: id.clone(), state, generation }
        };

        let member = match known.is_share {
            // The members of a share group join and leave without a rebalance.
            true if !kind.name().starts_with("member.") => return None,
            true => self.share_members.get(&member_id)?.clone(),
            // A member id is the consumer's name, a hyphen and a random suffix.
            false => Name::from(member_id.split('-').next()?),
        };

        let group = id.clone();
        let from = Id::Consumer(group.clone(), member.clone());

        let is_joining = known.member(&member).is_some_and(|it| it.state == MemberState::Joining);
        let is_former = is_joining || self.member_ids.get(&from) != Some(&member_id);
        let details = match kind.name() {
            names::MEMBER_JOINED => vec![Detail::MemberJoined { group, member }],
            names::MEMBER_LEFT => vec![Detail::MemberLeft { group, member, reason, is_former }],
            names::MEMBER_EXPIRED if &*reason == "session_expired" => {
                vec![
                    Detail::HeartbeatMissed { from, session_us },
                    Detail::MemberExpired { group, member, reason, is_former },
                ]
            }
            names::MEMBER_EXPIRED => vec![Detail::MemberExpired { group, member, reason, is_former }],
            names::REBALANCE_STARTED => {
                vec![Detail::RebalanceStarted { group, reason }, state("PreparingRebalance", "Assigning")]
            }
            names::GROUP_STATE if is_empty => vec![state("Empty", "Empty")],
            names::GROUP_STATE => vec![state("CompletingRebalance", "Reconciling")],
            names::REBALANCE_FINISHED => vec![state("Stable", "Stable")],
            _ => return None,
        };

        for detail in details {
            recording.record(node.clone(), detail);
        }

        finish_rebalance(id, recording)
    }
}

/// Records the end of a rebalance once both the coordinator and the consumers have reached the final assignment.
pub(crate) fn finish_rebalance(id: &Name, recording: &mut Recording) -> Option<()> {
    let group = recording.state().group(id).filter(|group| is_converged(group))?;
    let rebalance = group.rebalance.as_ref().filter(|it| it.ended_us.is_none())?;

    let generation = group.generation;
    let moved = rebalance.moved.clone();
    let paused_us = rebalance.paused_us;
    recording
        .record(Id::Group(id.clone()), Detail::RebalanceFinished { group: id.clone(), generation, moved, paused_us });
    Some(())
}

/// Returns whether a group has reached its final assignment. The coordinator's state is not enough: it reports Stable
/// after the first round of a cooperative rebalance, while the assignment is still unbalanced.
fn is_converged(group: &Group) -> bool {
    let members = group.members.iter().filter(|it| !matches!(it.state, MemberState::Out | MemberState::Dead));
    let counts = members.clone().map(|member| member.assigned.len());
    let is_balanced = counts.clone().max().unwrap_or(0) <= counts.min().unwrap_or(0) + 1;
    let is_assigned = members.clone().all(|it| matches!(it.state, MemberState::Active | MemberState::Idle));
    let is_fully_owned = group.offsets.iter().all(|at| at.owner.is_some());
    group.state == "Empty" || (group.state == "Stable" && is_balanced && is_assigned && is_fully_owned)
}
