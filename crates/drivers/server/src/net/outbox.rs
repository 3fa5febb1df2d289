//! A connection's in-flight requests. Responses complete in any order and are sent in request order.
//!
//! A response is *due* once all earlier requests have completed. What happens next depends on the connection's task:
//!
//! - If the task is running, the response stays here until the task polls for it.
//! - If the task is waiting and idle, the thread that completes the request sends the response, which is faster than
//!   waking the task. An idle task has no unsent bytes and no deferred frame, and is not draining. A Fetch response is
//!   never sent this way, and neither is any response over TLS. Both always wake the task.
//! - If the task is waiting in any other state, the response wakes it.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::mem;
use std::task::{Context, Poll, Waker};

use bytes::{Buf as _, BytesMut};
use ottla_engine::effect::Response;
use ottla_engine::input::RequestId;
use ottla_protocol::frame::{EncodedFrame, encode_response};
use ottla_protocol::messages::{ApiKey, ResponseBody};
use ottla_protocol::wire::Chunk;
use parking_lot::{Mutex, MutexGuard};
use tokio::net::tcp::OwnedWriteHalf;
use tokio::sync::OwnedSemaphorePermit;

use crate::frame::budget::Charge;

/// An in-flight request.
#[derive(Debug)]
pub(super) struct Slot {
    pub(super) id: RequestId,
    pub(super) correlation_id: i32,
    pub(super) version: i16,
    /// The request's API, if later requests of the same API may be pipelined behind it.
    pub(super) pipelined_api: Option<ApiKey>,
    pub(super) outcome: Option<Outcome>,
    /// The memory charge for the request's frame.
    #[expect(dead_code, reason = "held until the request completes")]
    pub(super) charge: Charge,
    /// The semaphore permit of an expensive request that was split into parts. Other requests that need the same
    /// semaphore wait until this request completes.
    #[expect(dead_code, reason = "held until the request completes")]
    pub(super) permit: Option<OwnedSemaphorePermit>,
}

/// The result of a request.
#[derive(Debug)]
pub(super) enum Outcome {
    /// The core's response, not yet encoded.
    Response(Response),
    /// An encoded response.
    Frame(EncodedFrame),
}

/// The in-flight requests of one connection.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The sequence number of the oldest slot.
    first: u64,
    slots: VecDeque<Slot>,
    /// The task has a notification that it has not polled yet.
    is_notified: bool,
    /// The waker of the connection's task, while it is waiting.
    waker: Option<Waker>,
    /// The task is waiting and has no unsent bytes, so other threads may send responses.
    may_send: bool,
    /// The socket's write half. `None` with TLS, and after the connection has closed.
    socket: Option<OwnedWriteHalf>,
}

impl Outbox {
    /// Lets other threads send responses through this socket. Not used for TLS connections, whose tasks send all
    /// responses themselves.
    pub(super) fn open(&self, socket: OwnedWriteHalf) {
        self.state.lock().socket = Some(socket);
    }

    /// Adds a request and returns its sequence number.
    pub(super) fn push(&self, slot: Slot) -> u64 {
        let mut state = self.state.lock();
        state.slots.push_back(slot);
        state.first + state.slots.len() as u64 - 1
    }

    /// Removes and returns the oldest request if it has completed.
    pub(super) fn pop(&self) -> Option<Slot> {
        let mut state = self.state.lock();
        state.slots.front()?.outcome.as_ref()?;
        state.first += 1;
        state.slots.pop_front()
    }

    /// Returns the number of requests in the outbox, including completed ones whose response has not been taken yet.
    pub(super) fn in_flight(&self) -> usize {
        self.state.lock().slots.len()
    }

    /// Whether a request of this API may be submitted before the in-flight requests complete.
    pub(super) fn may_pipeline(&self, api: Option<ApiKey>) -> bool {
        self.state.lock().slots.iter().all(|slot| slot.pipelined_api.is_some() && slot.pipelined_api == api)
    }

    /// Waits until a response is due or the connection's task has been notified. `may_send` lets other threads send
    /// responses until the future completes or is dropped.
    pub(super) async fn due(&self, may_send: bool) {
        let _waiting = Waiting(self);
        poll_fn(|cx| self.poll_due(cx, may_send)).await;
    }

    fn poll_due(&self, cx: &Context<'_>, may_send: bool) -> Poll<()> {
        let mut state = self.state.lock();
        if mem::take(&mut state.is_notified) || state.slots.front().is_some_and(|slot| slot.outcome.is_some()) {
            return Poll::Ready(());
        }
        (state.waker, state.may_send) = (Some(cx.waker().clone()), may_send);
        Poll::Pending
    }

    /// Wakes the connection's task so that it sees a close signal or a quota change.
    pub(super) fn notify(&self) {
        let mut state = self.state.lock();
        state.is_notified = true;
        wake(state);
    }

    /// Empties the outbox when the connection closes. Returns the requests that have not completed.
    pub(super) fn clear(&self) -> Vec<RequestId> {
        let (slots, socket) = {
            let mut state = self.state.lock();
            state.may_send = false;
            (mem::take(&mut state.slots), state.socket.take())
        };
        drop(socket);
        slots.into_iter().filter(|slot| slot.outcome.is_none()).map(|slot| slot.id).collect()
    }

    /// Whether the request is still waiting for its response.
    pub(super) fn is_pending(&self, number: u64) -> bool {
        let state = self.state.lock();
        let index = number.checked_sub(state.first).and_then(|index| usize::try_from(index).ok());
        index.and_then(|index| state.slots.get(index)).is_some_and(|slot| slot.outcome.is_none())
    }

    /// Completes a request with its response.
    pub(super) fn complete(&self, number: u64, outcome: Outcome) {
        self.complete_batched(number, outcome, false);
    }

    /// Like [`complete`](Self::complete). If `more_follow` is set, sending is left to the next call so that the
    /// responses share one write.
    pub(super) fn complete_batched(&self, number: u64, outcome: Outcome, more_follow: bool) {
        let mut state = self.state.lock();
        let first = state.first;
        let index = number.checked_sub(first).and_then(|index| usize::try_from(index).ok());
        if let Some(slot) = index.and_then(|index| state.slots.get_mut(index)) {
            slot.outcome = Some(outcome);
            let is_due = state.slots.front().is_some_and(|slot| slot.outcome.is_some());
            if is_due && !more_follow && !state.send() {
                wake(state);
            }
        }
    }
}

/// A guard that stops other threads from sending responses once the connection's task stops waiting. A running task
/// must take every response itself, because it resumes a deferred request only after taking the earlier responses.
struct Waiting<'a>(&'a Outbox);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        (state.waker, state.may_send) = (None, false);
    }
}

impl State {
    /// Sends the due responses directly, if allowed. Returns false if the connection's task must send some or all of
    /// them.
    fn send(&mut self) -> bool {
        let Some(socket) = self.socket.as_ref().filter(|_| self.may_send) else { return false };
        let mut bytes = BytesMut::new();
        let mut count = 0;
        for slot in &self.slots {
            match &slot.outcome {
                None => break,
                Some(Outcome::Response(Response::Silent)) => {}
                Some(Outcome::Response(Response::Body(body))) if matches!(**body, ResponseBody::Fetch(_)) => {
                    return false;
                }
                Some(Outcome::Response(Response::Body(body))) => {
                    let Ok(frame) = encode_response(slot.correlation_id, slot.version, body) else { return false };
                    for chunk in frame.chunks {
                        let Chunk::Memory(chunk) = chunk else { return false };
                        bytes.extend_from_slice(&chunk);
                    }
                }
                Some(Outcome::Response(Response::Close(_)) | Outcome::Frame(_)) => return false,
            }
            count += 1;
        }
        // On an error, defer to the connection's task, which will hit the same error and handle it.
        let sent = if bytes.is_empty() { Ok(0) } else { socket.try_write(&bytes) };
        let Ok(sent) = sent else { return false };
        bytes.advance(sent);
        // After a partial write, keep the last response's slot and store all of the unsent bytes in it.
        let is_done = bytes.is_empty();
        let completed = if is_done { count } else { count - 1 };
        self.slots.drain(..completed);
        self.first += completed as u64;
        if !is_done && let Some(last) = self.slots.front_mut() {
            let rest = EncodedFrame { size_bytes: bytes.len(), chunks: vec![Chunk::Memory(bytes.freeze())] };
            last.outcome = Some(Outcome::Frame(rest));
        }
        is_done
    }
}

/// Releases the lock, then wakes the connection's task if it is waiting.
fn wake(mut state: MutexGuard<'_, State>) {
    let waker = state.waker.take();
    drop(state);
    if let Some(connection) = waker {
        connection.wake();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::Wake;

    use ottla_protocol::messages::{FetchResponse, ProduceResponse};
    use tokio::io::AsyncReadExt as _;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::frame::budget::{Budget, SizeClass};

    fn slot(id: u64, api: ApiKey) -> Slot {
        Slot {
            id: RequestId(id),
            correlation_id: i32::try_from(id).unwrap(),
            version: 9,
            pipelined_api: Some(api).filter(|api| *api == ApiKey::Produce),
            outcome: None,
            charge: Charge::empty(Budget::new(1), SizeClass::Small),
            permit: None,
        }
    }

    struct WakeCounter(AtomicUsize);
    impl Wake for WakeCounter {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn task_is_woken_only_while_waiting_and_misses_no_wakeup() {
        let outbox = Outbox::default();
        let woken = Arc::new(WakeCounter(AtomicUsize::new(0)));
        let waker = Waker::from(Arc::clone(&woken));
        let is_due = || outbox.poll_due(&Context::from_waker(&waker), false).is_ready();
        let times = || woken.0.load(Ordering::Relaxed);
        assert!(!is_due());
        drop(Waiting(&outbox));
        let first = outbox.push(slot(0, ApiKey::Produce));
        outbox.complete(first, Outcome::Response(Response::Silent));
        assert_eq!(times(), 0);
        assert!(is_due() && outbox.pop().is_some() && !is_due());
        let [second, third] = [1, 2].map(|id| outbox.push(slot(id, ApiKey::Produce)));
        assert!(!is_due());
        outbox.complete(third, Outcome::Response(Response::Silent));
        assert_eq!(times(), 0, "a response is not due before earlier ones");
        outbox.complete(second, Outcome::Response(Response::Silent));
        assert_eq!(times(), 1);
        assert!(outbox.pop().is_some() && outbox.pop().is_some() && !is_due());
        outbox.notify();
        assert_eq!(times(), 2);
        assert!(is_due() && !is_due());
    }

    fn produced() -> Outcome {
        Outcome::Response(Response::Body(Box::new(ProduceResponse::default().into())))
    }

    #[tokio::test]
    async fn due_responses_are_sent_without_waking_an_idle_task() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (server, _) = listener.accept().await.unwrap();
        server.writable().await.unwrap();
        let (_read_half, socket) = server.into_split();
        let outbox = Outbox::default();
        outbox.open(socket);
        let woken = Arc::new(WakeCounter(AtomicUsize::new(0)));
        let waker = Waker::from(Arc::clone(&woken));
        let waits = |may_send| outbox.poll_due(&Context::from_waker(&waker), may_send).is_pending();
        let times = || woken.0.load(Ordering::Relaxed);
        let [first, second, third, other] = [0, 1, 2, 3].map(|id| outbox.push(slot(id, ApiKey::Produce)));

        assert!(waits(true));
        outbox.complete(second, produced());
        assert_eq!(outbox.in_flight(), 4, "the second response waits for the first");
        outbox.complete(first, produced());
        assert_eq!((outbox.in_flight(), times()), (2, 0));
        for id in [0, 1] {
            let len = client.read_u32().await.unwrap();
            assert_eq!(client.read_i32().await.unwrap(), id);
            client.read_exact(&mut vec![0; len as usize - 4]).await.unwrap();
        }
        // Responses completed in one batch are sent together.
        drop(Waiting(&outbox));
        let [fourth, fifth] = [4, 5].map(|id| outbox.push(slot(id, ApiKey::Produce)));
        outbox.complete(third, produced());
        outbox.complete(other, produced());
        assert!(outbox.pop().is_some() && outbox.pop().is_some() && waits(true));
        outbox.complete_batched(fourth, produced(), true);
        assert_eq!(outbox.in_flight(), 2);
        outbox.complete_batched(fifth, produced(), false);
        assert_eq!((outbox.in_flight(), times()), (0, 0));
        let [third, other] = [6, 7].map(|id| outbox.push(slot(id, ApiKey::Produce)));
        assert!(waits(true));
        // Fetch responses are left to the task, as are all responses while the task has other work.
        outbox.complete(other, Outcome::Response(Response::Body(Box::new(FetchResponse::default().into()))));
        outbox.complete(third, Outcome::Response(Response::Silent));
        assert_eq!((outbox.in_flight(), times()), (2, 1));
        assert!(outbox.pop().is_some() && outbox.pop().is_some());
        let last = outbox.push(slot(8, ApiKey::Produce));
        assert!(waits(false));
        outbox.complete(last, produced());
        assert_eq!((outbox.in_flight(), times()), (1, 2));
        assert!(outbox.pop().is_some());

        // Something else wakes the task, such as the next request. From then on, the response is left to the task.
        let earlier = outbox.push(slot(9, ApiKey::Produce));
        let mut wait = Box::pin(outbox.due(true));
        assert!(wait.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
        drop(wait);
        outbox.complete(earlier, produced());
        assert!(outbox.pop().is_some());
    }

    #[test]
    fn responses_are_sent_in_request_order() {
        let outbox = Outbox::default();
        let numbers: Vec<u64> = (0..3).map(|id| outbox.push(slot(id, ApiKey::Produce))).collect();
        outbox.complete(numbers[2], Outcome::Response(Response::Silent));
        assert!(outbox.pop().is_none());
        outbox.complete(numbers[0], Outcome::Response(Response::Silent));
        assert_eq!(outbox.pop().unwrap().id, RequestId(0));
        assert!(outbox.pop().is_none());
        let may_pipeline = |api| outbox.may_pipeline(Some(api));
        assert!(outbox.in_flight() == 2 && may_pipeline(ApiKey::Produce) && !may_pipeline(ApiKey::OffsetCommit));
        let later = outbox.push(slot(3, ApiKey::Metadata));
        outbox.complete(later, Outcome::Response(Response::Silent));
        outbox.complete(numbers[0], Outcome::Response(Response::Silent));
        assert!(outbox.in_flight() == 3 && !may_pipeline(ApiKey::Produce));
        assert_eq!(outbox.clear(), [RequestId(1)]);
        outbox.complete(numbers[1], Outcome::Response(Response::Silent));
        assert!(outbox.pop().is_none());
    }
}
