//! A deterministic simulation of several members, their disks, and a network with delays, message loss and partitions.
//!
//! Every step checks that no epoch has two leaders, and that all members receive the same committed records in the same
//! order.

use alloc::format;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::messages::api_versions_response::SupportedFeatureKey;
use ottla_protocol::messages::{
    AddRaftVoterResponse, ApiVersionsResponse, MetadataRecord, RequestBody, ResponseBody, TopicRecord,
};
use ottla_storage_api::log::{DiskJob, DiskReport, StartupScan, StorageError, StorageErrorKind};

use super::disk::Disk;
use crate::config::{MetadataLogConfig, NodeConfig};
use crate::interface::effect::{Effect, Effects};
use crate::interface::input::RequestId;
use crate::interface::peer::{Call, CallId, Endpoint};
use crate::primitives::random::Random;
use crate::primitives::snapshot_id::SnapshotId;
use crate::primitives::time::{Mono, Now};
use crate::quorum::raft::AutoJoin;
use crate::quorum::raft::VoterChange;
use crate::quorum::raft::batches::{Content, Entry, VersionedRecord};
use crate::quorum::raft::peers::ReplicaKey;
use crate::quorum::raft::state_file::QuorumState;
use crate::quorum::raft::voters::{Voter, Voters};
use crate::quorum::raft::{Fatal, LogEnd, Raft, RaftEvent, RaftSetup, Timeouts, forced_recovery, snapshot_file};

/// A member, which may be running or stopped.
pub(super) struct Member {
    raft: Option<Raft>,
    pub(super) disk: Disk,
    /// The host name. It is the member's id, unless the member has taken over the address of another.
    address: i32,
    /// Incremented on each start, so that events for an earlier incarnation are dropped.
    incarnation: u32,
    /// The epoch from the last `Elected` event, or `None` if the member is not the leader.
    pub(super) leader_epoch: Option<i32>,
    /// The delivered metadata records, by offset.
    pub(super) applied: OrdMap<Offset, MetadataRecord>,
    /// The offset after the last delivered record.
    pub(super) end: Offset,
    epoch: i32,
    jobs_at: u64,
    /// The highest log end offset of any member when this one started.
    started_at: Offset,
    is_observer: bool,
    /// Whether the node's other files show that it once had a metadata log.
    has_lost_log: bool,
}

enum Event {
    Disk(DiskJob),
    Report(DiskReport),
    Request(i32, u32, CallId, RequestBody),
    Response(CallId, Option<ResponseBody>),
    ConnectionRefused(CallId),
    Tick,
}

/// The simulated quorum.
pub(super) struct Cluster {
    pub(super) members: OrdMap<i32, Member>,
    queue: OrdMap<(u64, u64), (i32, u32, Event)>,
    pub(super) micros: u64,
    last: u64,
    random: Random,
    /// Requests in flight: the requester, its incarnation, the call id and the target.
    requesters: OrdMap<RequestId, (i32, u32, CallId, i32)>,
    /// Blocked network links, as `(from, to)`.
    pub(super) blocked_links: OrdSet<(i32, i32)>,
    /// One in this many messages is lost; 0 disables loss.
    pub(super) loss: u64,
    /// Whether the leader rejects voter changes. A real leader rejects them until its controller is active.
    pub(super) rejects_voter_changes: bool,
    /// The controllers that node 1 of a dynamic quorum has as bootstrap servers, from its next start on.
    pub(super) peers_of_founder: Vec<i32>,
    /// One in this many disk jobs stalls for up to four seconds; 0 disables stalls.
    pub(super) stalls: u64,
    leaders: OrdMap<i32, i32>,
    /// The record first delivered at each offset on any member; `None` for a control record.
    committed: OrdMap<Offset, Option<MetadataRecord>>,
    log: MetadataLogConfig,
    /// The number of static voters; 0 for a dynamic quorum.
    voters: i32,
    /// The error code of each finished voter change that the test submitted, by change id.
    pub(super) changes: OrdMap<u64, i16>,
    next_record: u128,
}

const VOTERS: i32 = 3;

impl Cluster {
    /// Starts three static voters and the given number of observers.
    pub(super) fn new(seed: u64, observers: i32) -> Self {
        Self::with_log(seed, observers, NodeConfig::default().metadata_log)
    }

    pub(super) fn with_log(seed: u64, observers: i32, log: MetadataLogConfig) -> Self {
        Self::with_voters(seed, VOTERS, observers, log)
    }

    /// Starts a dynamic quorum. Node 1 bootstraps it, and `others` further nodes add themselves as voters.
    pub(super) fn bootstrapped(seed: u64, others: i32) -> Self {
        Self::with_voters(seed, 0, 1 + others, NodeConfig::default().metadata_log)
    }

    pub(super) fn with_voters(seed: u64, voters: i32, observers: i32, log: MetadataLogConfig) -> Self {
        let mut cluster = Self {
            members: OrdMap::new(),
            queue: OrdMap::new(),
            micros: 0,
            last: 0,
            random: Random::stream(seed.into(), "cluster"),
            requesters: OrdMap::new(),
            blocked_links: OrdSet::new(),
            loss: 0,
            rejects_voter_changes: false,
            peers_of_founder: Vec::new(),
            stalls: 0,
            leaders: OrdMap::new(),
            committed: OrdMap::new(),
            log,
            voters,
            changes: OrdMap::new(),
            next_record: 1 << 64,
        };
        for id in 1..=voters + observers {
            cluster.add(id, id);
        }
        cluster
    }

    /// Starts a new member with an empty disk, at the address that member `address` has.
    pub(super) fn add(&mut self, id: i32, address: i32) {
        let member = Member {
            raft: None,
            disk: Disk { log_dir: log_dir_of(id), ..Disk::default() },
            address,
            incarnation: 0,
            leader_epoch: None,
            applied: OrdMap::new(),
            end: Offset::ZERO,
            epoch: 0,
            jobs_at: 0,
            started_at: Offset::ZERO,
            is_observer: id > self.voters,
            has_lost_log: false,
        };
        self.members.insert(id, member);
        self.start(id);
    }

    pub(super) fn start(&mut self, id: i32) {
        let seed = u128::from(self.random.next_u64());
        let voter = |id: i32| Voter {
            key: ReplicaKey { id: NodeId::new(id), directory: Uuid::ZERO },
            endpoint: Some(endpoint(id)),
        };
        let now = self.now();
        let started_at = self.members.values().map(|member| member.disk.end()).max().unwrap();
        let member = self.members.get_mut(&id).unwrap();
        member.started_at = started_at;
        assert!(member.raft.is_none());
        let mut raft = Raft::new(RaftSetup {
            node: NodeId::new(id),
            cluster_id: "cluster".into(),
            log: self.log,
            log_dir: None,
            log_dir_path: "data".into(),
            is_controller: !member.is_observer || self.voters == 0,
            sole_voter: crate::config::SoleVoter::Allowed,
            auto_join: if self.voters == 0 { AutoJoin::Always } else { AutoJoin::Never },
            may_be_called: false,
            listener: "CONTROLLER".into(),
            endpoints: Vec::from([ottla_protocol::messages::voters_record::Endpoint {
                name: "CONTROLLER".into(),
                host: format!("{}", member.address),
                port: 1,
                ..Default::default()
            }]),
            voters: (1..=self.voters).map(voter).collect(),
            bootstrap: match self.voters {
                0 if id == 1 => self.peers_of_founder.iter().copied().map(endpoint).collect(),
                0 => Vec::from([endpoint(1)]),
                voters if member.is_observer => (1..=voters).map(endpoint).collect(),
                _ => Vec::new(),
            },
            timeouts: Timeouts::default(),
            seed,
        });
        let mut effects = Effects::new();
        let found = StartupScan { has_metadata_checkpoint: member.has_lost_log, ..member.disk.found(&[]) };
        raft.start(now, &found, &mut effects).unwrap();
        raft.mark_registered();
        member.raft = Some(raft);
        member.incarnation += 1;
        member.end = Offset::ZERO;
        member.leader_epoch = None;
        member.jobs_at = 0;
        member.applied.clear();
        self.execute_effects(id, effects);
    }

    /// Kills a member's process. `loses_unflushed` simulates a power loss.
    pub(super) fn kill(&mut self, id: i32, loses_unflushed: bool) {
        let member = self.members.get_mut(&id).unwrap();
        member.raft = None;
        member.leader_epoch = None;
        if loses_unflushed {
            member.disk.lose_unflushed();
        }
        // Fail the requests that were in flight to this member.
        let in_flight = self.requesters.iter().filter(|(_, (.., target))| *target == id);
        let in_flight: Vec<_> = in_flight.map(|(request, requester)| (*request, *requester)).collect();
        for (request, (requester, peer_incarnation, call, _)) in in_flight {
            self.requesters.remove(&request);
            self.push(100, requester, peer_incarnation, Event::Response(call, None));
        }
    }

    /// Kills a member and deletes its metadata log and `quorum-state`. Its directory id is unchanged.
    pub(super) fn lose_log(&mut self, id: i32) {
        self.kill(id, true);
        let member = self.members.get_mut(&id).unwrap();
        member.disk = Disk { log_dir: member.disk.log_dir, ..Disk::default() };
        member.has_lost_log = true;
    }

    /// Kills a member, and leaves its files as a start does that has found a possibly torn write at offset `end`.
    pub(super) fn tear_log(&mut self, id: i32, end: Offset) {
        self.kill(id, true);
        let disk = &mut self.members.get_mut(&id).unwrap().disk;
        disk.lose_from(end);

        let state = QuorumState::from_json(disk.quorum_state.as_ref().unwrap()).unwrap();
        disk.quorum_state = Some(QuorumState { recovering: Some(LogEnd::EMPTY), ..state }.to_json(&[]));
    }

    /// Completes a member's recovery as a node would: commits a new record and waits until the member has flushed it.
    pub(super) fn recover(&mut self, id: i32) {
        self.run_until(20_000, |cluster| cluster.leader().is_some());
        let offset = self.append(self.leader().unwrap());
        self.run_until(20_000, |cluster| {
            cluster.members[&id].end > offset && cluster.members[&id].disk.flushed > offset
        });
        self.advance(1);
        let mut effects = Effects::new();
        let raft = self.members.get_mut(&id).unwrap().raft.as_mut().unwrap();
        assert!(raft.finish_recovery(offset.next(), &mut effects));
        self.execute_effects(id, effects);
    }

    /// Gives a stopped member the snapshot of a forced recovery, with the records that it has applied. Its
    /// `quorum-state` is unchanged, as after a command that was interrupted.
    pub(super) fn force_recovery(&mut self, id: i32) {
        let now = self.now().wall;
        let member = self.members.get_mut(&id).unwrap();
        assert!(member.raft.is_none());
        let snapshot = forced_recovery::snapshot_id(NodeId::new(id), member.epoch, member.disk.end()).unwrap();
        let voters = Voters::standalone(ReplicaKey { id: NodeId::new(id), directory: log_dir_of(id) }, Vec::new());
        let records = Vec::from_iter(member.applied.iter().flat_map(to_snapshot).map(VersionedRecord::of));
        let batches = snapshot_file::write(snapshot, voters.to_controls(), &records, now, now).unwrap();
        member.disk.snapshot = Some((snapshot.end_offset, snapshot.epoch, batches));
    }

    /// Returns the epoch of a running member.
    pub(super) fn epoch(&self, id: i32) -> i32 {
        self.members[&id].raft.as_ref().unwrap().epoch()
    }

    /// Returns how many leaders have been elected so far.
    pub(super) fn elections(&self) -> usize {
        self.leaders.len()
    }

    pub(super) fn is_alive(&self, id: i32) -> bool {
        self.members[&id].raft.is_some()
    }

    fn now(&self) -> Now {
        let wall = Timestamp::new(1_700_000_000_000 + i64::try_from(self.micros / 1000).unwrap());
        Now { mono: Mono::from_micros(self.micros), wall }
    }

    fn push(&mut self, after_us: u64, id: i32, incarnation: u32, event: Event) {
        self.last += 1;
        self.queue.insert((self.micros + after_us, self.last), (id, incarnation, event));
    }

    fn random_between(&mut self, low: u64, high: u64) -> u64 {
        low + self.random.next_u64() % (high - low)
    }

    /// Advances the simulation by `ms`.
    pub(super) fn advance(&mut self, ms: u64) {
        let run_until = self.micros + ms * 1000;
        while let Some(entry) = self.queue.first_entry().filter(|entry| entry.key().0 <= run_until) {
            let ((at, _), (id, incarnation, event)) = entry.remove_entry();
            self.micros = self.micros.max(at);
            self.dispatch(id, incarnation, event);
        }
        self.micros = run_until;
    }

    /// Advances the simulation until `condition` is true. Panics after `ms`.
    pub(super) fn run_until(&mut self, ms: u64, condition: impl Fn(&Self) -> bool) {
        for _ in 0..ms / 10 {
            if condition(self) {
                return;
            }
            self.advance(10);
        }
        assert!(condition(self), "condition not met within {ms} ms: {:?}", self.summary());
    }

    fn summary(&self) -> Vec<(i32, Option<i32>, Offset)> {
        self.members.iter().map(|(id, member)| (*id, member.leader_epoch, member.end)).collect()
    }

    fn dispatch(&mut self, id: i32, incarnation: u32, event: Event) {
        let now = self.now();
        let member = self.members.get_mut(&id).unwrap();
        let is_current = member.incarnation == incarnation && member.raft.is_some();
        let mut effects = Effects::new();
        let outcome: Result<(), Fatal> = match event {
            Event::Disk(job) if is_current => {
                if let Some(report) = member.disk.execute(job) {
                    self.push(10, id, incarnation, Event::Report(report));
                }
                return;
            }
            Event::Request(from, peer_incarnation, call, body) => {
                let Some(raft) = member.raft.as_mut() else {
                    // The process is down, so the connection is refused.
                    return self.push(100, from, peer_incarnation, Event::ConnectionRefused(call));
                };
                self.last += 1;
                let request = RequestId(self.last);
                self.requesters.insert(request, (from, peer_incarnation, call, id));
                if let Some(change) = VoterChange::from_request(&body) {
                    if member.leader_epoch.is_some() && !self.rejects_voter_changes {
                        raft.change_voters(now, self.last, change, &mut effects);
                        self.execute_effects(id, effects);
                    } else {
                        self.reply(id, request, AddRaftVoterResponse { error_code: 6, ..Default::default() }.into());
                    }
                    return;
                }
                if matches!(body, RequestBody::ApiVersions(_)) {
                    return self.reply(id, request, kraft_versions().into());
                }
                assert!(Raft::serves(&body));
                raft.on_request(now, request, &body, &mut effects)
            }
            _ if !is_current => return,
            Event::Report(report) => member.raft.as_mut().unwrap().step(now, report, &mut effects),
            Event::ConnectionRefused(call) => {
                member.raft.as_mut().unwrap().on_connection_refused(now, call, &mut effects)
            }
            Event::Response(call, response) => {
                member.raft.as_mut().unwrap().on_response(now, call, response, &mut effects)
            }
            Event::Tick => {
                member.raft.as_mut().unwrap().tick(now, &mut effects);
                Ok(())
            }
            Event::Disk(_) => return,
        };
        outcome.unwrap();
        self.execute_effects(id, effects);
    }

    /// Handles a member's events, and schedules its disk jobs, messages and next tick.
    fn execute_effects(&mut self, id: i32, mut effects: Effects) {
        let now = self.now();
        while let Some(event) = self.members.get_mut(&id).unwrap().raft.as_mut().unwrap().next_event() {
            self.on_raft_event(id, event, &mut effects);
        }
        let member = self.members.get_mut(&id).unwrap();
        let incarnation = member.incarnation;
        let raft = member.raft.as_mut().unwrap();
        // A voter that has missed the founding election recovers too. Any new record stands in for its registration.
        if !member.has_lost_log && member.end > member.started_at {
            raft.finish_recovery(member.end, &mut effects);
        }
        raft.flush(&mut effects);
        let calls = raft.take_calls();
        let responses = raft.take_responses();
        let deadline = raft.next_deadline();
        for effect in effects {
            let Effect::Disk(job) = effect else { panic!("{effect:?}") };
            // Give each job a random delay, but keep the jobs in order, as the real storage does for one log.
            let is_stalled = self.stalls > 0 && self.random.next_u64().is_multiple_of(self.stalls);
            let delay = self.random_between(20, if is_stalled { 4_000_000 } else { 3000 });
            let member = self.members.get_mut(&id).unwrap();
            member.jobs_at = (self.micros + delay).max(member.jobs_at + 1);
            let after = member.jobs_at - self.micros;
            self.push(after, id, incarnation, Event::Disk(job));
        }
        for Call { id: call, to, body, .. } in calls {
            let address: i32 = to.host.parse().unwrap();
            let (&to, _) = self.members.iter().rev().find(|(_, member)| member.address == address).unwrap();
            if self.is_lost(id, to) {
                self.push(2_000_000, id, incarnation, Event::Response(call, None));
            } else {
                let delay = self.random_between(50, 5000);
                let peer_incarnation = self.members[&to].incarnation;
                self.push(delay, to, peer_incarnation, Event::Request(id, incarnation, call, body));
            }
        }
        for (request, response) in responses {
            self.reply(id, request, response);
        }
        if let Some(deadline) = deadline {
            let after = deadline.as_micros().saturating_sub(now.mono.as_micros()).max(1);
            self.push(after, id, incarnation, Event::Tick);
        }
    }

    fn reply(&mut self, id: i32, request: RequestId, response: ResponseBody) {
        let (requester, peer_incarnation, call, _) =
            self.requesters.remove(&request).expect("each request gets one response");
        let (delay, response) = match self.is_lost(id, requester) {
            true => (2_000_000, None),
            false => (self.random_between(50, 5000), Some(response)),
        };
        self.push(delay, requester, peer_incarnation, Event::Response(call, response));
    }

    fn is_lost(&mut self, from: i32, to: i32) -> bool {
        self.blocked_links.contains(&(from, to)) || (self.loss > 0 && self.random.next_u64().is_multiple_of(self.loss))
    }

    fn on_raft_event(&mut self, id: i32, event: RaftEvent, effects: &mut Effects) {
        let now = self.now();
        let member = self.members.get_mut(&id).unwrap();
        match event {
            RaftEvent::Claimed(_) | RaftEvent::Failed(_) => unreachable!("no member listens before it founds a quorum"),
            RaftEvent::Snapshot(snapshot, entries) => {
                assert!(snapshot.end_offset >= member.end, "a snapshot never moves a member backwards");
                member.applied = from_snapshot(&entries);
                member.end = snapshot.end_offset;
                member.epoch = snapshot.epoch;
            }
            RaftEvent::Committed(batch) => {
                assert_eq!(batch.base_offset, member.end, "batches are delivered in order, without gaps");
                member.end = batch.end_offset;
                member.epoch = batch.epoch;
                for Entry { offset, content, .. } in batch.entries {
                    let record = if let Content::Record(record) = content { Some(record) } else { None };
                    let first = self.committed.entry(offset).or_insert_with(|| record.clone());
                    assert_eq!(*first, record, "member {id} received a different record at offset {offset}");
                    member.applied.extend(record.map(|record| (offset, record)));
                }
            }
            RaftEvent::Elected { epoch } => {
                let first = *self.leaders.entry(epoch).or_insert(id);
                assert_eq!(first, id, "two leaders in epoch {epoch}");
                member.leader_epoch = Some(epoch);
            }
            RaftEvent::LeadershipLost => member.leader_epoch = None,
            RaftEvent::SnapshotDue => {
                let id = SnapshotId { end_offset: member.end, epoch: member.epoch };
                let records = member.applied.iter().flat_map(to_snapshot).map(VersionedRecord::of).collect::<Vec<_>>();
                let quorum = member.raft.as_mut().unwrap().begin_snapshot(id);
                let batches = snapshot_file::write(id, quorum, &records, now.wall, now.wall);
                Raft::write_snapshot(id, batches, effects).unwrap();
            }
            RaftEvent::VotersChanged(number, outcome) => {
                let error_code = outcome.map_or_else(|error| error.code.code(), |()| 0);
                // Respond only if a member requested the change. A change that the test submitted directly has no
                // requester.
                if self.requesters.contains_key(&RequestId(number)) {
                    let response = AddRaftVoterResponse { error_code, ..Default::default() };
                    self.reply(id, RequestId(number), response.into());
                } else {
                    self.changes.insert(number, error_code);
                }
            }
            RaftEvent::SnapshotWritten(_) | RaftEvent::CaughtUp | RaftEvent::Recovering => {}
            RaftEvent::Damaged(_) | RaftEvent::Repaired => panic!("the simulated disks are never damaged"),
            RaftEvent::AppendFailed { .. } => panic!("the simulated disks are never full"),
        }
    }

    /// Returns the member that acts as leader in the highest epoch.
    pub(super) fn leader(&self) -> Option<i32> {
        let leader_epoch = self.members.iter().filter_map(|(id, member)| Some((member.leader_epoch?, *id)));
        leader_epoch.max().map(|(_, id)| id)
    }

    /// Appends a record on leader `id` and returns its offset.
    pub(super) fn append(&mut self, id: i32) -> Offset {
        let now = self.now();
        self.next_record += 1 << 64;
        let topic_id = Uuid::from_u128(self.next_record);
        let record = TopicRecord { name: format!("{topic_id}"), topic_id, ..Default::default() };
        let raft = self.members.get_mut(&id).unwrap().raft.as_mut().unwrap();
        let offset = raft.log_end_offset();
        let mut effects = Effects::new();
        raft.append(Vec::from([VersionedRecord::of(record.into())]), now.wall, &mut effects).unwrap();
        self.execute_effects(id, effects);
        offset
    }

    /// Submits a voter change to leader `id`. Returns the key of the outcome in [`Self::changes`].
    pub(super) fn change_voters(&mut self, id: i32, change: VoterChange) -> u64 {
        self.last += 1;
        let now = self.now();
        let number = self.last;
        let mut effects = Effects::new();
        let raft = self.members.get_mut(&id).unwrap().raft.as_mut().unwrap();
        raft.change_voters(now, number, change, &mut effects);
        self.execute_effects(id, effects);
        number
    }

    /// Submits a voter change to leader `id` and fails its append with a disk-full error. Removes the leader from the
    /// simulation and returns it with the current time.
    pub(super) fn fail_voter_change(&mut self, id: i32, change: VoterChange) -> (Raft, Now) {
        let now = self.now();
        let mut effects = Effects::new();
        let mut raft = self.members.get_mut(&id).unwrap().raft.take().unwrap();
        raft.change_voters(now, 0, change, &mut effects);
        let full = StorageError { kind: StorageErrorKind::Full, log_dir: None, detail: "full".into() };
        raft.step(now, DiskReport::Appended(LogId::METADATA, Err(full)), &mut effects).unwrap();
        (raft, now)
    }

    /// Returns whether leader `id` has the directory ids of all static voters.
    pub(super) fn knows_static_voters(&self, id: i32) -> bool {
        self.members[&id].raft.as_ref().unwrap().voters_for_upgrade().is_ok()
    }

    /// Upgrades the quorum to `kraft.version` 1 on leader `id`.
    pub(super) fn upgrade_kraft_version(&mut self, id: i32) {
        let now = self.now();
        let mut effects = Effects::new();
        let raft = self.members.get_mut(&id).unwrap().raft.as_mut().unwrap();
        raft.upgrade_kraft_version(raft.voters_for_upgrade().unwrap(), now, &mut effects);
        self.execute_effects(id, effects);
    }

    /// Starts a member's graceful shutdown.
    pub(super) fn begin_shutdown(&mut self, id: i32) {
        let now = self.now();
        let mut effects = Effects::new();
        self.members.get_mut(&id).unwrap().raft.as_mut().unwrap().begin_shutdown(now, &mut effects);
        self.execute_effects(id, effects);
    }

    pub(super) fn is_shutdown_complete(&self, id: i32) -> bool {
        self.members[&id].raft.as_ref().unwrap().is_shutdown_complete()
    }

    /// Returns whether a member is a voter according to its own log.
    pub(super) fn is_voter(&self, id: i32) -> bool {
        self.members[&id].raft.as_ref().unwrap().is_voter()
    }

    /// Returns the voter ids according to member `id`.
    pub(super) fn voters(&self, id: i32) -> Vec<i32> {
        let raft = self.members[&id].raft.as_ref().unwrap();
        let mut voters: Vec<i32> = raft.voters.current().iter().map(|voter| voter.key.id.get()).collect();
        voters.sort_unstable();
        voters
    }

    /// Returns whether all running members have applied the same records up to the same offset.
    pub(super) fn has_converged(&self) -> bool {
        let alive: Vec<&Member> = self.members.values().filter(|member| member.raft.is_some()).collect();
        alive.iter().all(|member| member.end == alive[0].end && member.applied == alive[0].applied)
    }
}

/// The directory id of a member's log.
pub(super) fn log_dir_of(id: i32) -> Uuid {
    Uuid::from_u128(u128::try_from(id).unwrap() << 70)
}

fn kraft_versions() -> ApiVersionsResponse {
    let feature = SupportedFeatureKey { name: "kraft.version".into(), max_version: 1, ..Default::default() };
    ApiVersionsResponse { supported_features: Vec::from([feature]), ..Default::default() }
}

fn endpoint(id: i32) -> Endpoint {
    Endpoint { host: format!("{id}"), port: 1 }
}

/// Encodes a record for a test snapshot, preceded by a marker record that holds its offset.
fn to_snapshot((offset, record): (&Offset, &MetadataRecord)) -> [MetadataRecord; 2] {
    let at = TopicRecord {
        name: "offset".into(),
        topic_id: Uuid::from_u128(u128::try_from(offset.get()).unwrap()),
        ..Default::default()
    };
    [at.into(), record.clone()]
}

fn from_snapshot(entries: &[Entry]) -> OrdMap<Offset, MetadataRecord> {
    let records: Vec<&MetadataRecord> = entries
        .iter()
        .filter_map(|entry| match &entry.content {
            Content::Record(record) => Some(record),
            Content::Control(_) => None,
        })
        .collect();
    let pair = |pair: &[&MetadataRecord]| {
        let [MetadataRecord::TopicRecord(at), record] = pair else { panic!("{pair:?}") };
        (Offset::new(i64::try_from(at.topic_id.as_u128()).unwrap()), (*record).clone())
    };
    records.chunks(2).map(pair).collect()
}
