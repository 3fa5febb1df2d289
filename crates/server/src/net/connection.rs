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

use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ottla_access::Principal;
use ottla_engine::api::ListenerType;
use ottla_engine::effect::Response;
use ottla_engine::input::Origin;
use ottla_engine::{Input, Mono};
use ottla_protocol::frame::encode_response;
use ottla_sasl::Mechanism;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Sleep;

use super::Net;
use super::authentication::{self, Authentication};
use super::frame::{Frame, FrameError, FrameReader, MAX_READ};
use super::outbox::Outcome;
use super::registry::Registration;
use super::request::{self, Incoming};
use super::split_request;
use super::transport::Transport;
use super::writer::{WriteStatus, Writer};

/// The maximum number of in-flight requests per connection.
const MAX_IN_FLIGHT: usize = 128;
/// How long a draining connection waits for its responses to be completed and read by the client.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// The task yields after this many rounds without waiting.
const ROUNDS_PER_YIELD: u32 = 8;

/// The reason a connection was closed.
#[derive(Debug, thiserror::Error)]
pub(super) enum CloseReason {
    /// The client closed the connection, or it broke.
    #[error("closed by the peer or lost")]
    Disconnected,
    /// The node closed the connection after sending its last response.
    #[error("closed for shutdown, or because its user was deleted")]
    Finished,
    /// SASL authentication failed or expired. Failures are already in the audit log.
    #[error("{0}")]
    Unauthenticated(String),
    /// An unexpected I/O error, for example from a segment file that a response was reading.
    #[error("I/O error: {0}")]
    Io(io::Error),
    /// The client sent an invalid frame.
    #[error("{0}")]
    Frame(#[from] FrameError),
    /// A request failed in a way that the protocol cannot report with an error code.
    #[error("{0}")]
    Rejected(String),
    /// No byte was sent or received for too long.
    #[error("idle for longer than connections.max.idle.ms")]
    Idle,
    /// The connection held memory without making progress while the node was under memory pressure.
    #[error("the client stalled while sending a request or reading a response, and request memory is low")]
    Stalled,
}

impl From<io::Error> for CloseReason {
    fn from(error: io::Error) -> Self {
        use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, HostUnreachable, NotConnected, TimedOut};
        let is_disconnect = matches!(
            error.kind(),
            BrokenPipe | ConnectionAborted | ConnectionReset | HostUnreachable | NotConnected | TimedOut
        );
        if is_disconnect { Self::Disconnected } else { Self::Io(error) }
    }
}

/// The state of one connection's task.
pub(super) struct Connection {
    net: Arc<Net>,
    transport: Transport,
    registration: Registration,
    /// The connection's details, with the client's principal.
    origin: Arc<Origin>,
    /// `None` on a listener without SASL.
    authentication: Option<Box<Authentication>>,
    /// When a quota unmutes the connection, as of the current round.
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
        let reader = FrameReader::new(Arc::clone(&net.budget), net.limits.max_frame_bytes);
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

    /// Makes the client authenticate with SASL before its requests are served.
    pub(super) fn require_authentication(&mut self, authentication: Authentication) {
        self.reader.set_max_frame(self.net.limits.max_unauthenticated_frame_bytes);
        self.authentication = Some(Box::new(authentication));
    }

    pub(super) fn set_principal(&mut self, principal: Principal) {
        self.origin = Arc::new(Origin { principal, ..Origin::clone(&self.origin) });
    }

    /// Serves the connection until it closes.
    pub(super) async fn serve(mut self: Box<Self>) {
        let reason = self.run().await;
        let now = self.net.clock.mono();
        match &reason {
            CloseReason::Disconnected | CloseReason::Finished => {
                tracing::debug!(peer = &*self.registration.peer.origin.peer, "connection {reason}")
            }
            CloseReason::Idle | CloseReason::Unauthenticated(_) => {
                tracing::debug!(peer = &*self.registration.peer.origin.peer, "connection closed: {reason}")
            }
            CloseReason::Io(_) | CloseReason::Frame(_) | CloseReason::Rejected(_) | CloseReason::Stalled => {
                self.net.closed_connections.record(now, &self.registration.peer.origin.peer, &reason.to_string());
            }
        }
        let in_flight = self.registration.peer.outbox.clear();
        self.net.driver.disconnected(in_flight);
        let peer = &self.registration.peer;
        if peer.listener_type == ListenerType::Controller {
            self.net.driver.step([Input::PeerDisconnected(peer.origin.connection)]);
        }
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
        if self.registration.peer.must_abort() {
            return Err(CloseReason::Stalled);
        }
        if self.registration.peer.must_finish() {
            self.drain(CloseReason::Finished);
        }
        self.check_authentication_deadline()?;
        self.muted_until = self.registration.peer.throttle.muted_until(&self.net.clock);
        let has_more = self.read()?;
        self.submit_frames();
        let has_sent = self.send_responses()?;
        self.close_if_drained()?;
        Ok(has_more || has_sent)
    }

    /// Submits complete frames to the core, stopping at the first one that must be deferred.
    fn submit_frames(&mut self) {
        let mut batch = Vec::new();
        // There is at most one split request, because later requests are not pipelined behind it.
        let mut split = None;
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
                self.muted_until.or_else(|| self.registration.peer.throttle.muted_until(&self.net.clock));
            if !self.may_submit(&frame) {
                self.deferred = Some(frame);
                break;
            }
            match request::decode(&self.net, &self.registration.peer, &self.origin, frame, None) {
                Ok(Incoming::Request(request, responder)) => batch.push((request, responder)),
                Ok(Incoming::Split(request)) => split = Some(request),
                Ok(Incoming::Completed) => {}
                Ok(Incoming::Expensive(frame)) => {
                    self.deferred = Some(frame);
                    break;
                }
                Err(reason) => self.drain(CloseReason::Rejected(reason)),
            }
        }
        if !batch.is_empty() && self.registration.peer.throttle.is_timed() {
            // A deferred step would not count towards this connection's request quota.
            self.net.driver.submit(batch);
        } else if !batch.is_empty() {
            self.net.driver.submit_coalesced(self.registration.peer.origin.connection, batch);
        }
        if let Some(request) = split {
            tokio::spawn(split_request::serve(Arc::clone(&self.net), request));
        }
    }

    /// Whether a request may be submitted now. Most requests must wait for earlier requests to complete, in order to
    /// observe their effects. Requests also wait while the client is not reading its responses, because each response
    /// holds memory or open files. Always false for an expensive request and for authentication, which the method
    /// `wait` handles.
    fn may_submit(&self, frame: &Frame) -> bool {
        let outbox = &self.registration.peer.outbox;
        let has_capacity = outbox.in_flight() < MAX_IN_FLIGHT && self.writer.is_empty();
        let is_ordinary = !request::is_expensive(frame) && !self.is_for_authentication(frame);
        has_capacity && is_ordinary && self.muted_until.is_none() && outbox.may_pipeline(request::pipelined_api(frame))
    }

    fn is_for_authentication(&self, frame: &Frame) -> bool {
        self.authentication.as_ref().is_some_and(|authentication| authentication.intercepts(frame, &self.net))
    }

    fn check_authentication_deadline(&self) -> Result<(), CloseReason> {
        match &self.authentication {
            Some(it) if self.draining.is_none() && it.deadline().is_some_and(|at| self.net.clock.mono() >= at) => {
                Err(CloseReason::Unauthenticated(it.audit(&self.net, "SASL authentication timed out".into())))
            }
            _ => Ok(()),
        }
    }

    /// Passes a frame to the SASL state machine, and queues its response.
    async fn authenticate(&mut self, frame: Frame) -> Result<(), CloseReason> {
        let Some(authentication) = &mut self.authentication else { return Ok(()) };
        let (net, deadline) = (&self.net, authentication.deadline());
        let deleted_users = net.deleted_users.load(Ordering::SeqCst);
        let authentication::Outcome { response, authenticated, failure } = tokio::select! {
            outcome = authentication.handle(frame.bytes, net) => outcome,
            () = sleep_until(net, deadline), if deadline.is_some() => return Ok(()),
        };
        response.map(|response| self.writer.push(response)).transpose()?;
        if let Some(reason) = failure {
            self.drain(CloseReason::Unauthenticated(reason));
        }
        if let Some((mechanism, principal)) = authenticated {
            if mechanism != Mechanism::OAuthBearer {
                self.registration.peer.password_login.get_or_init(|| principal.clone());
                // The user may have been deleted after its password was checked. If not, the client reconnects.
                if self.net.deleted_users.load(Ordering::SeqCst) != deleted_users {
                    self.registration.peer.finish();
                }
            }
            self.reader.set_max_frame(self.net.limits.max_frame_bytes);
            self.set_principal(principal);
        }
        Ok(())
    }

    /// Sends the responses that are next in request order and complete. Returns true if there is more to send, or if
    /// the deferred frame may no longer have to wait.
    fn send_responses(&mut self) -> Result<bool, CloseReason> {
        let mut has_responses = false;
        while let Some(slot) = self.registration.peer.outbox.pop() {
            has_responses = true;
            let frame = match slot.outcome {
                Some(Outcome::Frame(frame)) => frame,
                Some(Outcome::Response(Response::Body(body))) => {
                    encode_response(slot.correlation_id, slot.version, &body)
                        .map_err(|error| CloseReason::Rejected(format!("cannot encode the response: {error}")))?
                }
                Some(Outcome::Response(Response::Close(reason))) => {
                    self.drain(CloseReason::Rejected(reason));
                    continue;
                }
                Some(Outcome::Response(Response::Silent)) | None => continue,
            };
            self.writer.push(frame)?;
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

    /// Waits until another round may make progress.
    async fn wait(&mut self, idle: &mut Pin<Box<Sleep>>) -> Result<(), CloseReason> {
        if std::mem::take(&mut self.has_progressed) {
            self.last_progress = self.net.clock.mono();
        }
        if self.deferred.as_ref().is_some_and(|frame| self.is_deferred_next() && self.is_for_authentication(frame))
            && let Some(frame) = self.deferred.take()
        {
            return Box::pin(self.authenticate(frame)).await;
        }
        let wants_to_write = !self.writer.is_empty();
        let wants_to_read = self.wants_requests() && !self.is_waiting_for_memory;
        self.update_stall(wants_to_write, wants_to_read);
        let deadline = match &self.draining {
            Some((_, deadline)) => Some(*deadline),
            None => self.authentication.as_ref().and_then(|it| it.deadline()).into_iter().chain(self.muted_until).min(),
        };
        let semaphore = self.expensive_semaphore();
        let is_expensive = semaphore.is_some();
        let (transport, peer, net) = (&self.transport, &self.registration.peer, &self.net);
        // Other threads may send responses directly only if this task has no unsent bytes and nothing to do after a
        // response. A deferred frame must be submitted after a response, and a draining connection must be closed.
        let may_send = self.writer.is_empty() && self.deferred.is_none() && self.draining.is_none();
        let mut permit = None;
        tokio::select! {
            biased;
            () = peer.outbox.due(may_send) => {}
            result = poll_fn(|cx| transport.poll_ready(cx, wants_to_read, wants_to_write)) => result?,
            () = net.budget.wait(self.reader.size_class()), if self.is_waiting_for_memory => {}
            acquired = acquire(semaphore), if is_expensive => permit = acquired,
            () = sleep_until(net, deadline), if deadline.is_some() => {}
            () = idle.as_mut() => self.check_idle(idle)?,
        }
        peer.set_stalled_since(None);
        if wants_to_read && self.reader.is_large() {
            self.read_permit = Arc::clone(&net.semaphores.large_read).acquire_owned().await.ok();
        }
        if let Some(permit) = permit
            && let Some(frame) = self.deferred.take()
        {
            self.submit_expensive(frame, permit).await?;
        }
        Ok(())
    }

    /// Decodes and submits an expensive request on a blocking thread, to keep it off the network threads.
    async fn submit_expensive(&self, frame: Frame, permit: OwnedSemaphorePermit) -> Result<(), CloseReason> {
        let (net, peer) = (Arc::clone(&self.net), Arc::clone(&self.registration.peer));
        let (origin, runtime) = (Arc::clone(&self.origin), Handle::current());
        let served = tokio::task::spawn_blocking(move || {
            match request::decode(&net, &peer, &origin, frame, Some(permit))? {
                Incoming::Request(request, responder) => net.driver.submit([(request, responder)]),
                Incoming::Split(request) => drop(runtime.spawn(split_request::serve(net, request))),
                Incoming::Completed => {}
                Incoming::Expensive(_) => {
                    return Err(
                        "internal error: an expensive request was deferred although it holds a permit".to_owned()
                    );
                }
            }
            Ok(())
        });
        served.await.map_err(|_| CloseReason::Disconnected)?.map_err(CloseReason::Rejected)
    }

    /// Returns the semaphore to wait on, if the deferred frame is an expensive request that only lacks a permit.
    fn expensive_semaphore(&self) -> Option<Arc<Semaphore>> {
        let frame = self.deferred.as_ref().filter(|frame| request::is_expensive(frame))?;
        let is_due = self.is_deferred_next() && self.muted_until.is_none() && !self.is_for_authentication(frame);
        is_due.then(|| request::semaphore(&self.net, frame))
    }

    /// Whether all requests before the deferred frame are complete, and their responses sent.
    fn is_deferred_next(&self) -> bool {
        self.registration.peer.outbox.in_flight() == 0 && self.writer.is_empty()
    }

    /// Records whether the connection is stalled, meaning that it holds memory while waiting for its client. Stalled
    /// connections are closed under memory pressure.
    fn update_stall(&self, wants_to_write: bool, wants_to_read: bool) {
        let holds_memory = wants_to_write || self.reader.received() > 0;
        let waits_for_client = wants_to_write || (wants_to_read && self.reader.received() > 0);
        let since = (holds_memory && waits_for_client).then(|| self.last_progress.as_micros());
        self.registration.peer.set_stalled_since(since);
    }

    /// Checks the idle timeout when its timer fires. The timer is not reset on every read or write, so it may fire
    /// early.
    fn check_idle(&self, idle: &mut Pin<Box<Sleep>>) -> Result<(), CloseReason> {
        let idle_micros = self.net.clock.mono().as_micros().saturating_sub(self.last_progress.as_micros());
        let idle_for = Duration::from_micros(idle_micros);
        let is_awaiting_response = self.registration.peer.outbox.in_flight() > 0 && self.writer.is_empty();
        if idle_for >= self.net.limits.max_idle && !is_awaiting_response {
            return Err(CloseReason::Idle);
        }
        let rest = self.net.limits.max_idle.saturating_sub(idle_for).max(Duration::from_secs(1));
        idle.as_mut().reset(tokio::time::Instant::now() + rest);
        Ok(())
    }
}

async fn sleep_until(net: &Net, deadline: Option<Mono>) {
    if let Some(deadline) = deadline {
        tokio::time::sleep_until(net.clock.instant(deadline)).await;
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

async fn acquire(semaphore: Option<Arc<Semaphore>>) -> Option<OwnedSemaphorePermit> {
    semaphore?.acquire_owned().await.ok()
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn disk_errors_are_not_reported_as_disconnects() {
        let is_disconnect = |error: io::Error| matches!(error.into(), CloseReason::Disconnected);
        assert!([Errno::PIPE, Errno::CONNRESET, Errno::TIMEDOUT].into_iter().all(|errno| is_disconnect(errno.into())));
        assert!(!is_disconnect(Errno::IO.into()));
        assert!(!is_disconnect(io::ErrorKind::UnexpectedEof.into()), "a truncated segment file is a disk error");
    }
}
