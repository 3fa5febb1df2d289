//! Simulated classic protocol clients in a consumer group.

use ottla_protocol::messages::consumer_protocol_subscription::TopicPartition;
use ottla_protocol::messages::{HeartbeatRequest, ResponseBody, SyncGroupRequest};

use super::super::classic::{join_request, subscription_bytes};
use super::*;
use crate::coordinators::group::embedded;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Next {
    #[default]
    Join,
    Sync,
    Heartbeat,
}

impl Simulation {
    /// Sends a classic client's next request according to the protocol.
    pub(super) fn step_classic(&mut self, index: usize, is_lost: bool) {
        let code = match self.clients[index].next {
            Next::Join => self.join_classic(index, is_lost),
            Next::Sync => self.sync_classic(index, is_lost),
            Next::Heartbeat => {
                let request = HeartbeatRequest {
                    group_id: "g".to_string(),
                    member_id: self.member_id(index),
                    generation_id: self.clients[index].epoch,
                    group_instance_id: None,
                    ..HeartbeatRequest::default()
                };
                let send = |group: &mut ConsumerGroup, caller: &Caller<'_>, cx: &Context<'_>, out: &mut Outcome| {
                    group.classic_heartbeat(caller, &request, cx, out);
                };
                let response = self.harness.classic(4, |group, caller, cx, _, out| send(group, caller, cx, out));
                let ResponseBody::Heartbeat(response) = response else { panic!("{response:?}") };
                response.error_code
            }
        };
        self.check();
        if is_lost {
            return;
        }
        let code = ErrorCode::from_code(code).unwrap();
        if code == ErrorCode::RebalanceInProgress {
            self.clients[index].next = Next::Join;
        } else if code != ErrorCode::None {
            assert!([ErrorCode::UnknownMemberId, ErrorCode::IllegalGeneration].contains(&code), "{code:?}");
            self.clients[index].reset();
        }
    }

    fn join_classic(&mut self, index: usize, is_lost: bool) -> i16 {
        let member_id = self.member_id(index);
        if CLIENTS[index].0 == ClientProtocol::Eager {
            self.clients[index].owns.clear();
        }
        let owns = self.clients[index].owns.clone();
        let cx = self.harness.context();
        let owned = owns.iter().filter_map(|(topic, id)| {
            let topic = cx.topics.by_id(*topic)?.name.to_string();
            Some(TopicPartition { topic, partitions: vec![id.get()], ..TopicPartition::default() })
        });
        let metadata = subscription_bytes(SUBSCRIPTIONS[self.clients[index].subscription].0, owned.collect());
        let request = join_request(&member_id, metadata);
        let response = self.harness.classic(9, |group, caller, cx, new_uuid, out| {
            group.classic_join(caller, &request, cx, new_uuid, out);
        });
        let ResponseBody::JoinGroup(response) = response else { panic!("{response:?}") };
        if response.error_code == 0 {
            self.may_own.insert(member_id, owns);
            if !is_lost {
                let client = &mut self.clients[index];
                client.epoch = response.generation_id;
                client.next = Next::Sync;
            }
        }
        response.error_code
    }

    fn sync_classic(&mut self, index: usize, is_lost: bool) -> i16 {
        let request = SyncGroupRequest {
            group_id: "g".to_string(),
            member_id: self.member_id(index),
            generation_id: self.clients[index].epoch,
            group_instance_id: None,
            ..SyncGroupRequest::default()
        };
        let response =
            self.harness.classic(5, |group, caller, cx, _, out| group.classic_sync(caller, &request, cx, out));
        let ResponseBody::SyncGroup(response) = response else { panic!("{response:?}") };
        if response.error_code == 0 {
            let assigned = embedded::assignment(&response.assignment, self.harness.context().topics).unwrap();
            let assigned: OrdSet<TopicIdPartition> =
                assigned.iter().flat_map(|(topic, ids)| ids.iter().map(|id| (*topic, *id))).collect();
            self.may_own.entry(request.member_id).or_default().extend(assigned.iter().copied());
            if !is_lost {
                let client = &mut self.clients[index];
                // A cooperative member rejoins after revoking partitions, to report the revocation.
                client.next = if client.owns.is_subset(&assigned) { Next::Heartbeat } else { Next::Join };
                client.owns = assigned;
            }
        }
        response.error_code
    }

    pub(super) fn leave_classic(&mut self, index: usize) {
        let member_id = self.member_id(index);
        super::super::classic::leave(&mut self.harness, &member_id);
        self.clients[index].reset();
        self.may_own.remove(&member_id);
        self.check();
    }
}
