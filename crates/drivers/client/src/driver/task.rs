//! The background task of a client. In each round it steps the client with all inputs that have arrived, executes the
//! effects, and polls the sockets and the timer.

use std::collections::BTreeMap;
use std::mem;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use ottla_client_core::{Address, Client as _, ConnectionId, Effect, Input};
use parking_lot::Mutex;
use tokio::time::{Instant, Sleep, sleep};

use super::connection::Connection;
use super::{Machine, State};
use crate::transport::{ConnectionError, ConnectionFailure, Connector};

/// A deadline this close is treated as reached, because tokio's timer would delay it by up to a millisecond.
const DEADLINE_SLACK_US: u64 = 10;

/// A socket event that has not been applied to the shared state yet.
enum Report {
    Input(Input),
    Responded(Address),
    /// A broker has responded, and appears to have accepted the client.
    Admitted,
    Failed(ConnectionError),
    /// A connection has ended before a Produce request was written.
    DroppedRecords,
}

pub(super) struct Task<M: Machine> {
    state: Arc<Mutex<State<M>>>,
    connector: Connector,
    has_reported_admission: bool,
    connections: BTreeMap<ConnectionId, Connection>,
    reports: Vec<Report>,
    timer: Pin<Box<Sleep>>,
    write_timeout: Duration,
}

/// What the client needs from the task in one round.
struct Work {
    effects: Vec<Effect>,
    deadline: Option<Instant>,
    is_closed: bool,
}

impl<M: Machine> Task<M> {
    pub(super) fn new(state: Arc<Mutex<State<M>>>, connector: Connector, write_timeout: Duration) -> Self {
        let timer = Box::pin(sleep(Duration::ZERO));
        Self {
            state,
            connector,
            has_reported_admission: false,
            connections: BTreeMap::new(),
            reports: Vec::new(),
            timer,
            write_timeout,
        }
    }

    /// Runs rounds until nothing is left to do. Tokio's cooperative budget ends the loop on a busy connection.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            let Work { effects, deadline, is_closed } = self.step(cx);
            effects.into_iter().for_each(|effect| self.execute(effect));

            let unwritten_bytes = self.unwritten_bytes();
            self.poll_connections(cx);

            if is_closed && self.connections.is_empty() && self.reports.is_empty() {
                return Poll::Ready(());
            }

            let is_due = deadline.is_some_and(|deadline| self.poll_timer(cx, deadline));

            // Run another round after a write: with `acks=0`, `send` and `flush` wait for writes, and no response will
            // arrive to wake them.
            let has_written = self.unwritten_bytes() < unwritten_bytes;
            if self.reports.is_empty() && !is_due && !has_written {
                return Poll::Pending;
            }
        }
    }

    fn step(&mut self, cx: &Context<'_>) -> Work {
        let unwritten_bytes = self.unwritten_bytes();
        let mut state = self.state.lock();
        let now = state.clock.now();
        for report in self.reports.drain(..) {
            match report {
                Report::Input(input) => state.machine.core().step(now, input),
                Report::Responded(address) => state.status.record_response(&address),
                Report::Admitted => state.status.is_admitted = true,
                Report::Failed(error) => state.status.record_failure(error),
                Report::DroppedRecords => state.status.dropped_count += 1,
            }
        }

        if state.machine.core().next_deadline().is_some_and(|at_us| at_us <= now.mono_us + DEADLINE_SLACK_US) {
            state.machine.core().step(now, Input::Tick);
        }

        let queued = state.effects.iter().map(Effect::size_bytes).sum::<usize>();
        state.status.unwritten_bytes = unwritten_bytes + queued;
        state.settle();
        state.wake_waiters();
        state.task = Some(cx.waker().clone());
        state.timer_us = state.machine.core().next_deadline();

        Work {
            effects: mem::take(&mut state.effects),
            deadline: state.timer_us.map(|at_us| state.clock.instant_of(at_us)),
            is_closed: state.machine.is_closed(),
        }
    }

    fn execute(&mut self, effect: Effect) {
        match effect {
            Effect::Connect { connection, host, port } => {
                let opened = Connection::open(self.connector.clone(), Address { host, port }, self.write_timeout);
                self.connections.insert(connection, opened);
            }
            // Drop the frame if its connection has failed. The client learns of the failure in a later step.
            Effect::Send { connection, frame } => {
                if let Some(connection) = self.connections.get_mut(&connection) {
                    connection.send(frame);
                } else if frame.is_produce() {
                    self.reports.push(Report::DroppedRecords);
                }
            }
            Effect::Close { connection } => {
                let Some(connection) = self.connections.get_mut(&connection) else { return };
                connection.close();

                if !connection.has_responded() {
                    let error = ConnectionError::new(connection.address.clone(), ConnectionFailure::TimedOut);
                    self.reports.push(Report::Failed(error));
                }
            }
        }
    }

    fn poll_connections(&mut self, cx: &mut Context<'_>) {
        let reports = &mut self.reports;
        self.connections.retain(|&id, connection| {
            let had_responded = connection.has_responded();
            let poll = connection.poll(cx, |frame| reports.push(Report::Input(Input::Frame { connection: id, frame })));
            if connection.has_responded() && !had_responded {
                reports.push(Report::Responded(connection.address.clone()));
            }

            // The first response does not prove that the broker accepts the client, because a SASL listener responds to
            // ApiVersions even without authentication. Wait for the outcome of the client's next request, if there is
            // one. That request is sent in the round after the ApiVersions response.
            let is_admitted = match &poll {
                Poll::Pending => had_responded && !connection.may_need_sasl(),
                Poll::Ready(end) => connection.has_responded() && !end.as_ref().is_err_and(|it| it.is_rejection()),
            };
            if is_admitted && !mem::replace(&mut self.has_reported_admission, true) {
                reports.push(Report::Admitted);
            }

            let Poll::Ready(result) = poll else { return true };
            reports.extend(result.err().map(Report::Failed));
            if connection.has_unwritten_records() {
                reports.push(Report::DroppedRecords);
            }
            reports.push(Report::Input(Input::Closed { connection: id }));
            false
        });
    }

    fn poll_timer(&mut self, cx: &mut Context<'_>, deadline: Instant) -> bool {
        if self.timer.deadline() != deadline {
            self.timer.as_mut().reset(deadline);
        }
        self.timer.as_mut().poll(cx).is_ready()
    }

    fn unwritten_bytes(&self) -> usize {
        self.connections.values().map(Connection::unwritten_bytes).sum()
    }
}

/// Also runs if the runtime shuts down or the task panics, so that no future waits forever.
impl<M: Machine> Drop for Task<M> {
    fn drop(&mut self) {
        let mut state = self.state.lock();
        state.is_stopped = true;
        state.task = None;
        state.machine.abandon();
        state.wake_waiters();
    }
}
