//! The socket of an accepted connection, with or without TLS. No call blocks.

use std::io::{self, BufRead as _, IoSlice, Write};
use std::os::fd::{AsFd as _, BorrowedFd};
use std::task::{Context, Poll, Waker};

use bytes::{Buf as _, BufMut, BytesMut};
use ottla_tls::rustls::ServerConnection;
use tokio::io::{AsyncReadExt as _, Interest};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio_rustls::server::TlsStream;

use crate::host::platform;

/// Fits the largest TLS record.
const MIN_TLS_READ_BYTES: usize = 20 * 1024;
/// The most ciphertext that a connection buffers in each direction. Without a read buffer, rustls would read only 4 KiB
/// per system call.
const MAX_TLS_BUFFER_BYTES: usize = 256 * 1024;

/// A connection's byte stream. Operations that cannot make progress fail with `WouldBlock`.
#[derive(Debug)]
pub(super) struct Transport {
    socket: OwnedReadHalf,
    tls: Option<Box<Tls>>,
}

#[derive(Debug)]
struct Tls {
    session: ServerConnection,
    /// Ciphertext that the session has not seen yet.
    received: BytesMut,
    socket: OwnedWriteHalf,
}

impl Transport {
    /// Creates a plaintext transport. Also returns the socket's write half, through which other threads may send
    /// responses. Dropping the write half ends the stream.
    pub(super) fn plaintext(socket: TcpStream) -> (Self, OwnedWriteHalf) {
        let (socket, write_half) = socket.into_split();
        (Self { socket, tls: None }, write_half)
    }

    /// Takes over a stream whose handshake is complete.
    pub(super) fn tls(stream: TlsStream<TcpStream>) -> Self {
        let (socket, mut session) = stream.into_inner();
        session.set_buffer_limit(Some(MAX_TLS_BUFFER_BYTES));
        let (socket, write_half) = socket.into_split();
        Self { socket, tls: Some(Box::new(Tls { session, received: BytesMut::new(), socket: write_half })) }
    }

    /// Appends available bytes to `buffer`, with at most one system call. Returns 0 at the end of the stream.
    pub(super) fn read(&mut self, buffer: &mut dyn BufMut) -> io::Result<usize> {
        match &mut self.tls {
            None => read_socket(&mut self.socket, buffer),
            Some(tls) => tls.read(&mut self.socket, buffer),
        }
    }

    /// Writes or buffers as much of `slices` as possible, and returns the number of bytes accepted. `has_more` hints
    /// that more bytes follow immediately. Call [`Self::flush`] after the last write.
    pub(super) fn write(&mut self, slices: &[IoSlice<'_>], has_more: bool) -> io::Result<usize> {
        let socket: &TcpStream = self.socket.as_ref();
        match &mut self.tls {
            None => socket.try_io(Interest::WRITABLE, || platform::send_vectored(socket.as_fd(), slices, has_more)),
            Some(tls) => tls.write(slices),
        }
    }

    /// Returns whether [`Self::send_file`] may work. It cannot with TLS, because the bytes must be encrypted in memory.
    pub(super) const fn can_send_files(&self) -> bool {
        self.tls.is_none()
    }

    /// Sends up to `len` bytes of a file without copying them. Fails with `Unsupported` if that is not possible.
    ///
    /// # Panics
    ///
    /// If the connection uses TLS. Check [`Self::can_send_files`] first.
    pub(super) fn send_file(&self, file: BorrowedFd<'_>, position: u64, len: usize) -> io::Result<usize> {
        assert!(self.can_send_files(), "the file's bytes would bypass encryption");
        let socket: &TcpStream = self.socket.as_ref();
        socket.try_io(Interest::WRITABLE, || platform::send_file(socket.as_fd(), file, position, len))
    }

    /// Passes all accepted bytes to the kernel.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        self.tls.as_mut().map_or(Ok(()), |tls| tls.flush())
    }

    /// Ready when a read (if `read`) or a write (if `write`) may make progress.
    pub(super) fn poll_ready(&self, cx: &mut Context<'_>, read: bool, write: bool) -> Poll<io::Result<()>> {
        let socket: &TcpStream = self.socket.as_ref();
        if write && let Poll::Ready(result) = socket.poll_write_ready(cx) {
            return Poll::Ready(result);
        }

        match &self.tls {
            _ if !read => Poll::Pending,
            Some(tls) if !tls.received.is_empty() || !tls.session.wants_read() => Poll::Ready(Ok(())),
            _ => socket.poll_read_ready(cx),
        }
    }
}

impl Tls {
    fn read(&mut self, socket: &mut OwnedReadHalf, buffer: &mut dyn BufMut) -> io::Result<usize> {
        let capacity = buffer.remaining_mut();
        let mut is_closed = self.decrypt_into(buffer)?;
        if !is_closed && buffer.remaining_mut() == capacity {
            let limit = capacity.saturating_add(capacity / 256).clamp(MIN_TLS_READ_BYTES, MAX_TLS_BUFFER_BYTES);
            self.received = BytesMut::with_capacity(limit);
            // Treat EOF without a TLS close_notify as a normal close. Kafka frames are length-prefixed, so a truncated
            // request is still detected.
            let read = read_socket(socket, &mut self.received);
            is_closed = read.inspect_err(|_| self.received = BytesMut::new())? == 0 || self.decrypt_into(buffer)?;
        }

        if self.received.is_empty() {
            self.received = BytesMut::new();
        }

        match capacity - buffer.remaining_mut() {
            0 if !is_closed => Err(io::ErrorKind::WouldBlock.into()),
            bytes => Ok(bytes),
        }
    }

    /// Decrypts until `buffer` is full or no ciphertext is left. Returns whether the client has ended the session.
    fn decrypt_into(&mut self, buffer: &mut dyn BufMut) -> io::Result<bool> {
        while buffer.has_remaining_mut() {
            let mut reader = self.session.reader();
            match reader.fill_buf() {
                Ok([]) => return Ok(true),
                Ok(plaintext) => {
                    let len = plaintext.len().min(buffer.remaining_mut());
                    buffer.put_slice(&plaintext[..len]);
                    reader.consume(len);
                }
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error),
                Err(_) if self.received.is_empty() => break,
                Err(_) => {
                    let len = self.session.read_tls(&mut &self.received[..])?;
                    self.received.advance(len);
                    self.session.process_new_packets().map_err(io::Error::other)?;
                }
            }
        }

        Ok(false)
    }

    fn write(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        match self.session.writer().write_vectored(slices)? {
            0 => self.flush().and_then(|()| self.session.writer().write_vectored(slices)),
            accepted => Ok(accepted),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        while self.session.wants_write() {
            self.session.write_tls(&mut SocketWriter(self.socket.as_ref()))?;
        }
        Ok(())
    }
}

impl Drop for Tls {
    fn drop(&mut self) {
        self.session.send_close_notify();
        // Ignore errors, because the client may have disconnected or stopped reading.
        let _ = self.flush();
    }
}

fn read_socket(socket: &mut OwnedReadHalf, mut buffer: &mut dyn BufMut) -> io::Result<usize> {
    // Unlike `try_read_buf`, `read_buf` clears readiness after a short read, which saves a system call. A no-op waker
    // is enough here, because `poll_ready` registers the task's waker.
    match std::pin::pin!(socket.read_buf(&mut buffer)).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
    }
}

struct SocketWriter<'a>(&'a TcpStream);

impl Write for SocketWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_vectored(&[IoSlice::new(bytes)])
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.try_io(Interest::WRITABLE, || platform::send_vectored(self.0.as_fd(), slices, false))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
