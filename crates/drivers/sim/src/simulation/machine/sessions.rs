//! The node's side of its connections. As in production, requests pass through quotas and splitting, and each
//! connection's pipeline decides when they start and when their responses leave.

use std::sync::Arc;

use bytes::Bytes;
use ottla_access::quota::Quotas;
use ottla_engine::api::{ListenerType, RequestParts, Split};
use ottla_engine::effect::Response;
use ottla_engine::input::{ConnectionId, Input, Origin, Request, RequestId};
use ottla_protocol::messages::ResponseBody;
use ottla_runtime::connection::{Admitted, Cost, Decoded, Meter, Outcome, Pipeline, Received, Throttle};
use ottla_runtime::reports::{self, BuiltReport};

use super::reports::Facts;
use super::{CONTROLLER, InjectedBug, Listener, Machine, Task};

/// A response that the node has produced.
#[derive(Debug)]
pub(crate) struct OutgoingResponse {
    pub(crate) connection: ConnectionId,
    pub(crate) correlation_id: i32,
    pub(crate) version: i16,
    /// `None` if the node closes the connection instead of responding.
    pub(crate) body: Option<ResponseBody>,
}

impl OutgoingResponse {
    /// Returns a response that does not come from the node.
    pub(crate) fn fake(to: &Received, body: ResponseBody) -> Self {
        let connection = to.request.origin.connection;
        let version = to.request.version;
        Self { connection, correlation_id: to.correlation_id, version, body: Some(body) }
    }
}

/// The state of one connection.
#[derive(Debug, Default)]
pub(super) struct Session {
    pipeline: Pipeline<(Option<Meter>, Option<RequestParts>, Option<BuiltReport>)>,
    throttle: Throttle,
}

impl Machine {
    /// Returns when a quota lets a connection continue, if it is muted.
    pub(crate) fn muted_until(&self, now: u64, connection: ConnectionId) -> Option<u64> {
        let process = self.process.as_ref()?;
        let until = process.sessions.get(&connection)?.throttle.muted_until(|| process.mono(now))?;
        Some(process.started_at + until.as_micros())
    }

    /// Returns whether the request in `frame` may start before the connection's earlier ones have completed.
    pub(crate) fn may_start(&self, connection: ConnectionId, frame: &[u8]) -> bool {
        let session = self.process.as_ref().and_then(|process| process.sessions.get(&connection));
        session.is_none_or(|session| session.pipeline.may_start(frame))
    }

    /// Decodes a request for the running node.
    pub(crate) fn decode(&self, listener: Listener, origin: &Arc<Origin>, frame: &Bytes) -> Result<Received, String> {
        let process = self.process.as_ref().ok_or("the node is not running")?;
        let listener_type = if listener == CONTROLLER { ListenerType::Controller } else { ListenerType::Broker };
        match process.admission.decode(listener_type, origin, frame, Cost::Huge)? {
            Decoded::Request(received) => Ok(received),
            other => Err(format!("{other:?}")),
        }
    }

    /// Starts a request.
    pub(crate) fn on_request(&mut self, now: u64, epoch_ms: i64, received: Received) {
        let report = self.build_report(now, &received.request);
        let Some(process) = &mut self.process else { return };

        let connection = received.request.origin.connection;
        let mono = process.mono(now);

        let session = process.sessions.entry(connection).or_default();
        let Admitted { head, meter, split } = process.admission.admit(received, &session.throttle, || mono);
        let (start, parts) = match split {
            Split::Whole(request) => (Ok(request), None),
            Split::Parts(mut parts) => (parts.next_part().ok_or(Response::Silent), Some(parts)),
            Split::Rejected(body) => (Err(Response::Body(Box::new(body))), None),
        };
        process.requests.insert(head.id, (connection, session.pipeline.push(head, (meter, parts, report))));

        match start {
            Ok(request) => self.step(now, epoch_ms, [Input::Request(request)]),
            Err(response) => self.on_response(now, head.id, response),
        }
    }

    /// Builds the report that a request names. Only a workload has an intruder that requests any, which keeps this code
    /// out of the explorer's download.
    fn build_report(&self, now: u64, request: &Request) -> Option<BuiltReport> {
        if !self.plan.has_workload() {
            return None;
        }

        let process = self.process.as_ref()?;
        let authorizer = process.config.security.authorizer.as_ref();
        let facts = Facts {
            node: &process.node,
            authorizer: if self.plan.bug == InjectedBug::ReportsIgnoreAcls { None } else { authorizer },
            is_ready: process.is_serving,
            now: process.mono(now),
            reader: request.origin.principal.as_str(),
        };
        reports::build(request, &facts)
    }

    /// Handles the engine's response to a request, or to a part of it.
    pub(super) fn on_response(&mut self, now: u64, id: RequestId, mut response: Response) {
        let Some(process) = &mut self.process else { return };
        let (mono, Some(&(connection, number))) = (process.mono(now), process.requests.get(&id)) else { return };
        let Session { pipeline, throttle } = process.sessions.get_mut(&connection).expect("the request is in flight");
        let (meter, parts, report) = &mut pipeline.pending(number).expect("the request is in flight").held;
        if let Some(mut rest) = parts.take() {
            rest.add_response(response);
            if let Some(part) = rest.next_part() {
                *parts = Some(rest);
                return self.schedule_report(now, Input::Request(part));
            }

            response = rest.into_response();
        }

        if let Some(report) = report.take() {
            report.add_to(&mut response);
        }
        if let Some(meter) = meter.take() {
            meter.finish(throttle, &mut response, mono);
        }

        process.requests.remove(&id);
        pipeline.complete(number, Outcome::Response(response));
        self.unblocked.push(connection);

        while let Some((head, outcome)) = pipeline.pop() {
            let body = match outcome {
                Outcome::Response(Response::Body(body)) => Some(*body),
                Outcome::Response(Response::Close(_)) => None,
                Outcome::Response(Response::Silent) | Outcome::Frame(_) => continue,
            };

            let correlation_id = head.correlation_id;
            let version = head.version;
            self.responses.push(OutgoingResponse { connection, correlation_id, version, body });
        }
    }

    pub(super) fn set_quotas(&mut self, quotas: Arc<Quotas>) {
        let Some(process) = &self.process else { return };
        process.admission.quotas.set_quotas(quotas);
        self.unblocked.extend(process.sessions.iter().filter(|(_, it)| it.throttle.reset()).map(|(id, _)| *id));
    }

    /// Notifies the node that a connection has closed, and drops its pending requests.
    pub(crate) fn disconnected(&mut self, now: u64, epoch_ms: i64, connection: ConnectionId) {
        let Some(process) = &mut self.process else { return };
        let in_flight = process.sessions.remove(&connection).unwrap_or_default().pipeline.into_pending();
        in_flight.iter().for_each(|id| _ = process.requests.remove(id));
        let cancelled = (!in_flight.is_empty()).then_some(Input::Disconnected(in_flight));
        self.step(now, epoch_ms, cancelled.into_iter().chain([Input::ConnectionClosed(connection)]));
    }

    /// Schedules an input for the node after a short delay.
    pub(super) fn schedule_report(&mut self, now: u64, input: Input) {
        self.tasks.push((now + self.delays.between(5, 600), Task::Report(Box::new(input))));
    }
}
