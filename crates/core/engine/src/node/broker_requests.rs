//! Delivers the controller's requests to brokers: OffsetForLeaderEpoch for unclean recovery, and DescribeLogDirs for
//! self-healing. This node's own broker is called directly, and other brokers over the network.

use ottla_protocol::messages::ResponseBody;

use super::{Io, Node};
use crate::controller::{LogRequest, SurveyRequest};
use crate::interface::effect::Effect;
use crate::interface::peer::{Call, CallId};

/// The timeout for OffsetForLeaderEpoch. It is short because brokers serve these requests from memory.
const TIMEOUT_MS: i64 = 5000;

impl Node {
    pub(super) fn send_log_requests(&mut self, io: &mut Io<'_>) {
        let Some(controller) = &mut self.controller else { return };
        let image = self.metadata.image();
        for LogRequest { id, broker, body } in controller.take_log_requests() {
            if broker == self.config.node_id {
                controller.on_log_response(id, Some(&self.broker.offset_for_leader_epoch(body, image)), io.now.mono);
                continue;
            }

            let listener = &self.config.replication.listener;
            match image.brokers.get(&broker).and_then(|it| it.endpoint_for_brokers(listener)) {
                Some(to) => {
                    io.effects.push(Effect::Call(Call { id, to, timeout_ms: TIMEOUT_MS, body: body.into() }.into()))
                }
                None => controller.on_log_response(id, None, io.now.mono),
            }
        }
    }

    /// Handles a broker's response, or the request's failure (`None`).
    pub(super) fn on_log_response(&mut self, id: CallId, body: Option<&ResponseBody>, io: &Io<'_>) {
        let response =
            if let Some(ResponseBody::OffsetForLeaderEpoch(response)) = body { Some(response) } else { None };
        if let Some(controller) = &mut self.controller {
            controller.on_log_response(id, response, io.now.mono);
        }
    }

    pub(super) fn send_survey_requests(&mut self, io: &mut Io<'_>) {
        let Some(controller) = &mut self.controller else { return };
        for SurveyRequest { id, broker, timeout_ms, body } in controller.take_survey_requests() {
            let registered = self.metadata.image().brokers.get(&broker);
            if broker == self.config.node_id {
                self.requests.call_locally(id, body.into());
            } else if let Some(to) =
                registered.and_then(|it| it.endpoint_for_brokers(&self.config.replication.listener))
            {
                io.effects.push(Effect::Call(Call { id, to, timeout_ms, body: body.into() }.into()));
            } else {
                controller.on_survey_response(id, None, io.now.mono);
            }
        }
    }

    pub(super) fn on_survey_response(&mut self, id: CallId, body: Option<ResponseBody>, io: &Io<'_>) {
        let response = if let Some(ResponseBody::DescribeLogDirs(response)) = body { Some(response) } else { None };
        if let Some(controller) = &mut self.controller {
            controller.on_survey_response(id, response, io.now.mono);
        }
    }
}
