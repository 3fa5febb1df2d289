//! A node and its three roles. The node is a voter or an observer of the metadata quorum. It is also a broker if
//! `process.roles` includes `broker`, and the active controller while it leads the quorum.
//!
//! The three roles do not reference each other. This module connects them in two ways:
//!
//! - [`Raft`] delivers committed records. The [`Publisher`] applies them to the image and lists the changes. The broker
//!   applies those changes, and the controller releases the responses that waited for the commit.
//! - The broker sends its own and its clients' requests to the controller, and receives the responses.
//!
//! | state | event | next state | action |
//! |---|---|---|---|
//! | `Running` | `Start` | `Running` | open the metadata log |
//! | `Running` | `Stop` | `Running` | the broker hands over leadership and completes parked requests |
//! | `Running` | `StopWithCluster` | `Running` | the broker completes parked requests |
//! | `Running` | the broker has stopped and nothing is in flight | `Stopped` | emit `Effect::Stopped` |
//! | any | the metadata log fails or is inconsistent | `Stopped` | emit `Effect::Fatal` |
//! | any | another cluster calls this node as its voter | `Stopped` | emit `Effect::Claimed` |

mod authorize;
mod broker_connections;
mod broker_requests;
mod catch_up;
mod cluster_listeners;
mod connection_configs;
mod controllers;
mod envelope;
mod health;
mod leaderless;
mod loggers;
mod membership;
mod remote_controller;
mod requests;
mod roles;
mod standby;
#[cfg(test)]
mod tests;

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_access::Principal;
use ottla_access::acl::GrantCache;
use ottla_extension::activity::Fetching;
use ottla_protocol::ids::{BrokerEpoch, LogId, Uuid};
use ottla_storage_api::memory::MemoryPool;

use crate::broker::Broker;
use crate::budget::Budgets;
use crate::config::NodeConfig;
use crate::context::{Context, Requests, Tickets, Timers};
use crate::controller::{Controller, UncommittedCauses};
use crate::coordinators::group::{GroupReport, MonitoredGroups};
use crate::interface::effect::{Effect, Effects, Response};
use crate::interface::event::{self, Events, Observer};
use crate::interface::input::{ConnectionId, Input, Origin, RequestId, VerifiedResponse};
use crate::metadata::Image;
use crate::partitions::share::SharePartitionStatus;
use crate::primitives::time::{Mono, Now};
use crate::quorum::raft::{Fatal, Raft, RaftSetup};

use crate::quorum::publisher::Publisher;
use broker_connections::BrokerConnections;
use connection_configs::ConnectionConfigs;
use leaderless::Leaderless;
use remote_controller::RemoteController;

pub use crate::broker::{BackupStatus, RemoteCounters, RemoteStatus, TieredPartition};
pub use crate::coordinators::transaction::TransactionReport;
pub use crate::replica::{LeaderReport, ReplicaReport, ReplicationReport};
pub use catch_up::{CatchUp, CatchUpStatus};
pub use health::{ClusterHealth, MetadataStatus};

/// The parameters for creating a node.
#[derive(Debug, Clone)]
pub struct NodeSetup {
    /// The static configuration, including the cluster id and the listeners' bound ports.
    pub config: NodeConfig,
    /// Identifies this run of the process (KIP-631). Must never be reused.
    pub incarnation_id: Uuid,
    /// The seed for all random choices. Must differ for each incarnation.
    pub seed: u128,
    /// The memory pool, which the storage and the driver share. The node sets its limits.
    pub pool: Arc<MemoryPool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RunState {
    Running,
    Stopped,
}

/// The state machine of one node.
///
/// The driver calls [`Node::step`] with one input at a time, executes the effects in order, and sends [`Input::Tick`]
/// when [`Node::next_deadline`] has passed.
#[derive(Debug)]
pub struct Node {
    state: RunState,
    incarnation_id: Uuid,
    seed: u128,
    /// The configuration without dynamic overrides.
    static_config: Arc<NodeConfig>,
    /// The effective configuration, including dynamic overrides.
    config: Arc<NodeConfig>,
    raft: Raft,
    metadata: Publisher,
    /// Present only while this node leads the quorum.
    controller: Option<Controller>,
    /// What this node's last controller has left behind.
    uncommitted_causes: UncommittedCauses,
    /// Forwards controller requests while another node leads the quorum.
    remote_controller: RemoteController,
    broker_connections: BrokerConnections,
    leaderless: Leaderless,
    connection_configs: ConnectionConfigs,
    /// The quorum epoch in which this standby controller last checked its registration.
    registration_checked_epoch: Option<i32>,
    /// The result of [`Self::is_barred_controller`], which changes only with the dynamic configs.
    is_barred: bool,
    broker: Broker,
    requests: Requests,
    grants: GrantCache,
    budgets: Budgets,
    /// The origin of the requests that the broker sends to itself.
    local_origin: Arc<Origin>,
    tickets: Tickets,
    timers: Timers,
    /// The earliest deadline of all roles but the broker. Cached because most inputs do not affect these roles.
    quorum_deadline: Option<Mono>,
    last_event: u64,
    /// Whether the whole cluster is shutting down.
    stops_with_cluster: bool,
}

/// The time and output buffers of one step.
struct Io<'a> {
    now: Now,
    effects: &'a mut Effects,
    observer: &'a mut dyn Observer,
    /// The cause to attach to emitted events.
    cause: event::Cause,
    /// Whether the step has involved the quorum, the metadata or the controller. Most steps concern only the broker.
    has_routed: bool,
}

impl Node {
    /// Creates a node that has not started yet.
    #[must_use]
    pub fn new(setup: NodeSetup) -> Self {
        let NodeSetup { config, incarnation_id, seed, pool } = setup;
        pool.set_limits(config.memory.pool);

        let config = Arc::new(config);
        Self {
            state: RunState::Running,
            incarnation_id,
            seed,
            static_config: config.clone(),
            raft: Raft::new(RaftSetup::of(&config, seed)),
            metadata: Publisher::for_node(&config),
            controller: None,
            uncommitted_causes: UncommittedCauses::default(),
            remote_controller: RemoteController::default(),
            broker_connections: BrokerConnections::default(),
            leaderless: Leaderless::default(),
            connection_configs: ConnectionConfigs::default(),
            registration_checked_epoch: None,
            is_barred: false,
            broker: Broker::new(config.clone(), incarnation_id, seed),
            requests: Requests::default(),
            grants: GrantCache::default(),
            budgets: Budgets::new(pool),
            local_origin: Arc::new(Origin {
                connection: ConnectionId::LOCAL,
                listener: config.replication.listener.as_str().into(),
                dialled: ("localhost".into(), 0),
                peer: "localhost".into(),
                address: [127, 0, 0, 1].into(),
                principal: Principal::anonymous(),
            }),
            tickets: Tickets::default(),
            timers: Timers::default(),
            quorum_deadline: None,
            last_event: 0,
            stops_with_cluster: false,
            config,
        }
    }

    /// Handles one input. Appends the resulting effects to `effects` and reports events to `observer`.
    pub fn step(&mut self, now: Now, input: Input, effects: &mut Effects, observer: &mut dyn Observer) {
        self.step_all(now, &mut core::iter::once(input), effects, observer);
    }

    /// Handles several inputs in order. The coordinators batch their writes across all the inputs, and the controller's
    /// records for all the inputs share one flush of the metadata log.
    pub fn step_all(
        &mut self,
        now: Now,
        inputs: &mut dyn Iterator<Item = Input>,
        effects: &mut Effects,
        observer: &mut dyn Observer,
    ) {
        if self.state == RunState::Stopped {
            return close_late_requests(inputs, effects);
        }

        let mut io = Io { now, effects, observer, cause: event::Cause::Node, has_routed: false };
        for input in inputs {
            if let Err(Fatal(message)) = self.handle_and_route(input, &mut io) {
                self.state = RunState::Stopped;
                io.effects.push(Effect::Fatal(message));
            }
            if self.state == RunState::Stopped {
                return;
            }
        }

        if let Err(Fatal(message)) = self.finish_step(&mut io) {
            self.state = RunState::Stopped;
            io.effects.push(Effect::Fatal(message));
        }
    }

    /// Starts the writes and requests that the step's inputs have accumulated.
    fn finish_step(&mut self, io: &mut Io<'_>) -> Result<(), Fatal> {
        loop {
            let (broker, mut cx) = self.broker(io);
            broker.flush_coordinators(&mut cx);
            broker.report_condition(&cx);

            if !self.requests.has_local_messages() && !self.broker.has_controller_requests() {
                break;
            }

            self.deliver_local_messages(io)?;
            self.route_between_roles(io)?;
        }

        let mut metadata_jobs = None;
        if io.has_routed {
            self.raft.flush(io.effects);
            metadata_jobs = self.raft.disk_progress();
        }

        let (broker, mut cx) = self.broker(io);
        broker.finish_step(metadata_jobs, &mut cx);

        self.record_broker_memory();
        if io.has_routed {
            self.record_metadata_memory();
        }
        self.stop_when_idle(io)
    }

    fn handle(&mut self, input: Input, io: &mut Io<'_>) -> Result<(), Fatal> {
        match input {
            Input::Start(found) => {
                self.raft.start(io.now, &found, io.effects)?;
                self.metadata.bootstrap_file.clone_from(&found.bootstrap);
                self.broker.start(*found);
            }
            Input::Request(request) => self.handle_request(request, io)?,
            Input::PeerResponse(id, body) => self.on_peer_response(id, body.map(VerifiedResponse::into_body), io)?,
            Input::SnapshotEncoded(id, batches) => Raft::write_snapshot(id, batches, io.effects)?,
            Input::ConnectionRefused(id) => self.on_connection_refused(id, io)?,
            Input::ConnectionClosed(connection) => {
                let (broker, mut cx) = self.broker(io);
                broker.on_connection_closed(connection, &mut cx);

                for broker in self.broker_connections.on_connection_closed(connection, io.now.mono) {
                    if let Some(controller) = &mut self.controller {
                        controller.broker_disconnected(broker);
                    }
                }
            }
            Input::Disconnected(pending) => {
                for id in pending {
                    if self.requests.close(id) {
                        let (broker, mut cx) = self.broker(io);
                        broker.forget(id, &mut cx);
                    }
                }
            }
            Input::ConfigsChecked(id, result) => {
                if let Some((request, from)) = self.on_configs_checked(id, result, io) {
                    self.route(request, from, io)?;
                }
            }
            Input::RecordsChecked(ticket, results) => {
                let (broker, mut cx) = self.broker(io);
                broker.on_records_checked(ticket, results, &mut cx);
            }
            Input::Disk(report) if Raft::owns(&report) => {
                let log_dir = self.raft.directory();
                let (broker, mut cx) = self.broker(io);
                broker.on_metadata_log_report(&report, log_dir, &mut cx);
                self.raft.step(io.now, report, io.effects)?;
            }
            Input::Disk(report) => {
                let (broker, mut cx) = self.broker(io);
                broker.on_disk_report(report, &mut cx);
            }
            Input::Remote(report) => {
                let (broker, mut cx) = self.broker(io);
                broker.on_remote_report(*report, &mut cx);
            }
            Input::BackupEncoded(backup) => {
                let (broker, mut cx) = self.broker(io);
                broker.on_backup_encoded(backup, &mut cx);
            }
            Input::MovesPlanned(planned) => {
                if let Some(controller) = &mut self.controller {
                    controller.on_moves_planned(*planned, self.metadata.image(), io.now, &mut self.raft, io.effects);
                    self.take_controller_output(io);
                }
            }
            Input::Tick => {
                self.raft.tick(io.now, io.effects);
                self.route_between_roles(io)?;
                self.tick_controller(io);

                let (broker, mut cx) = self.broker(io);
                broker.tick(&mut cx);

                if let Some(is_hung) = self.broker.take_metadata_log_verdict() {
                    self.raft.set_stalled(is_hung && self.config.replication.has_stall_failover, io.now);
                }
            }
            Input::Stop => {
                let (broker, mut cx) = self.broker(io);
                broker.stop(&mut cx);
            }
            Input::StopWithCluster => {
                self.stops_with_cluster = true;
                let (broker, mut cx) = self.broker(io);
                broker.stop_with_cluster(&mut cx);
            }
        }

        Ok(())
    }

    /// Returns when the next [`Input::Tick`] is due, or `None` if no timer is pending.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        debug_assert!(self.state == RunState::Stopped || self.quorum_deadline == self.find_quorum_deadline());
        let of_broker = Mono::earliest(self.timers.next(), self.broker.next_deadline());
        Mono::earliest(of_broker, self.quorum_deadline)
    }

    /// Returns the committed cluster metadata.
    #[must_use]
    pub fn image(&self) -> &Image {
        self.metadata.image()
    }

    /// Returns the broker epoch, or `None` until the broker is registered.
    #[must_use]
    pub const fn broker_epoch(&self) -> Option<BrokerEpoch> {
        self.broker.epoch()
    }

    /// Describes this node's replicas in the order of their log ids, starting after `after`.
    pub fn replicas(&self, after: Option<LogId>) -> impl Iterator<Item = ReplicaReport> {
        self.broker.replica_reports(after)
    }

    /// Returns this node's transaction metrics.
    #[must_use]
    pub fn transactions(&self) -> TransactionReport {
        self.broker.transactions()
    }

    /// Returns the leader's view of a partition, or `None` unless this node leads it.
    #[must_use]
    pub fn leader_report(&self, log: LogId) -> Option<LeaderReport> {
        self.broker.leader_report(log)
    }

    /// Checks that the fetch sessions, the fetchers and the ISR check have noticed every replica change. If they missed
    /// a change, which is a bug, returns a description of it. The simulator calls this function between steps.
    #[must_use]
    pub fn find_lost_wakeup(&self) -> Option<String> {
        // Check only a running node. A failed node did not finish its last step, so its state may be inconsistent.
        if self.state != RunState::Running {
            return None;
        }
        self.broker.find_lost_wakeup(self.image(), &self.config)
    }

    /// Selects the groups to monitor among those that this node coordinates.
    #[must_use]
    pub fn monitored_groups(&self) -> MonitoredGroups {
        self.broker.monitored_groups(self.config.groups.lag_max_empty_groups)
    }

    /// Describes all groups that this node coordinates.
    #[cfg(test)]
    fn groups(&self) -> Vec<GroupReport> {
        self.broker.monitored_groups(u32::MAX).into_ids().iter().map(|id| self.group(id).unwrap()).collect()
    }

    /// Describes one group, or returns `None` unless this node coordinates it.
    #[must_use]
    pub fn group(&self, id: &str) -> Option<GroupReport> {
        self.broker.group(id, self.metadata.image())
    }

    /// Describes the share-partitions that this node leads and has loaded.
    #[must_use]
    pub fn share_partitions(&self, now: Mono) -> Vec<SharePartitionStatus> {
        self.broker.share_partitions(&self.config, self.metadata.image(), now)
    }

    /// Describes this node's use of remote storage.
    #[must_use]
    pub fn remote_storage(&self) -> RemoteStatus {
        self.broker.remote_status()
    }

    /// Returns whether a group member's client has recently received records of a partition from this node.
    #[must_use]
    pub fn fetch_activity(&self, log: LogId, client_id: &str, host: &str, now: Mono) -> Fetching {
        self.broker.fetch_activity(log, client_id, host, now)
    }

    /// Borrows the broker together with a context for its handlers.
    fn broker<'a>(&'a mut self, io: &'a mut Io<'_>) -> (&'a mut Broker, Context<'a>) {
        let is_in_contact = self.controller.is_some()
            || (self.raft.has_leader_contact() && io.now.mono < self.broker.session_deadline(&self.config));

        if let Some(controller) = &self.controller {
            self.broker.set_cluster_clock(controller.cluster_clock(), controller.clock_error_ms());
        }
        let cluster_clock = self.broker.cluster_clock();

        let cx = Context {
            now: cluster_clock.for_dating(io.now),
            own_now: io.now,
            cluster_clock,
            config: &self.config,
            image: self.metadata.image(),
            may_be_fenced: !is_in_contact || self.broker.is_in_controlled_shutdown(),
            is_truncating_metadata: self.raft.is_truncating(),
            effects: io.effects,
            events: Events::new(io.now, &mut self.last_event, io.observer).for_step(self.config.node_id, io.cause),
            tickets: &mut self.tickets,
            timers: &mut self.timers,
            requests: &mut self.requests,
            grants: &mut self.grants,
            budgets: &mut self.budgets,
        };
        (&mut self.broker, cx)
    }

    /// Completes a requested shutdown once all client requests and pending writes have finished. Unless the whole
    /// cluster is stopping, a quorum leader first tries to hand over its leadership. Fails if a disk keeps hanging.
    fn stop_when_idle(&mut self, io: &mut Io<'_>) -> Result<(), Fatal> {
        if !self.broker.is_stopping() {
            return Ok(());
        }

        if let Some((path, is_lasting)) = self.broker.hung_log_dir(&self.config) {
            let reason =
                format!("{path} hangs, so the shutdown is unclean; the logs will be recovered on the next start");
            return if is_lasting { Err(Fatal(reason)) } else { Ok(()) };
        }

        let is_idle = self.raft.is_idle()
            && self.controller.as_ref().is_none_or(Controller::is_idle)
            && self.broker.is_idle()
            && self.requests.has_no_client_requests();
        if !is_idle {
            return Ok(());
        }

        if !self.stops_with_cluster {
            self.raft.begin_shutdown(io.now, io.effects);
            self.route_between_roles(io)?;
        }

        if self.stops_with_cluster || self.raft.is_shutdown_complete() {
            self.state = RunState::Stopped;
            for id in self.requests.take_from_peers() {
                io.effects.push(stopped_response(id));
            }

            let broker_epoch = self.broker.epoch().map_or(-1, |epoch| epoch.get());
            io.effects.push(Effect::Stopped { broker_epoch });
        }

        Ok(())
    }
}

/// Completes each request that arrives after shutdown by closing its connection. Ignoring the request would leave the
/// driver waiting for it.
fn close_late_requests(inputs: &mut dyn Iterator<Item = Input>, effects: &mut Effects) {
    for input in inputs {
        if let Input::Request(request) = input {
            effects.push(stopped_response(request.id));
        }
    }
}

fn stopped_response(request: RequestId) -> Effect {
    Effect::Respond(request, Response::node_stopping())
}
