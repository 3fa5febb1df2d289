//! Commits offsets for a group of its own, joins and leaves it, and deletes the offsets or the group. The operator
//! sends one request at a time to the current coordinator, and so knows what the group may contain.
//!
//! `wrong-deletion`: a deleted group or offset stays deleted, and no other offset disappears. A group with a member
//! cannot be deleted, and neither can the offsets of a topic that the member subscribes to.

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LeaderEpoch;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest,
    RequestBody, ResponseBody,
};

use super::super::Simulation;
use super::super::probes::AdminRequest;
use crate::client::SESSION_MS;
use crate::history::Excuse;

const GROUP: &str = "retired";
/// The index of the topic that members subscribe to.
const SUBSCRIBED: usize = 0;
/// How long the operator waits for a response, in µs.
const TIMEOUT_US: u64 = 1_000_000;
/// The errors after which a request has certainly had no effect.
pub(super) const REJECTIONS: [ErrorCode; 4] = [
    ErrorCode::GroupIdNotFound,
    ErrorCode::GroupSubscribedToTopic,
    ErrorCode::NonEmptyGroup,
    ErrorCode::UnknownMemberId,
];

/// A request. An index refers to the first partition of that planned topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Commit(usize),
    Fetch,
    Join,
    Leave,
    DeleteOffset(usize),
    DeleteGroup,
}

#[derive(Debug)]
struct InFlight {
    action: Action,
    sent_at: u64,
    coordinator: (usize, LeaderEpoch),
}

/// The values that one committed offset may have. `None` stands for no offset.
#[derive(Debug, Default)]
struct PossibleOffsets {
    acknowledged: Option<i64>,
    /// The writes with an unknown outcome. Only an acknowledged commit rules them out, because a deletion writes
    /// nothing if its coordinator has no offset.
    unconfirmed: Vec<Option<i64>>,
}

/// What the operator knows about the group.
#[derive(Debug, Default)]
pub(super) struct DeletedGroup {
    /// The number of the latest request. A commit uses it as the offset, and a join as the member id.
    number: i64,
    in_flight: Option<InFlight>,
    offsets: OrdMap<usize, PossibleOffsets>,
    /// The member that has not been asked to leave, and the earliest end of its session.
    member: Option<(i64, u64)>,
    /// Whether no commit or join has been sent since the group was deleted.
    is_deleted: bool,
}

impl DeletedGroup {
    /// Records the effect that the latest request has had, or may have had, on the offsets.
    fn write(&mut self, action: Action, is_acknowledged: bool) {
        for (topic, offsets) in &mut self.offsets {
            let value = match action {
                Action::Commit(target) if target == *topic => Some(self.number),
                Action::DeleteOffset(target) if target == *topic => None,
                Action::DeleteGroup => None,
                _ => continue,
            };
            if !is_acknowledged {
                offsets.unconfirmed.push(value);
                continue;
            }

            offsets.acknowledged = value;
            if value.is_some() {
                offsets.unconfirmed.clear();
            }
        }
    }

    /// Returns why a request must not succeed, if it must not.
    fn objection(&self, action: Action, now: u64) -> Option<&'static str> {
        let has_member = self.member.is_some_and(|(_, until)| now < until);
        match action {
            Action::DeleteGroup | Action::DeleteOffset(SUBSCRIBED) if has_member => Some("the group has a member"),
            Action::DeleteGroup | Action::DeleteOffset(_) if self.is_deleted => Some("the group was deleted"),
            _ => None,
        }
    }
}

impl Simulation {
    pub(super) fn send_group_request(&mut self) {
        let group = &mut self.administration.group;
        if let Some(expired) = group.in_flight.take_if(|it| it.sent_at + TIMEOUT_US < self.now) {
            group.write(expired.action, false);
        }

        if group.in_flight.is_some() {
            return;
        }
        let Some(coordinator) = self.group_coordinator().filter(|(at, _)| self.is_reachable(*at)) else { return };

        let topic = self.probe_random.index(self.topics.len());
        let group = &mut self.administration.group;
        let action = match self.probe_random.below(12) {
            _ if self.is_draining => Action::Fetch,
            0..3 if group.member.is_some() => Action::Leave,
            0..3 => Action::Commit(topic),
            3 if group.member.is_none() => Action::Join,
            4 | 5 => Action::DeleteOffset(topic),
            6 | 7 => Action::DeleteGroup,
            _ => Action::Fetch,
        };

        group.number += 1;
        group.offsets.entry(topic).or_default();
        group.in_flight = Some(InFlight { action, sent_at: self.now, coordinator });

        if matches!(action, Action::Commit(_) | Action::Join) {
            group.is_deleted = false;
        }

        let number = group.number;
        let leaving = if action == Action::Leave { group.member.take() } else { None };
        let (version, body) = self.build_group_request(action, leaving.map_or(number, |(member, _)| member));
        self.send_admin_request(coordinator.0, AdminRequest::Group { number }, version, &body);
    }

    /// Returns the version and the body of a request. `number` is its offset or its member id.
    fn build_group_request(&self, action: Action, number: i64) -> (i16, RequestBody) {
        let group_id = GROUP.to_owned();
        let name = |topic: usize| self.topics[topic].name.to_string();
        match action {
            Action::Commit(topic) => {
                let partitions = vec![OffsetCommitRequestPartition { committed_offset: number, ..Default::default() }];
                let topics = vec![OffsetCommitRequestTopic { name: name(topic), partitions, ..Default::default() }];
                (9, OffsetCommitRequest { group_id, topics, ..Default::default() }.into())
            }
            Action::Fetch => (7, OffsetFetchRequest { group_id, topics: None, ..Default::default() }.into()),
            Action::Join | Action::Leave => {
                let request = ConsumerGroupHeartbeatRequest {
                    group_id,
                    member_id: format!("member-{number}"),
                    member_epoch: if action == Action::Join { 0 } else { -1 },
                    rebalance_timeout_ms: 60_000,
                    subscribed_topic_names: Some(vec![name(SUBSCRIBED)]),
                    topic_partitions: Some(Vec::new()),
                    ..Default::default()
                };
                (1, request.into())
            }
            Action::DeleteOffset(topic) => {
                let partitions = vec![OffsetDeleteRequestPartition::default()];
                let topics = vec![OffsetDeleteRequestTopic { name: name(topic), partitions, ..Default::default() }];
                (0, OffsetDeleteRequest { group_id, topics, ..Default::default() }.into())
            }
            Action::DeleteGroup => {
                (2, DeleteGroupsRequest { groups_names: vec![group_id], ..Default::default() }.into())
            }
        }
    }

    pub(super) fn on_group_response(&mut self, number: i64, code: ErrorCode, body: &ResponseBody) {
        let current = self.group_coordinator();
        let group = &mut self.administration.group;
        if number != group.number {
            return;
        }
        let Some(InFlight { action, sent_at, coordinator }) = group.in_flight.take() else { return };

        if REJECTIONS.contains(&code) {
            return;
        }

        // A coordinator that has been deposed meanwhile may have responded from stale state.
        let is_deposed = current != Some(coordinator);
        if code != ErrorCode::None || self.history.exempts("wrong-deletion", Excuse::LeaderChange, |_| is_deposed) {
            return group.write(action, false);
        }

        let objection = group.objection(action, self.now).map(|why| format!("{action:?} succeeded, although {why}"));
        group.write(action, true);
        group.is_deleted |= action == Action::DeleteGroup;

        if action == Action::Join {
            group.member = Some((number, sent_at + u64::from(SESSION_MS) * 1000));
        }

        if let Some(problem) = objection.or_else(|| self.find_wrong_offset(body)) {
            self.report_once("wrong-deletion", &problem);
        }
        if action != Action::Fetch {
            self.send_group_request();
        }
    }

    fn find_wrong_offset(&self, body: &ResponseBody) -> Option<String> {
        let ResponseBody::OffsetFetch(response) = body else { return None };
        self.administration.group.offsets.iter().find_map(|(topic, possible)| {
            let name = &*self.topics[*topic].name;
            let partition = response.topics.iter().find(|it| it.name == name).and_then(|it| it.partitions.first());
            let offset = partition.map(|it| it.committed_offset);
            let is_wrong = offset != possible.acknowledged && !possible.unconfirmed.contains(&offset);
            is_wrong.then(|| format!("group {GROUP} has offset {offset:?} for {name}-0, instead of {possible:?}"))
        })
    }
}
