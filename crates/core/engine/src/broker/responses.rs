//! Routes controller responses, and delays client responses until new logs are open.
//!
//! The delay ensures that a client can use a topic on this broker as soon as its creation is acknowledged.

use alloc::vec::Vec;

use ottla_protocol::log::LogId;
use ottla_protocol::messages::ResponseBody;

use super::Broker;
use super::channel::Purpose;
use crate::context::Context;
use crate::controller::{ControllerRequest, ControllerResponse, Requester};
use crate::input::RequestId;
use crate::metadata::HostedPartition;

/// A response that waits for logs to open.
#[derive(Debug)]
pub(super) struct DelayedResponse {
    pub(super) request: RequestId,
    body: ResponseBody,
    /// The logs that must be open first.
    after_open: Vec<LogId>,
}

impl Broker {
    /// Takes the queued controller requests.
    pub(crate) fn take_controller_requests(&mut self) -> Vec<ControllerRequest> {
        self.channel.take_outgoing()
    }

    pub(crate) fn has_controller_requests(&self) -> bool {
        self.channel.has_outgoing()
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
        let purpose = self.channel.take_purpose(number);
        match (purpose, response.body) {
            (Some(Purpose::Registration), ResponseBody::BrokerRegistration(response)) => {
                self.on_registration_response(&response, cx)
            }
            (Some(Purpose::Heartbeat), ResponseBody::BrokerHeartbeat(response)) => {
                self.on_heartbeat_response(&response, cx)
            }
            (Some(Purpose::ProducerIds), ResponseBody::AllocateProducerIds(response)) => {
                self.on_producer_ids_response(&response, cx);
            }
            (Some(Purpose::AlterPartition), ResponseBody::AlterPartition(response)) => {
                self.on_alter_partition_response(&response, cx)
            }
            (Some(Purpose::Directories), ResponseBody::AssignReplicasToDirs(response)) => {
                self.on_dir_assignments_response(&response, cx)
            }
            (Some(Purpose::Topics(names)), ResponseBody::CreateTopics(response)) => {
                self.on_create_topics_response(&names, response, cx);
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
        let after_open = self.opening_logs_of(&names, cx);
        self.respond_after_open(request, body, after_open, cx);
    }

    pub(super) fn respond_after_open(
        &mut self,
        request: RequestId,
        body: ResponseBody,
        after_open: Vec<LogId>,
        cx: &mut Context<'_>,
    ) {
        if after_open.is_empty() {
            cx.respond(request, body);
        } else {
            self.delayed_responses.push(DelayedResponse { request, body, after_open });
        }
    }

    /// Returns the local logs of these topics that are still being opened.
    pub(super) fn opening_logs_of(&self, names: &[&str], cx: &Context<'_>) -> Vec<LogId> {
        if self.opening.is_empty() {
            return Vec::new();
        }
        let topics = names.iter().filter_map(|name| cx.image.topics.by_name(name));
        let hosted =
            topics.flat_map(|topic| topic.iter().filter_map(|(id, _)| HostedPartition::of(topic, id, self.node)));
        hosted.map(|hosted| hosted.log).filter(|log| self.opening.contains(log)).collect()
    }

    pub(super) fn complete_delayed_responses(&mut self, cx: &mut Context<'_>) {
        let opening = &self.opening;
        let is_due = |reply: &mut DelayedResponse| {
            // Pop logs that are open, so that later calls do not check them again. This keeps the total work linear in
            // the number of logs.
            while reply.after_open.pop_if(|log| !opening.contains(log)).is_some() {}
            reply.after_open.is_empty()
        };
        for reply in self.delayed_responses.extract_if(.., is_due) {
            cx.respond(reply.request, reply.body);
        }
    }
}
