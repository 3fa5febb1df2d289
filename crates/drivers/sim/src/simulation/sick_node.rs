//! The liveness phase: one node gets a fault that lasts, and the checks hold while it does (ADR 0032).
//!
//! The phase starts with a healthy cluster whose clients have finished. The simulation then keeps writing to every
//! partition of a new topic with `acks=all`. Like librdkafka, it looks for another leader only after an error other
//! than a timeout, or if the former leader does not respond at all.
//!
//! - `unavailable`: no partition goes without an acknowledgement for 15 s, and none has fewer than two in-sync
//!   replicas. A minute after a node has become slow, no write waits for it. One end of a blocked link stops leading.
//! - `wrong-stall`: a node whose disk or listener has caused an outage reports that. No healthy node reports a stall of
//!   its own, and a node whose disk hangs still follows the metadata.

use ottla_engine::event::StallKind;
use ottla_engine::metadata::ConfigResource;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::{CreateTopicsRequest, RequestBody, ResponseBody};

use super::access::produce;
use super::administration::config_request;
use super::host::Host;
use super::machine::{ADMIN, Calls, DiskStall, host};
use super::network::Fault;
use super::probes::Purpose;
use super::{Anomaly, PlannedTopic, ScheduledEvent, Simulation};
use crate::history::{FaultWindow, MachineFault};

const TOPIC: &str = "liveness";
const NODE_TIMEOUT: &str = "ottla.balancer.node.timeout.ms";
const PARTITIONS_PER_BROKER: usize = 2;
pub(super) const WRITE_INTERVAL_US: u64 = 400_000;
/// The longest outage that one node may cause.
pub(super) const MAX_OUTAGE_US: u64 = 15_000_000;
/// How long a slow node may slow the writes down.
const MAX_SLOWDOWN_US: u64 = 60_000_000;
/// How long a fault goes on after those limits.
const OBSERVATION_US: u64 = 8_000_000;
/// A slow node works only briefly, at this interval.
const SLOW_PERIOD_US: u64 = 1_500_000;
/// An outage of this length is due to the fault.
const NOTICEABLE_US: u64 = 4_000_000;

/// What is wrong with the node.
#[derive(Debug, Clone, Copy)]
pub(super) enum Sickness {
    Disk(DiskStall),
    /// The node gets almost no CPU.
    Starved,
    Paused,
    /// Packets from other nodes to its broker listener are dropped, but its own connections work.
    UnreachableListener,
    /// The links to another machine, or to all others, are blocked in one direction or in both.
    BlockedLinks {
        peer: Option<usize>,
        outgoing: bool,
        incoming: bool,
    },
}

impl Sickness {
    const fn shows_without_replicas(self) -> bool {
        matches!(
            self,
            Self::Paused
                | Self::BlockedLinks { peer: None, .. }
                | Self::Disk(DiskStall { calls: Calls::All, log_dir: None | Some(0), period_us: None, .. })
        )
    }

    pub(super) const fn is_slowness(self) -> bool {
        matches!(self, Self::Starved | Self::Disk(DiskStall { period_us: Some(_), .. }))
    }
}

/// The writes of the liveness phase and the maintenance phase.
#[derive(Debug, Default)]
pub(super) struct Liveness {
    topic: &'static str,
    /// The number of partitions, from the first one on, that get writes.
    pub(super) busy_partitions: usize,
    /// For each partition, when a write was last acknowledged.
    pub(super) acknowledged_at: Vec<u64>,
    /// For each partition, the machine that the writes go to.
    leaders: Vec<Option<usize>>,
}

impl Simulation {
    /// Runs the liveness phase with a random fault, and waits until the cluster has healed.
    pub(super) fn check_liveness(&mut self) {
        let (at, sickness) = self.random_sickness();
        // A broker notices most faults only through its replicas. Once it has been replaced, it counts as healthy, gets
        // replicas again, and needs time to notice the fault anew. The bounds are those for the first time.
        if self.plan.heals && !sickness.shows_without_replicas() {
            let request = config_request(&ConfigResource::cluster(), NODE_TIMEOUT, Some("900000"));
            self.send_setup_request(1, request.into());
        }

        self.endure(at, sickness);
    }

    /// Picks a machine and its fault.
    pub(super) fn random_sickness(&mut self) -> (usize, Sickness) {
        // The cluster cannot work without its only controller.
        let candidates: Vec<usize> = (usize::from(self.plan.voters == 1)..self.machines.len()).collect();
        let controller = self.metadata.controller().filter(|at| candidates.contains(at));
        let at = match controller {
            Some(controller) if self.faults.chance(1, 3) => controller,
            _ => *self.faults.pick(&candidates),
        };

        let sickness = match self.faults.below(16) {
            0..6 => Sickness::Disk(self.random_hang(0)),
            6 => Sickness::Disk(DiskStall {
                calls: Calls::All,
                log_dir: None,
                period_us: Some(SLOW_PERIOD_US),
                until: 0,
            }),
            7 => Sickness::Starved,
            8 => Sickness::Paused,
            9..11 => Sickness::UnreachableListener,
            shape => {
                let peers: Vec<usize> = (0..self.machines.len()).filter(|peer| *peer != at).collect();
                let peer = (shape < 15).then(|| *self.faults.pick(&peers));
                let (outgoing, incoming) = *self.faults.pick(&[(true, true), (true, false), (false, true)]);
                Sickness::BlockedLinks { peer, outgoing, incoming }
            }
        };
        (at, sickness)
    }

    /// Runs the liveness phase with this fault on this machine.
    pub(super) fn endure(&mut self, at: usize, sickness: Sickness) {
        self.create_liveness_topic();
        if !self.anomalies.is_empty() {
            return;
        }

        let limit_us = if sickness.is_slowness() { MAX_SLOWDOWN_US } else { MAX_OUTAGE_US };
        let limit_at = self.now + limit_us;
        let until = limit_at + OBSERVATION_US;
        self.inject(at, sickness, until);

        let mut longest_outage_us = 0;
        let mut metadata_end = Offset::ZERO;
        let mut found = None;
        while self.now + SLOW_PERIOD_US < until && found.is_none() {
            if matches!(sickness, Sickness::Starved) && !self.pauses.is_paused(at) {
                self.pause_for(at, SLOW_PERIOD_US);
            }
            self.keep_writing(WRITE_INTERVAL_US);

            let outage_us = self.liveness.acknowledged_at.iter().map(|at| self.now - at).max().unwrap_or(0);
            longest_outage_us = longest_outage_us.max(outage_us);

            if self.now < limit_at {
                metadata_end = self.metadata.end();
            }

            let is_slowness_over = sickness.is_slowness() && self.now > limit_at;
            found = self.find_unavailability(if is_slowness_over { 2 * WRITE_INTERVAL_US } else { MAX_OUTAGE_US });
        }

        let found = found.or_else(|| self.find_separated_leaders(at, sickness));
        let found = found.or_else(|| self.find_wrong_stall(at, sickness, longest_outage_us, metadata_end));
        let explain = |it: Anomaly| Anomaly { detail: format!("{} with {sickness:?}: {}", host(at), it.detail), ..it };
        self.anomalies.extend(found.map(explain));
        self.run_for(until.saturating_sub(self.now));
        self.await_convergence();
    }

    pub(super) fn create_liveness_topic(&mut self) {
        self.create_probed_topic(TOPIC, 3, 2);
    }

    /// Creates the topic that [`Self::keep_writing`] writes to.
    pub(super) fn create_probed_topic(
        &mut self,
        name: &'static str,
        replication_factor: i16,
        min_insync_replicas: usize,
    ) {
        self.liveness.topic = name;
        self.liveness.busy_partitions = usize::MAX;

        let partitions = i32::try_from(PARTITIONS_PER_BROKER * self.plan.brokers().len()).unwrap_or(i32::MAX);
        let configs =
            vec![("min.insync.replicas", min_insync_replicas.to_string()), ("flush.messages", "1".to_owned())];
        let topic = PlannedTopic { name: name.into(), partitions, replication_factor, configs };
        let request = CreateTopicsRequest { topics: vec![topic.to_wire()], timeout_ms: 30_000, ..Default::default() };
        self.probe(self.plan.brokers().start, ADMIN, Purpose::Script, 7, &request.into());
        self.await_absence(|sim| {
            let detail = format!("{name} was not created: {:?}", sim.probes.responses);
            sim.liveness_logs().is_empty().then_some(Anomaly { name: "no-topic", detail })
        });
        self.await_convergence();
        self.liveness.acknowledged_at = vec![self.now; self.liveness_logs().len()];
        self.liveness.leaders = vec![None; self.liveness_logs().len()];
    }

    pub(super) fn liveness_logs(&self) -> Vec<LogId> {
        self.metadata.partitions().filter(|(_, topic, _)| *topic == self.liveness.topic).map(|(log, ..)| log).collect()
    }

    pub(super) fn inject(&mut self, at: usize, sickness: Sickness, until: u64) {
        self.machines[at].log_fault(self.now, format_args!("{sickness:?} until {until}"));
        match sickness {
            Sickness::Disk(stall) => {
                self.machines[at].stall_disk(self.now, DiskStall { until, ..stall });
                let kind = MachineFault::DiskStalled;
                self.history.excuses.record().fault_windows.push(FaultWindow {
                    machine: at,
                    kind,
                    from: self.now,
                    until,
                });
            }
            Sickness::Starved => {}
            Sickness::Paused => self.pause_for(at, until - self.now),
            Sickness::UnreachableListener => self.block_broker_listener(at, until),
            Sickness::BlockedLinks { peer, outgoing, incoming } => {
                let mut links = Vec::new();
                for other in
                    (0..self.machines.len()).filter(|other| *other != at && peer.is_none_or(|peer| peer == *other))
                {
                    if outgoing {
                        links.push((Host::Machine(at), Host::Machine(other)));
                    }
                    if incoming {
                        links.push((Host::Machine(other), Host::Machine(at)));
                    }
                }

                self.apply_network_fault(at, &links, Fault::Blocked, until);
            }
        }
    }

    /// Writes at regular intervals, for `us` µs.
    pub(super) fn keep_writing(&mut self, us: u64) {
        for _ in 0..us / WRITE_INTERVAL_US {
            self.write_to_busy_partitions();
            self.run_for(WRITE_INTERVAL_US);
        }
    }

    pub(super) fn write_to_busy_partitions(&mut self) {
        for (index, log) in self.liveness_logs().into_iter().enumerate().take(self.liveness.busy_partitions) {
            let is_responsive = |at: usize| self.machines[at].is_running() && !self.pauses.is_paused(at);
            if !self.liveness.leaders[index].is_some_and(is_responsive) {
                self.liveness.leaders[index] = self.leader_of(log.topic_id, log.partition.get());
            }

            if let Some(machine) = self.liveness.leaders[index] {
                self.queue.push(self.now, ScheduledEvent::LivenessWrite { machine, index });
            }
        }
    }

    pub(super) fn write_for_liveness(&mut self, machine: usize, index: usize) {
        let RequestBody::Produce(mut request) = produce(self.liveness.topic, b"alive", self.wall()) else {
            unreachable!("`produce` builds a Produce request")
        };

        request.acks = -1;
        request.timeout_ms = 5_000;
        request.topic_data[0].partition_data[0].index = i32::try_from(index).unwrap_or(i32::MAX);
        self.probe(machine, ADMIN, Purpose::Liveness { index }, 9, &request.into());
    }

    pub(super) fn on_liveness_response(&mut self, index: usize, body: &ResponseBody) {
        let ResponseBody::Produce(response) = body else { unreachable!("the probe is a Produce request") };
        let code = response.responses[0].partition_responses[0].error_code;
        if code == ErrorCode::None.code() {
            self.liveness.acknowledged_at[index] = self.now;
        } else if code != ErrorCode::RequestTimedOut.code() {
            let log = self.liveness_logs()[index];
            let leader = self.leader_of(log.topic_id, log.partition.get());
            let former = std::mem::replace(&mut self.liveness.leaders[index], leader);
            if let Some(machine) = leader.filter(|it| Some(*it) != former) {
                self.queue.push(self.now, ScheduledEvent::LivenessWrite { machine, index });
            }
        }
    }

    pub(super) fn find_unavailability(&self, max_outage_us: u64) -> Option<Anomaly> {
        for (log, acknowledged_at) in self.liveness_logs().into_iter().zip(&self.liveness.acknowledged_at) {
            let partition = self.metadata.partition(log)?;
            if self.now - acknowledged_at > max_outage_us || partition.isr.len() < 2 {
                let now = self.now;
                let detail = format!("at {now} us, {log} last accepted a write at {acknowledged_at} us: {partition:?}");
                return Some(Anomaly { name: "unavailable", detail });
            }
        }

        None
    }

    /// Checks that not both ends of a blocked link lead. A transaction that involves the two could not complete.
    fn find_separated_leaders(&self, at: usize, sickness: Sickness) -> Option<Anomaly> {
        let Sickness::BlockedLinks { peer: Some(peer), .. } = sickness else { return None };
        let logs = self.liveness_logs();
        let is_followed_by = |leader: usize, follower: usize| {
            let mut partitions = logs.iter().filter_map(|log| self.metadata.partition(*log));
            let [leader, follower] = [leader, follower].map(|it| self.machines[it].node_id());
            partitions.any(|it| it.leader == Some(leader) && it.replicas.contains(&follower))
        };

        let do_both_lead = is_followed_by(at, peer) && is_followed_by(peer, at);
        let detail = format!("it still leads, and so does {}", host(peer));
        do_both_lead.then_some(Anomaly { name: "unavailable", detail })
    }

    fn find_wrong_stall(&self, at: usize, sickness: Sickness, outage_us: u64, metadata_end: Offset) -> Option<Anomaly> {
        let anomaly = |detail| Some(Anomaly { name: "wrong-stall", detail });
        let own_stalls = |machine: usize| -> Vec<StallKind> {
            let problems = self.machines[machine].node().into_iter().flat_map(|node| node.problems());
            let kinds = problems
                .filter_map(|problem| if let NodeProblem::Stall(stall) = problem { Some(stall.kind) } else { None });
            let mut kinds: Vec<_> = kinds.filter(|kind| *kind != StallKind::Follower).collect();
            kinds.dedup();
            kinds
        };

        let peer = if let Sickness::BlockedLinks { peer, .. } = sickness { peer } else { None };
        let mut healthy = (0..self.machines.len()).filter(|other| *other != at && Some(*other) != peer);
        if let Some(other) = healthy.find(|other| !own_stalls(*other).is_empty()) {
            return anomaly(format!("{} reports {:?}", host(other), own_stalls(other)));
        }

        let expected = match sickness {
            Sickness::Disk(DiskStall { period_us: None, .. }) => StallKind::HungLogDir,
            Sickness::UnreachableListener => StallKind::Unreachable,
            _ => return None,
        };
        if outage_us > NOTICEABLE_US && own_stalls(at) != [expected] {
            return anomaly(format!("it reports {:?} after an outage of {outage_us} us", own_stalls(at)));
        }

        let end = self.machines[at].node()?.image().end_offset;
        if end < metadata_end { anomaly(format!("its metadata ends at {end}, not at {metadata_end}")) } else { None }
    }
}
