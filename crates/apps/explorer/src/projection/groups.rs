//! Projects groups, their members and their offsets.
//!
//! | member state | event | new state |
//! |---|---|---|
//! | any | `consumer.started` | joining |
//! | any | `consumer.assigned` | active or idle |
//! | active | `consumer.revoked`, for all its partitions | paused |
//! | not dead | `member.left`, `member.expired`, unless `is_former` is set | out |
//! | out | `member.joined` | joining |
//! | any | `consumer.stopped` | dead |

use ottla_collections::Order as _;

use super::extend_tail;
use crate::contract::Detail::*;
use crate::contract::{
    CommitRecord, ErrorPolicy, Event, Group, GroupOffset, Id, Member, MemberState, Name, OffsetRange, PartitionMove,
    Rebalance, State,
};

pub(super) fn apply(state: &mut State, event: &Event) {
    match &event.detail {
        RunBegan {} => state.groups.iter_mut().for_each(|group| {
            group.rebalances = 0;
            group.rebalance = None;
        }),
        GroupConfigured { spec, .. } if state.group(&spec.id).is_none() => {
            state.groups.push(Group { id: spec.id.clone(), state: "Empty".to_owned(), ..Group::default() });
        }
        Removed { target: Id::Group(id) } => state.groups.retain(|group| group.id != *id),
        _ => {}
    }

    let subject = if matches!(event.node, Id::Consumer(..)) { event.node.clone() } else { event.subject() };
    if let Id::Group(id) | Id::Consumer(id, _) = &subject
        && let Some(group) = state.group_mut(id)
    {
        apply_to_group(group, event);
        apply_to_offsets(group, event);

        if let Id::Consumer(_, member) = &subject {
            apply_to_member(group, member, event);
            group.idle = group.members.iter().filter(|member| member.state == MemberState::Idle).count();

            if group.is_share {
                let is_empty = group.members.iter().all(|member| member.assigned.is_empty());
                (if is_empty { "Empty" } else { "Stable" }).clone_into(&mut group.state);
                group.generation = -1;
            }
        }
    }

    update_lag(state);
}

fn apply_to_group(group: &mut Group, event: &Event) {
    match &event.detail {
        GroupConfigured { spec, offsets_partition, session_us } => {
            group.topic = spec.topic.clone();
            group.config = spec.config.clone();
            group.is_static = spec.is_static;
            group.is_share = spec.is_share;
            group.process_us = Some(spec.process_us);

            group.commit = (!spec.is_share).then_some(spec.commit);
            group.is_idempotent = spec.is_idempotent;
            group.role = spec.role;
            group.external = spec.external.clone();
            group.output = spec.output.as_ref().map(|output| output.topic.clone());
            group.is_transactional = spec.is_transactional;

            group.commit_interval_us = spec.commit_interval_us;
            group.schema = spec.schema;
            group.on_error = spec.on_error;
            group.dead_letters = spec.dead_letters.clone();
            group.offsets_partition = *offsets_partition;
            group.session_us = *session_us;
        }
        CoordinatorMoved { to, .. } => {
            group.coordinator = *to;

            // A new coordinator restarts every member's session timeout.
            if to.is_some() {
                for member in &mut group.members {
                    if member.state == MemberState::Idle || !member.assigned.is_empty() {
                        member.last_heartbeat_us = Some(event.t_us);
                    }
                }
            }
        }
        GroupState { state, generation, .. } => {
            group.state = (*state).to_owned();
            group.generation = *generation;
        }
        // A cooperative rebalance takes two generations but is counted once.
        RebalanceStarted { reason, .. } if group.rebalance.as_ref().is_none_or(|last| last.ended_us.is_some()) => {
            group.rebalances += 1;
            group.rebalance = Some(Rebalance { began_us: event.t_us, reason: reason.clone(), ..Rebalance::default() });
        }
        RebalanceFinished { .. } => group.rebalance.iter_mut().for_each(|last| last.ended_us = Some(event.t_us)),
        ConsumerStarted { member, .. } if group.member(member).is_none() => {
            group.members.push(Member { id: member.clone(), ..Member::default() });
            group.members.order_by_key(|member| (member.id.len(), member.id.clone()));
        }
        ConsumerStopped { skipped, .. } => group.skipped += skipped,
        Polled { again, .. } => {
            group.delivered += event.recs.len();
            group.duplicates += again;
        }
        Poisoned { policy, .. } => {
            group.deserialization_errors += 1;
            group.discarded += usize::from(*policy == ErrorPolicy::Skip);
            group.dead_lettered += usize::from(*policy == ErrorPolicy::DeadLetter);
        }
        Processed { is_again, is_out_of_order, is_overtaken, .. } => {
            group.processed += 1;
            group.out_of_order += usize::from(*is_out_of_order);
            group.overtaken += usize::from(*is_overtaken);
            group.absorbed += usize::from(*is_again && group.is_idempotent);
            group.applied_twice += usize::from(*is_again && !group.is_idempotent);
        }
        &CommitStored { ref part, offset: committed, log_offset: Some(offset), .. } => {
            // Drop the commits at or above this offset. They can exist if an unclean election has truncated the log.
            group.commits.retain(|earlier| earlier.offset < offset);
            let record = CommitRecord { offset, partition: part.partition, committed, is_compacted: false };
            extend_tail(&mut group.commits, [record]);
        }
        CommitsCompacted { offsets, .. } => {
            group.commits.iter_mut().for_each(|commit| commit.is_compacted |= offsets.contains(&commit.offset));
        }
        LagSampled { .. } => group.lag_area += group.offsets.iter().map(unprocessed).sum::<i64>(),
        _ => {}
    }
}

fn apply_to_offsets(group: &mut Group, event: &Event) -> Option<()> {
    match &event.detail {
        Positioned { part, offset, why, .. } => {
            let at = group.offset_mut(part.partition)?;
            at.position = Some(*offset);

            match *why {
                "committed" => at.committed = Some(*offset),
                "earliest" | "latest" => at.began_at = *offset,
                _ => {}
            }
        }
        ShareSampled { part, start, locks, .. } => {
            let at = group.offset_mut(part.partition)?;
            at.accepted.retain(|offset| offset >= start);
            at.committed = Some(*start);
            at.locks = locks.clone();
        }
        Acknowledged { part, offset, code: None, .. } => {
            let at = group.offset_mut(part.partition)?;
            at.locks.retain(|lock| lock.offset != *offset);
            if Some(*offset) >= at.committed && !at.accepted.contains(offset) {
                at.accepted.push(*offset);
            }
        }
        // The consumers of a share group have no position, and finish records in any order.
        Polled { .. } | Processed { .. } if group.is_share => {}
        Polled { part, from, offset, next, again, .. } => {
            let at = group.offset_mut(part.partition)?;
            if *again > 0 {
                let start = at.redelivered.filter(|last| last.to == *offset).map_or(*offset, |last| last.from);
                at.redelivered = Some(OffsetRange { from: start, to: at.delivered_to.clamp(*offset + 1, *next) });
            }

            at.from = Some(*from);
            at.position = Some(*next);
            at.delivered_to = at.delivered_to.max(*next);
        }
        Advanced { part, next, .. } => group.offset_mut(part.partition)?.position = Some(*next),
        Poisoned { part, offset, .. } => group.offset_mut(part.partition)?.poisoned = Some(*offset),
        Processed { part, offset, .. } => group.offset_mut(part.partition)?.last_processed = Some(*offset),
        CommitRequested { member, part, offset, is_transactional: true, .. } => {
            let at = group.offset_mut(part.partition)?;
            at.pending = Some(*offset);
            at.pending_by = Some(member.clone());
        }
        CommitStored { part, offset, .. } => {
            let at = group.offset_mut(part.partition)?;
            at.committed = Some(*offset);
            at.pending = at.pending.filter(|pending| pending != offset);
        }
        _ => {}
    }

    Some(())
}

fn apply_to_member(group: &mut Group, id: &Name, event: &Event) -> Option<()> {
    let t_us = event.t_us;
    let is_share = group.is_share;
    let member = group.member_mut(id)?;
    match &event.detail {
        HeartbeatReceived { .. } => member.last_heartbeat_us = Some(t_us),
        Processed { .. } => {
            member.processed += 1;
            member.error = None;
        }
        Poisoned { policy, .. } => member.error = (*policy == ErrorPolicy::Crash).then_some("DESERIALIZATION_ERROR"),
        SchemaUnavailable {} => member.error = Some("REGISTRY_UNAVAILABLE"),
        MemberJoined { .. } if matches!(member.state, MemberState::Out | MemberState::Joining) => {
            member.state = MemberState::Joining;
            member.last_heartbeat_us = Some(t_us);
        }
        ConsumerStarted { .. } => {
            member.state = MemberState::Joining;
            release(group, id, t_us, |_| true);
        }
        Assigned { partitions, .. } => {
            member.state = if partitions.is_empty() { MemberState::Idle } else { MemberState::Active };
            if is_share {
                member.assigned.clone_from(partitions);
            } else {
                assign(group, id, partitions, t_us);
            }
        }
        Revoked { partitions, .. } => {
            if member.state == MemberState::Active && member.assigned.iter().all(|it| partitions.contains(it)) {
                member.state = MemberState::Paused;
            }
            release(group, id, t_us, |partition| partitions.contains(&partition));
        }
        MemberLeft { is_former: false, .. } | MemberExpired { is_former: false, .. } => {
            if member.state != MemberState::Dead {
                member.state = MemberState::Out;
            }
            release(group, id, t_us, |_| true);
        }
        ConsumerStopped { .. } => {
            member.state = MemberState::Dead;
            group.offsets.iter_mut().filter(|at| at.owner.as_ref() == Some(id)).for_each(|at| stop_reading(at, t_us));
        }
        Removed { .. } => {
            release(group, id, t_us, |_| true);
            group.members.retain(|member| member.id != *id);
        }
        _ => {}
    }

    Some(())
}

fn assign(group: &mut Group, to: &Name, partitions: &[i32], t_us: u64) {
    for at in group.offsets.iter_mut().filter(|at| partitions.contains(&at.id)) {
        at.owner = Some(to.clone());

        let from = at.last_owner.replace(to.clone());
        let unread_since = at.unread_since_us.take();
        if let Some(rebalance) = group.rebalance.as_mut().filter(|last| last.ended_us.is_none()) {
            rebalance.paused_us += unread_since.map_or(0, |since| t_us - since);
            if from.as_ref() != Some(to) {
                rebalance.moved.push(PartitionMove { partition: at.id, from, to: to.clone() });
            }
        }
    }

    release(group, to, t_us, |partition| !partitions.contains(&partition));
}

/// Removes the selected partitions from a member's assignment.
fn release(group: &mut Group, member: &Name, t_us: u64, is_released: impl Fn(i32) -> bool) {
    if group.is_share {
        return group
            .member_mut(member)
            .into_iter()
            .for_each(|member| member.assigned.retain(|assigned| !is_released(*assigned)));
    }

    for at in group.offsets.iter_mut().filter(|at| at.owner.as_ref() == Some(member) && is_released(at.id)) {
        at.owner = None;
        stop_reading(at, t_us);
    }

    for member in &mut group.members {
        let owned = group.offsets.iter().filter(|at| at.owner.as_ref() == Some(&member.id));
        member.assigned = owned.map(|at| at.id).collect();
    }
}

fn stop_reading(at: &mut GroupOffset, t_us: u64) {
    at.position = None;
    at.from = None;
    at.unread_since_us.get_or_insert(t_us);
}

/// Returns the lag, excluding records that are processed but not yet committed.
fn unprocessed(at: &GroupOffset) -> i64 {
    let uncommitted = at.last_processed.map_or(0, |last| last + 1 - at.committed.unwrap_or(at.began_at));
    at.lag.map_or(0, |lag| lag - uncommitted.clamp(0, lag))
}

fn update_lag(state: &mut State) {
    for group in &mut state.groups {
        let Some(topic) = state.topics.iter().find(|topic| topic.id == group.topic) else { continue };
        group.offsets.resize_with(topic.partitions.len(), GroupOffset::default);

        for (at, partition) in group.offsets.iter_mut().zip(&topic.partitions) {
            at.id = partition.id;
            let behind = partition.leo - at.committed.unwrap_or(at.began_at.max(partition.start));
            at.lag = Some((behind - i64::try_from(at.accepted.len()).unwrap_or(i64::MAX)).max(0));
        }

        group.lag = group.offsets.iter().map(|at| at.lag).sum();
    }
}
