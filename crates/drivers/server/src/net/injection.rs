//! Carries out the faults that rules inject into requests.

use std::sync::Arc;

use ottla_engine::effect::Response;
use ottla_engine::input::{ConnectionId, Request};
use ottla_protocol::ids::NodeId;
use ottla_runtime::faults::{Amendment, Fault, Wait, When};
use tokio::runtime::Handle;

use super::peer::Peer;
use crate::driver::{Clock, Driver, Responder};
use crate::faults::Faults;

/// The rules of a node that belongs to a [`Cluster`](crate::Cluster).
#[derive(Debug)]
pub(super) struct Injector {
    pub(super) faults: Faults,
    pub(super) node: NodeId,
    pub(super) clock: Clock,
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

/// What happens to a response.
#[derive(Debug)]
enum Finish {
    Amend(Amendment),
    Wait(Faults, Wait, Handle),
    Throttle(u32, Arc<Peer>, Clock),
}

#[derive(Debug)]
struct FaultyResponder {
    responder: Box<dyn Responder>,
    finish: Finish,
}

impl Injector {
    /// Applies the rules to a client's request.
    ///
    /// A connection does not pipeline requests while a rule can fire, so that a delay cannot reorder them. If there is
    /// an earlier request after all, the rule is newer than this one.
    pub(super) fn intercept(&self, driver: &Arc<Driver>, peer: &Peer, request: &mut Request) -> Option<Fault> {
        let topic_id = |name: &str| driver.with_image(|image| Some(image.topics.by_name(name)?.id));
        (peer.outbox.in_flight() == 0).then(|| self.faults.intercept(self.node, request, &topic_id))?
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

impl Responder for FaultyResponder {
    fn connection(&self) -> Option<ConnectionId> {
        self.responder.connection()
    }

    fn respond(self: Box<Self>, mut response: Response, _more_follow: bool) {
        let Self { responder, finish } = *self;
        match finish {
            Finish::Amend(amendment) => amendment.apply(&mut response),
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
