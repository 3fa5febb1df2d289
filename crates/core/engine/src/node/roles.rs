//! Connects the node's roles: committed records flow to the broker, and requests flow to the controller.

use alloc::string::ToString;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ResponseBody;
use ottla_storage_api::memory::PoolLimits;

use super::{Io, Node, RunState, envelope};
use crate::api::ApiError;
use crate::config::Overridden;
use crate::controller::Controller;
use crate::interface::controller::{ControllerRequest, ControllerResponse, Requester};
use crate::interface::effect::{Deferred, Effect, Response};
use crate::interface::event::{self, Events};
use crate::interface::input::Input;
use crate::interface::peer::{CallId, Link};
use crate::metadata::{self, Change, Image, MetadataCause, MetadataEvent, MetadataEventKind};
use crate::primitives::snapshot_id::SnapshotId;
use crate::primitives::time::Mono;
use crate::quorum::raft::batches::{Batch, VersionedRecord};
use crate::quorum::raft::{Fatal, Raft, RaftEvent, snapshot_file};

impl Node {
    /// Handles an input, then passes any resulting events and requests between the roles. Produce and Fetch requests
    /// usually cause none.
    pub(super) fn handle_and_route(&mut self, input: Input, io: &mut Io<'_>) -> Result<(), Fatal> {
        let is_for_broker = self.is_only_for_broker(&input);
        self.handle(input, io)?;
        if is_for_broker && !self.broker.affects_other_roles() { Ok(()) } else { self.route_between_roles(io) }
    }

    fn is_only_for_broker(&self, input: &Input) -> bool {
        match input {
            Input::Request(request) => !self.is_on_controller_listener(request),
            Input::RecordsChecked(..) | Input::Disconnected(_) | Input::Remote(_) | Input::BackupEncoded(_) => true,
            Input::Disk(report) => !Raft::owns(report),
            Input::PeerResponse(call, _) => matches!(call.link, Link::Replicas(_)),
            Input::Start(_)
            | Input::ConnectionClosed(_)
            | Input::SnapshotEncoded(..)
            | Input::MovesPlanned(_)
            | Input::ConfigsChecked(..)
            | Input::ConnectionRefused(_)
            | Input::Tick
            | Input::Stop
            | Input::StopWithCluster => false,
        }
    }

    /// Passes events and requests between the roles until none are left.
    pub(super) fn route_between_roles(&mut self, io: &mut Io<'_>) -> Result<(), Fatal> {
        io.has_routed = true;
        for log_dir in self.broker.take_failed_log_dirs() {
            self.raft.on_log_dir_failed(log_dir);
        }

        loop {
            while let Some(event) = self.raft.next_event() {
                self.on_raft_event(event, io)?;
            }

            let mut requests = self.broker.take_controller_requests();
            if self.controller.is_some() {
                // This node was elected while requests were pending for the previous controller.
                requests.extend(self.remote_controller.take_all());
            }

            if requests.is_empty() {
                break;
            }

            for request in requests {
                self.send_to_controller(request, io);
            }
        }

        if self.broker.epoch().is_some() || !self.static_config.is_broker {
            self.raft.mark_registered();
        }

        self.report_controllers_to_quorum(io.now.mono);
        self.finish_voter_recovery(io);
        self.stop_if_removed(io);
        self.check_missing_controller(io);
        self.register_with_leader(io);

        if self.broker.is_stopping() {
            for client in self.remote_controller.take_clients() {
                self.broker(io).1.complete(client, Response::node_stopping());
            }
        }

        self.send_outbound(io);
        self.quorum_deadline = self.find_quorum_deadline();
        Ok(())
    }

    pub(super) fn find_quorum_deadline(&self) -> Option<Mono> {
        let remote = self.remote_controller.next_deadline(self.raft.leader().is_some());
        let controller = self.controller.as_ref().and_then(Controller::next_deadline);
        let connections = self.broker_connections.next_deadline();
        let leaderless = self.leaderless.next_deadline();
        [self.raft.next_deadline(), remote, controller, connections, leaderless].into_iter().flatten().min()
    }

    /// Sends the roles' pending requests and responses to other nodes.
    fn send_outbound(&mut self, io: &mut Io<'_>) {
        io.effects.extend(self.raft.take_calls().into_iter().map(|call| Effect::Call(call.into())));
        for (request, body) in self.raft.take_responses() {
            let (_, mut cx) = self.broker(io);
            cx.respond(request, body);
        }

        if self.broker_connections.next_deadline().is_some() {
            let image = self.metadata.image();
            let listener = &self.config.replication.listener;
            let is_active = self.controller.is_some();
            let served = |node| image.brokers.get(&node).filter(|broker| is_active && !broker.is_fenced);

            // Probe only the inter-broker listener. The broker's other addresses are meant for clients, and from this
            // node they may lead to a different host.
            let endpoint = |node| served(node)?.endpoint_at(listener);
            self.broker_connections.send_probes(io.now.mono, endpoint, io.effects);
        }

        if !self.remote_controller.is_idle() {
            let session_timeout_ms = self.config.lifecycle.session_timeout_ms;
            for timed_out in self.remote_controller.send(self.raft.leader(), session_timeout_ms, io.now, io.effects) {
                self.deliver(timed_out, io);
            }
        }
    }

    /// Routes another node's response, or the request's failure (`None`), to the role that sent the request.
    pub(super) fn on_peer_response(
        &mut self,
        id: CallId,
        body: Option<ResponseBody>,
        io: &mut Io<'_>,
    ) -> Result<(), Fatal> {
        match id.link {
            Link::Quorum | Link::Elections | Link::Voters => self.raft.on_response(io.now, id, body, io.effects)?,
            Link::Lifecycle | Link::Partitions | Link::Forwarding => {
                if let Some(response) = self.remote_controller.on_response(id, body, io.now) {
                    self.deliver(response, io);
                }
            }
            Link::Replicas(_) => {
                let (broker, mut cx) = self.broker(io);
                broker.on_leader_response(id, body, &mut cx);
            }
            Link::Repair => {
                let (broker, mut cx) = self.broker(io);
                broker.on_repair_response(id, body, &mut cx);
            }
            Link::Strays => {
                let (broker, mut cx) = self.broker(io);
                broker.on_stray_response(id, body.as_ref(), &mut cx);
            }
            Link::DeadLetters => {
                let (broker, cx) = self.broker(io);
                broker.on_dead_letters_response(id, body.as_ref(), &cx);
            }
            Link::Positions => {
                let (broker, mut cx) = self.broker(io);
                broker.on_positions_response(id, body.as_ref(), &mut cx);
            }
            Link::Markers => {
                let (broker, mut cx) = self.broker(io);
                broker.on_markers_response(id, body.as_ref(), &mut cx);
            }
            Link::Verification => {
                let (broker, mut cx) = self.broker(io);
                broker.on_verification_response(id, body.as_ref(), &mut cx);
            }
            Link::ShareState => {
                let (broker, mut cx) = self.broker(io);
                broker.on_share_state_response(id, body.as_ref(), &mut cx);
            }
            Link::Backlogs => {
                let (broker, mut cx) = self.broker(io);
                broker.on_backlog_response(id, body.as_ref(), &mut cx);
            }
            Link::RemoteLogReads | Link::RemoteLogWrites => {
                let (broker, mut cx) = self.broker(io);
                broker.on_remote_log_response(id, body.as_ref(), &mut cx);
            }
            Link::Recovery => self.on_log_response(id, body.as_ref(), io),
            Link::Balancer => self.on_survey_response(id, body, io),
            Link::Liveness => self.broker_connections.on_response(id, body.is_some(), io.now.mono),
        }

        Ok(())
    }

    /// Handles a refused connection, which indicates that the peer's process is down.
    pub(super) fn on_connection_refused(&mut self, id: CallId, io: &mut Io<'_>) -> Result<(), Fatal> {
        match id.link {
            Link::Quorum | Link::Elections | Link::Voters => self.raft.on_connection_refused(io.now, id, io.effects),
            Link::Lifecycle
            | Link::Partitions
            | Link::Forwarding
            | Link::Replicas(_)
            | Link::Repair
            | Link::Strays
            | Link::Recovery
            | Link::Balancer
            | Link::DeadLetters
            | Link::Markers
            | Link::Positions
            | Link::ShareState
            | Link::Backlogs
            | Link::RemoteLogReads
            | Link::RemoteLogWrites
            | Link::Verification => self.on_peer_response(id, None, io),
            Link::Liveness => {
                if let (Some(broker), Some(controller)) =
                    (self.broker_connections.on_connection_refused(id), &mut self.controller)
                {
                    controller.end_session(broker, io.now);
                    self.tick_controller(io);
                }
                Ok(())
            }
        }
    }

    pub(super) fn tick_controller(&mut self, io: &mut Io<'_>) {
        if let Some(controller) = &mut self.controller {
            controller.tick(self.metadata.image(), io.now, &mut self.raft, io.effects);
            self.take_controller_output(io);
        }
    }

    /// Reports the controller's events, and sends its requests to brokers.
    pub(super) fn take_controller_output(&mut self, io: &mut Io<'_>) {
        let Some(controller) = &mut self.controller else { return };
        for event in controller.take_recovery_events().into_iter().chain(controller.take_balancer_events()) {
            self.report(event, io);
        }

        self.send_log_requests(io);
        self.send_survey_requests(io);
    }

    fn on_raft_event(&mut self, event: RaftEvent, io: &mut Io<'_>) -> Result<(), Fatal> {
        match event {
            RaftEvent::Snapshot(id, entries) => {
                self.metadata.load_snapshot(id, entries)?;
                self.publish(io);
            }
            RaftEvent::Committed(batch) => self.on_committed(batch, io)?,
            RaftEvent::CaughtUp => {
                self.metadata.catch_up()?;
                self.read_config(io);
                self.publish(io);
                self.check_not_removed()?;
                self.check_cluster_listeners(io)?;
                self.check_cluster_defaults()?;
                self.check_configured_voters(io);
                self.report_overridden_properties(io);
                self.broker.on_caught_up();

                if !self.static_config.is_broker {
                    io.effects.push(Effect::Ready);
                }
            }
            RaftEvent::Elected { epoch } => self.become_controller(epoch, io)?,
            RaftEvent::LeadershipLost => {
                if let Some(controller) = &self.controller {
                    self.uncommitted_causes = controller.uncommitted_causes(self.metadata.image());
                }

                let pending = self.controller.take().into_iter().flat_map(Controller::into_pending_requests);
                for request in pending {
                    self.send_to_controller(request, io);
                }

                let (broker, mut cx) = self.broker(io);
                broker.on_controller_moved(false, &mut cx);
            }
            RaftEvent::AppendFailed { from, error } => {
                let Some(controller) = &mut self.controller else { return Ok(()) };
                for response in controller.on_append_failed(from, &error, self.metadata.image(), &self.raft) {
                    self.deliver(response, io);
                }
            }
            RaftEvent::VotersChanged(number, outcome) => {
                let epoch = self.raft.epoch();
                let controller = self.controller.as_mut();
                let response = controller.and_then(|it| it.on_voters_changed(number, outcome, epoch));
                if let Some(response) = response {
                    self.deliver(response, io);
                }
            }
            // The image lacks the records of an open transaction (KIP-868), so a snapshot of it would lose them.
            RaftEvent::SnapshotDue if self.metadata.has_open_transaction() => self.raft.postpone_snapshot(io.now),
            RaftEvent::SnapshotDue => {
                let image = Arc::clone(self.metadata.image());
                let last_timestamp = self.metadata.last_timestamp();
                let id = SnapshotId { end_offset: image.end_offset, epoch: image.epoch };
                let quorum = self.raft.begin_snapshot(id);

                let now = io.now.wall;
                io.effects.push(Effect::Compute(Deferred::new(move || {
                    let records: Vec<_> = image.to_records().into_iter().map(VersionedRecord::of).collect();
                    // While the image is shared, the node has to copy it in order to apply a record.
                    drop(image);
                    Input::SnapshotEncoded(id, snapshot_file::write(id, quorum, &records, last_timestamp, now))
                })));
            }
            RaftEvent::Claimed(claim) => {
                self.state = RunState::Stopped;
                io.effects.push(Effect::Claimed(claim.into()));
            }
            RaftEvent::Failed(fatal) => return Err(fatal),
            RaftEvent::Recovering => self.report(MetadataEventKind::VoterRecovering { node: self.config.node_id }, io),
            RaftEvent::Damaged(detail) => {
                self.report(MetadataEventKind::MetadataDamaged { node: self.config.node_id, detail }, io);
            }
            RaftEvent::Repaired => self.report(MetadataEventKind::MetadataRepaired { node: self.config.node_id }, io),
            RaftEvent::SnapshotWritten(id) => {
                self.report(MetadataEventKind::SnapshotWritten { end_offset: id.end_offset }, io);
            }
        }

        Ok(())
    }

    fn on_committed(&mut self, batch: Batch, io: &mut Io<'_>) -> Result<(), Fatal> {
        let record = batch.base_offset;
        let cause = match &self.controller {
            Some(controller) => controller.cause_of(record, self.metadata.image()),
            None => self.uncommitted_causes.get(batch.epoch, record).unwrap_or(MetadataCause::Record(record)),
        };

        let end_offset = batch.end_offset;
        self.metadata.apply(batch, &cause)?;
        io.cause = event::Cause::Record(record);
        self.publish(io);
        io.cause = event::Cause::Node;

        if let Some(controller) = &mut self.controller {
            for response in controller.on_committed(end_offset, self.metadata.image()) {
                self.deliver(response, io);
            }
        }

        Ok(())
    }

    /// Emits the pending metadata events and applies the metadata changes to the broker.
    fn publish(&mut self, io: &mut Io<'_>) {
        for event in self.metadata.take_events() {
            Events::new(io.now, &mut self.last_event, io.observer)
                .for_step(self.config.node_id, io.cause)
                .report_metadata(event);
        }

        let changes = self.metadata.take_changes();
        if changes.contains(&Change::BrokerConfigChanged) {
            self.read_config(io);
        } else if changes.iter().any(|it| matches!(it, Change::BrokerChanged(_))) {
            self.limit_memory_pool();
        }

        let (broker, mut cx) = self.broker(io);
        for change in changes {
            broker.apply(change, &mut cx);
        }
        broker.check_registration(&mut cx);
    }

    /// Activates the controller after this node was elected quorum leader.
    fn become_controller(&mut self, epoch: i32, io: &mut Io<'_>) -> Result<(), Fatal> {
        let cause = self.raft.dead_leader().map_or(MetadataCause::Node, MetadataCause::ProcessDied);
        self.report_with(cause, MetadataEventKind::ControllerElected { node: self.config.node_id, epoch }, io);

        let image = Image::clone(self.metadata.image());
        let mut controller =
            Controller::new(image, self.static_config.clone(), self.budgets.pool.clone(), self.seed, epoch);
        controller
            .activate(self.incarnation_id, &self.metadata, io.now, &mut self.raft, io.effects)
            .map_err(|error| Fatal(alloc::format!("cannot activate the controller: {error}")))?;

        self.controller = Some(controller);

        // If the previous controller's process died, any broker in that process died with it. Probe that broker to
        // confirm this. The other brokers need no probe, because they will send heartbeats.
        self.broker_connections.on_elected(self.raft.dead_leader().into_iter(), io.now.mono);

        let (broker, mut cx) = self.broker(io);
        broker.on_controller_moved(true, &mut cx);
        self.report_missing_listener(io);
        Ok(())
    }

    /// Warns if the active controller has no controller listener, because other brokers then cannot reach it. This
    /// happens when a cluster's first node is restarted without that listener.
    fn report_missing_listener(&mut self, io: &mut Io<'_>) {
        let node = self.config.node_id;
        let others = self.metadata.image().brokers.keys().filter(|other| **other != node);
        let brokers = others.map(ToString::to_string).collect::<Vec<_>>().join(", ");
        if !brokers.is_empty() && !self.static_config.listeners.iter().any(|listener| listener.is_controller) {
            self.report(MetadataEventKind::ControllerUnreachable { node, brokers }, io);
        }
    }

    pub(super) fn send_to_controller(&mut self, request: ControllerRequest, io: &mut Io<'_>) {
        let response = match &mut self.controller {
            Some(controller) => controller.handle(request, self.metadata.image(), io.now, &mut self.raft, io.effects),
            None if matches!(request.from, Requester::Peer(_) | Requester::Forwarded(_)) => {
                let message = "This node is not the active controller.";
                request.error_response(&ApiError::new(ErrorCode::NotController, message))
            }
            None => {
                self.remote_controller.enqueue(request, io.now);
                return;
            }
        };

        if let Some(response) = response {
            self.deliver(response, io);
        }
    }

    /// Routes a controller response to its requester.
    fn deliver(&mut self, mut response: ControllerResponse, io: &mut Io<'_>) {
        let (broker, mut cx) = self.broker(io);
        match response.to {
            Requester::Client(_) | Requester::Broker(_) => broker.on_controller_response(response, &mut cx),
            // Discard the response. The node learns the outcome from the metadata log.
            Requester::Node => {}
            Requester::Peer(request) => cx.respond(request, response.body),
            Requester::Forwarded(forwarded) => {
                cx.amend(forwarded.envelope, &mut response.body);
                cx.respond(forwarded.envelope, envelope::wrap(forwarded, response.body));
            }
        }
    }

    /// Recomputes the effective configuration from the static properties and the dynamic overrides.
    fn read_config(&mut self, io: &mut Io<'_>) {
        let layers = metadata::layers(self.metadata.image(), &self.static_config);
        self.config = Arc::new(self.static_config.with_dynamic_config(layers));
        self.connection_configs.announce(self.static_config.connection_overrides(layers), io.effects);
        self.is_barred = self.is_barred_controller();
        self.broker.configure_rates(&self.config);
        self.limit_memory_pool();
    }

    fn report_overridden_properties(&mut self, io: &mut Io<'_>) {
        let overridden = metadata::layers(self.metadata.image(), &self.static_config).overridden();
        for Overridden { key, configured, effective } in overridden {
            self.report(MetadataEventKind::ConfigOverridden { key, configured, effective }, io);
        }
    }

    fn limit_memory_pool(&self) {
        let smallest_broker_bytes = self.metadata.image().smallest_broker_memory();
        self.budgets.pool.set_limits(PoolLimits { smallest_broker_bytes, ..self.config.memory.pool });
    }

    pub(super) fn report(&mut self, kind: MetadataEventKind, io: &mut Io<'_>) {
        self.report_with(MetadataCause::Node, kind, io);
    }

    fn report_with(&mut self, cause: MetadataCause, kind: MetadataEventKind, io: &mut Io<'_>) {
        let event = MetadataEvent { cause, kind };
        Events::new(io.now, &mut self.last_event, io.observer)
            .for_step(self.config.node_id, io.cause)
            .report_metadata(event);
    }
}
