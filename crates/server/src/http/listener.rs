//! An HTTP listener that stays within its share of the file descriptors.

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use axum::serve::Listener;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, Sleep, sleep};

/// The limits of one HTTP port.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConnectionLimits {
    pub(crate) max_connections: usize,
    /// A connection that transfers nothing for this long is closed.
    pub(crate) idle_timeout: Option<Duration>,
}

/// Serves `router` on all `sockets` until the runtime shuts down.
pub(crate) fn serve_router(sockets: Vec<TcpListener>, router: &Router, limits: ConnectionLimits) {
    let permits = Arc::new(Semaphore::new(limits.max_connections));
    for socket in sockets {
        let socket = LimitedListener { socket, permits: Arc::clone(&permits), idle_timeout: limits.idle_timeout };
        let server = axum::serve(socket, router.clone());
        tokio::spawn(async move {
            if let Err(error) = server.await {
                tracing::error!(%error, "the HTTP server failed");
            }
        });
    }
}

/// Serves a connection only when a permit is free. While one accepted connection waits for a permit, further
/// connections wait in the listen queue.
#[derive(Debug)]
struct LimitedListener {
    socket: TcpListener,
    permits: Arc<Semaphore>,
    idle_timeout: Option<Duration>,
}

impl Listener for LimitedListener {
    type Io = Connection;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Connection, SocketAddr) {
        // Accept before taking a permit. The listeners on all HTTP addresses share the permits, so an idle listener
        // that held one could starve the others.
        let (stream, address) = Listener::accept(&mut self.socket).await;
        let permit = Arc::clone(&self.permits).acquire_owned().await.expect("the semaphore is never closed");
        // Disable Nagle's algorithm, so that small responses are not delayed. A failure only costs latency, so it is
        // ignored.
        drop(stream.set_nodelay(true));
        let idle = self.idle_timeout.map(|timeout| (timeout, Box::pin(sleep(timeout))));
        (Connection { stream, idle, _permit: permit }, address)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }
}

/// A connection that returns its permit when it closes.
#[derive(Debug)]
struct Connection {
    stream: TcpStream,
    /// The idle timeout and its timer.
    idle: Option<(Duration, Pin<Box<Sleep>>)>,
    _permit: OwnedSemaphorePermit,
}

impl Connection {
    /// Polls a read or a write, which fails if the connection has been idle for too long.
    fn poll_transfer<T>(
        &mut self,
        cx: &mut Context<'_>,
        transfer: impl FnOnce(Pin<&mut TcpStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let result = transfer(Pin::new(&mut self.stream), cx);
        let Some((timeout, timer)) = &mut self.idle else { return result };
        if result.is_pending() {
            return timer.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()));
        }
        timer.as_mut().reset(Instant::now() + *timeout);
        result
    }
}

impl AsyncRead for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.poll_transfer(cx, |stream, cx| stream.poll_read(cx, buffer))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_transfer(cx, |stream, cx| stream.poll_write(cx, bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.poll_transfer(cx, |stream, cx| stream.poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn idle_connection_is_closed_and_frees_its_permit() {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap();
        let limits = ConnectionLimits { max_connections: 1, idle_timeout: Some(Duration::from_millis(50)) };
        let mut idle = TcpStream::connect(address).await.unwrap();
        let mut waiting = TcpStream::connect(address).await.unwrap();
        waiting.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
        serve_router(vec![socket], &Router::new(), limits);
        assert_eq!(idle.read(&mut [0]).await.unwrap(), 0);
        let mut response = String::new();
        waiting.read_to_string(&mut response).await.unwrap();
        assert!(response.contains("404"), "{response}");
    }
}
