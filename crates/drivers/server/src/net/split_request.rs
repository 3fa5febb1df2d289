//! Serves requests that are too large for one step of the core and are therefore split into parts.
//!
//! The parts are submitted to the core one at a time, off the network threads. Split requests take turns, each running
//! for one time slice. After submitting a part, the thread sleeps for as long as that part took, but no longer than a
//! time slice. Split requests therefore use at most about half of the core's time. Meanwhile the connection's task
//! keeps running, as it does for any in-flight request.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_engine::api::RequestParts;
use ottla_engine::effect::Response;
use ottla_engine::input::ConnectionId;
use tokio::sync::oneshot;

use super::Net;
use super::peer::Peer;
use crate::driver::Responder;

/// A split request and its slot in the connection's outbox.
#[derive(Debug)]
pub(super) struct SplitRequest {
    pub(super) parts: RequestParts,
    pub(super) peer: Arc<Peer>,
    pub(super) number: u64,
    pub(super) responder: Box<dyn Responder>,
}

/// Forwards the response for one part to the task that serves the request.
#[derive(Debug)]
struct PartResponder(oneshot::Sender<Response>);

impl Responder for PartResponder {
    fn connection(&self) -> Option<ConnectionId> {
        None
    }

    fn respond(self: Box<Self>, response: Response, _more_follow: bool) {
        // The receiver is gone only if the node has stopped.
        let _ = self.0.send(response);
    }
}

/// How long one split request runs before yielding to others.
const TIME_SLICE: Duration = Duration::from_millis(10);

/// Serves a request until it completes or its connection closes.
pub(super) async fn serve(net: Arc<Net>, mut request: Box<SplitRequest>) {
    let mut response = None;
    loop {
        let Ok(permit) = Arc::clone(&net.semaphores.part).acquire_owned().await else { return };
        let served = {
            let net = Arc::clone(&net);
            tokio::task::spawn_blocking(move || {
                let _permit = permit;
                serve_slice(&net, request, response)
            })
        };

        (request, response) = match served.await {
            Ok(Slice::Expired(rest)) => (rest, None),
            Ok(Slice::Pending(rest, receiver)) => match receiver.await {
                Ok(response) => (rest, Some(response)),
                // The connection has closed. The request may hold hundreds of thousands of strings, which are slow to
                // free, so drop it on a blocking thread.
                Err(_) => return drop(tokio::task::spawn_blocking(move || drop(rest))),
            },
            Ok(Slice::Done) | Err(_) => return,
        };
    }
}

/// How a time slice ended.
enum Slice {
    /// The time slice expired with parts remaining.
    Expired(Box<SplitRequest>),
    /// The most recently submitted part is awaiting its response.
    Pending(Box<SplitRequest>, oneshot::Receiver<Response>),
    /// The request has completed, or its connection has closed.
    Done,
}

fn serve_slice(net: &Net, mut request: Box<SplitRequest>, response: Option<Response>) -> Slice {
    if let Some(response) = response {
        request.parts.add_response(response);
    }

    let started = Instant::now();
    while request.peer.outbox.is_pending(request.number) {
        if started.elapsed() > TIME_SLICE {
            return Slice::Expired(request);
        }
        let Some(part) = request.parts.next_part() else {
            request.responder.respond(request.parts.into_response(), false);
            return Slice::Done;
        };

        let (sender, mut receiver) = oneshot::channel();
        let responder: Box<dyn Responder> = Box::new(PartResponder(sender));
        let submitted = Instant::now();
        net.driver.submit([(part, responder)]);

        let busy = submitted.elapsed();
        if request.peer.throttle.is_timed() {
            request.peer.throttle.add_busy_time(busy);
        }
        std::thread::sleep(busy.min(TIME_SLICE));

        match receiver.try_recv() {
            Ok(response) => request.parts.add_response(response),
            Err(oneshot::error::TryRecvError::Empty) => return Slice::Pending(request, receiver),
            Err(oneshot::error::TryRecvError::Closed) => return Slice::Done,
        }
    }

    Slice::Done
}
