//! A member of a streams group (KIP-1071). It processes no records, but takes its time to revoke tasks, and sometimes
//! pauses, crashes or leaves.
//!
//! A subtopology is named after its source topic. The history therefore has each active task as the ownership of a
//! partition, and the checkers of consumer groups apply.

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::streams_group_heartbeat_request::{TaskIds, Topology};
use ottla_protocol::messages::streams_group_heartbeat_response::TaskIds as AssignedTasks;
use ottla_protocol::messages::{ApiKey, ResponseBody, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};

use super::member::SESSION_MS;
use super::{Client, ClientEvent, ClientIo};
use crate::history::{OpKind, Operation, Outcome, Server, Tp};

const GROUP: &str = "streams";
const SESSION_US: u64 = SESSION_MS as u64 * 1000;
/// The member epochs with which a member joins and leaves.
const JOIN: i32 = 0;
const LEAVE: i32 = -1;

#[derive(Debug, Default)]
pub(crate) struct StreamsMember {
    process: u32,
    topology: Topology,
    connected: bool,
    /// The correlation id and the send time of the pending heartbeat.
    in_flight: Option<(i32, u64)>,
    member_id: String,
    epoch: i32,
    /// The active tasks of the latest assignment.
    assigned: Vec<Tp>,
    standby: Vec<Tp>,
    /// The active tasks that are running, each with its start time and the coordinator that assigned it.
    running: OrdMap<Tp, (u64, Option<Server>)>,
    /// The earliest time at which the session may expire.
    session_end: u64,
    /// The coordinator that last renewed the session.
    coordinator: Option<Server>,
}

impl StreamsMember {
    pub(crate) fn new(process: u32, topology: Topology) -> Self {
        Self { process, topology, ..Self::default() }
    }

    fn advance(&mut self, io: &mut ClientIo<'_>) {
        let pause_us = io.random.between(100_000, 400_000);
        io.wake_in(pause_us);

        if !self.connected || self.in_flight.is_some() {
            return;
        }
        if !io.is_draining && self.epoch != JOIN && io.random.chance(1, 20) {
            return self.disrupt(io);
        }

        if io.random.chance(2, 3) {
            self.revoke(io);
        }

        if self.epoch == JOIN {
            // With the same id, a delayed join would tell the coordinator that this member has no tasks.
            self.member_id = format!("member-{}-{}", self.process, io.now);
        }

        self.in_flight = Some((self.send_heartbeat(self.epoch, io), io.now));
    }

    /// Leaves, crashes or only pauses.
    fn disrupt(&mut self, io: &mut ClientIo<'_>) {
        match io.random.below(3) {
            0 => {
                self.end(io);
                self.send_heartbeat(LEAVE, io);
            }
            1 => self.end(io),
            _ => {}
        }

        let pause_us = io.random.between(50_000, 2 * SESSION_US);
        io.wake_in(pause_us);
    }

    fn send_heartbeat(&self, member_epoch: i32, io: &mut ClientIo<'_>) -> i32 {
        let request = StreamsGroupHeartbeatRequest {
            group_id: GROUP.to_owned(),
            member_id: self.member_id.clone(),
            member_epoch,
            // Only an expired session takes tasks away from this member.
            rebalance_timeout_ms: 300_000,
            topology: (member_epoch == JOIN).then(|| self.topology.clone()),
            active_tasks: Some(to_wire(self.running.keys())),
            standby_tasks: Some(to_wire(self.standby.iter().filter(|task| !self.running.contains_key(*task)))),
            warmup_tasks: Some(Vec::new()),
            process_id: Some(format!("process-{}", self.process)),
            ..Default::default()
        };

        let version = io.version(ApiKey::StreamsGroupHeartbeat, 0);
        io.send_request(version, request.into())
    }

    fn on_response(&mut self, invoked: u64, response: &StreamsGroupHeartbeatResponse, io: &mut ClientIo<'_>) {
        let code = response.error_code;
        let epoch = (code == 0).then_some(response.member_epoch);
        if epoch != Some(self.epoch) {
            let kind = OpKind::JoinOrHeartbeat { group: GROUP.into(), member: self.member_id.as_str().into(), epoch };
            io.record_response(self.process, invoked, code, kind);
        }

        if [ErrorCode::UnknownMemberId.code(), ErrorCode::FencedMemberEpoch.code()].contains(&code) {
            self.end(io);
        }

        let Some(epoch) = epoch else { return };
        self.epoch = epoch;
        self.session_end = invoked + SESSION_US;
        self.coordinator = io.server;

        if let (Some(active), Some(standby)) = (&response.active_tasks, &response.standby_tasks) {
            self.assigned = from_wire(active);
            self.standby = from_wire(standby);
            for task in &self.assigned {
                self.running.entry(task.clone()).or_insert((io.now, io.server));
            }
        }
    }

    /// Stops the tasks that are no longer assigned, and records how long the member has owned them.
    fn revoke(&mut self, io: &mut ClientIo<'_>) {
        for (tp, (since, assigned_by)) in self.running.iter().filter(|(task, _)| !self.assigned.contains(task)) {
            io.operations.push(Operation {
                process: self.process,
                invoked: *since,
                completed: io.now.min(self.session_end).max(*since),
                outcome: Outcome::Ok,
                error: None,
                server: self.coordinator,
                kind: OpKind::Own { group: GROUP.into(), tp: tp.clone(), assigned_by: *assigned_by },
            });
        }

        self.running.retain(|task, _| self.assigned.contains(task));
    }
}

impl Client for StreamsMember {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        match event {
            ClientEvent::Connected => {
                self.connected = true;
                self.advance(io);
            }
            ClientEvent::Closed => {
                self.connected = false;
                self.in_flight = None;
            }
            ClientEvent::Wake => self.advance(io),
            ClientEvent::Response(correlation, body) => {
                if let ResponseBody::StreamsGroupHeartbeat(response) = &*body
                    && let Some((_, invoked)) = self.in_flight.take_if(|(id, _)| *id == correlation)
                {
                    self.on_response(invoked, response, io);
                }
            }
            ClientEvent::Frame { .. } | ClientEvent::Disconnected(_) => {}
        }
    }

    fn is_done(&self) -> bool {
        self.epoch != JOIN && self.running.keys().all(|task| self.assigned.contains(task))
    }

    fn streams_assignment(&self) -> Option<(i32, Vec<&Tp>)> {
        Some((self.epoch, self.running.keys().collect()))
    }

    /// Gives up all tasks. The next heartbeat is a join.
    fn end(&mut self, io: &mut ClientIo<'_>) {
        self.epoch = JOIN;
        self.assigned.clear();
        self.standby.clear();
        self.revoke(io);
    }
}

fn to_wire<'a>(tasks: impl Iterator<Item = &'a Tp>) -> Vec<TaskIds> {
    let mut subtopologies: OrdMap<String, Vec<i32>> = OrdMap::new();
    for task in tasks {
        subtopologies.entry(task.topic.to_string()).or_default().push(task.partition);
    }

    let ids = |(subtopology_id, partitions)| TaskIds { subtopology_id, partitions, ..Default::default() };
    subtopologies.into_iter().map(ids).collect()
}

fn from_wire(assigned: &[AssignedTasks]) -> Vec<Tp> {
    let mut tasks = Vec::new();
    for ids in assigned {
        let topic = ids.subtopology_id.as_str();
        tasks.extend(ids.partitions.iter().map(|&partition| Tp { topic: topic.into(), partition, id: None }));
    }
    tasks
}
