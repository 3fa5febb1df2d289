//! Property tests with random joins, leaves, timeouts, restarts, topic changes, lost responses and coordinator moves.

mod classic;

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{PartitionId, TopicId, Uuid};
use ottla_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use proptest::prelude::*;

use super::super::*;
use super::harness::{Harness, heartbeat, join};
use super::records::rebuilt;
use crate::coordinators::group::assign;
use crate::coordinators::group::modern::State;
use classic::Next;

/// Each client's protocol and instance id.
const CLIENTS: [(ClientProtocol, Option<&str>); 7] = [
    (ClientProtocol::Consumer, None),
    (ClientProtocol::Consumer, None),
    (ClientProtocol::Consumer, None),
    (ClientProtocol::Consumer, Some("three")),
    (ClientProtocol::Consumer, Some("four")),
    (ClientProtocol::Eager, None),
    (ClientProtocol::Cooperative, None),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ClientProtocol {
    Consumer,
    /// The classic protocol with eager rebalancing: revokes all partitions before rejoining.
    Eager,
    /// The classic protocol with cooperative rebalancing: keeps its partitions while rejoining (KIP-429).
    Cooperative,
}

/// The possible subscriptions, each with topic names and a pattern.
const SUBSCRIPTIONS: [(&[&str], &str); 5] =
    [(&["a", "b"], ""), (&["a", "b"], ""), (&["a"], ""), (&["c"], "a|b"), (&[], ".*")];

/// The possible broker rack layouts. Clients may also be in rack `z`.
const RACKS: [&[&str]; 4] = [&[], &["x", "y"], &["y", "x"], &["x", "x"]];

#[derive(Debug, Clone)]
enum Op {
    /// The client sends its next request according to the protocol. The response may be lost.
    Step {
        client: usize,
        is_lost: bool,
    },
    /// The client sends its next request, but the write fails. The group is reloaded, and the client gets no response.
    FailWrite(usize),
    /// The client applies the assignment from its last response.
    ApplyAssignment(usize),
    Resubscribe(usize, usize),
    /// The client moves to another rack.
    ChangeRack(usize, &'static str),
    /// The brokers switch to another rack layout.
    ChangeBrokerRacks(usize),
    /// The client restarts and loses its state.
    Restart(usize),
    Leave(usize),
    Commit(usize),
    Advance(u64),
    /// Grows a topic to this partition count. A count of 0 deletes the topic, and re-creating it gives it a new id.
    Resize(usize, i32),
    /// Another coordinator loads the group from the log.
    MoveCoordinator,
}

fn op() -> impl Strategy<Value = Op> {
    let client = 0..CLIENTS.len();
    prop_oneof![
        30 => (client.clone(), proptest::bool::weighted(0.1)).prop_map(|(client, is_lost)| Op::Step { client, is_lost }),
        1 => client.clone().prop_map(Op::FailWrite),
        20 => client.clone().prop_map(Op::ApplyAssignment),
        2 => (client.clone(), 0..SUBSCRIPTIONS.len()).prop_map(|(client, to)| Op::Resubscribe(client, to)),
        2 => (client.clone(), prop::sample::select(vec!["x", "y", "z"])).prop_map(|(client, to)| Op::ChangeRack(client, to)),
        1 => (0..RACKS.len()).prop_map(Op::ChangeBrokerRacks),
        2 => client.clone().prop_map(Op::Restart),
        2 => client.clone().prop_map(Op::Leave),
        5 => client.prop_map(Op::Commit),
        8 => (1..6_000_u64).prop_map(Op::Advance),
        1 => (6_000..60_000_u64).prop_map(Op::Advance),
        2 => (0..3_usize, 0..5_i32).prop_map(|(topic, count)| Op::Resize(topic, count)),
        1 => Just(Op::MoveCoordinator),
    ]
}

type TopicIdPartition = (TopicId, PartitionId);

/// A consumer's local state.
#[derive(Debug, Clone, Default)]
struct Client {
    /// The number of restarts.
    incarnation: u32,
    epoch: i32,
    subscription: usize,
    rack: Option<&'static str>,
    owns: OrdSet<TopicIdPartition>,
    /// The assignment from the last response.
    assigned: OrdSet<TopicIdPartition>,
    /// The owned partitions in the last acknowledged heartbeat. `None` after a lost response, so that the next
    /// heartbeat sets all fields.
    reported: Option<OrdSet<TopicIdPartition>>,
    /// The next request, if the client uses the classic protocol.
    next: Next,
}

impl Client {
    fn reset(&mut self) {
        self.next = Next::Join;
        self.epoch = 0;
        self.reported = None;
        self.owns.clear();
        self.assigned.clear();
    }
}

struct Simulation {
    harness: Harness,
    topics: [(u128, i32); 3],
    clients: Vec<Client>,
    log: Vec<GroupRecord>,
    /// The partitions that each member may consider its own. A partition is added when a response assigns it. It is
    /// removed when the member confirms the revocation or leaves.
    may_own: OrdMap<String, OrdSet<TopicIdPartition>>,
    epoch: i32,
}

impl Simulation {
    fn new() -> Self {
        let mut sim = Self {
            harness: Harness::new(&[]),
            topics: [(1, 4), (2, 3), (3, 1)],
            clients: vec![Client::default(); CLIENTS.len()],
            log: Vec::new(),
            may_own: OrdMap::new(),
            epoch: 0,
        };
        sim.publish_topics();
        sim
    }

    fn publish_topics(&mut self) {
        let all = self.topics.iter().zip(["a", "b", "c"]).filter(|((_, count), _)| *count > 0);
        let all: Vec<_> = all.map(|((id, count), name)| (Uuid::from_u128(1000 + id), name, *count)).collect();
        self.harness.set_topics_with_ids(&all);
    }

    fn step(&mut self, op: &Op) {
        match *op {
            Op::Step { client, is_lost } if CLIENTS[client].0 != ClientProtocol::Consumer => {
                self.step_classic(client, is_lost)
            }
            Op::Step { client, is_lost } => {
                let request = self.request(client);
                self.send(client, &request, is_lost);
            }
            Op::FailWrite(client) if CLIENTS[client].0 != ClientProtocol::Consumer => {}
            Op::FailWrite(client) => {
                let request = self.request(client);
                self.harness.send(1, &request);
                self.clients[client].reported = None;
                self.harness.records();
                self.harness.changes();
                self.load();
            }
            // Classic members apply an assignment as soon as they receive it.
            Op::ApplyAssignment(client) if CLIENTS[client].0 != ClientProtocol::Consumer => {}
            Op::ApplyAssignment(client) => {
                let client = &mut self.clients[client];
                client.owns.clone_from(&client.assigned);
            }
            Op::Resubscribe(client, to) => {
                self.clients[client].subscription = to;
                self.clients[client].reported = None;
                self.clients[client].next = Next::Join;
            }
            Op::ChangeRack(client, to) => {
                self.clients[client].rack = Some(to);
                self.clients[client].reported = None;
            }
            Op::ChangeBrokerRacks(to) => {
                self.harness.racks = RACKS[to].to_vec();
                self.publish_topics();
            }
            Op::Restart(client) => {
                self.clients[client].reset();
                self.clients[client].incarnation += 1;
            }
            Op::Leave(client) if CLIENTS[client].0 != ClientProtocol::Consumer => self.leave_classic(client),
            Op::Leave(client) if self.clients[client].epoch > 0 => {
                let epoch = if CLIENTS[client].1.is_some() { -2 } else { -1 };
                let mut request = heartbeat(&self.member_id(client), epoch, None);
                request.instance_id = CLIENTS[client].1.map(ToString::to_string);
                self.harness.send(1, &request);
                self.clients[client].reset();
                self.may_own.remove(&self.member_id(client));
                self.check();
            }
            Op::Leave(_) => {}
            Op::Commit(client) => self.commit(client),
            Op::Advance(ms) => self.advance(ms),
            Op::Resize(topic, count) => {
                let (id, now) = &mut self.topics[topic];
                if count == 0 {
                    *id += 10;
                }
                *now = if count == 0 { 0 } else { count.max(*now) };
                self.publish_topics();
            }
            Op::MoveCoordinator => self.load(),
        }
    }

    fn member_id(&self, client: usize) -> String {
        format!("{client}-{}", self.clients[client].incarnation)
    }

    /// Builds the next heartbeat of a well-behaved client.
    fn request(&self, index: usize) -> ConsumerGroupHeartbeatRequest {
        let client = &self.clients[index];
        let (names, pattern) = SUBSCRIPTIONS[client.subscription];
        let is_same = client.reported.as_ref() == Some(&client.owns);
        let mut request = if client.epoch == 0 || client.reported.is_none() {
            ConsumerGroupHeartbeatRequest {
                member_epoch: client.epoch,
                subscribed_topic_regex: Some(pattern.to_string()),
                rack_id: client.rack.map(ToString::to_string),
                ..join(&self.member_id(index), names)
            }
        } else {
            heartbeat(&self.member_id(index), client.epoch, None)
        };
        if !is_same {
            let topic = |(topic_id, id): &TopicIdPartition| TopicPartitions {
                topic_id: *topic_id,
                partitions: vec![id.get()],
                ..TopicPartitions::default()
            };
            request.topic_partitions = Some(client.owns.iter().map(topic).collect());
        }
        request.instance_id = CLIENTS[index].1.map(ToString::to_string);
        request
    }

    fn send(&mut self, index: usize, request: &ConsumerGroupHeartbeatRequest, is_lost: bool) {
        let response = self.harness.send(1, request);
        let code = ErrorCode::from_code(response.error_code).unwrap();
        let member_id = self.member_id(index);
        if code == ErrorCode::None {
            let may_own = self.may_own.entry(member_id).or_default();
            if request.topic_partitions.is_some() {
                may_own.clone_from(&self.clients[index].owns);
            }
            may_own.extend(assigned_in(&response).into_iter().flatten());
        }
        self.check();
        let client = &mut self.clients[index];
        if is_lost {
            client.reported = None;
            if request.topic_partitions.is_some() {
                // The request listed only `owns`, so the coordinator may have reassigned any partition that the client
                // was assigned but has not applied yet. Make the client forget those partitions. A real client could
                // still start consuming them before the next response; the protocol cannot prevent that.
                client.assigned.clone_from(&client.owns);
            }
            return;
        }
        if code == ErrorCode::None {
            assert!(response.member_epoch >= client.epoch, "the member epoch decreased");
            client.epoch = response.member_epoch;
            client.reported = Some(client.owns.clone());
            client.assigned = assigned_in(&response).unwrap_or_else(|| client.assigned.clone());
        } else if code == ErrorCode::UnreleasedInstanceId {
            // The previous incarnation crashed, and holds the instance id until its session expires.
            assert!(CLIENTS[index].1.is_some() && client.incarnation > 0);
        } else {
            let expected = [ErrorCode::UnknownMemberId, ErrorCode::FencedMemberEpoch, ErrorCode::GroupIdNotFound];
            assert!(expected.contains(&code), "{response:?}");
            client.reset();
        }
    }

    /// Asserts that a member can commit offsets for all partitions that it owns. If its epoch is stale, also asserts
    /// that it cannot commit offsets for partitions that other members own.
    fn commit(&mut self, index: usize) {
        let member_id = self.member_id(index);
        let client = &self.clients[index];
        let group = &self.harness.group;
        let commit =
            |tps: &[TopicIdPartition]| group.check_commit(9, &member_id, client.epoch, tps.iter().copied().map(Some));
        // Commits for deleted topics are rejected regardless of the epoch.
        let topics = self.harness.context().topics;
        let owns: Vec<_> = client.owns.iter().copied().filter(|(topic, _)| topics.by_id(*topic).is_some()).collect();
        let Some(member) = group.durable.members.get(member_id.as_str()) else {
            assert!(group.is_empty() || commit(&owns) == Err(ErrorCode::UnknownMemberId));
            return;
        };
        if client.epoch > 0 {
            assert_eq!(commit(&owns), Ok(()), "{client:?}");
        }
        if member.current.epoch != client.epoch {
            for tp in self.may_own.iter().filter(|(other, _)| **other != member_id).flat_map(|(_, tps)| tps) {
                let code = if member.is_classic() { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch };
                assert_eq!(commit(&[*tp]), Err(code), "{client:?}");
            }
        }
    }

    /// Advances time one deadline at a time, as a driver does.
    fn advance(&mut self, ms: u64) {
        let end = self.harness.ms + ms;
        while let Some(due) =
            self.harness.group.next_deadline().map(|at| at.as_micros() / 1_000).filter(|due| *due <= end)
        {
            self.harness.advance(due.saturating_sub(self.harness.ms));
            let next = self.harness.group.next_deadline();
            assert!(next.is_none_or(|at| at.as_micros() / 1_000 > due), "an expired timer fires again");
            self.check();
        }
        self.harness.advance(end - self.harness.ms);
    }

    fn load(&mut self) {
        self.harness.load(rebuilt(&self.log));
    }

    /// Appends the new records to the log and checks the invariants.
    fn check(&mut self) {
        let records = self.harness.records();
        if !records.is_empty() {
            self.log.extend(records);
            assert_eq!(
                rebuilt(&self.log).durable,
                self.harness.group.durable,
                "replaying the log gives a different state"
            );
        }
        if self.log.len() > 200 {
            self.log = compacted(&self.log);
            assert_eq!(
                rebuilt(&self.log).durable,
                self.harness.group.durable,
                "replaying the compacted log gives a different state"
            );
        }
        for change in self.harness.changes() {
            if let Change::Left { member_id, .. } = &change {
                self.may_own.remove(&**member_id);
            }
            if matches!(change, Change::Assigned { .. }) {
                self.check_assignment();
            }
        }
        let group = &self.harness.group;
        assert!(group.epoch() >= self.epoch, "the group epoch decreased");
        self.epoch = group.epoch();
        let topics = self.harness.context().topics;
        let mut owners: OrdMap<TopicIdPartition, &String> = OrdMap::new();
        for (member_id, tps) in &self.may_own {
            // Ownership of a deleted topic's partitions is irrelevant.
            for tp in tps.iter().filter(|(topic, _)| topics.by_id(*topic).is_some()) {
                let other = owners.insert(*tp, member_id);
                assert!(other.is_none(), "{tp:?} is owned by {member_id} and {other:?}");
            }
        }
    }

    /// Asserts that the assignor is idempotent: given the current target, it returns the same assignment.
    fn check_assignment(&self) {
        let group = &self.harness.group;
        let cx = self.harness.context();
        let members = group.subscribers(&cx);
        let racks = group.racks(&group.subscribed(&cx), &cx);
        let topics = cx.topics.iter().map(|topic| (topic.id, i32::try_from(topic.partitions.len()).unwrap()));
        let targets = assign::uniform(&members, &topics.collect(), &racks);
        for (member, target) in members.iter().zip(targets) {
            assert_eq!(member.target, target, "{}", member.member_id);
        }
    }

    /// Lets all clients follow the protocol without faults. Asserts that the group becomes stable, with every partition
    /// of a subscribed topic owned by exactly one subscriber.
    fn heal(&mut self) {
        for _ in 0..40 {
            for client in 0..CLIENTS.len() {
                self.step(&Op::Step { client, is_lost: false });
                self.step(&Op::ApplyAssignment(client));
            }
            self.advance(5_000);
        }
        assert_eq!(self.harness.group.state(), State::Stable);
        assert_eq!(self.harness.group.len(), CLIENTS.len());
        // The final assignment must reflect the current topics, racks and subscriptions.
        self.check_assignment();
        let cx = self.harness.context();
        let mut read = OrdSet::new();
        for client in &self.clients {
            let (names, pattern) = SUBSCRIPTIONS[client.subscription];
            for tp in &client.owns {
                let name = &*cx.topics.by_id(tp.0).expect("owned partitions belong to existing topics").name;
                assert!(names.contains(&name) || pattern == ".*" || pattern.split('|').any(|it| it == name));
                assert!(read.insert(*tp), "{tp:?} has two owners");
            }
        }
        let subscribed = cx.topics.iter().filter(|topic| self.harness.group.is_subscribed(&topic.name));
        assert_eq!(read.len(), subscribed.map(|topic| topic.partitions.len()).sum::<usize>());
    }
}

fn assigned_in(response: &ConsumerGroupHeartbeatResponse) -> Option<OrdSet<TopicIdPartition>> {
    let topics = &response.assignment.as_ref()?.topic_partitions;
    Some(topics.iter().flat_map(|t| t.partitions.iter().map(|id| (t.topic_id, PartitionId::new(*id)))).collect())
}

/// Returns the last record for each key, in log order.
fn compacted(log: &[GroupRecord]) -> Vec<GroupRecord> {
    let keys: Vec<_> = log.iter().map(|record| record.to_key_value().unwrap().0).collect();
    let last: OrdMap<_, _> = keys.iter().zip(0..).collect();
    (0..).zip(log).zip(&keys).filter(|((at, _), key)| last[key] == *at).map(|((_, record), _)| record.clone()).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn random_operations_preserve_group_invariants(ops in proptest::collection::vec(op(), 1..200)) {
        let mut sim = Simulation::new();
        for op in &ops {
            sim.step(op);
        }
        sim.heal();
    }
}
