//! Shares a connection's [`Pipeline`] between its task and the threads that complete its requests.
//!
//! A response is *due* once all earlier requests have completed. What happens next depends on the connection's task:
//!
//! - If the task is running, the response stays here until the task polls for it.
//! - If the task is waiting and idle, the thread that completes the request sends the response, which is faster than
//!   waking the task. An idle task has no unsent bytes and no deferred frame, and is not draining. A Fetch response is
//!   never sent this way, and neither is any response over TLS. Both always wake the task.
//! - If the task is waiting in any other state, the response wakes it.

use std::future::poll_fn;
use std::mem;
use std::task::{Context, Poll, Waker};

use bytes::{Buf as _, BytesMut};
use ottla_engine::effect::Response;
use ottla_engine::input::RequestId;
use ottla_protocol::frame::{EncodedFrame, encode_response};
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::wire::Chunk;
use ottla_runtime::connection::{Outcome, Pipeline, RequestHead};
use parking_lot::{Mutex, MutexGuard};
use tokio::net::tcp::OwnedWriteHalf;

use crate::frame::budget::Charge;
use crate::limits::fairness::FairPermit;

/// What a request holds until it completes: the memory charge for its frame, and the permit of an expensive request
/// that was split into parts.
type Held = (Charge, Option<FairPermit>);

/// The in-flight requests of one connection.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    pipeline: Pipeline<Held>,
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
    pub(super) fn push(&self, head: RequestHead, held: Held) -> u64 {
        self.state.lock().pipeline.push(head, held)
    }

    /// Removes and returns the oldest request if it has completed.
    pub(super) fn pop(&self) -> Option<(RequestHead, Outcome)> {
        self.state.lock().pipeline.pop()
    }

    /// Returns the number of requests in the outbox, including completed ones whose response has not been taken yet.
    pub(super) fn in_flight(&self) -> usize {
        self.state.lock().pipeline.in_flight()
    }

    /// Returns the memory that a [parked](Pipeline::parked) request uses.
    pub(super) fn parked_bytes(&self) -> u64 {
        self.state.lock().pipeline.parked().map_or(0, |slot| slot.held.0.bytes())
    }

    /// Whether the request in `frame` may be submitted before the in-flight requests complete.
    pub(super) fn may_start(&self, frame: &[u8]) -> bool {
        self.state.lock().pipeline.may_start(frame)
    }

    /// Waits until a response is due or the connection's task has been notified. `may_send` lets other threads send
    /// responses until the future completes or is dropped.
    pub(super) async fn due(&self, may_send: bool) {
        let _waiting = Waiting(self);
        poll_fn(|cx| self.poll_due(cx, may_send)).await;
    }

    fn poll_due(&self, cx: &Context<'_>, may_send: bool) -> Poll<()> {
        let mut state = self.state.lock();
        if mem::take(&mut state.is_notified) || state.pipeline.due().next().is_some() {
            return Poll::Ready(());
        }

        state.waker = Some(cx.waker().clone());
        state.may_send = may_send;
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
        let (pipeline, socket) = {
            let mut state = self.state.lock();
            state.may_send = false;
            (mem::take(&mut state.pipeline), state.socket.take())
        };
        drop(socket);
        pipeline.into_pending()
    }

    /// Whether the request is still waiting for its response.
    pub(super) fn is_pending(&self, number: u64) -> bool {
        self.state.lock().pipeline.pending(number).is_some()
    }

    /// Completes a request with its response.
    pub(super) fn complete(&self, number: u64, outcome: Outcome) {
        self.complete_batched(number, outcome, false);
    }

    /// Like [`complete`](Self::complete). If `more_follow` is set, sending is left to the next call so that the
    /// responses share one write.
    pub(super) fn complete_batched(&self, number: u64, outcome: Outcome, more_follow: bool) {
        let mut state = self.state.lock();
        state.pipeline.complete(number, outcome);
        if !more_follow && state.pipeline.due().next().is_some() && !state.send() {
            wake(state);
        }
    }
}

/// A guard that stops other threads from sending responses once the connection's task stops waiting. A running task
/// must take every response itself, because it resumes a deferred request only after taking the earlier responses.
struct Waiting<'a>(&'a Outbox);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.waker = None;
        state.may_send = false;
    }
}

impl State {
    /// Sends the due responses directly, if allowed. Returns false if the connection's task must send some or all of
    /// them.
    fn send(&mut self) -> bool {
        if !self.may_send {
            return false;
        }
        let Some(socket) = self.socket.as_ref() else { return false };

        let mut bytes = BytesMut::new();
        let mut count = 0;
        for (head, outcome) in self.pipeline.due() {
            match outcome {
                Outcome::Response(Response::Silent) => {}
                Outcome::Response(Response::Body(body))
                    if !matches!(**body, ResponseBody::Fetch(_) | ResponseBody::ShareFetch(_)) =>
                {
                    let Ok(frame) = encode_response(head.correlation_id, head.version, body) else { return false };
                    for chunk in frame.chunks {
                        let Chunk::Memory(chunk) = chunk else { return false };
                        bytes.extend_from_slice(&chunk);
                    }
                }
                Outcome::Response(Response::Body(_) | Response::Close(_)) | Outcome::Frame(_) => return false,
            }

            count += 1;
        }

        // On an error, defer to the connection's task, which will hit the same error and handle it.
        let sent = if bytes.is_empty() { Ok(0) } else { socket.try_write(&bytes) };
        let Ok(sent) = sent else { return false };
        bytes.advance(sent);

        // After a partial write, keep the last response's slot and store all of the unsent bytes in it.
        let is_done = bytes.is_empty();
        (u32::from(!is_done)..count).for_each(|_| drop(self.pipeline.pop()));

        if !is_done && let Some((_, last)) = self.pipeline.due().next() {
            *last =
                Outcome::Frame(EncodedFrame { size_bytes: bytes.len(), chunks: vec![Chunk::Memory(bytes.freeze())] });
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

    fn push(outbox: &Outbox, correlation_id: i32) -> u64 {
        let head = RequestHead { id: RequestId(0), correlation_id, version: 9, pipelined_api: None };
        outbox.push(head, (Charge::empty(Budget::new(1), SizeClass::Small), None))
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
        let first = push(&outbox, 0);
        outbox.complete(first, Outcome::Response(Response::Silent));
        assert_eq!(times(), 0);
        assert!(is_due() && outbox.pop().is_some() && !is_due());
        let [second, third] = [1, 2].map(|id| push(&outbox, id));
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
        let [first, second, third, other] = [0, 1, 2, 3].map(|id| push(&outbox, id));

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
        let [fourth, fifth] = [4, 5].map(|id| push(&outbox, id));
        outbox.complete(third, produced());
        outbox.complete(other, produced());
        assert!(outbox.pop().is_some() && outbox.pop().is_some() && waits(true));
        outbox.complete_batched(fourth, produced(), true);
        assert_eq!(outbox.in_flight(), 2);
        outbox.complete_batched(fifth, produced(), false);
        assert_eq!((outbox.in_flight(), times()), (0, 0));
        let [third, other] = [6, 7].map(|id| push(&outbox, id));
        assert!(waits(true));
        // Fetch responses are left to the task, as are all responses while the task has other work.
        outbox.complete(other, Outcome::Response(Response::Body(Box::new(FetchResponse::default().into()))));
        outbox.complete(third, Outcome::Response(Response::Silent));
        assert_eq!((outbox.in_flight(), times()), (2, 1));
        assert!(outbox.pop().is_some() && outbox.pop().is_some());
        let last = push(&outbox, 8);
        assert!(waits(false));
        outbox.complete(last, produced());
        assert_eq!((outbox.in_flight(), times()), (1, 2));
        assert!(outbox.pop().is_some());

        // Something else wakes the task, such as the next request. From then on, the response is left to the task.
        let earlier = push(&outbox, 9);
        let mut wait = Box::pin(outbox.due(true));
        assert!(wait.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
        drop(wait);
        outbox.complete(earlier, produced());
        assert!(outbox.pop().is_some());
    }
}
