//! A harness for one voter out of three. The test simulates the other voters and controls when disk jobs run.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::messages::{RequestBody, ResponseBody, TopicRecord, voters_record};
use ottla_storage_api::log::DiskJob;

use super::disk::Disk;
use crate::config::NodeConfig;
use crate::interface::effect::{Effect, Effects};
use crate::interface::input::RequestId;
use crate::interface::peer::{Call, Endpoint};
use crate::primitives::time::{Mono, Now};
use crate::quorum::raft::AutoJoin;
use crate::quorum::raft::batches::{VersionedRecord, encode_records};
use crate::quorum::raft::messages::{self, LeaderAndEpoch};
use crate::quorum::raft::peers::ReplicaKey;
use crate::quorum::raft::state_file::QuorumState;
use crate::quorum::raft::voters::Voter;
use crate::quorum::raft::{LogEnd, Raft, RaftSetup, Timeouts};

pub(super) const CLUSTER: &str = "cluster";

pub(super) struct Member {
    pub(super) raft: Raft,
    pub(super) disk: Disk,
    /// Disk jobs that have not run yet.
    pub(super) jobs: VecDeque<DiskJob>,
    /// Outgoing requests that have no response yet.
    pub(super) calls: Vec<Call>,
    millis: u64,
    requests: u64,
}

impl Member {
    /// Creates voter 1, with the voters' endpoints given by `endpoint`.
    pub(super) fn with(disk: Disk, endpoint: impl Fn(i32) -> Option<Endpoint>) -> Self {
        let voter = |id: i32| Voter { key: key(id), endpoint: endpoint(id) };
        Self::of(disk, (1..=3).map(voter).collect())
    }

    /// Creates node 1 with the given static voters. With no voters, it bootstraps a standalone quorum.
    pub(super) fn of(disk: Disk, voters: Vec<Voter>) -> Self {
        Self::start(disk, voters, false)
    }

    /// Creates node 1 on an empty disk, at an address that other nodes may know.
    pub(super) fn founder() -> Self {
        let mut founder = Self::start(Disk::default(), Vec::new(), true);
        founder.run_disk_jobs();
        founder
    }

    fn start(disk: Disk, voters: Vec<Voter>, may_be_called: bool) -> Self {
        let name = "QUORUM".into();
        let Endpoint { host, port } = endpoint(1);
        let raft = Raft::new(RaftSetup {
            node: NodeId::new(1),
            cluster_id: CLUSTER.into(),
            log: NodeConfig::default().metadata_log,
            log_dir: None,
            log_dir_path: "data".into(),
            is_controller: voters.is_empty(),
            sole_voter: crate::config::SoleVoter::Allowed,
            auto_join: AutoJoin::Never,
            may_be_called,
            listener: "QUORUM".into(),
            endpoints: Vec::from([voters_record::Endpoint { name, host, port, ..Default::default() }]),
            voters,
            bootstrap: Vec::new(),
            timeouts: Timeouts::default(),
            seed: 1,
        });
        let mut it = Self { raft, disk, jobs: VecDeque::new(), calls: Vec::new(), millis: 1, requests: 0 };
        let mut effects = Effects::new();
        it.raft.start(it.now(), &it.disk.found(&[]), &mut effects).unwrap();
        it.execute_effects(effects);
        it
    }

    pub(super) fn new(disk: Disk) -> Self {
        Self::with(disk, |id| Some(endpoint(id)))
    }

    pub(super) fn now(&self) -> Now {
        Now { mono: Mono::from_micros(self.millis * 1000), wall: Timestamp::new(1_700_000_000_000) }
    }

    fn execute_effects(&mut self, mut effects: Effects) {
        self.raft.flush(&mut effects);
        for effect in effects {
            let Effect::Disk(job) = effect else { panic!("{effect:?}") };
            self.jobs.push_back(job);
        }
        self.calls.extend(self.raft.take_calls());
    }

    /// Appends a record as the leader.
    pub(super) fn append(&mut self, record: VersionedRecord) {
        let mut effects = Effects::new();
        self.raft.append(Vec::from([record]), self.now().wall, &mut effects).unwrap();
        self.execute_effects(effects);
    }

    /// Runs the oldest disk job. Returns `None` if there is none.
    pub(super) fn run_disk_job(&mut self) -> Option<()> {
        let job = self.jobs.pop_front()?;
        if let Some(report) = self.disk.execute(job) {
            let mut effects = Effects::new();
            self.raft.step(self.now(), report, &mut effects).unwrap();
            self.execute_effects(effects);
        }
        Some(())
    }

    /// Runs disk jobs until none are left.
    pub(super) fn run_disk_jobs(&mut self) {
        while self.run_disk_job().is_some() {}
    }

    /// Advances time by `ms`, ticking at each deadline.
    pub(super) fn advance(&mut self, ms: u64) {
        let until = self.millis + ms;
        let mut ticks = 0;
        while let Some(at) = self.raft.next_deadline().filter(|at| at.as_micros() <= until * 1000) {
            self.millis = self.millis.max(at.as_micros().div_ceil(1000));
            let mut effects = Effects::new();
            self.raft.tick(self.now(), &mut effects);
            self.execute_effects(effects);
            ticks += 1;
            assert!(ticks < 10 + ms, "the member is busy-looping");
        }
        self.millis = until;
    }

    /// Sends a request to the member and returns the response, if it is ready.
    pub(super) fn request(&mut self, body: impl Into<RequestBody>) -> Option<ResponseBody> {
        self.requests += 1;
        let mut effects = Effects::new();
        self.raft.on_request(self.now(), RequestId(self.requests), &body.into(), &mut effects).unwrap();
        self.execute_effects(effects);
        self.take_responses().pop()
    }

    pub(super) fn take_responses(&mut self) -> Vec<ResponseBody> {
        self.raft.take_responses().into_iter().map(|(_, response)| response).collect()
    }

    /// Completes the member's oldest request to node `from`.
    pub(super) fn respond(&mut self, from: i32, body: Option<ResponseBody>) {
        let at =
            self.calls.iter().position(|call| call.to == endpoint(from)).expect("a request to this node is in flight");
        let call = self.calls.remove(at);
        let mut effects = Effects::new();
        self.raft.on_response(self.now(), call.id, body, &mut effects).unwrap();
        self.execute_effects(effects);
    }

    /// Returns whether a Fetch request is in flight.
    pub(super) fn is_fetching(&self) -> bool {
        self.calls.iter().any(|call| matches!(call.body, RequestBody::Fetch(_)))
    }
}

pub(super) fn key(id: i32) -> ReplicaKey {
    ReplicaKey { id: NodeId::new(id), directory: Uuid::ZERO }
}

pub(super) fn endpoint(id: i32) -> Endpoint {
    Endpoint { host: format!("{id}"), port: 1 }
}

/// Returns a listener named `name` at the address of node `id`.
pub(super) fn listener(name: &str, id: i32) -> voters_record::Endpoint {
    let Endpoint { host, port } = endpoint(id);
    voters_record::Endpoint { name: name.into(), host, port, ..Default::default() }
}

pub(super) fn led_by(leader: i32, epoch: i32) -> LeaderAndEpoch {
    LeaderAndEpoch { epoch, leader: Some(NodeId::new(leader)), endpoint: Some(endpoint(leader)) }
}

/// Builds a batch with one record.
pub(super) fn batch(offset: i64, epoch: i32) -> Bytes {
    let record = VersionedRecord::of(TopicRecord::default().into());
    let batch = encode_records(&[record], Timestamp::new(1_700_000_000_000)).unwrap();
    batch.base_offset(Offset::new(offset)).leader_epoch(LeaderEpoch::new(epoch)).build()
}

/// Builds the contents of a `quorum-state` file.
pub(super) fn state(epoch: i32, leader: Option<i32>, voted: Option<i32>) -> Option<Bytes> {
    let leader = leader.map(NodeId::new);
    let voted = voted.map(|id| (NodeId::new(id), Uuid::ZERO));
    Some(QuorumState { leader_epoch: epoch, leader, voted, data_version: 0, recovering: None }.to_json(&[]))
}

/// Builds a Vote request to voter 1.
pub(super) fn vote(candidate: i32, epoch: i32, log_end: (i32, i64), is_pre_vote: bool) -> RequestBody {
    let log_end = LogEnd { epoch: log_end.0, offset: Offset::new(log_end.1) };
    messages::build_vote_request(
        CLUSTER,
        key(1),
        messages::Candidacy { candidate: key(candidate), epoch, log_end, is_pre_vote },
    )
    .into()
}
