//! What the tasks of a simulated move see: a clock, and requests that the [`Testbed`](super::testbed::Testbed) delivers.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::LocalBoxFuture;
use ottla_client_core::{Now, Target, VersionedRequest};
use ottla_mirror::{Endpoint, Environment, Event};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::ResponseBody;

use super::super::EPOCH_MS;
use crate::random::Random;

/// The indexes of the clusters.
pub(super) const SOURCE: usize = 0;
pub(super) const DESTINATION: usize = 1;

/// The node that gets a request.
#[derive(Debug, Clone, Copy)]
pub(super) enum Route {
    Client(Target),
    /// The leader of a partition, for the workload, which needs no metadata.
    Leader(&'static str, i32),
}

pub(super) struct Call {
    pub(super) cluster: usize,
    pub(super) route: Route,
    pub(super) client_id: Option<String>,
    pub(super) request: VersionedRequest,
    pub(super) reply: Reply,
}

/// The place for a response, or for `None` if the connection breaks. A timer is a reply without a response.
#[derive(Clone, Default)]
pub(super) struct Reply(Rc<RefCell<Slot>>);

#[derive(Default)]
struct Slot {
    outcome: Option<Option<ResponseBody>>,
    waker: Option<Waker>,
}

/// Collects what the tasks wait for.
pub(super) struct Transport {
    pub(super) now: Cell<u64>,
    pub(super) random: RefCell<Random>,
    pub(super) calls: RefCell<Vec<Call>>,
    pub(super) timers: RefCell<Vec<(u64, Reply)>>,
    pub(super) notes: RefCell<Vec<String>>,
}

impl Reply {
    pub(super) fn complete(&self, response: Option<ResponseBody>) {
        let mut slot = self.0.borrow_mut();
        slot.outcome = Some(response);
        if let Some(waker) = slot.waker.take() {
            waker.wake();
        }
    }

    /// Returns whether its task has stopped waiting.
    pub(super) fn is_abandoned(&self) -> bool {
        Rc::strong_count(&self.0) == 1
    }

    fn wait(self) -> impl Future<Output = Option<ResponseBody>> {
        poll_fn(move |cx| {
            let mut slot = self.0.borrow_mut();
            slot.waker = Some(cx.waker().clone());
            slot.outcome.take().map_or(Poll::Pending, Poll::Ready)
        })
    }
}

impl Transport {
    pub(super) fn new(random: Random) -> Self {
        let (calls, timers, notes) = Default::default();
        Self { now: Cell::new(0), random: RefCell::new(random), calls, timers, notes }
    }

    pub(super) fn send(
        &self,
        cluster: usize,
        route: Route,
        client_id: Option<String>,
        request: VersionedRequest,
    ) -> impl Future<Output = Option<ResponseBody>> + use<> {
        let reply = Reply::default();
        self.calls.borrow_mut().push(Call { cluster, route, client_id, request, reply: reply.clone() });
        reply.wait()
    }

    pub(super) fn below(&self, bound: u64) -> u64 {
        self.random.borrow_mut().below(bound)
    }
}

impl Environment for Transport {
    fn call(
        &self,
        to: &Endpoint,
        target: Target,
        request: VersionedRequest,
    ) -> LocalBoxFuture<'_, ottla_mirror::Result<ResponseBody>> {
        let (cluster, client_id) = match to {
            Endpoint::Source => (SOURCE, None),
            Endpoint::Destination { client_id } => (DESTINATION, client_id.clone()),
        };

        let error = ottla_mirror::Error::Request { side: to.side(), code: ErrorCode::NetworkException, message: None };
        self.send(cluster, Route::Client(target), client_id, request)
            .map(|response| response.ok_or(error))
            .boxed_local()
    }

    fn now(&self) -> Now {
        let mono_us = self.now.get();
        Now { mono_us, wall: Timestamp::new(EPOCH_MS + (mono_us / 1_000).cast_signed()) }
    }

    fn sleep(&self, duration: Duration) -> LocalBoxFuture<'_, ()> {
        let reply = Reply::default();
        let until = self.now.get() + u64::try_from(duration.as_micros()).expect("a sleep is short");
        self.timers.borrow_mut().push((until, reply.clone()));
        reply.wait().map(drop).boxed_local()
    }

    fn random(&self) -> u32 {
        u32::try_from(self.below(1 << 32)).expect("the number is below the bound")
    }

    fn notify(&self, event: Event<'_>) {
        match event {
            Event::Progress(status) => {
                self.notes
                    .borrow_mut()
                    .push(format!("saved {:?}, lag {:?}, {:?}", status.phase, status.lag, status.problems));
            }
            Event::Interrupted(error) => self.notes.borrow_mut().push(format!("interrupted: {error}")),
            Event::Compared { .. } => {}
        }
    }
}
