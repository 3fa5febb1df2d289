//! One cluster of a disaster, with all that the checks know about it.

use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::config::{NodeConfig, Properties};
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, Timestamp};
use ottla_protocol::messages::{FetchResponse, RequestBody, ResponseBody};
use ottla_protocol::records::parse_header;

use super::super::backup_requests::{RETENTION_MS, SeenPoint};
use super::super::bucket::SimBucket;
use super::super::machine::ADMIN;
use super::super::probes::Purpose;
use super::super::transport::Exchange;
use super::super::{Plan, Simulation};
use super::records::{Contents, Moment, Written, checked_topic, decode};
use crate::random::Random;

/// What all clusters of a disaster have in common.
#[derive(Debug, Clone, Copy)]
pub(super) struct Settings {
    pub(super) keeps_events: bool,
    pub(super) has_faults: bool,
    pub(super) has_clock_steps: bool,
    pub(super) retention_ms: u64,
    interval_ms: u64,
    chunk_bytes: u32,
}

/// How a cluster is set up.
#[derive(Debug, Clone, Default)]
pub(super) struct Setup {
    pub(super) id: String,
    pub(super) machines: usize,
    /// The cluster from whose backup it is restored.
    pub(super) source: Option<usize>,
    pub(super) is_drill: bool,
    /// Whether its nodes lack the settings for the retention of records and for backups.
    pub(super) forgets_settings: bool,
}

pub(super) struct Cluster {
    pub(super) sim: Simulation,
    /// The config of its first node.
    pub(super) config: NodeConfig,
    pub(super) id: String,
    pub(super) source: Option<usize>,
    pub(super) is_drill: bool,
    pub(super) has_started: bool,
    /// When its disks were lost, or its restore was abandoned, in µs.
    pub(super) lost_at: Option<u64>,
    /// Whether it has created a catalog whose deletion has not started.
    pub(super) has_backup: bool,
    /// False while a deletion is being undone.
    pub(super) may_purge: bool,
    pub(super) written: Written,
    /// Some of its complete restore points, oldest first.
    pub(super) points: Vec<KnownPoint>,
    /// The identifiers that it has issued, and those of other clusters that it must not issue.
    pub(super) issued: OrdSet<Identifier>,
    pub(super) taken: OrdMap<Identifier, usize>,
    pub(super) fetched: Option<FetchResponse>,
    pub(super) exchange: Exchange,
    /// The partitions that have existed, with their topics.
    topics: OrdMap<LogId, &'static str>,
    metadata_end: Offset,
    max_wall_ms: i64,
}

/// A restore point that the checks have read.
#[derive(Debug, Clone)]
pub(super) struct KnownPoint {
    pub(super) seen: SeenPoint,
    pub(super) wall: Timestamp,
    pub(super) contents: Contents,
    /// The ids of its remote segments.
    pub(super) segments: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Identifier {
    Epoch(LogId, LeaderEpoch),
    Producer(i64),
}

impl Settings {
    pub(super) fn of(seed: u64, keeps_events: bool) -> Self {
        let mut random = Random::stream(seed, "settings");
        Self {
            keeps_events,
            has_faults: random.chance(3, 4),
            has_clock_steps: random.chance(1, 2),
            retention_ms: *random.pick(&[0, 0, 2_000, 5_000, 86_400_000]),
            interval_ms: random.between(1_200, 3_000),
            chunk_bytes: *random.pick(&[300, 50_000]),
        }
    }

    fn properties(self, setup: &Setup) -> Properties {
        let mut properties = Properties::new();
        let mut set = |name: &str, value: &dyn ToString| properties.insert(name.to_owned(), value.to_string());
        set("ottla.cluster.id", &setup.id);
        set("ottla.remote.storage.url", &"s3://bucket");

        set("rsm.config.chunk.size", &self.chunk_bytes);
        set("rlmm.config.remote.log.metadata.topic.num.partitions", &1);
        set("rlmm.config.remote.log.metadata.topic.replication.factor", &setup.machines);
        set("rlmm.config.remote.log.metadata.topic.min.isr", &1);
        set("remote.log.manager.task.interval.ms", &500);
        set("log.retention.check.interval.ms", &500);

        set("log.cleaner.backoff.ms", &500);
        set("offsets.topic.num.partitions", &1);
        set("offsets.topic.replication.factor", &setup.machines);
        set("broker.heartbeat.interval.ms", &500);
        set("broker.session.timeout.ms", &1500);
        set("replica.lag.time.max.ms", &1500);

        if !setup.forgets_settings {
            set("log.retention.hours", &-1);
            set("ottla.backup.interval.ms", &self.interval_ms);
            set(RETENTION_MS, &self.retention_ms);
        }

        properties
    }
}

impl Cluster {
    /// Creates a cluster with empty disks. Its nodes boot once `has_started` is set.
    pub(super) fn new(setup: Setup, settings: Settings, bucket: &SimBucket, random: &mut Random) -> Self {
        let voters = if setup.source.is_some() { 1 } else { *random.pick(&[1, setup.machines]) };
        let plan = Plan { keeps_events: settings.keeps_events, ..Plan::in_disaster(setup.machines, voters) };
        let mut sim = Simulation::new(random.next(), plan);
        for mut machine in std::mem::take(&mut sim.machines) {
            machine.remote.bucket = Some(bucket.clone());
            sim.machines.push(machine.with_properties(settings.properties(&setup)));
        }

        Self {
            config: NodeConfig::from_properties(sim.machines[0].properties(&setup.id)).expect("the settings are valid"),
            sim,
            id: setup.id,
            source: setup.source,
            is_drill: setup.is_drill,
            has_started: false,
            lost_at: None,
            has_backup: false,
            may_purge: true,
            written: Written::default(),
            points: Vec::new(),
            issued: OrdSet::new(),
            taken: OrdMap::new(),
            fetched: None,
            exchange: Exchange::default(),
            topics: OrdMap::new(),
            metadata_end: Offset::ZERO,
            max_wall_ms: 0,
        }
    }

    pub(super) const fn is_running(&self) -> bool {
        self.has_started && self.lost_at.is_none()
    }

    /// Ends the pauses and the network faults.
    pub(super) fn heal(&mut self) {
        self.sim.network_faults.heal();
        for at in 0..self.sim.machines.len() {
            self.sim.resume(at);
        }
    }

    /// Sends a request to the leader of a partition. Returns `false` if none is reachable.
    pub(super) fn send_to_leader(&mut self, log: LogId, version: i16, body: impl Into<RequestBody>) -> bool {
        let leader = self.sim.leader_of(log.topic_id, log.partition.get());
        let Some(leader) = leader.filter(|at| self.sim.is_reachable(*at)) else { return false };
        self.sim.probe(leader, ADMIN, Purpose::Script, version, &body.into());
        true
    }

    pub(super) fn send_to_any(&mut self, version: i16, body: impl Into<RequestBody>) {
        if let Some(at) = self.sim.pick_reachable() {
            self.sim.probe(at, ADMIN, Purpose::Script, version, &body.into());
        }
    }

    /// Updates the bookkeeping after an event.
    pub(super) fn observe(&mut self) {
        if self.metadata_end < self.sim.metadata.end() {
            self.observe_metadata();
        }

        for machine in &self.sim.machines {
            self.max_wall_ms = self.max_wall_ms.max(self.sim.wall() + machine.clock_error_ms);
        }

        let now = Moment { us: self.sim.now, max_wall_ms: self.max_wall_ms };
        for (log, batch) in self.sim.machines.iter_mut().flat_map(|machine| machine.take_committed_batches()) {
            let Some(topic) = self.topics.get(&log) else { continue };

            // A leader does not write the base offset into the producer's bytes.
            let header = parse_header(&batch.bytes).expect("a committed batch is valid");
            let shift = batch.base_offset.get() - header.base_offset.get();
            for (offset, record) in decode(&batch.bytes) {
                self.written.add(log, topic, Offset::new(offset.get() + shift), record, now);
            }
        }

        for response in self.sim.probes.responses.drain(..) {
            match response {
                ResponseBody::Fetch(response) => self.fetched = Some(response),
                ResponseBody::InitProducerId(response) if response.error_code == 0 => {
                    self.issued.insert(Identifier::Producer(response.producer_id));
                }
                _ => {}
            }
        }
    }

    fn observe_metadata(&mut self) {
        self.metadata_end = self.sim.metadata.end();
        for (log, topic, partition) in self.sim.metadata.partitions() {
            self.topics.extend(checked_topic(topic).map(|topic| (log, topic)));
            self.issued.insert(Identifier::Epoch(log, partition.leader_epoch));
        }
    }
}
