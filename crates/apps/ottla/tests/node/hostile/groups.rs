//! Attacks on the group coordinator, during which healthy groups must still be served.

use std::io::Write as _;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_protocol::messages::{
    ApiKey, ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    FindCoordinatorRequest, JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest, OffsetDeleteRequest, RequestBody,
    ResponseBody,
};

use super::{BASE_MIB, Harness, Random};
use crate::members::{
    CONSUMER_HEARTBEAT_VERSION, SoleMember, commit, committed, consumer_heartbeat, expect_join_response,
    find_coordinator, heartbeat, join, offset_fetch, sync,
};
use crate::testkit::{Client, Node, TempDir, call, exit, request_frame, wait_until};

/// Short timeouts, so that groups rebalance and expire members quickly.
const SETTINGS: [&str; 14] = [
    "--set",
    "group.initial.rebalance.delay.ms=0",
    "--set",
    "group.min.session.timeout.ms=1",
    "--set",
    "group.max.session.timeout.ms=10000",
    "--set",
    "group.consumer.min.session.timeout.ms=1",
    "--set",
    "group.consumer.session.timeout.ms=10000",
    "--set",
    "group.consumer.max.session.timeout.ms=10000",
    "--set",
    "offsets.topic.num.partitions=2",
];

/// Runs one member of each protocol until `is_done` is set, and asserts that neither sees a rebalance. Both send
/// heartbeats, and the classic member also commits and fetches offsets. Returns the last committed offset.
fn run_healthy_members(address: SocketAddr, is_done: &AtomicBool) -> i64 {
    let mut classic = SoleMember::join(address, "well");
    let mut client = Client::connect(address);
    let mut send_heartbeat = |member_id: &str, epoch| {
        let body = consumer_heartbeat("well-too", member_id, epoch).into();
        let ResponseBody::ConsumerGroupHeartbeat(response) = client.request(CONSUMER_HEARTBEAT_VERSION, &body).unwrap()
        else {
            panic!("unexpected response type")
        };
        assert_eq!(response.error_code, 0, "{response:?}");
        response.member_epoch
    };
    find_coordinator(&mut classic.client, "well-too");
    let epoch = send_heartbeat("one", 0);
    for offset in 0.. {
        assert_eq!(classic.heartbeat(), ErrorCode::None);
        classic.commit(offset);
        assert_eq!(send_heartbeat("one", epoch), epoch);
        if is_done.load(Ordering::Acquire) {
            return offset;
        }
        thread::sleep(Duration::from_millis(2));
    }
    unreachable!("the loop returns when the attack ends")
}

/// Stops the healthy members when dropped, even if the attack panics.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Release);
    }
}

/// Runs `attack` alongside the healthy groups. Returns the last offset committed in group `well`.
fn with_healthy_groups(address: SocketAddr, attack: impl FnOnce()) -> i64 {
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let healthy = scope.spawn(|| run_healthy_members(address, &is_done));
        let stop_guard = StopOnDrop(&is_done);
        attack();
        drop(stop_guard);
        healthy.join().expect("the healthy groups were served")
    })
}

/// Builds one request for each group API, as the given member would send it.
fn requests(group: &str, member_id: &str, generation_id: i32) -> Vec<RequestBody> {
    let groups = || vec![group.to_owned()];
    let partitions = vec![OffsetDeleteRequestPartition::default()];
    let topic = OffsetDeleteRequestTopic { name: "target".to_owned(), partitions, ..Default::default() };
    let leaver = MemberIdentity { member_id: member_id.to_owned(), ..Default::default() };
    vec![
        join(group, member_id).into(),
        sync(group, member_id, generation_id, &[(member_id, "all")]).into(),
        heartbeat(group, member_id, generation_id).into(),
        commit(group, member_id, generation_id, 7).into(),
        offset_fetch(group).into(),
        consumer_heartbeat(group, member_id, generation_id).into(),
        FindCoordinatorRequest { coordinator_keys: groups(), ..Default::default() }.into(),
        DescribeGroupsRequest { groups: groups(), ..Default::default() }.into(),
        ConsumerGroupDescribeRequest { group_ids: groups(), ..Default::default() }.into(),
        ListGroupsRequest::default().into(),
        OffsetDeleteRequest { group_id: group.to_owned(), topics: vec![topic], ..Default::default() }.into(),
        LeaveGroupRequest { group_id: group.to_owned(), members: vec![leaver], ..Default::default() }.into(),
        DeleteGroupsRequest { groups_names: groups(), ..Default::default() }.into(),
    ]
}

/// Encodes the requests from `requests` at every version that can represent them.
fn frames(group: &str, member_id: &str, generation_id: i32) -> Vec<(ApiKey, i16, Vec<u8>)> {
    let mut frames = Vec::new();
    for body in requests(group, member_id, generation_id) {
        let api = body.api_key();
        for version in api.stable_versions() {
            if let Some(frame) = try_frame(version, &body) {
                frames.push((api, version, frame));
            }
        }
    }
    frames
}

fn try_frame(version: i16, body: &RequestBody) -> Option<Vec<u8>> {
    let header = ottla_protocol::frame::RequestHeader {
        api_key: body.api_key(),
        version,
        correlation_id: 1,
        client_id: Some("hostile".to_owned()),
    };
    Some(ottla_protocol::frame::encode_request(&header, body).ok()?.to_bytes().to_vec())
}

#[test]
fn group_survives_requests_truncated_at_every_byte() {
    let harness = Harness::start(&SETTINGS);
    let address = harness.node.kafka;
    with_healthy_groups(address, || {
        let victim = SoleMember::join(address, "victim");
        let frames = frames("victim", &victim.member_id, victim.generation_id);
        let apis = frames.iter().map(|(api, ..)| *api).collect::<std::collections::BTreeSet<_>>();
        assert_eq!(apis.len(), 13);
        let victim = &std::sync::Mutex::new(victim);
        thread::scope(|scope| {
            for chunk in frames.chunks(frames.len().div_ceil(4)) {
                scope.spawn(move || {
                    for (api, version, frame) in chunk {
                        for end in 5..frame.len() {
                            let length = i32::try_from(end - 4).unwrap().to_be_bytes();
                            let mut client = Client::connect(address);
                            let _ = client.stream.write_all(&[&length, &frame[4..end]].concat());
                            client.half_close();
                            assert_eq!(client.wait_for_close(), 0, "{} {version} truncated at {end}", api.name());
                        }
                        // The whole attack can take longer than a session.
                        assert_eq!(victim.lock().unwrap().heartbeat(), ErrorCode::None);
                    }
                });
            }
        });
        victim.lock().unwrap().commit(1);
    });
    harness.finish("truncated group requests", BASE_MIB);
}

/// A hostile client, with the member ids it has obtained and the frames it has sent.
struct Attacker {
    random: Random,
    address: SocketAddr,
    member_ids: Vec<String>,
    sent: Vec<Vec<u8>>,
}

impl Attacker {
    const GROUPS: [&str; 3] = ["a", "b", "c"];

    /// Obtains a new member id through JoinGroup.
    fn obtain_member_id(&mut self) {
        let group = Self::GROUPS[self.random.below(3)];
        let mut client = Client::connect(self.address);
        let response = expect_join_response(client.request(9, &with_short_timeouts(join(group, "")).into()).unwrap());
        self.member_ids.push(response.member_id);
    }

    /// Returns a new or replayed request frame, possibly with up to three bytes of its body corrupted.
    fn frame(&mut self) -> Vec<u8> {
        if !self.sent.is_empty() && self.random.below(4) == 0 {
            return self.sent[self.random.below(self.sent.len())].clone();
        }
        let group = Self::GROUPS[self.random.below(3)];
        let member_id = self.member_ids[self.random.below(self.member_ids.len())].clone();
        let generation_id = i32::try_from(self.random.below(12)).unwrap() - 1;
        let mut bodies = requests(group, &member_id, generation_id);
        // Without a member id, a client that predates KIP-394 joins as a new member, and its request is parked.
        bodies.push(join(group, "").into());
        let mut body = bodies.swap_remove(self.random.below(bodies.len()));
        if let RequestBody::JoinGroup(join) = &mut body {
            *join = with_short_timeouts(std::mem::take(join));
        }
        let versions = body.api_key().stable_versions();
        let span = usize::try_from(versions.end() - versions.start()).unwrap();
        let version = versions.start() + i16::try_from(self.random.below(span + 1)).unwrap();
        let Some(mut frame) = try_frame(version, &body) else { return self.frame() };
        if self.random.below(3) == 0 {
            // Keep the first 21 bytes (the length prefix and the header up to the end of the client id), since they
            // determine how the rest is parsed.
            for _ in 0..=self.random.below(3) {
                if frame.len() == 21 {
                    break;
                }
                let at = 21 + self.random.below(frame.len() - 21);
                frame[at] = self.random.next().to_le_bytes()[0];
            }
        }
        self.sent.push(frame.clone());
        frame
    }

    /// Pipelines a few requests, then disconnects immediately or after briefly reading responses.
    fn attack(&mut self) {
        if self.member_ids.len() < 4 || self.random.below(8) == 0 {
            self.obtain_member_id();
        }
        let frames: Vec<_> = (0..=self.random.below(5)).flat_map(|_| self.frame()).collect();
        let mut client = Client::connect(self.address);
        let _ = client.stream.write_all(&frames);
        if self.random.below(2) == 0 {
            client.stream.set_read_timeout(Some(Duration::from_millis(3))).unwrap();
            while client.read_frame().is_ok() {}
        }
    }
}

/// Shortens the timeouts, so that the member expires soon after its client disconnects.
fn with_short_timeouts(join: JoinGroupRequest) -> JoinGroupRequest {
    JoinGroupRequest { session_timeout_ms: 50, rebalance_timeout_ms: 50, ..join }
}

/// Returns the id and state of every group.
fn list_groups(client: &mut Client) -> Vec<(String, String)> {
    let response = call!(client, ListGroups, 5, ListGroupsRequest::default());
    assert_eq!(response.error_code, 0);
    response.groups.into_iter().map(|group| (group.group_id, group.group_state)).collect()
}

#[test]
fn groups_reload_after_corrupted_and_replayed_requests() {
    const ROUNDS: usize = 1500;
    let dir = TempDir::new("hostile-groups");
    let data = dir.join("data");
    let node = Node::start_on(&data, &SETTINGS);
    let address = node.kafka;
    let mut client = Client::connect(address);
    client.create_topic("target", &[]);
    find_coordinator(&mut client, "a");
    let committed_last = with_healthy_groups(address, || {
        thread::scope(|scope| {
            for seed in 1..=4 {
                scope.spawn(move || {
                    let mut attacker =
                        Attacker { random: Random(seed), address, member_ids: Vec::new(), sent: Vec::new() };
                    (0..ROUNDS).for_each(|_| attacker.attack());
                });
            }
        });
    });
    // Wait until the attackers' members have expired.
    let is_done = |(id, state): &(String, String)| state == "Empty" || id.starts_with("well");
    wait_until(|| list_groups(&mut client).iter().all(is_done));
    let before = list_groups(&mut client);
    assert!(before.iter().any(|(id, _)| id == "a"), "{before:?}");
    node.kill();
    let node = Node::start_on(&data, &SETTINGS);
    let mut client = Client::connect(node.kafka);
    for group in ["a", "b", "c", "well", "well-too"] {
        find_coordinator(&mut client, group);
    }
    assert_eq!(committed(&mut client, "well"), Ok(committed_last));
    let names = |groups: Vec<(String, String)>| groups.into_iter().map(|(id, _)| id).collect::<Vec<_>>();
    assert_eq!(names(list_groups(&mut client)), names(before));
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));
}

#[test]
fn rebalance_completes_after_waiting_clients_disconnect() {
    const WAVES: usize = 10;
    const COUNT: usize = 100;
    let harness = Harness::start(&SETTINGS);
    let address = harness.node.kafka;
    with_healthy_groups(address, || {
        // This member sends heartbeats but does not rejoin, so all other joins stay parked.
        let mut blocker = SoleMember::join(address, "waiting");
        for wave in 0..WAVES {
            let mut clients: Vec<_> = (0..COUNT).map(|_| Client::connect(address)).collect();
            for client in &mut clients {
                let mut frames = request_frame(1, 3, &with_short_timeouts(join("waiting", "")).into()).to_vec();
                if wave % 2 == 0 {
                    // Pipeline a request behind the parked join.
                    frames.extend(request_frame(2, 3, &heartbeat("waiting", "nobody", 1).into()));
                }
                client.stream.write_all(&frames).unwrap();
            }
            drop(clients);
            // Retry the heartbeat: it uses a different connection, so it may reach the coordinator before any join of
            // the first wave.
            while wave == 0 && blocker.heartbeat() == ErrorCode::None {}
            assert_eq!(blocker.heartbeat(), ErrorCode::RebalanceInProgress, "wave {wave}");
        }
        let body = join("waiting", &blocker.member_id).into();
        let response = expect_join_response(blocker.client.request(9, &body).unwrap());
        assert_eq!((response.error_code, &response.leader), (0, &blocker.member_id));
        while harness.node.metrics()["ottla_connections"] > 6.0 {
            thread::sleep(Duration::from_millis(10));
        }
    });
    harness.finish("disconnects during a rebalance", BASE_MIB);
}

/// Member metadata stays in memory until the session expires, even after the client disconnects.
#[test]
fn large_joins_are_bounded_by_the_group_memory_limit() {
    const MEMORY_MIB: usize = 32;
    let settings = [&SETTINGS[..], &["--set", "ottla.state.memory.max.bytes=33554432"]].concat();
    let harness = Harness::start(&settings);
    let address = harness.node.kafka;
    let mut rejected = 0;
    with_healthy_groups(address, || {
        let mut client = Client::connect(address);
        // Wait until the healthy members have joined.
        while !committed(&mut client, "well").is_ok_and(|offset| offset >= 0) {
            thread::sleep(Duration::from_millis(1));
        }
        let mut is_rejected = |body: JoinGroupRequest| {
            let code = expect_join_response(client.request(9, &body.into()).unwrap()).error_code;
            let is_rejected = code == ErrorCode::CoordinatorNotAvailable.code();
            assert!(is_rejected || [0, ErrorCode::MemberIdRequired.code()].contains(&code), "{code}");
            is_rejected
        };
        for n in 0..400 {
            // Add a member that never returns, and a pending member id that is never used.
            let mut member = join(&format!("large-{n}"), "");
            member.group_instance_id = Some("one".to_owned());
            member.protocols[0].metadata = vec![0; 1 << 20].into();
            rejected += usize::from(is_rejected(member));
            rejected += usize::from(is_rejected(join(&"g".repeat(30_000 + n), "")));
        }
    });
    assert!(rejected > 400, "{rejected} of 800");
    harness.finish("large joins", BASE_MIB + 2 * MEMORY_MIB as u64);
}

/// Each request below has a list so long that handling it naively would exceed the record size limit or block the
/// coordinator.
#[test]
fn oversized_lists_do_not_affect_other_groups() {
    const MANY: usize = 300_000;
    let harness = Harness::start(&SETTINGS);
    let address = harness.node.kafka;
    with_healthy_groups(address, || {
        let victim = SoleMember::join(address, "victim");
        let names = || (0..MANY).map(|n| format!("t{n}")).collect::<Vec<_>>();
        let assignments = names();
        let assignments: Vec<_> = assignments.iter().map(|name| (name.as_str(), "")).collect();
        let leavers = names().into_iter().map(|member_id| MemberIdentity { member_id, ..Default::default() });
        let heartbeat = consumer_heartbeat("modern", "one", 0);
        let requests: [(i16, RequestBody); 6] = [
            (1, ConsumerGroupHeartbeatRequest { subscribed_topic_names: Some(names()), ..heartbeat }.into()),
            (5, sync("victim", &victim.member_id, victim.generation_id, &assignments).into()),
            (
                5,
                LeaveGroupRequest { group_id: "victim".to_owned(), members: leavers.collect(), ..Default::default() }
                    .into(),
            ),
            (5, ListGroupsRequest { states_filter: names(), types_filter: names(), ..Default::default() }.into()),
            (6, DescribeGroupsRequest { groups: vec!["victim".to_owned(); MANY], ..Default::default() }.into()),
            (2, DeleteGroupsRequest { groups_names: vec!["victim".to_owned(); MANY], ..Default::default() }.into()),
        ];
        for (version, body) in requests {
            Client::connect(address).request(version, &body).unwrap();
        }
    });
    // The extra memory is for the large requests themselves, which are handled one at a time.
    harness.finish("oversized lists", BASE_MIB + 128);
}
