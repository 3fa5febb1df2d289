//! Runs the futures of remote jobs in simulation time. A future is polled only after it has been woken.

use std::fmt;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Wake, Waker};

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use ottla_storage::remote::Executor;

use crate::random::Random;

/// The futures of one process. Dropping this cancels them.
pub(super) struct Futures<T> {
    running: FuturesUnordered<BoxFuture<'static, Option<T>>>,
    pub(super) scheduler: Scheduler,
}

/// The handle with which futures sleep, and start other futures.
#[derive(Clone)]
pub(super) struct Scheduler(Arc<Mutex<Requests>>);

struct Requests {
    now: u64,
    delays: Random,
    spawned: Vec<BoxFuture<'static, ()>>,
    timers: Vec<(u64, Waker)>,
}

/// Runs blocking work at once, and no background tasks.
#[derive(Debug)]
pub(super) struct Inline;

struct Woken(AtomicBool);

/// Returns the result of a future that uses only [`Inline`] and a bucket without latency.
pub(super) fn at_once<T>(future: impl Future<Output = T>) -> T {
    let Poll::Ready(result) = poll_until_idle(pin!(future)) else { unreachable!("a check has nothing to wait for") };
    result
}

/// Polls a future for as long as it wakes itself.
pub(super) fn poll_until_idle<T>(mut future: Pin<&mut impl Future<Output = T>>) -> Poll<T> {
    let woken = Arc::new(Woken(AtomicBool::new(false)));
    let waker = Waker::from(Arc::clone(&woken));
    loop {
        let poll = future.as_mut().poll(&mut Context::from_waker(&waker));
        if poll.is_ready() || !woken.0.swap(false, Ordering::Relaxed) {
            return poll;
        }
    }
}

impl<T: 'static> Futures<T> {
    pub(super) fn new(delays: Random) -> Self {
        let requests = Requests { now: 0, delays, spawned: Vec::new(), timers: Vec::new() };
        Self { running: FuturesUnordered::new(), scheduler: Scheduler(Arc::new(Mutex::new(requests))) }
    }

    pub(super) fn push(&self, future: impl Future<Output = T> + Send + 'static) {
        self.running.push(future.map(Some).boxed());
    }

    /// Polls until all futures wait. Returns the results, and the wakers that the caller must wake at a given time.
    pub(super) fn run(&mut self, now: u64) -> (Vec<T>, Vec<(u64, Waker)>) {
        self.scheduler.lock().now = now;

        let woken = Arc::new(Woken(AtomicBool::new(false)));
        let mut results = Vec::new();
        let waker = Waker::from(Arc::clone(&woken));
        loop {
            while let Poll::Ready(Some(result)) = self.running.poll_next_unpin(&mut Context::from_waker(&waker)) {
                results.extend(result);
            }

            let mut requests = self.scheduler.lock();
            if requests.spawned.is_empty() && !woken.0.swap(false, Ordering::Relaxed) {
                return (results, std::mem::take(&mut requests.timers));
            }

            self.running.extend(requests.spawned.drain(..).map(|task| task.map(|()| None).boxed()));
        }
    }
}

impl Scheduler {
    pub(super) fn sleep(&self, us: u64) -> impl Future<Output = ()> + use<> {
        let scheduler = self.clone();
        let until = self.lock().now + us;
        let mut registered = None::<Waker>;
        poll_fn(move |cx| {
            let mut requests = scheduler.lock();
            if requests.now >= until {
                return Poll::Ready(());
            }

            if registered.replace(cx.waker().clone()).is_none_or(|earlier| !earlier.will_wake(cx.waker())) {
                requests.timers.push((until, cx.waker().clone()));
            }
            Poll::Pending
        })
    }

    fn lock(&self) -> MutexGuard<'_, Requests> {
        self.0.lock().expect("a panic ends the simulation")
    }
}

impl Executor for Scheduler {
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.lock().spawned.push(task);
    }

    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let us = self.lock().delays.between(5, 600);
        self.sleep(us).map(|()| work()).boxed()
    }
}

impl fmt::Debug for Scheduler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Scheduler")
    }
}

impl Executor for Inline {
    fn spawn(&self, _task: BoxFuture<'static, ()>) {}

    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        async { work() }.boxed()
    }
}

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}
