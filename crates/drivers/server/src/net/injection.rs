//! Carries out the faults that rules inject into requests.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_engine::effect::Response;
use ottla_engine::input::{ConnectionId, Request};
use ottla_protocol::ids::{NodeId, TopicId};
use ottla_protocol::messages::{RequestBody, ResponseBody};
use ottla_runtime::faults::{Amendment, Fault, FetchOffsets, Interruption, Wait, When};
use ottla_sasl::server::{AuthError, Step};
use tokio::runtime::Handle;

use super::peer::Peer;
use crate::driver::{Clock, Driver, Responder};
use crate::net::faults::{EXEMPT_CLIENT_ID, Faults, is_exempt};

/// The rules of a node that belongs to a [`Cluster`](crate::Cluster).
#[derive(Debug)]
pub(super) struct Injector {
    pub(super) faults: Faults,
    node: NodeId,
    clock: Clock,
}

/// What must happen before the engine gets a request.
pub(super) enum Start {
    /// Nothing.
    Now,
    /// The wait must end.
    After(Faults, Wait),
    /// The engine does not get the request, which has this response.
    Never(Response),
}

/// What the response to a request about a consumer's position needs from that request.
#[derive(Debug)]
pub(super) enum Tracked {
    Fetch(FetchOffsets),
    /// Its group, and the ids of the topics that it names.
    OffsetFetch(String, OrdMap<String, Option<TopicId>>),
}

/// What happens to a response.
#[derive(Debug)]
enum Finish {
    Amend(Amendment),
    Tracked(Faults, Tracked),
    Wait(Faults, Wait, Handle),
    Throttle(u32, Arc<Peer>, Clock),
}

#[derive(Debug)]
struct FaultyResponder {
    responder: Box<dyn Responder>,
    finish: Finish,
}

impl Injector {
    pub(super) fn new(faults: Faults, node: NodeId, clock: Clock) -> Self {
        let injector = Self { faults, node, clock };
        // A node that is killed does not report its connections as closed.
        injector.on_closed(None);
        injector
    }

    /// Forgets one connection, or all of this node.
    pub(super) fn on_closed(&self, connection: Option<ConnectionId>) {
        if let Some(mut positions) = self.faults.positions() {
            positions.on_closed(self.node, connection);
        }
    }

    /// Tracks a request about a consumer's position. The caller must pass the result to [`Self::finish_tracked`].
    pub(super) fn track(&self, driver: &Arc<Driver>, request: &mut Request) -> Option<Tracked> {
        if is_exempt(request) || self.faults.positions().is_none() {
            return None;
        }

        // Look the names up first, because a response needs the positions and must not wait for the core lock.
        let look_up = |name: &String| (name.clone(), topic_id(driver, name));
        if let RequestBody::Fetch(fetch) = &request.body {
            let named = fetch.topics.iter().filter(|it| it.topic_id.is_zero());
            let ids = OrdMap::from_iter(named.map(|it| look_up(&it.topic)));
            let offsets = self.faults.positions()?.on_request(self.node, request, &|name| *ids.get(name)?);
            return offsets.map(Tracked::Fetch);
        }

        let RequestBody::OffsetFetch(fetch) = &request.body else { return None };
        let (group, names) = match &fetch.groups[..] {
            [] => (&fetch.group_id, Vec::from_iter(fetch.topics.iter().flatten().map(|it| &it.name))),
            [only] => (&only.group_id, Vec::from_iter(only.topics.iter().flatten().map(|it| &it.name))),
            _ => return None,
        };
        Some(Tracked::OffsetFetch(group.clone(), names.into_iter().map(look_up).collect()))
    }

    /// Tracks the errors that a fault injects into a Fetch. Its rule already counts as hit, while the response may
    /// still wait for records.
    pub(super) fn track_fault(&self, tracked: &Tracked, fault: &Fault) {
        if let Tracked::Fetch(offsets) = tracked
            && let Fault::Amend(Amendment::Fail(failed)) = fault
            && let ResponseBody::Fetch(failed) = &**failed
            && let Some(mut positions) = self.faults.positions()
        {
            positions.on_errors(offsets, failed);
        }
    }

    /// Returns whether a request is one of test mode itself, which the application's quotas must not delay.
    pub(super) fn is_from_test_mode(&self, request: &Request) -> bool {
        request.client_id.as_deref() == Some(EXEMPT_CLIENT_ID) && self.faults.positions().is_some()
    }

    /// Returns the responder that completes a tracked request.
    pub(super) fn finish_tracked(&self, tracked: Tracked, responder: Box<dyn Responder>) -> Box<dyn Responder> {
        Box::new(FaultyResponder { responder, finish: Finish::Tracked(self.faults.clone(), tracked) })
    }

    /// Applies the rules to a login that has succeeded, and returns the step that replaces its success.
    pub(super) async fn intercept_login(&self, client_id: &str) -> Option<Step> {
        let interruption = self.faults.change(|rules| rules.intercept_login(self.node, client_id))?;
        let error = AuthError { user: None, reason: "a fault rule has fired".to_owned() };
        match interruption {
            Interruption::Fail(_) => Some(Step::Failure(error)),
            Interruption::Close => Some(Step::Unverified(error)),
            Interruption::Wait(wait) => {
                self.faults.wait(wait).await;
                None
            }
        }
    }

    /// Applies the rules to a client's request.
    ///
    /// A connection does not pipeline requests while a rule can fire, so that a delay cannot reorder them. If there is
    /// an earlier request after all, the rule is newer than this one.
    pub(super) fn intercept(&self, driver: &Arc<Driver>, peer: &Peer, request: &mut Request) -> Option<Fault> {
        (peer.outbox.in_flight() == 0)
            .then(|| self.faults.intercept(self.node, request, &|name| topic_id(driver, name)))?
    }

    /// Returns how a request with a fault starts, and the responder that completes it.
    pub(super) fn inject(
        &self,
        fault: Fault,
        peer: &Arc<Peer>,
        responder: Box<dyn Responder>,
    ) -> (Start, Box<dyn Responder>) {
        let faults = self.faults.clone();
        let finish = match fault {
            Fault::Respond(response) => return (Start::Never(response), responder),
            Fault::Wait(wait) if wait.when == When::Before => return (Start::After(faults, wait), responder),
            Fault::Wait(wait) => Finish::Wait(faults, wait, Handle::current()),
            Fault::Amend(amendment) => Finish::Amend(amendment),
            Fault::Throttle(ms) => Finish::Throttle(ms, Arc::clone(peer), self.clock),
        };
        (Start::Now, Box::new(FaultyResponder { responder, finish }))
    }
}

fn topic_id(driver: &Arc<Driver>, name: &str) -> Option<TopicId> {
    driver.with_image(|image| Some(image.topics.by_name(name)?.id))
}

impl Responder for FaultyResponder {
    fn connection(&self) -> Option<ConnectionId> {
        self.responder.connection()
    }

    fn respond(self: Box<Self>, mut response: Response, _more_follow: bool) {
        let Self { responder, finish } = *self;
        match finish {
            Finish::Amend(amendment) => amendment.apply(&mut response),
            Finish::Tracked(faults, tracked) => {
                if let Response::Body(body) = &mut response
                    && let Some(mut positions) = faults.positions()
                {
                    match (tracked, &mut **body) {
                        (Tracked::Fetch(offsets), ResponseBody::Fetch(body)) => positions.on_response(&offsets, body),
                        (Tracked::OffsetFetch(group, ids), ResponseBody::OffsetFetch(body)) => {
                            positions.resume(&group, body, &|name| *ids.get(name)?)
                        }
                        _ => unreachable!("a response has the API of its request"),
                    }
                }
            }
            Finish::Throttle(ms, peer, clock) => {
                peer.throttle.mute(clock.mono(), ms);
                if let Response::Body(body) = &mut response {
                    body.set_throttle_time_ms(ms);
                }
            }
            Finish::Wait(faults, wait, runtime) => {
                return drop(runtime.spawn(async move {
                    faults.wait(wait).await;
                    responder.respond(response, false);
                }));
            }
        }

        responder.respond(response, false);
    }
}
