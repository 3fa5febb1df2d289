//! Property tests with random joins, leaves, timeouts, restarts, write failures and coordinator moves.

use alloc::collections::VecDeque;
use alloc::format;

use ottla_protocol::wire::Writer;
use proptest::prelude::*;

use super::*;

/// Each client's JoinGroup version and instance id.
const CLIENTS: [(i16, Option<&str>); 5] = [(0, None), (3, None), (9, None), (6, Some("six")), (9, Some("nine"))];

#[derive(Debug, Clone)]
enum Op {
    /// The client sends its next request according to the protocol.
    Step(usize),
    /// The client rejoins although the coordinator has not told it to.
    Rejoin(usize),
    /// The client rejoins with a different subscription.
    Resubscribe(usize),
    /// The client's connection closes.
    Disconnect(usize),
    /// The client restarts and loses its state. Its old connection may stay open.
    Restart(usize),
    Leave(usize),
    Advance(u64),
    /// The oldest pending write completes with this result.
    CompleteWrite(Result<(), ErrorCode>),
    /// Another coordinator loads the group from the log.
    MoveCoordinator,
}

fn op() -> impl Strategy<Value = Op> {
    let client = 0..CLIENTS.len();
    prop_oneof![
        30 => client.clone().prop_map(Op::Step),
        2 => client.clone().prop_map(Op::Rejoin),
        2 => client.clone().prop_map(Op::Resubscribe),
        2 => client.clone().prop_map(Op::Disconnect),
        2 => client.clone().prop_map(Op::Restart),
        1 => client.prop_map(Op::Leave),
        6 => (1..4_000_u64).prop_map(Op::Advance),
        2 => (4_000..70_000_u64).prop_map(Op::Advance),
        10 => Just(Op::CompleteWrite(Ok(()))),
        1 => Just(Op::CompleteWrite(Err(ErrorCode::CoordinatorNotAvailable))),
        1 => Just(Op::MoveCoordinator),
    ]
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Next {
    #[default]
    Join,
    Sync,
    Heartbeat,
}

#[derive(Debug, Clone, Default)]
struct Client {
    member_id: String,
    generation: i32,
    /// The members to compute assignments for, if this client is the leader.
    to_assign: Vec<String>,
    next: Next,
    waits_for: Option<RequestId>,
    subscription: usize,
}

/// The values that all members of a generation must agree on.
#[derive(Debug, Clone)]
struct Generation {
    protocol: Option<String>,
    leader: String,
}

struct Simulation {
    harness: Harness,
    clients: Vec<Client>,
    /// The client index and version of each request that has no response yet.
    in_flight: OrdMap<RequestId, (usize, i16)>,
    writes: VecDeque<Write>,
    /// The last group record that was written.
    log: Option<GroupMetadataValue>,
    /// An upper bound on when each member was last known to be alive, in ms.
    last_contact: OrdMap<String, u64>,
    /// The members that have a parked request.
    waiting: OrdSet<String>,
    formed: OrdMap<i32, Generation>,
    generation: i32,
}

impl Simulation {
    fn new(initial_rebalance_delay_ms: i32) -> Self {
        let mut harness = Harness::new();
        harness.settings.initial_rebalance_delay_ms = initial_rebalance_delay_ms;
        Self {
            harness,
            clients: vec![Client::default(); CLIENTS.len()],
            in_flight: OrdMap::new(),
            writes: VecDeque::new(),
            log: None,
            last_contact: OrdMap::new(),
            waiting: OrdSet::new(),
            formed: OrdMap::new(),
            generation: 0,
        }
    }

    fn step(&mut self, op: &Op) {
        match *op {
            Op::Step(client) => self.step_client(client),
            Op::Rejoin(client) => self.join(client),
            Op::Resubscribe(client) => {
                self.clients[client].subscription += 1;
                self.join(client);
            }
            Op::Disconnect(client) => {
                let gone: Vec<_> =
                    self.in_flight.iter().filter(|(_, in_flight)| in_flight.0 == client).map(|(id, _)| *id).collect();
                for request in gone {
                    self.in_flight.remove(&request);
                    self.harness.group.cancel_request(request, at(self.harness.ms));
                }
                let client = &mut self.clients[client];
                if client.waits_for.take().is_some() {
                    client.next = Next::Join;
                }
            }
            Op::Restart(client) => self.clients[client] = Client::default(),
            Op::Leave(client) => {
                let member_id = core::mem::take(&mut self.clients[client]).member_id;
                self.harness.leave(CLIENTS[client].0.min(5), &[(&member_id, None)]);
            }
            Op::Advance(ms) => self.advance(ms),
            Op::CompleteWrite(result) => self.complete_write(result),
            Op::MoveCoordinator => self.change_coordinator(),
        }
        self.process_outcome();
    }

    fn step_client(&mut self, client: usize) {
        let Client { member_id, generation, to_assign, next, waits_for, .. } = self.clients[client].clone();
        if waits_for.is_some() {
            return;
        }
        self.last_contact.insert(member_id.clone(), self.harness.ms);
        match next {
            Next::Join => self.join(client),
            Next::Sync => {
                let part = format!("{member_id}@{generation}");
                let parts: Vec<_> = to_assign.iter().map(|id| (id.as_str(), part.as_str())).collect();
                let request = self.harness.sync(&member_id, generation, &parts);
                self.sent(client, request, 5);
            }
            Next::Heartbeat => {
                let code = self.harness.heartbeat(&member_id, CLIENTS[client].1, generation);
                if code != ErrorCode::None {
                    self.on_error(client, code);
                }
            }
        }
    }

    fn join(&mut self, client: usize) {
        let Client { member_id, subscription, .. } = &self.clients[client];
        let metadata = subscription.to_string();
        // All members support all protocols, in different orders. The group record stores only the selected protocol.
        let mut protocols = [("a", ""), ("range", metadata.as_str()), ("b", "")];
        protocols.rotate_left(client % 3);
        let request = join_request(member_id, CLIENTS[client].1, &protocols);
        self.last_contact.insert(member_id.clone(), self.harness.ms);
        let version = CLIENTS[client].0;
        let request = self.harness.join_with(version, &request);
        self.sent(client, request, version);
    }

    fn sent(&mut self, client: usize, request: RequestId, version: i16) {
        self.in_flight.insert(request, (client, version));
        self.clients[client].waits_for = Some(request);
    }

    fn on_error(&mut self, client: usize, code: ErrorCode) {
        let client = &mut self.clients[client];
        client.next = Next::Join;
        if matches!(code, ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId) {
            client.member_id.clear();
        }
    }

    /// Advances time one deadline at a time, as a driver does.
    fn advance(&mut self, ms: u64) {
        let end = self.harness.ms + ms;
        for _ in 0..1_000 {
            let due = self.harness.group.next_deadline().map_or(end, |at| at.as_micros() / 1_000);
            let due = due.clamp(self.harness.ms, end);
            self.harness.advance(due - self.harness.ms);
            self.process_outcome();
            for member in self.harness.group.members.iter() {
                let member_id = &member.id;
                let expires = self.last_contact.get(member_id).copied().unwrap_or(0) + 10_000;
                assert!(
                    member.is_waiting() || expires > due,
                    "{member_id} should have expired; last contact at {}",
                    expires - 10_000
                );
            }
            if due == end && self.harness.group.next_deadline().is_none_or(|at| at.as_micros() / 1_000 > end) {
                return;
            }
        }
        panic!("the group's timers keep firing");
    }

    fn complete_write(&mut self, result: Result<(), ErrorCode>) {
        let Some(write) = self.writes.pop_front() else { return };
        if result.is_ok() {
            self.log = Some(write.record);
        }
        self.harness.group.on_write_complete(write.token, result, at(self.harness.ms), &mut self.harness.out);
    }

    fn change_coordinator(&mut self) {
        self.harness.group.unload(ErrorCode::NotCoordinator, &mut self.harness.out);
        self.process_outcome();
        assert!(self.in_flight.is_empty(), "unloading left a request without a response");
        self.writes.clear();
        let id = "g".to_string();
        let now = at(self.harness.ms);
        self.harness.group = match self.log.clone() {
            Some(record) => ClassicGroup::load(id, record, now),
            None => ClassicGroup::new(id, now),
        };
        // Generation ids that were never written may be reused.
        let logged = self.log.as_ref().map_or(0, |record| record.generation);
        assert_eq!(self.harness.group.generation(), logged);
        self.generation = logged;
        self.formed.retain(|generation, _| *generation < logged);
        self.last_contact =
            self.harness.group.members.iter().map(|member| (member.id.clone(), self.harness.ms)).collect();
    }

    /// Delivers the group's outputs and checks the invariants.
    fn process_outcome(&mut self) {
        let out = core::mem::take(&mut self.harness.out);
        self.writes.extend(out.writes);
        for change in &out.changes {
            if let Change::Joined { member_id } = change {
                self.last_contact.insert(member_id.clone(), self.harness.ms);
            }
        }
        let is_new_generation = out.changes.iter().any(|change| matches!(change, Change::GenerationFormed { .. }));
        let mut lists = 0;
        for (request, body) in out.replies {
            let (client, version) =
                self.in_flight.remove(&request).expect("a response for a request that is not in flight");
            body.encode(&mut Writer::new(), version).unwrap();
            let is_current = self.clients[client].waits_for == Some(request);
            if is_current {
                self.clients[client].waits_for = None;
            }
            if let ResponseBody::JoinGroup(response) = body {
                lists += usize::from(!response.members.is_empty());
                self.on_join_response(client, is_current, is_new_generation, response);
            } else if let ResponseBody::SyncGroup(response) = body {
                self.on_sync_response(client, is_current, &response);
            } else {
                panic!("{body:?}");
            }
        }
        assert!(!is_new_generation || lists == 1, "{lists} members of one generation received the member list");
        let group = &self.harness.group;
        assert!(group.generation() >= self.generation, "the generation decreased");
        self.generation = group.generation();
        let waiting = group.members.iter().filter(|m| m.join.is_some() || m.sync.is_some());
        let waiting: OrdSet<_> = waiting.map(|m| m.id.clone()).collect();
        for member_id in self.waiting.difference(&waiting) {
            self.last_contact.insert(member_id.clone(), self.harness.ms);
        }
        self.waiting = waiting;
        let mut supported_protocols = OrdMap::new();
        for name in group.members.iter().flat_map(|m| m.protocol_names().collect::<OrdSet<_>>()) {
            *supported_protocols.entry(name.to_string()).or_default() += 1;
        }
        assert_eq!(group.supported_protocols, supported_protocols, "the protocol counts must match the members");
        let of_pending = group.pending.iter().map(|id| join::pending_bytes(id));
        let held_bytes = group.members.iter().map(Member::held_bytes).chain(of_pending).sum::<usize>();
        assert_eq!(group.held_bytes(), held_bytes, "the total must be the sum over all members");
        let parked: OrdSet<_> =
            group.members.iter().flat_map(|m| m.join.iter().chain(&m.sync)).map(|parked| parked.request).collect();
        assert!(parked.iter().eq(self.in_flight.keys()), "parked {parked:?}, open {:?}", self.in_flight);
        let ends = group.timers.is_set(&Timer::Join) || group.timers.is_set(&Timer::Sync) || !self.writes.is_empty();
        assert!(parked.is_empty() || ends, "a parked request has no timer or write to complete it");
        assert!(group.members.iter().all(|member| group.members.find(&member.id) == Some(member.key)));
    }

    fn on_join_response(
        &mut self,
        client: usize,
        is_current: bool,
        is_new_generation: bool,
        response: JoinGroupResponse,
    ) {
        let code = ErrorCode::from_code(response.error_code).unwrap();
        if code == ErrorCode::None {
            assert_eq!(response.generation_id, self.harness.group.generation());
            assert!(
                response.members.is_empty() || response.member_id == response.leader,
                "a follower has the member list"
            );
            let received = Generation { protocol: response.protocol_name, leader: response.leader };
            let formed = self.formed.entry(response.generation_id).or_insert_with(|| received.clone());
            assert_eq!(received.protocol, formed.protocol);
            // A static leader's member id may change later in the generation.
            assert!(!is_new_generation || received.leader == formed.leader, "two leaders");
        }
        if !is_current {
            return;
        }
        if code != ErrorCode::None && code != ErrorCode::MemberIdRequired {
            self.on_error(client, code);
            return;
        }
        let client = &mut self.clients[client];
        client.member_id = response.member_id;
        if code == ErrorCode::None {
            client.next = Next::Sync;
            client.generation = response.generation_id;
            client.to_assign = response.members.into_iter().map(|member| member.member_id).collect();
        }
    }

    fn on_sync_response(&mut self, client: usize, is_current: bool, response: &SyncGroupResponse) {
        if !is_current {
            return;
        }
        let code = ErrorCode::from_code(response.error_code).unwrap();
        if code != ErrorCode::None {
            self.on_error(client, code);
            return;
        }
        let log = self.log.as_ref().expect("an assignment was sent before any group record was written");
        assert_eq!(log.generation, self.clients[client].generation, "the record is from a different generation");
        let member_id = &self.clients[client].member_id;
        let logged = log.members.iter().find(|member| member.member_id == *member_id).unwrap();
        assert_eq!(logged.assignment, response.assignment, "the assignment is not the one that was written");
        self.clients[client].next = Next::Heartbeat;
    }

    /// Lets all clients follow the protocol without faults, and asserts that the group becomes stable.
    fn heal(&mut self) {
        for _ in 0..200 {
            for client in 0..CLIENTS.len() {
                self.step(&Op::Step(client));
            }
            while !self.writes.is_empty() {
                self.step(&Op::CompleteWrite(Ok(())));
            }
            self.step(&Op::Advance(1_000));
        }
        assert_eq!(self.harness.group.state(), State::Stable);
        let group = &self.harness.group;
        assert_eq!(group.members.len(), CLIENTS.len());
        for client in &self.clients {
            assert_eq!((client.next, client.generation), (Next::Heartbeat, group.generation()));
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn random_operations_preserve_group_invariants(delay in prop_oneof![Just(0), Just(3_000)], ops in proptest::collection::vec(op(), 1..200)) {
        let mut sim = Simulation::new(delay);
        for op in &ops {
            sim.step(op);
        }
        sim.heal();
    }
}
