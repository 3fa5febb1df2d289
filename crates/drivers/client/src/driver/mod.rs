//! Runs a sans-IO client on tokio.
//!
//! The client lives behind one mutex. The application calls it directly, without a channel in between, and one
//! background task owns all sockets and the timer. A call wakes that task only if it has produced I/O or an earlier
//! deadline. The mutex is never held during I/O.

mod clock;
mod connection;
mod frames;
mod reauthentication;
mod status;
mod task;
mod write_queue;

use std::fmt;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use ottla_client_core::{Client, ClientConfig, Effect, Input, Now};
use parking_lot::Mutex;
use tokio::runtime::Handle;

use self::clock::Clock;
pub(crate) use self::status::Status;
use self::task::Task;
use crate::error::{Error, Result};
use crate::transport::{ConnectionError, Connector};

/// A sans-IO client, together with the state that connects its events to the application's futures.
pub(crate) trait Machine: Send + 'static {
    type Core: Client;

    fn core(&mut self) -> &mut Self::Core;

    /// Handles the client's events, after every call and every round of inputs. It must not step the client. Returns
    /// whether the conditions of [`Driver::until`] may have changed, so that they are checked again.
    fn dispatch(&mut self, status: &Status) -> bool;

    /// Starts closing the client, because its last handle was dropped.
    fn close(&mut self, now: Now);

    /// Returns whether the client has finished closing. The task then writes the remaining frames and ends.
    fn is_closed(&self) -> bool;

    /// Fails the futures that still wait for events, because the task has ended.
    fn abandon(&mut self) {}
}

/// The handle of a running client. Dropping it closes the client in the background.
pub(crate) struct Driver<M: Machine> {
    state: Arc<Mutex<State<M>>>,
}

struct State<M> {
    machine: M,
    clock: Clock,
    status: Status,
    /// The effects that the task has yet to execute.
    effects: Vec<Effect>,
    /// `None` if the task will run again without being woken.
    task: Option<Waker>,
    /// When the task's timer fires.
    timer_us: Option<u64>,
    /// The futures that wait in [`Driver::until`].
    waiters: Vec<Waker>,
    is_stopped: bool,
}

impl<M: Machine> Driver<M> {
    /// Starts the background task on the current runtime.
    pub(crate) fn spawn(mut machine: M, config: &ClientConfig, connector: Connector) -> Result<Self> {
        let runtime = Handle::try_current()
            .map_err(|_| Error::Environment("a client must be created inside a tokio runtime".into()))?;
        let mut clock = Clock::new();
        machine.core().step(clock.now(), Input::Tick);

        let state = Arc::new(Mutex::new(State {
            machine,
            clock,
            status: Status::new(config.bootstrap_servers.clone()),
            effects: Vec::new(),
            task: None,
            timer_us: None,
            waiters: Vec::new(),
            is_stopped: false,
        }));

        let write_timeout = Duration::from_millis(config.request_timeout_ms.into());
        let mut task = Task::new(Arc::clone(&state), connector, write_timeout);
        runtime.spawn(poll_fn(move |cx| task.poll(cx)));
        Ok(Self { state })
    }

    /// Calls the client.
    pub(crate) fn with<R>(&self, call: impl FnOnce(&mut M, Now) -> R) -> R {
        let mut state = self.state.lock();
        let now = state.clock.now();
        let result = call(&mut state.machine, now);
        let task = state.settle();

        drop(state);
        task.into_iter().for_each(Waker::wake);
        result
    }

    /// Calls the client now and after each of its steps, until `call` returns `Some`. Cancel-safe.
    ///
    /// Fails with [`Error::Closed`] if the task ends first.
    pub(crate) async fn until<R>(&self, mut call: impl FnMut(&mut M, Now) -> Option<R>) -> Result<R> {
        poll_fn(|cx| self.poll_until(cx, &mut call)).await
    }

    /// Polls [`Self::until`] once.
    pub(crate) fn poll_until<R>(
        &self,
        cx: &Context<'_>,
        call: impl FnOnce(&mut M, Now) -> Option<R>,
    ) -> Poll<Result<R>> {
        self.poll_state(cx, |state| {
            let now = state.clock.now();
            call(&mut state.machine, now)
        })
    }

    /// Waits until a broker has responded. Fails as soon as every bootstrap address has failed once, or a security
    /// handshake is rejected.
    pub(crate) async fn bootstrap(&self) -> Result<()> {
        Ok(poll_fn(|cx| self.poll_state(cx, |state| state.status.bootstrap_result())).await??)
    }

    /// Waits until the client has closed and its last frames are written.
    pub(crate) async fn stopped(&self) {
        poll_fn(|cx| self.poll_state(cx, |_| None::<()>).map(drop)).await;
    }

    /// Returns the latest failure of an address that has not responded since.
    pub(crate) fn connection_error(&self) -> Option<ConnectionError> {
        self.state.lock().status.connection_error()
    }

    /// Like [`Self::connection_error`], but ignores old failures. A consumer never retries an address that it no longer
    /// needs, so no response would ever clear that address's failure.
    pub(crate) fn recent_connection_error(&self, config: &ClientConfig) -> Option<ConnectionError> {
        let max_age = 3 * Duration::from_millis(config.reconnect_backoff_max_ms.into());
        let status = &self.state.lock().status;
        let is_recent = status.last_failure_at.is_some_and(|at| at.elapsed() <= max_age);
        if is_recent { status.connection_error() } else { None }
    }

    /// Returns the error for an operation that took too long.
    pub(crate) fn timed_out(&self, operation: &'static str) -> Error {
        Error::TimedOut { operation, connection: self.connection_error() }
    }

    fn poll_state<R>(&self, cx: &Context<'_>, check: impl FnOnce(&mut State<M>) -> Option<R>) -> Poll<Result<R>> {
        let mut state = self.state.lock();
        let poll = match check(&mut state) {
            Some(value) => Poll::Ready(Ok(value)),
            None if state.is_stopped => Poll::Ready(Err(Error::Closed)),
            None => Poll::Pending,
        };

        // Register the waker before calling `settle`, because the events that `settle` dispatches may satisfy the
        // condition.
        if poll.is_pending() && !state.waiters.iter().any(|it| it.will_wake(cx.waker())) {
            state.waiters.push(cx.waker().clone());
        }

        let task = state.settle();
        drop(state);
        task.into_iter().for_each(Waker::wake);
        poll
    }
}

impl<M: Machine> Drop for Driver<M> {
    fn drop(&mut self) {
        self.with(M::close);
    }
}

impl<M: Machine> fmt::Debug for Driver<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").finish_non_exhaustive()
    }
}

impl<M: Machine> State<M> {
    /// Collects the client's effects and events. Returns the task's waker if the task has work to do.
    fn settle(&mut self) -> Option<Waker> {
        while let Some(effect) = self.machine.core().poll_effect() {
            self.status.unwritten_bytes += effect.size_bytes();
            self.effects.push(effect);
        }

        if self.machine.dispatch(&self.status) {
            self.wake_waiters();
        }
        if self.is_stopped {
            self.machine.abandon();
        }

        let deadline_us = self.machine.core().next_deadline();
        let is_earlier = deadline_us.is_some_and(|at_us| self.timer_us.is_none_or(|timer_us| at_us < timer_us));
        self.task.take_if(|_| is_earlier || !self.effects.is_empty() || self.machine.is_closed())
    }

    fn wake_waiters(&mut self) {
        self.waiters.drain(..).for_each(Waker::wake);
    }
}

/// Returns the seed of a new client's random choices.
pub(crate) fn seed() -> Result<u64> {
    getrandom::u64().map_err(|error| Error::Environment(format!("the system has no source of randomness: {error}")))
}
