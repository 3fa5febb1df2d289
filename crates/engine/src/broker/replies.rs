//! Answers that come from the controller, and those that wait until new logs are open.
//!
//! Who creates a topic hears of it once it works.

use alloc::vec::Vec;

use ottla_protocol::log::LogId;
use ottla_protocol::messages::ResponseBody;

use super::Broker;
use super::channel::Purpose;
use crate::context::Context;
use crate::controller::{Asker, ControllerRequest, ControllerResponse};
use crate::input::RequestId;
use crate::metadata::HostedPartition;

/// An answer that waits.
#[derive(Debug)]
pub(super) struct HeldReply {
    pub(super) request: RequestId,
    body: ResponseBody,
    /// The logs that must be open first.
    after_open: Vec<LogId>,
}

impl Broker {
    /// What is to be asked of the controller.
    pub(crate) fn take_controller_requests(&mut self) -> Vec<ControllerRequest> {
        self.channel.take_outgoing()
    }

    /// The controller has answered.
    pub(crate) fn on_controller_response(&mut self, response: ControllerResponse, cx: &mut Context<'_>) {
        let number = match response.to {
            Asker::Client(id) => return self.reply(id, response.body, cx),
            Asker::Broker(number) => number,
            Asker::Node | Asker::Peer(_) | Asker::Forwarded(_) => {
                unreachable!("other nodes are answered without the broker")
            }
        };
        let purpose = self.channel.answered(number);
        match (purpose, response.body) {
            (Some(Purpose::Registration), ResponseBody::BrokerRegistration(answer)) => self.on_registered(&answer, cx),
            (Some(Purpose::Heartbeat), ResponseBody::BrokerHeartbeat(answer)) => {
                self.on_heartbeat_answered(&answer, cx)
            }
            (Some(Purpose::ProducerIds), ResponseBody::AllocateProducerIds(answer)) => {
                self.on_producer_ids(&answer, cx);
            }
            (Some(Purpose::InSyncReplicas), ResponseBody::AlterPartition(answer)) => self.on_isr_answered(&answer, cx),
            // What was refused is told again with the next replica, or at the next start.
            (Some(Purpose::Directories), ResponseBody::AssignReplicasToDirs(response)) => {
                self.on_directories_assigned(&response, cx)
            }
            (Some(Purpose::Topics(names)), ResponseBody::CreateTopics(answer)) => {
                self.on_topics_created(&names, answer, cx);
            }
            (purpose, body) => unreachable!("the controller answered {purpose:?} with {body:?}"),
        }
    }

    /// Answers a client, once every log that its request brought is open.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the requests that bring logs")]
    fn reply(&mut self, request: RequestId, body: ResponseBody, cx: &mut Context<'_>) {
        let names: Vec<&str> = match &body {
            ResponseBody::CreateTopics(answer) => answer.topics.iter().map(|topic| topic.name.as_str()).collect(),
            ResponseBody::CreatePartitions(answer) => answer.results.iter().map(|topic| topic.name.as_str()).collect(),
            _ => Vec::new(),
        };
        let after_open = self.opening_logs_of(&names, cx);
        self.reply_after(request, body, after_open, cx);
    }

    pub(super) fn reply_after(
        &mut self,
        request: RequestId,
        body: ResponseBody,
        after_open: Vec<LogId>,
        cx: &mut Context<'_>,
    ) {
        if after_open.is_empty() {
            cx.respond(request, body);
        } else {
            self.held_replies.push(HeldReply { request, body, after_open });
        }
    }

    /// The logs of these topics that are hosted here and not open yet.
    pub(super) fn opening_logs_of(&self, names: &[&str], cx: &Context<'_>) -> Vec<LogId> {
        if self.opening.is_empty() {
            return Vec::new();
        }
        let topics = names.iter().filter_map(|name| cx.image.topics.by_name(name));
        let hosted =
            topics.flat_map(|topic| topic.iter().filter_map(|(id, _)| HostedPartition::of(topic, id, self.node)));
        hosted.map(|hosted| hosted.log).filter(|log| self.opening.contains(log)).collect()
    }

    pub(super) fn release_replies(&mut self, cx: &mut Context<'_>) {
        let opening = &self.opening;
        let is_due = |reply: &mut HeldReply| {
            // Logs that are open are forgotten: each is looked for once, however many there are.
            while reply.after_open.pop_if(|log| !opening.contains(log)).is_some() {}
            reply.after_open.is_empty()
        };
        for reply in self.held_replies.extract_if(.., is_due) {
            cx.respond(reply.request, reply.body);
        }
    }
}
