//! Requests that the simulation itself sends to a node. They bypass the network and the history, and each has a
//! connection of its own.

use std::sync::Arc;

use ottla_access::Principal;
use ottla_access::acl::ResourceType;
use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::input::ConnectionId;
use ottla_extension::report::ReportKind;
use ottla_protocol::frame::{RequestHeader, encode_request};
use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::connections::origin;
use super::machine::{ADMIN, CLIENTS, CONTROLLER};
use super::{InjectedBug, ScheduledEvent, Simulation};

/// The mean interval of the probes, in µs.
const INTERVAL_US: u64 = 250_000;

/// A request of the operator, with what is needed to interpret its response.
#[derive(Debug, Clone, Copy)]
pub(super) enum AdminRequest {
    /// CreatePartitions for the planned topic with this index.
    AddPartitions {
        topic: usize,
        count: i32,
    },
    /// IncrementalAlterConfigs for the change with this index.
    ChangeConfig {
        change: usize,
    },
    DescribeQuorum,
    /// AddRaftVoter or RemoveRaftVoter, sent to the leader of `epoch`.
    ChangeVoter {
        node: i32,
        epoch: i32,
        number: u64,
    },
    /// The request with this number about the group that is deleted.
    Group {
        number: i64,
    },
}

/// The intruder's request for a report.
#[derive(Debug, Clone, Copy)]
pub(super) struct ReportProbe {
    pub(super) kind: ReportKind,
    /// The only type of resource that the reader may describe.
    pub(super) describes: Option<ResourceType>,
}

/// What to do with the response to a probe.
#[derive(Debug, Clone, Copy)]
pub(super) enum Purpose {
    /// The setup continues. Responses to other requests than those of the setup are ignored.
    Setup,
    /// The request fills the memory. Its result does not matter.
    Flood,
    /// The request must be denied.
    Intrusion,
    /// The report must have only what its reader may see.
    Report(ReportProbe),
    /// A record was produced at this time, with a schema that is registered or not.
    Validation { sent_at: u64, is_registered: bool },
    /// The share group's offsets were requested at this time, after the last write or not.
    ShareOffsets { sent_at: u64, is_final: bool },
    /// The operator has sent this request.
    Administration(AdminRequest),
    /// The operator reads the cluster for the maintenance or the removal of a broker.
    BrokerTask,
    /// The liveness phase has written to the partition with this index.
    Liveness { index: usize },
    /// A disaster or a test takes the response from [`Probes::responses`].
    Script,
    /// A mirror's simulation takes the response with this number from [`Probes::replies`].
    Call(u64),
}

/// The probes that have no response yet.
#[derive(Debug, Default)]
pub(super) struct Probes {
    pending: OrdMap<ConnectionId, (usize, Purpose)>,
    pub(super) sent: u64,
    /// The number of keys that were sent to the topic with the tombstones.
    pub(super) written_keys: u64,
    pub(super) responses: Vec<ResponseBody>,
    pub(super) replies: Vec<(u64, ResponseBody)>,
    /// The client id of the next probe only.
    pub(super) client_id: Option<String>,
    /// The machines whose node is known to have applied the ACLs.
    pub(super) machines_with_acls: OrdSet<usize>,
}

impl Simulation {
    /// Sends a request as a super user.
    pub(super) fn send_to(&mut self, at: usize, version: i16, body: RequestBody) {
        self.probe(at, ADMIN, Purpose::Setup, version, &body);
    }

    pub(super) fn probe(&mut self, at: usize, user: &str, purpose: Purpose, version: i16, body: &RequestBody) {
        let client_id = self.probes.client_id.take();
        let Some(machine) = self.machines.get_mut(at).filter(|machine| machine.is_running()) else { return };

        let id = ConnectionId(u64::MAX - self.probes.sent);
        self.probes.sent += 1;
        self.probes.pending.insert(id, (at, purpose));

        let header = RequestHeader { api_key: body.api_key(), version, correlation_id: 0, client_id };
        let frame = encode_request(&header, body).expect("the request is valid for its version").to_bytes().slice(4..);
        let is_for_quorum = matches!(
            body,
            RequestBody::DescribeQuorum(_) | RequestBody::AddRaftVoter(_) | RequestBody::RemoveRaftVoter(_)
        );

        let listener = if is_for_quorum { CONTROLLER } else { CLIENTS };
        let origin = origin(id, Arc::from("client"), Principal::user(user), at, listener);
        let received = machine.decode(listener, &origin, &frame).expect("an encoded request can be decoded");
        machine.on_request(self.now, self.epoch_ms, received);
    }

    /// Returns false if `id` is not the connection of a probe.
    pub(super) fn on_probe_response(&mut self, id: ConnectionId, body: Option<&ResponseBody>) -> bool {
        let Some((at, purpose)) = self.probes.pending.remove(&id) else { return false };
        self.machines[at].disconnected(self.now, self.epoch_ms, id);

        match (purpose, body) {
            (_, None) | (Purpose::Flood, _) => {}
            (Purpose::Setup, Some(body)) => self.on_setup_response(body),
            (Purpose::Intrusion, Some(body)) => self.check_intrusion(at, body),
            (Purpose::Report(probe), Some(body)) => self.check_report(at, probe, body),
            (Purpose::Validation { sent_at, is_registered }, Some(body)) => {
                self.check_validation(at, sent_at, is_registered, body);
            }
            (Purpose::ShareOffsets { sent_at, is_final }, Some(body)) => self.on_share_offsets(sent_at, is_final, body),
            (Purpose::Administration(request), Some(body)) => self.on_admin_response(at, request, body),
            (Purpose::BrokerTask, Some(body)) => self.on_broker_task_response(body),
            (Purpose::Liveness { index }, Some(body)) => self.on_liveness_response(index, body),
            (Purpose::Script, Some(body)) => self.probes.responses.push(body.clone()),
            (Purpose::Call(number), Some(body)) => self.probes.replies.push((number, body.clone())),
        }

        true
    }

    /// Sends the probes that the plan calls for, and schedules the next call.
    pub(super) fn on_probe_timer(&mut self) {
        let plan = &self.plan;
        let has_checks = plan.has_acls || plan.validates_schemas || plan.fills_memory || plan.expires_tombstones;

        let drops_replicas = plan.bug == InjectedBug::HealingDropsReplicas;
        let has_moves = plan.reassigns || plan.moves_logs() || drops_replicas;
        let has_changes = plan.changes_voters || plan.adds_partitions || plan.changes_configs || plan.deletes_groups;
        if !(has_checks || has_moves || has_changes || plan.has_broker_tasks() || plan.has_wrong_clocks) {
            return;
        }

        self.queue.push(self.now + self.probe_random.below(2 * INTERVAL_US), ScheduledEvent::Probe);
        self.administer();

        if self.plan.has_broker_tasks() {
            self.work_on_brokers();
        }

        if self.is_draining {
            return;
        }

        if self.plan.has_faults && self.plan.has_wrong_clocks {
            self.maybe_step_clocks();
        }

        if self.plan.has_acls {
            self.intrude();
            self.request_report();
        }

        if self.plan.fills_memory {
            self.flood_memory();
        }

        if self.plan.expires_tombstones {
            self.write_and_delete_key();
        }

        if self.plan.validates_schemas {
            self.register_schemas();
        }
        if self.plan.reassigns {
            self.maybe_reassign();
        }

        if self.plan.moves_logs() {
            self.move_log();
        }
        if drops_replicas {
            self.drop_dead_replicas();
        }
    }

    /// Returns whether a machine would process a client's request now.
    pub(super) fn is_reachable(&self, at: usize) -> bool {
        self.machines[at].accepts_requests(CLIENTS) && !self.pauses.is_paused(at)
    }

    /// Picks a machine that would process a client's request now.
    pub(super) fn pick_reachable(&mut self) -> Option<usize> {
        let reachable: Vec<usize> = (0..self.machines.len()).filter(|at| self.is_reachable(*at)).collect();
        (!reachable.is_empty()).then(|| *self.probe_random.pick(&reachable))
    }
}
