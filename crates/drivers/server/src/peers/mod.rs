//! Outbound connections that carry the core's requests to other nodes.
//!
//! A *call* is one such request, and a [`Link`] is a kind of traffic. For each node and link there is a [`channel`]: a
//! queue of calls, and a task that sends them one at a time over one TCP connection.
//!
//! | event | result |
//! |---|---|
//! | the first call | the task connects, authenticates and negotiates API versions |
//! | a response arrives | the next call is sent |
//! | a call times out in the queue | the call fails |
//! | a call times out in flight | the call fails, and the connection is closed to discard the late response |
//! | the connection breaks, or a response is invalid | the call fails, and the next call reconnects |
//! | the connection is refused | the call fails, and the next call waits for a backoff |
//! | the channel is idle for several minutes | the connection is closed and the task exits |
//!
//! A call that has been sent is never retried here, because the peer may have executed it. The core decides whether to
//! retry.

mod channel;
mod client_ids;
mod connection;
mod connectors;
mod endpoints;
mod queue;
mod reconnecting;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_engine::peer::{Call, Endpoint, Link};
use ottla_protocol::messages::ResponseBody;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{Instrument as _, Span};

use channel::Channel;
use queue::PendingCall;

pub(crate) use client_ids::{EVENTS_CLIENT_ID, is_node_client_id};
pub use connection::{Connection, PeerError};
pub use connectors::Connectors;
pub use endpoints::Endpoints;
pub use ottla_client::transport::Connector;
pub(crate) use queue::Queue;
pub(crate) use reconnecting::Reconnecting;

/// The channels to all other nodes.
#[derive(Debug, Clone)]
pub struct Peers {
    /// The client id that this node sends in its requests.
    client_id: Arc<str>,
    connectors: watch::Receiver<Connectors>,
    runtime: Handle,
    /// Identifies this node in log lines when several nodes share a process.
    span: Span,
    queues: Arc<Mutex<Queues>>,
}

type Queues = HashMap<(Endpoint, Link), Arc<Queue>>;

impl Peers {
    /// Creates an empty set of channels. A channel's task is spawned on `runtime` when the channel gets its first call.
    #[must_use]
    pub fn new(client_id: &str, connectors: watch::Receiver<Connectors>, runtime: Handle) -> Self {
        Self { client_id: Arc::from(client_id), connectors, runtime, span: Span::current(), queues: Arc::default() }
    }

    /// Enqueues a call. The caller must then [wake](Queue::wake) the returned queue, or the call may never be sent.
    ///
    /// `done` is called once, on a runtime thread, with the response or the error.
    pub(crate) fn enqueue(
        &self,
        call: Call,
        done: impl FnOnce(Result<Box<ResponseBody>, PeerError>) + Send + 'static,
    ) -> Arc<Queue> {
        let Call { id, to, timeout_ms, body } = call;
        let deadline = Instant::now() + Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0));

        let mut queues = self.queues.lock();
        let queue = queues.entry((to, id.link)).or_insert_with_key(|(to, link)| {
            let queue = Arc::<Queue>::default();
            let channel = Channel::new(self.connectors.clone(), to.clone(), *link, Arc::clone(&self.client_id));
            self.runtime.spawn(channel.serve(self.clone(), Arc::clone(&queue)).instrument(self.span.clone()));
            queue
        });
        queue.push(PendingCall { body, deadline, done: Box::new(done) });
        Arc::clone(queue)
    }

    /// Drops all queued calls without completing them. Call this after the node has stopped, because the calls'
    /// callbacks keep the node's driver alive.
    pub fn cancel_all(&self) {
        let queues: Vec<Arc<Queue>> = self.queues.lock().drain().map(|(_, queue)| queue).collect();
        queues.iter().for_each(|queue| queue.clear());
    }

    /// Removes a queue if it is empty. Returns whether it was empty.
    fn remove_if_empty(&self, to: &Endpoint, link: Link) -> bool {
        let mut queues = self.queues.lock();
        let key = (to.clone(), link);
        let is_empty = queues.get(&key).is_none_or(|queue| queue.is_empty());
        if is_empty {
            queues.remove(&key);
        }
        is_empty
    }
}
