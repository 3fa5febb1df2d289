//! What a connection waits for between rounds: its socket, responses, memory, permits and deadlines.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_access::Owner;
use ottla_engine::Mono;
use tokio::time::Sleep;

use super::Connection;
use crate::frame::Frame;
use crate::limits::fairness::{FairPermit, FairSemaphore};
use crate::net::close_reason::CloseReason;
use crate::net::{Net, request};

impl Connection {
    /// Waits until another round may make progress.
    pub(super) async fn wait(&mut self, idle: &mut Pin<Box<Sleep>>) -> Result<(), CloseReason> {
        if std::mem::take(&mut self.has_progressed) {
            self.last_progress = self.net.clock.mono();
        }

        if self.deferred.as_ref().is_some_and(|frame| self.is_deferred_next() && self.is_for_authentication(frame))
            && let Some(frame) = self.deferred.take()
        {
            self.registration.peer.held_bytes.store(frame.charge.bytes(), Ordering::Relaxed);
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
        let transport = &self.transport;
        let peer = &self.registration.peer;
        let net = &self.net;

        // Other threads may send responses directly only if this task has no unsent bytes and nothing to do after a
        // response. A deferred frame must be submitted after a response, and a draining connection must be closed.
        let may_send = self.writer.is_empty() && self.deferred.is_none() && self.draining.is_none();
        let mut permit = None;
        tokio::select! {
            biased;
            () = peer.outbox.due(may_send) => {}
            result = poll_fn(|cx| transport.poll_ready(cx, wants_to_read, wants_to_write)) => result?,
            () = net.budget.wait(self.reader.size_class()), if self.is_waiting_for_memory => {}
            acquired = acquire(semaphore, peer.owner.get()), if is_expensive => permit = acquired,
            () = sleep_until(net, deadline), if deadline.is_some() => {}
            () = idle.as_mut() => self.check_idle(idle)?,
        }

        peer.stalled_since.set(None);
        peer.starved_since.set(None);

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
    async fn submit_expensive(&self, frame: Frame, permit: FairPermit) -> Result<(), CloseReason> {
        let net = Arc::clone(&self.net);
        let peer = Arc::clone(&self.registration.peer);
        let origin = Arc::clone(&self.origin);
        let served = tokio::task::spawn_blocking(move || {
            request::decode(&net, &peer, &origin, frame, Some(permit)).map(|request| request.start(&net))
        });
        served.await.map_err(|_| CloseReason::Disconnected)?.map_err(CloseReason::Rejected)
    }

    /// Returns the semaphore to wait on, if the deferred frame is an expensive request that is waiting only for a
    /// permit.
    fn expensive_semaphore(&self) -> Option<&FairSemaphore> {
        let frame = self.deferred.as_ref()?;
        let is_due = self.is_deferred_next() && self.muted_until.is_none() && !self.is_for_authentication(frame);
        if is_due { request::semaphore(&self.net, frame) } else { None }
    }

    /// Whether all requests before the deferred frame are complete, and their responses sent.
    fn is_deferred_next(&self) -> bool {
        self.registration.peer.outbox.in_flight() == 0 && self.writer.is_empty()
    }

    /// Records the memory that the connection holds, and whether it is waiting for its client or for memory.
    fn update_stall(&self, wants_to_write: bool, wants_to_read: bool) {
        let peer = &self.registration.peer;
        let received_bytes = self.reader.received() as u64;
        let deferred_bytes = self.deferred.as_ref().map_or(0, |frame| frame.charge.bytes());
        peer.held_bytes.store(received_bytes + deferred_bytes + self.writer.held_bytes(), Ordering::Relaxed);

        let waits_for_client = wants_to_write || (wants_to_read && received_bytes > 0);
        peer.stalled_since.set(waits_for_client.then_some(self.last_progress));
        peer.starved_since.set(self.is_waiting_for_memory.then_some(self.last_progress));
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

pub(super) async fn sleep_until(net: &Net, deadline: Option<Mono>) {
    if let Some(deadline) = deadline {
        tokio::time::sleep_until(net.clock.instant(deadline)).await;
    }
}

async fn acquire(semaphore: Option<&FairSemaphore>, owner: Option<&Owner>) -> Option<FairPermit> {
    // Boxed, because every connection's future would include it.
    Some(Box::pin(semaphore?.acquire(owner)).await)
}
