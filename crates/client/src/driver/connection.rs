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

/// The maximum number of chunks per write. A request of 1 MiB with batches of 16 KiB has about 128 chunks.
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
    /// The size of `unwritten` up to the end of its last Produce request.
    unwritten_produce_bytes: usize,
    /// How long a write may make no progress. A Produce request with `acks=0` gets no response, so this is its only
    /// timeout. Once the client has closed the connection, this is the total time allowed for writing the remaining
    /// frames.
    write_timeout: Duration,
    write_timer: Option<Pin<Box<Sleep>>>,
    is_closing: bool,
}

impl Connection {
    pub(super) fn open(address: Address, write_timeout: Duration) -> Self {
        let target = address.clone();
        Self {
            address,
            socket: Socket::Connecting(Box::pin(async move { transport::connect(&target).await })),
            reader: FrameReader::default(),
            unwritten: VecDeque::new(),
            unwritten_bytes: 0,
            unwritten_produce_bytes: 0,
            write_timeout,
            write_timer: None,
            is_closing: false,
        }
    }

    pub(super) fn send(&mut self, frame: Frame) {
        self.unwritten_bytes += frame.size_bytes();
        if frame.is_produce() {
            self.unwritten_produce_bytes = self.unwritten_bytes;
        }
        self.unwritten.extend(frame.into_chunks());
    }

    pub(super) const fn close(&mut self) {
        self.is_closing = true;
    }

    pub(super) const fn has_unwritten_records(&self) -> bool {
        self.unwritten_produce_bytes > 0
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
        if self.is_closing {
            return self.poll_write_in_time(cx).map(|_| Ok(()));
        }
        if let Socket::Connecting(connecting) = &mut self.socket {
            self.socket = Socket::Open(ready!(connecting.as_mut().poll(cx))?);
        }
        if let Poll::Ready(Err(error)) = self.poll_write_in_time(cx) {
            return Poll::Ready(Err(error));
        }
        self.poll_read(cx, receive)
    }

    fn poll_write_in_time(&mut self, cx: &mut Context<'_>) -> Poll<Result<()>> {
        let unwritten_bytes = self.unwritten_bytes;
        let poll = self.poll_write(cx).map_err(|cause| self.lost(cause));
        if poll.is_ready() || (self.unwritten_bytes < unwritten_bytes && !self.is_closing) {
            self.write_timer = None;
        }
        if poll.is_ready() {
            return poll;
        }
        ready!(self.write_timer.get_or_insert_with(|| Box::pin(sleep(self.write_timeout))).as_mut().poll(cx));
        Poll::Ready(Err(ConnectionError::new(self.address.clone(), ConnectionFailure::TimedOut)))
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
            self.unwritten_produce_bytes = self.unwritten_produce_bytes.saturating_sub(written);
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
