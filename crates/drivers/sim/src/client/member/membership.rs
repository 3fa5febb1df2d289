//! Records the coordinator's responses to a member, and the periods in which the member owned each partition.

use std::sync::Arc;

use ottla_client_core::{Consumer, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, RequestBody, ResponseBody,
};

use super::setup::{MemberSetup, REBALANCE_MS, SESSION_MS};
use crate::client::ClientIo;
use crate::client::link::SentRequest;
use crate::history::{OpKind, Operation, Outcome, Server, Tp};

#[derive(Debug)]
pub(super) struct Membership {
    process: u32,
    setup: MemberSetup,
    /// The owned partitions, each with its topic id, the time at which it was acquired, and the assigning coordinator.
    owned: OrdMap<TopicPartition, (Option<TopicId>, u64, Option<Server>)>,
    /// The last generation or member epoch recorded in the history.
    epoch: Option<i32>,
    /// The send time of the last request that renewed the member's session.
    last_contact_at: u64,
    /// The coordinator that handled that request; `None` without replication.
    last_coordinator: Option<Server>,
    /// The last assignment received under the consumer protocol.
    assigned: OrdSet<(TopicId, i32)>,
    /// If a revocation is still unacknowledged, the earliest time at which the coordinator may have started waiting for
    /// the acknowledgement.
    revoking_since: Option<u64>,
}

impl Membership {
    pub(super) const fn new(process: u32, setup: MemberSetup) -> Self {
        Self {
            process,
            setup,
            owned: OrdMap::new(),
            epoch: None,
            last_contact_at: 0,
            last_coordinator: None,
            assigned: OrdSet::new(),
            revoking_since: None,
        }
    }

    pub(super) fn on_response(&mut self, sent: &SentRequest, body: &ResponseBody, io: &mut ClientIo<'_>) {
        let (member, code, epoch) = match (&sent.body, body) {
            (RequestBody::JoinGroup(request), ResponseBody::JoinGroup(response)) => {
                (&request.member_id, response.error_code, None)
            }
            (RequestBody::Heartbeat(request), ResponseBody::Heartbeat(response)) => {
                (&request.member_id, response.error_code, None)
            }
            (RequestBody::SyncGroup(request), ResponseBody::SyncGroup(response)) => {
                (&request.member_id, response.error_code, Some(request.generation_id))
            }
            (RequestBody::ConsumerGroupHeartbeat(request), ResponseBody::ConsumerGroupHeartbeat(response))
                if request.member_epoch >= 0 =>
            {
                self.track_revocation(request, response);
                (&request.member_id, response.error_code, Some(response.member_epoch))
            }
            _ => return,
        };

        // A coordinator that is still loading its groups accepts every classic Heartbeat, so success does not prove
        // membership. A Heartbeat that was sent after the session expired therefore does not renew the session.
        let is_late = matches!(body, ResponseBody::Heartbeat(_)) && sent.invoked > self.session_end();
        if code == 0 && !is_late && sent.invoked >= self.last_contact_at {
            self.last_contact_at = sent.invoked;
            self.last_coordinator = io.server;
        }

        let should_record =
            if code == 0 { epoch.is_some() && epoch != self.epoch } else { code != ErrorCode::MemberIdRequired.code() };
        if should_record {
            self.epoch = if code == 0 { epoch } else { None };
            let epoch = if self.setup.is_mixed { None } else { self.epoch };
            let kind =
                OpKind::JoinOrHeartbeat { group: Arc::clone(&self.setup.group), member: member.as_str().into(), epoch };
            io.record_response(self.process, sent.invoked, code, kind);
        }
    }

    fn track_revocation(&mut self, request: &ConsumerGroupHeartbeatRequest, response: &ConsumerGroupHeartbeatResponse) {
        if response.error_code != 0 {
            return;
        }

        if let Some(assignment) = &response.assignment {
            let topics = assignment.topic_partitions.iter();
            self.assigned =
                topics.flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index))).collect();
        }

        let topics = request.topic_partitions.iter().flatten();
        let mut owned = topics.flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index)));
        let is_revoking = owned.any(|partition| !self.assigned.contains(&partition));

        // The response that first carried this assignment may have been lost, so the coordinator may have been waiting
        // since the previous successful request.
        self.revoking_since = is_revoking.then(|| self.revoking_since.unwrap_or(self.last_contact_at));
    }

    pub(super) fn acquire(&mut self, partitions: Vec<TopicPartition>, consumer: &Consumer, io: &ClientIo<'_>) {
        for partition in partitions {
            let id = if self.setup.assigns_by_name { None } else { consumer.topic_id(&partition) };
            self.owned.entry(partition).or_insert((id, io.now, self.last_coordinator));
        }
    }

    /// Records an ownership period for each partition. The period ends now, or earlier if the coordinator may already
    /// have evicted the member.
    pub(super) fn release(&mut self, partitions: &[TopicPartition], io: &mut ClientIo<'_>) {
        // As in Apache Kafka, the coordinator fences a member that does not revoke partitions within its rebalance
        // timeout, even if the member is still using them (KIP-848).
        let fenced_at = self.revoking_since.map_or(u64::MAX, |since| since + u64::from(REBALANCE_MS) * 1000);
        let until = io.now.min(self.session_end()).min(fenced_at);
        for partition in partitions {
            let Some((id, since, assigned_by)) = self.owned.remove(partition) else { continue };
            let tp = Tp { topic: Arc::clone(&partition.topic), partition: partition.partition.get(), id };
            io.operations.push(Operation {
                process: self.process,
                invoked: since,
                completed: until.max(since),
                outcome: Outcome::Ok,
                error: None,
                server: self.last_coordinator,
                kind: OpKind::Own { group: Arc::clone(&self.setup.group), tp, assigned_by },
            });
        }
    }

    pub(super) fn release_all(&mut self, io: &mut ClientIo<'_>) {
        self.release(&self.owned.keys().cloned().collect::<Vec<_>>(), io);
    }

    const fn session_end(&self) -> u64 {
        self.last_contact_at + SESSION_MS as u64 * 1000
    }
}
