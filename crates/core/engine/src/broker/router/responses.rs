//! Routes the responses of the controller and of other brokers.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, PartitionId};
use ottla_protocol::messages::{AssignReplicasToDirsResponse, ResponseBody};

use super::Broker;
use crate::broker::channel::Purpose;
use crate::broker::replication::dir_assignments;
use crate::broker::replication::fetchers::LeaderProgress;
use crate::broker::replication::withdrawals::Reason;
use crate::broker::shared::BrokerState;
use crate::context::Context;
use crate::interface::controller::{ControllerRequest, ControllerResponse, Requester};
use crate::interface::event::{Cause, EventKind};
use crate::interface::input::RequestId;
use crate::interface::peer::CallId;
use crate::replica::Advance;

impl Broker {
    /// Takes the queued controller requests.
    pub(crate) fn take_controller_requests(&mut self) -> Vec<ControllerRequest> {
        self.shared.channel.take_outgoing()
    }

    pub(crate) fn has_controller_requests(&self) -> bool {
        self.shared.channel.has_outgoing()
    }

    /// Routes a controller response to the client or handler that is waiting for it.
    pub(crate) fn on_controller_response(&mut self, response: ControllerResponse, cx: &mut Context<'_>) {
        let number = match response.to {
            Requester::Client(id) => return self.respond_to_client(id, response.body, cx),
            Requester::Broker(number) => number,
            Requester::Node | Requester::Peer(_) | Requester::Forwarded(_) => {
                unreachable!("responses to other nodes bypass the broker")
            }
        };

        let purpose = self.shared.channel.take_purpose(number);
        match (purpose, response.body) {
            (Some(Purpose::Registration), ResponseBody::BrokerRegistration(response)) => {
                self.lifecycle.on_registration_response(&response, &self.log_dirs, &mut self.shared, cx);
                self.unfence_if_recovered(cx);
                self.check_registration(cx);
            }
            (Some(Purpose::Heartbeat), ResponseBody::BrokerHeartbeat(response)) => {
                if self.heartbeats.on_response(&response, &self.shared, cx) {
                    self.enter(BrokerState::Stopping, cx);
                }
                self.maybe_send_heartbeat(cx);
            }
            (Some(Purpose::ProducerIds), ResponseBody::AllocateProducerIds(response)) => {
                self.coordinators.on_producer_ids_response(&response, cx);
            }
            (Some(Purpose::AlterPartition), ResponseBody::AlterPartition(response)) => {
                for (log, based_on, outcome) in self.isr.on_response(&response) {
                    self.with_replica_metadata(log, cx, |replica, done, cx| {
                        replica.on_isr_outcome(based_on, &outcome, cx.now, done, cx.effects, &mut cx.events)
                    });
                    self.check_low_watermark(log, cx);
                }

                self.isr.retry_unresolved(&mut self.shared, cx);
            }
            (Some(Purpose::Directories), ResponseBody::AssignReplicasToDirs(response)) => {
                self.on_dir_assignments_response(&response, cx)
            }
            (Some(Purpose::Topics(names)), ResponseBody::CreateTopics(response)) => {
                for (request, topics) in self.auto_create.on_response(&names, response, &mut self.warning_limiter, cx) {
                    let topics: Vec<&str> = topics.iter().map(String::as_str).collect();
                    self.respond_from_image(&request, self.logs.opening_logs_of(&topics, cx), cx);
                }
            }
            (Some(Purpose::StreamsTopics(group)), ResponseBody::CreateTopics(response)) => {
                self.coordinators.groups.on_topics_created(&group, &response, cx);
                self.auto_create.report_failures(response, &mut self.warning_limiter, cx);
            }
            (purpose, body) => unreachable!("the controller responded to {purpose:?} with {body:?}"),
        }
    }

    /// Responds to a client once all logs created by its request are open.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only these requests create logs")]
    fn respond_to_client(&mut self, request: RequestId, body: ResponseBody, cx: &mut Context<'_>) {
        let names: Vec<&str> = match &body {
            ResponseBody::CreateTopics(response) => response.topics.iter().map(|topic| topic.name.as_str()).collect(),
            ResponseBody::CreatePartitions(response) => {
                response.results.iter().map(|topic| topic.name.as_str()).collect()
            }
            _ => Vec::new(),
        };

        let after_open = self.logs.opening_logs_of(&names, cx);
        self.logs.respond_after_open(request, body, after_open, cx);
    }

    fn on_dir_assignments_response(&mut self, response: &AssignReplicasToDirsResponse, cx: &mut Context<'_>) {
        for (log, directory) in dir_assignments::accepted(response) {
            self.dir_assignments.on_accepted(log);
            if let Some(reason) = self.withdrawals().on_directory_accepted(log, directory, cx) {
                self.resign(log, reason, cx);
            }
            self.moves.on_directory_accepted(log, directory, &self.shared.replicas, cx);
        }

        self.continue_moves(cx);
        self.dir_assignments.schedule_retry(cx);
        self.withdrawals().send_assignments(cx);
    }

    /// Stops leading without waiting for the leader change to appear in the metadata. If the metadata log shares the
    /// full disk, this node cannot store that change.
    fn resign(&mut self, log: LogId, reason: Reason, cx: &mut Context<'_>) {
        self.with_replica(log, cx, |replica, done, cx| {
            let part = replica.name.clone();
            cx.events.report(Cause::Storage, || EventKind::ReplicaWithdrawn { part, reason: reason.message() });
            replica.resign(done);
            (Advance::default(), None)
        });

        self.on_leader_changed(log, cx);
        if reason == Reason::Corrupt {
            self.withdrawals().advance(log, cx);
        }
    }

    /// Handles a leader's response to a fetcher, or the request's failure (`None`).
    pub(crate) fn on_leader_response(&mut self, call: CallId, body: Option<ResponseBody>, cx: &mut Context<'_>) {
        let Some((fetcher, response)) = self.fetchers.on_response(call, body, &mut self.shared.replicas, cx) else {
            return;
        };

        for topic in &response.responses {
            for data in &topic.partitions {
                let log = LogId { topic_id: topic.topic_id, partition: PartitionId::new(data.partition_index) };
                if let Some(progress) =
                    self.fetchers.on_partition_data(fetcher, log, data, &mut self.shared.replicas, cx)
                {
                    self.on_leader_progress(log, progress, cx);
                }
            }
        }
    }

    fn on_leader_progress(&mut self, log: LogId, progress: LeaderProgress, cx: &mut Context<'_>) {
        let LeaderProgress { high_watermark, is_served } = progress;
        self.with_replica(log, cx, |replica, done, cx| {
            if is_served {
                replica.on_served_by_leader(high_watermark);
            }
            (replica.on_leader_high_watermark(high_watermark, cx.now, done, cx.effects, &mut cx.events), None)
        });

        if is_served {
            self.withdrawals().restore_if_caught_up(log, high_watermark, cx);
        }
    }

    /// Handles a replica's response to a repair's fetch, or the request's failure (`None`).
    pub(crate) fn on_repair_response(&mut self, call: CallId, body: Option<ResponseBody>, cx: &mut Context<'_>) {
        self.repairs.on_response(call, body, &mut self.shared, cx);
    }

    /// Handles a leader's response about a stray log, or the request's failure (`None`).
    pub(crate) fn on_stray_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        self.strays.on_response(call, body, &self.shared, cx);
    }

    /// Handles a transaction coordinator's response to a verification, or the request's failure (`None`).
    pub(crate) fn on_verification_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        self.verifier.on_response(call, body, cx);
    }

    /// Handles a share coordinator's response to the persister, or the request's failure (`None`).
    pub(crate) fn on_share_state_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        self.persister.on_response(call, body, cx);
    }

    /// Handles a leader's response to dead letters, or the request's failure (`None`).
    pub(crate) fn on_dead_letters_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &Context<'_>) {
        self.shares.on_dead_letters_response(call, body, cx);
    }

    /// Handles the response to the group coordinator's query for backlogs, or the request's failure (`None`).
    pub(crate) fn on_backlog_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        self.coordinators.groups.on_backlog_response(call, body, cx);
    }

    /// Handles a leader's response to markers, or the request's failure (`None`).
    pub(crate) fn on_markers_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        self.coordinators.transactions.on_markers_response(call, body, cx);
    }
}
