//! The task that serves one connection: it reads requests, submits them to the core and writes responses.
//!
//! Each round does as much of that work as it can without blocking. The task then waits for an event that allows more
//! progress: the socket becoming readable or writable, a response, free memory, a close signal or the idle timeout.
//!
//! | state | reads from the socket |
//! |---|---|
//! | serving | yes, if the memory budget allows |
//! | a frame is deferred | no: the frame waits for earlier responses, or for a permit if it is expensive to decode |
//! | muted by a quota | no: the connection waits for its throttle time |
//! | draining, after EOF or a close signal | no: the connection closes once the outstanding responses are sent |

mod login;
mod wait;

use std::future::{Future, poll_fn};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_engine::effect::Response;
use ottla_engine::input::Origin;
use ottla_engine::{Input, Mono};
use ottla_runtime::connection::authentication::Authentication;
use ottla_runtime::connection::{Cost, Outcome};
use tokio::sync::OwnedSemaphorePermit;

use super::Net;
use super::close_reason::CloseReason;
use super::open_connections::Registration;
use super::request::{self, Incoming};
use super::transport::Transport;
use super::writer::{WriteStatus, Writer};
use crate::frame::{Frame, FrameError, FrameReader, MAX_READ};

/// How long a draining connection waits for its responses to be completed and read by the client.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// The task yields after this many rounds without waiting.
const ROUNDS_PER_YIELD: u32 = 8;

/// The state of one connection's task.
pub(super) struct Connection {
    net: Arc<Net>,
    transport: Transport,
    registration: Registration,
    /// The connection's details, with the client's principal.
    origin: Arc<Origin>,
    /// `None` on a listener without SASL.
    authentication: Option<Box<Authentication>>,
    /// The time until which a quota mutes the connection. Refreshed in each round.
    muted_until: Option<Mono>,
    reader: FrameReader,
    writer: Writer,
    /// A complete frame that cannot be submitted yet.
    deferred: Option<Frame>,
    /// The close reason and deadline, while the connection is draining.
    draining: Option<(CloseReason, Mono)>,
    /// The time of the last read or write, updated before each wait.
    last_progress: Mono,
    /// Whether bytes were sent or received after the last wait.
    has_progressed: bool,
    is_waiting_for_memory: bool,
    /// The permit for one read of a frame above `MMAP_THRESHOLD`. Only one connection holds it at a time, which keeps
    /// the other threads free for other connections.
    read_permit: Option<OwnedSemaphorePermit>,
    read_since_yield: usize,
}

impl Connection {
    pub(super) fn new(net: Arc<Net>, transport: Transport, registration: Registration) -> Self {
        let mut reader = FrameReader::new(Arc::clone(&net.budget), net.limits.max_frame_bytes);
        reader.set_skips_records(net.limits.is_frame_limit_derived);

        let writer = Writer::new(Arc::clone(&net.budget));
        let last_progress = net.clock.mono();
        Self {
            net,
            transport,
            origin: Arc::clone(&registration.peer.origin),
            authentication: None,
            muted_until: None,
            registration,
            reader,
            writer,
            deferred: None,
            draining: None,
            last_progress,
            has_progressed: false,
            is_waiting_for_memory: false,
            read_permit: None,
            read_since_yield: 0,
        }
    }

    /// Serves the connection until it closes.
    pub(super) async fn serve(mut self: Box<Self>) {
        if let Some(clients) = &self.net.clients {
            clients.open(self.origin.connection);
        }

        let reason = self.run().await;
        self.forget_positions();

        if let Some(clients) = &self.net.clients {
            clients.close(self.origin.connection);
        }

        let now = self.net.clock.mono();
        match &reason {
            CloseReason::Disconnected | CloseReason::Finished => {
                tracing::debug!(peer = &*self.registration.peer.origin.peer, "connection {reason}")
            }
            CloseReason::Idle | CloseReason::Unauthenticated(_) => {
                tracing::debug!(peer = &*self.registration.peer.origin.peer, "connection closed: {reason}")
            }
            CloseReason::Io(_) | CloseReason::Frame(_) | CloseReason::Rejected(_) | CloseReason::Aborted(_) => {
                self.net.closed_connections.record(now, &self.registration.peer.origin.peer, &reason.to_string());
            }
        }

        let in_flight = self.registration.peer.outbox.clear();
        self.net.driver.disconnected(in_flight);
        self.net.driver.step([Input::ConnectionClosed(self.registration.peer.origin.connection)]);
    }

    async fn run(&mut self) -> CloseReason {
        let mut idle = Box::pin(tokio::time::sleep(self.net.limits.max_idle));
        let mut rounds = 0;
        loop {
            let started = self.registration.peer.throttle.is_timed().then(Instant::now);
            let round = self.round();
            if let Some(started) = started {
                self.registration.peer.throttle.add_busy_time(started.elapsed());
            }

            let has_waited = match round {
                Ok(true) => false,
                Ok(false) => match track_pending(self.wait(&mut idle)).await {
                    (Ok(()), has_waited) => has_waited,
                    (Err(reason), _) => return reason,
                },
                Err(reason) => return reason,
            };

            rounds += 1;
            let is_budget_spent = rounds >= ROUNDS_PER_YIELD || self.read_since_yield >= MAX_READ;
            if is_budget_spent && !has_waited {
                tokio::task::yield_now().await;
            }

            if is_budget_spent || has_waited {
                rounds = 0;
                self.read_since_yield = 0;
            }
        }
    }

    /// Does all the work that is possible without blocking. Returns whether another round could make progress
    /// immediately.
    fn round(&mut self) -> Result<bool, CloseReason> {
        if self.registration.peer.must_finish() {
            if let Some(reason) = self.registration.peer.must_abort() {
                return Err(CloseReason::Aborted(reason));
            }
            self.drain(CloseReason::Finished);
        }

        self.check_authentication_deadline()?;
        self.muted_until = self.registration.peer.throttle.muted_until(|| self.net.clock.mono());

        let has_more = self.read()?;
        self.submit_frames();

        let has_sent = self.send_responses()?;
        self.close_if_drained()?;
        Ok(has_more || has_sent)
    }

    /// Submits complete frames to the core, stopping at the first one that must be deferred.
    fn submit_frames(&mut self) {
        let mut batch = Vec::new();

        // There is at most one task, because later requests are not pipelined behind its request.
        let mut task = None;
        while self.draining.is_none() {
            let frame = match self.deferred.take().map_or_else(|| self.reader.next_frame(), |frame| Ok(Some(frame))) {
                Ok(Some(frame)) => frame,
                Ok(None) => break,
                Err(FrameError::TooLarge { size, max }) if max < self.net.limits.max_frame_bytes => {
                    let reason = format!("request size {size} exceeds sasl.server.max.receive.size ({max})");
                    self.drain(CloseReason::Rejected(reason));
                    break;
                }
                Err(error) => {
                    self.drain(error.into());
                    break;
                }
            };

            // The previous frame may have exceeded a quota.
            self.muted_until =
                self.muted_until.or_else(|| self.registration.peer.throttle.muted_until(|| self.net.clock.mono()));

            if !self.may_submit(&frame) {
                self.deferred = Some(frame);
                break;
            }

            match request::decode(&self.net, &self.registration.peer, &self.origin, frame, None) {
                Ok(Incoming::Request(request, responder)) => batch.push((request, responder)),
                Ok(Incoming::Task(future)) => task = Some(future),
                Ok(Incoming::Completed) => {}
                Ok(Incoming::Expensive(frame)) => {
                    self.deferred = Some(frame);
                    break;
                }
                Err(reason) => self.drain(CloseReason::Rejected(reason)),
            }
        }

        if !batch.is_empty() && self.registration.peer.throttle.is_timed() {
            // Skip coalescing, because the time spent in a coalesced step would not count towards this connection's
            // request quota.
            self.net.driver.submit(batch);
        } else if !batch.is_empty() {
            self.net.driver.submit_coalesced(self.registration.peer.origin.connection, batch);
        }

        if let Some(task) = task {
            tokio::spawn(task);
        }
    }

    /// Whether a request may be submitted now. Requests wait while the client is not reading its responses, because
    /// each response holds memory or open files. Always false for expensive requests and authentication frames, because
    /// the `wait` method handles both.
    fn may_submit(&self, frame: &Frame) -> bool {
        let is_ordinary = frame.cost() == Cost::Cheap && !self.is_for_authentication(frame);
        let is_open = self.writer.is_empty() && self.muted_until.is_none();
        let outbox = &self.registration.peer.outbox;
        let is_serial = self.net.injector.as_ref().is_some_and(|it| it.faults.can_fire());
        is_ordinary && is_open && if is_serial { outbox.in_flight() == 0 } else { outbox.may_start(&frame.bytes) }
    }

    /// Sends completed responses in request order, stopping at the first request that is still pending. Returns true if
    /// more can be sent without blocking, or if the deferred frame should be retried.
    fn send_responses(&mut self) -> Result<bool, CloseReason> {
        let mut has_responses = false;
        while let Some((head, outcome)) = self.registration.peer.outbox.pop() {
            has_responses = true;
            match if let Outcome::Response(response) = outcome { head.encode(response) } else { outcome } {
                Outcome::Frame(frame) => self.writer.push(frame)?,
                Outcome::Response(Response::Close(disconnect)) if disconnect.is_node_stopping() => {
                    self.drain(CloseReason::Finished)
                }
                Outcome::Response(Response::Close(disconnect)) => self.drain(CloseReason::Rejected(disconnect.reason)),
                Outcome::Response(Response::Silent | Response::Body(_)) => {}
            }
        }

        let has_deferred = self.deferred.is_some();
        if self.writer.is_empty() {
            return Ok(has_responses && has_deferred);
        }

        let before = self.writer.sent_bytes();
        let status = self.writer.write(&mut self.transport)?;
        let has_sent = self.writer.sent_bytes() > before || status == WriteStatus::All;
        self.has_progressed |= has_sent;
        Ok(status == WriteStatus::LimitReached || ((has_responses || has_sent) && has_deferred))
    }

    const fn wants_requests(&self) -> bool {
        self.deferred.is_none() && self.draining.is_none() && self.muted_until.is_none()
    }

    fn may_read(&mut self) -> bool {
        let wants = self.wants_requests();
        self.is_waiting_for_memory = wants && !self.reader.may_read();
        wants && !self.is_waiting_for_memory
    }

    /// Reads available bytes. Returns whether more may be available.
    fn read(&mut self) -> Result<bool, CloseReason> {
        // Take the permit out of `self`, so that it is released even if nothing is read. Otherwise this connection
        // would block the large reads of others while it waits for something else.
        let permit = self.read_permit.take();

        // Submit a complete frame before reading more, so that later requests wait in the socket buffer instead of in
        // memory.
        if self.reader.has_frame() || !self.may_read() || (permit.is_none() && self.reader.is_large()) {
            return Ok(false);
        }

        let Self { reader, transport, .. } = self;
        let (bytes, capacity) = reader.fill(|buffer| {
            let capacity = buffer.remaining_mut();
            match transport.read(buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok((None, capacity)),
                result => result.map(|bytes| (Some(bytes), capacity)),
            }
        })?;

        match bytes {
            Some(0) => self.drain(CloseReason::Disconnected),
            Some(bytes) => {
                self.reader.commit(bytes);
                self.read_since_yield += if permit.is_some() { MAX_READ } else { bytes };
                self.has_progressed = true;
            }
            None => self.reader.release_if_unused(),
        }

        Ok(bytes == Some(capacity))
    }

    /// Stops accepting requests, and closes the connection once the outstanding responses are sent or `DRAIN_TIMEOUT`
    /// expires. If the connection is already draining, it keeps its original close reason.
    fn drain(&mut self, reason: CloseReason) {
        if self.draining.is_none() {
            let limit_ms = i64::try_from(DRAIN_TIMEOUT.as_millis()).unwrap_or(i64::MAX);
            self.draining = Some((reason, self.net.clock.mono().plus_ms(limit_ms)));
            self.deferred = None;
            self.forget_positions();
        }
    }

    fn forget_positions(&self) {
        if let Some(injector) = &self.net.injector {
            injector.on_closed(Some(self.origin.connection));
        }
    }

    fn close_if_drained(&mut self) -> Result<(), CloseReason> {
        let Some((_, deadline)) = &self.draining else { return Ok(()) };
        let is_done = self.writer.is_empty() && self.registration.peer.outbox.in_flight() == 0;
        if is_done || self.net.clock.mono() >= *deadline {
            return Err(self.draining.take().map_or(CloseReason::Finished, |(reason, _)| reason));
        }
        Ok(())
    }
}

/// Awaits a future, and also returns whether it was ever pending, which means that other tasks had a chance to run.
async fn track_pending<T>(future: impl Future<Output = T>) -> (T, bool) {
    let mut future = std::pin::pin!(future);
    let mut has_waited = false;
    let output = poll_fn(|cx| {
        let poll = future.as_mut().poll(cx);
        has_waited |= poll.is_pending();
        poll
    });
    (output.await, has_waited)
}
