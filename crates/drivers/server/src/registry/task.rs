//! The task that drives the registry's [`Service`]: it sends the service's requests, and runs its jobs.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_collections::OrdMap;
use ottla_engine::Mono;
use ottla_engine::config::NodeConfig;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::records::REGISTRY_CLIENT_ID;
use ottla_registry::Response;
use ottla_runtime::registry::{
    CALL_TIMEOUT_MS, Call, Component, Effect, Finished, Handler, Job, Metadata, Notice, RequestId, Service,
};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};

use super::Registry;
use crate::driver::{Clock, Driver};
use crate::host::random;
use crate::peers::{Endpoints, Reconnecting};

/// Bounds the time until the service is polled, and until the task yields.
const MESSAGES_PER_POLL: usize = 256;

/// An input for the task.
pub(super) enum Message {
    Handle(RequestId, Arc<Handler>, Mono, oneshot::Sender<Response>),
    CatchUp(RequestId, Mono, OnCaughtUp),
    /// Like `CatchUp`, but creates the topic. It does not wait if the topic exists.
    CreateTopic(RequestId, Mono, OnCaughtUp),
    Cancel(RequestId),
    /// The result of a call, and its connection.
    Response(Component, Box<(Result<ResponseBody, String>, Reconnecting)>),
    Finished(Finished),
}

type OnCaughtUp = Box<dyn FnOnce(Result<(), String>) + Send>;

pub(super) struct Task {
    registry: Arc<Registry>,
    driver: Arc<Driver>,
    config: NodeConfig,
    endpoints: Endpoints,
    service: Service,
    /// The metadata as of this offset of the metadata log.
    metadata: (Option<Offset>, Metadata),
    /// The connections of the components that have no call in flight.
    connections: OrdMap<Component, Reconnecting>,
    responders: OrdMap<RequestId, oneshot::Sender<Response>>,
    waiters: OrdMap<RequestId, OnCaughtUp>,
}

impl Task {
    pub(super) fn new(registry: Arc<Registry>, driver: Arc<Driver>, config: NodeConfig, endpoints: Endpoints) -> Self {
        let (metadata, connections, responders, waiters) = Default::default();
        let service = Service::new(random::number());
        Self { registry, driver, config, endpoints, service, metadata, connections, responders, waiters }
    }

    /// Runs until the node's runtime shuts down.
    pub(super) async fn run(mut self: Box<Self>, mut messages: mpsc::UnboundedReceiver<Message>, clock: Clock) {
        loop {
            let deadline = self.service.next_deadline().map(|at| clock.instant(at));
            tokio::select! {
                Some(message) = messages.recv() => self.receive(message),
                () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => {}
            }

            std::iter::from_fn(|| messages.try_recv().ok()).take(MESSAGES_PER_POLL).for_each(|it| self.receive(it));
            self.driver.with_image(|image| {
                if self.metadata.0 != Some(image.end_offset) {
                    self.metadata = (Some(image.end_offset), Metadata::of(image, &self.config));
                }
            });

            for effect in self.service.poll(clock.now(), &self.metadata.1) {
                self.execute(effect);
            }
            self.registry.budget.record(self.registry.replica.counts());
        }
    }

    fn receive(&mut self, message: Message) {
        match message {
            Message::Handle(id, handler, deadline, responder) => {
                self.responders.insert(id, responder);
                self.service.handle(id, handler, deadline);
            }
            Message::CatchUp(id, deadline, done) => {
                self.waiters.insert(id, done);
                self.service.catch_up(id, deadline);
            }
            Message::CreateTopic(id, deadline, done) => {
                self.service.require_topic();
                if self.driver.with_image(|image| image.topics.by_name(&self.config.registry.topic).is_some()) {
                    done(Ok(()));
                } else {
                    self.receive(Message::CatchUp(id, deadline, done));
                }
            }
            Message::Cancel(id) => {
                self.responders.remove(&id);
                self.service.cancel(id);
            }
            Message::Response(component, response) => {
                self.connections.insert(component, response.1);
                self.service.on_response(component, response.0);
            }
            Message::Finished(finished) => self.service.on_finished(finished),
        }
    }

    fn execute(&mut self, effect: Effect) {
        let topic = &*self.config.registry.topic;
        match effect {
            Effect::Call(call) => self.send(*call),
            Effect::Run(job) => self.spawn(job),
            Effect::Respond(id, response) => drop(self.responders.remove(&id).map(|it| it.send(response))),
            Effect::CaughtUp(id, result) => self.waiters.remove(&id).expect("a waiter is never cancelled")(result),
            Effect::Notify(Notice::LostRecords) => {
                tracing::error!(topic, "The schema registry's topic has lost records; reloading it");
            }
            Effect::Notify(Notice::Unreadable(error)) => {
                tracing::warn!(topic, error, "The schema registry cannot read its topic; retrying");
            }
            Effect::Notify(Notice::InvalidRecord(offset, error)) => {
                tracing::warn!(%offset, %error, "The schema registry cannot read a record");
            }
            Effect::Notify(Notice::ReadOnly(reason)) => tracing::warn!("{reason}"),
            Effect::Notify(Notice::Conflict) => {
                _ = self.registry.counters.write_conflicts.fetch_add(1, Ordering::Relaxed)
            }
        }
    }

    fn send(&mut self, Call { component, to, body }: Call) {
        let endpoint = match to {
            Some(id) => self.driver.with_image(|image| self.endpoints.for_broker(id, image.brokers.get(&id)?)),
            None => self.endpoints.own(),
        };

        let connection = self.connections.remove(&component);
        let mut connection = connection.unwrap_or_else(|| Reconnecting::new(REGISTRY_CLIENT_ID, &self.endpoints));
        let registry = Arc::clone(&self.registry);
        tokio::spawn(async move {
            let result = match endpoint {
                Some(to) => {
                    let api = body.api_key().name();
                    let limit = Duration::from_millis(CALL_TIMEOUT_MS.into());
                    let response = connection.send(&to, &body.into(), limit).await;
                    response.map_err(|error| format!("{api} to {to} failed: {error}"))
                }
                None => Err("the broker has no listener for other nodes".to_owned()),
            };
            registry.send(Message::Response(component, Box::new((result, connection))));
        });
    }

    fn spawn(&self, job: Job) {
        let registry = Arc::clone(&self.registry);
        tokio::spawn(async move {
            let permit = if job.is_request() { Some(registry.threads.acquire(None).await) } else { None };
            tokio::task::spawn_blocking(move || {
                registry.send(Message::Finished(job.run(&registry.replica)));
                drop(permit);
            });
        });
    }
}
