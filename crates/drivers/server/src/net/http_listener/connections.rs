//! The connections of one HTTP port. When the port is full, a new connection replaces an old one, so that no client can
//! keep out a health probe or another user.
//!
//! The victim is the least recently used connection of the owner that has the most. Anonymous connections go first,
//! as long as they fill more than a quarter of the port.

use std::collections::HashMap;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use ottla_access::Owner;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::task::AbortHandle;
use tokio::time::{Instant, Sleep, sleep};

use crate::limits::fairness::Holdings;
use crate::security::http::Admissions;

/// The limits of one HTTP port.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConnectionLimits {
    pub(crate) max_connections: usize,
    /// A connection that transfers nothing for this long is closed, unless it has been upgraded to a WebSocket.
    pub(crate) idle_timeout: Duration,
}

/// The open connections of a port.
#[derive(Debug)]
pub(super) struct Connections {
    limits: ConnectionLimits,
    /// Locked before any [`Slot`].
    table: Mutex<Table>,
}

/// Each connection is listed under the number of its last use.
#[derive(Debug, Default)]
struct Table {
    uses: u64,
    slots: HashMap<u64, Arc<Mutex<Slot>>>,
    anonymous: Holdings<Owner>,
    users: Holdings<Owner>,
}

/// Holds a connection's socket, so that an eviction frees the descriptor at once, whatever its task is waiting for.
#[derive(Debug)]
struct Slot {
    /// `None` once the connection is closed.
    stream: Option<TcpStream>,
    last_use: u64,
    task: Option<AbortHandle>,
    /// Wakes the task that uses the socket. After an upgrade to a WebSocket, that is not `task`.
    waker: Waker,
    is_upgraded: bool,
}

/// Refers to one connection.
#[derive(Debug, Clone)]
pub(super) struct Handle {
    connections: Arc<Connections>,
    slot: Arc<Mutex<Slot>>,
}

/// The byte stream of a connection. It fails once the connection is evicted or idle, and closes it when dropped.
#[derive(Debug)]
pub(super) struct Socket {
    pub(super) handle: Handle,
    idle: Pin<Box<Sleep>>,
}

impl Connections {
    pub(super) fn new(limits: ConnectionLimits) -> Arc<Self> {
        Arc::new(Self { limits, table: Mutex::default() })
    }

    /// Adds a connection, and closes another one if the port is full.
    pub(super) fn add(self: &Arc<Self>, stream: TcpStream, owner: Owner) -> Socket {
        let mut table = self.table.lock();
        let max = self.limits.max_connections;
        if table.slots.len() >= max {
            let holdings = if table.anonymous.len() > max / 4 { &table.anonymous } else { &table.users };
            let (victim, _) = holdings.oldest_of_largest().expect("the port is full");
            let (slot, _) = table.remove(victim).expect("every connection is listed");
            let mut slot = slot.lock();
            slot.stream = None;
            slot.task.iter().for_each(AbortHandle::abort);
            slot.waker.wake_by_ref();
        }

        let slot =
            Slot { stream: Some(stream), last_use: 0, task: None, waker: Waker::noop().clone(), is_upgraded: false };
        let slot = Arc::new(Mutex::new(slot));
        table.insert(Arc::clone(&slot), owner);

        Socket {
            handle: Handle { connections: Arc::clone(self), slot },
            idle: Box::pin(sleep(self.limits.idle_timeout)),
        }
    }
}

impl Table {
    fn insert(&mut self, slot: Arc<Mutex<Slot>>, owner: Owner) {
        self.uses += 1;
        slot.lock().last_use = self.uses;
        self.slots.insert(self.uses, slot);
        if matches!(owner, Owner::User(_)) { &mut self.users } else { &mut self.anonymous }.insert(self.uses, owner);
    }

    fn remove(&mut self, last_use: u64) -> Option<(Arc<Mutex<Slot>>, Owner)> {
        self.slots.remove(&last_use).zip(self.anonymous.remove(last_use).or_else(|| self.users.remove(last_use)))
    }
}

impl Handle {
    /// Sets the task that an eviction aborts.
    pub(super) fn set_task(&self, task: AbortHandle) {
        self.slot.lock().task = Some(task);
    }

    /// Disables the idle timeout, because a WebSocket handler has its own.
    pub(super) fn mark_upgraded(&self) {
        self.slot.lock().is_upgraded = true;
    }

    /// Records a use of the connection, and its new owner if there is one.
    pub(super) fn touch(&self, owner: Option<Owner>) {
        let mut table = self.connections.table.lock();
        let last_use = self.slot.lock().last_use;
        if let Some((slot, old)) = table.remove(last_use) {
            table.insert(slot, owner.unwrap_or(old));
        }
    }
}

impl Admissions for Handle {
    fn on_admitted(&self, owner: Owner) {
        self.touch(Some(owner));
    }
}

impl Socket {
    fn poll<T>(
        &mut self,
        cx: &mut Context<'_>,
        transfer: impl FnOnce(Pin<&mut TcpStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let mut slot = self.handle.slot.lock();
        let Some(stream) = &mut slot.stream else { return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into())) };
        let result = transfer(Pin::new(stream), cx);
        if result.is_ready() {
            self.idle.as_mut().reset(Instant::now() + self.handle.connections.limits.idle_timeout);
            return result;
        }

        slot.waker.clone_from(cx.waker());
        if slot.is_upgraded {
            result
        } else {
            self.idle.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()))
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        let mut table = self.handle.connections.table.lock();
        let mut slot = self.handle.slot.lock();
        table.remove(slot.last_use);

        // The task and its waker refer back to this slot.
        slot.stream = None;
        slot.task = None;
        slot.waker = Waker::noop().clone();
    }
}

impl AsyncRead for Socket {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.poll(cx, |stream, cx| stream.poll_read(cx, buffer))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll(cx, |stream, cx| stream.poll_write(cx, bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.poll(cx, |stream, cx| stream.poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// A TCP stream has nothing to flush, and a flush must not count as activity.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll(cx, |stream, cx| stream.poll_shutdown(cx))
    }
}

#[cfg(test)]
mod tests {
    use ottla_access::Principal;
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_full_port_closes_the_least_recently_used_connection_of_its_largest_owner() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let connections =
            Connections::new(ConnectionLimits { max_connections: 4, idle_timeout: Duration::from_secs(60) });
        let mut sockets: Vec<Socket> = Vec::new();
        // A letter is a user, and a digit is an anonymous address.
        for (name, expected) in [
            ('a', "a"),
            ('b', "ab"),
            ('b', "abb"),
            ('b', "abbb"),
            ('1', "ab-b1"),
            ('2', "a--b12"),
            ('2', "a--b-22"),
            ('3', "a--b--23"),
        ] {
            let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            sockets.push(connections.add(stream, Owner::at([10, 0, 0, name as u8].into())));
            if name.is_alphabetic() {
                sockets[sockets.len() - 1].handle.on_admitted(Owner::User(Principal::user(&name.to_string())));
            }
            if sockets.len() == 3 {
                sockets[1].handle.touch(None);
            }
            let is_open = sockets.iter().map(|socket| socket.handle.slot.lock().stream.is_some());
            assert!(is_open.eq(expected.chars().map(|it| it != '-')), "{expected}");
        }
        sockets.clear();
        assert!(connections.table.lock().slots.is_empty());
    }
}
