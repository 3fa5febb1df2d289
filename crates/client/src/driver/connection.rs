//! Moves frames over one connection without blocking.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf as _, Bytes};
use ottla_client_core::{Address, Frame};
use tokio::io::{AsyncReadExt as _, AsyncWrite as _};
use tokio::time::{Sleep, sleep};

use super::frames::{FrameReader, NotKafka};
use crate::transport::{self, ConnectionError, ConnectionFailure, Stream};

/// The maximum number of chunks per write. A request of 1 MiB with batches of 16 KiB has half as many.
const WRITE_CHUNKS_MAX: usize = 256;

type Result<T> = std::result::Result<T, ConnectionError>;

enum Socket {
    Connecting(Pin<Box<dyn Future<Output = Result<Stream>> + Send>>),
    Open(Stream),
}

pub(super) struct Connection {
    pub(super) address: Address,
    socket: Socket,
    reader: FrameReader,
    unwritten: VecDeque<Bytes>,
    unwritten_bytes: usize,
    /// Set once the client has closed the connection. It limits the time for writing the remaining frames.
    close_timer: Option<Pin<Box<Sleep>>>,
}

impl Connection {
    pub(super) fn open(address: Address) -> Self {
        let target = address.clone();
        Self {
            address,
            socket: Socket::Connecting(Box::pin(async move { transport::connect(&target).await })),
            reader: FrameReader::default(),
            unwritten: VecDeque::new(),
            unwritten_bytes: 0,
            close_timer: None,
        }
    }

    pub(super) fn send(&mut self, frame: Frame) {
        self.unwritten_bytes += frame.size_bytes();
        self.unwritten.extend(frame.into_chunks());
    }

    pub(super) fn close(&mut self, timeout: Duration) {
        self.close_timer = Some(Box::pin(sleep(timeout)));
    }

    pub(super) const fn has_responded(&self) -> bool {
        self.reader.has_seen_frame()
    }

    pub(super) const fn unwritten_bytes(&self) -> usize {
        self.unwritten_bytes
    }

    /// Makes all possible progress, and passes the frames that have arrived to `receive`. Completes when the
    /// connection has ended, which is an error unless the client closed it.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, receive: impl FnMut(Bytes)) -> Poll<Result<()>> {
        if let Some(timer) = &mut self.close_timer {
            let is_done = timer.as_mut().poll(cx).is_ready() || self.poll_write(cx).is_ready();
            return if is_done { Poll::Ready(Ok(())) } else { Poll::Pending };
        }
        if let Socket::Connecting(connecting) = &mut self.socket {
            self.socket = Socket::Open(ready!(connecting.as_mut().poll(cx))?);
        }
        if let Poll::Ready(Err(cause)) = self.poll_write(cx) {
            return Poll::Ready(Err(self.lost(cause)));
        }
        self.poll_read(cx, receive)
    }

    fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Socket::Open(stream) = &mut self.socket else { return Poll::Ready(Ok(())) };
        while !self.unwritten.is_empty() {
            let slices: Vec<_> = self.unwritten.iter().take(WRITE_CHUNKS_MAX).map(|it| IoSlice::new(it)).collect();
            let mut written = ready!(Pin::new(&mut *stream).poll_write_vectored(cx, &slices))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.unwritten_bytes -= written;
            while let Some(chunk) = self.unwritten.front_mut() {
                if written < chunk.len() {
                    chunk.advance(written);
                    break;
                }
                written -= chunk.len();
                self.unwritten.pop_front();
            }
        }
        Pin::new(stream).poll_flush(cx)
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, mut receive: impl FnMut(Bytes)) -> Poll<Result<()>> {
        let Socket::Open(stream) = &mut self.socket else { return Poll::Pending };
        let failed = |failure| ConnectionError::new(self.address.clone(), failure);
        loop {
            let read = ready!(pin!(stream.read_buf(self.reader.buffer())).poll(cx));
            match read {
                Ok(0) => return Poll::Ready(Err(failed(ConnectionFailure::Lost))),
                Ok(_) => {}
                Err(cause) => return Poll::Ready(Err(self.lost(cause))),
            }
            while let Some(frame) = self.reader.next_frame().map_err(|NotKafka| failed(ConnectionFailure::NotKafka))? {
                receive(frame);
            }
        }
    }

    fn lost(&self, cause: io::Error) -> ConnectionError {
        ConnectionError::with_cause(self.address.clone(), ConnectionFailure::Lost, cause)
    }
}
