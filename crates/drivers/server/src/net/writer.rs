//! A connection's unsent responses: in-memory bytes, and file ranges that the kernel sends without copying.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use ottla_protocol::frame::EncodedFrame;
use ottla_protocol::records::Payload;
use ottla_protocol::wire::Chunk;
use ottla_storage::{DiskFile, FileSlice};

use super::transport::Transport;
use crate::frame::budget::{Budget, Charge, SizeClass};

/// The maximum number of buffers per vectored write.
const MAX_IO_SLICES: usize = 32;
/// The maximum size of one `sendfile` call. Calls repeat for as long as the socket accepts data.
const SENDFILE_BYTES: u64 = 1024 * 1024;
/// A file range up to this size is copied into memory and sent with the adjacent bytes in one system call, which is
/// cheaper than a separate `sendfile`.
const SMALL_FILE_BYTES: u32 = 8 * 1024;
/// Small ranges are copied only while a connection holds less than this, because its client may never read them.
const MAX_SMALL_COPIES_BYTES: u64 = 128 * 1024;
/// The number of bytes read into memory at a time when `sendfile` is unavailable. They stay in the CPU's cache.
const COPY_BYTES: usize = 128 * 1024;
/// A call to `Writer::write` returns once it has written this many bytes, so that the connection's task can do other
/// work or yield.
const MAX_WRITE: usize = 4 * 1024 * 1024;

thread_local! {
    /// Clearing a new buffer for each copy would take a third as long as filling it.
    static COPY_BUFFER: RefCell<Vec<u8>> = RefCell::new(vec![0; COPY_BYTES]);
}

#[derive(Debug)]
enum Part {
    Memory(Bytes),
    File { file: Arc<dyn DiskFile>, position: u64, end: u64 },
}

/// The result of [`Writer::write`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum WriteStatus {
    /// Everything was sent.
    All,
    /// The socket's buffer is full.
    Blocked,
    /// [`MAX_WRITE`] bytes were sent, and more remain.
    LimitReached,
}

/// The unsent responses of one connection.
#[derive(Debug)]
pub(super) struct Writer {
    parts: VecDeque<Part>,
    /// The memory charge for the unsent in-memory parts.
    charge: Charge,
    /// Bytes sent on this connection.
    sent_bytes: u64,
    /// Whether the transport has accepted bytes that it could not pass on yet.
    needs_flush: bool,
}

impl Writer {
    pub(super) const fn new(budget: Arc<Budget>) -> Self {
        Self {
            parts: VecDeque::new(),
            charge: Charge::empty(budget, SizeClass::Large),
            sent_bytes: 0,
            needs_flush: false,
        }
    }

    /// Returns the memory that the unsent responses use.
    pub(super) const fn held_bytes(&self) -> u64 {
        self.charge.bytes()
    }

    /// Queues a response.
    ///
    /// # Errors
    /// An external payload is not a file range, or reading a small range fails.
    pub(super) fn push(&mut self, frame: EncodedFrame) -> io::Result<()> {
        for chunk in frame.chunks {
            match chunk {
                Chunk::Memory(bytes) => self.push_memory(bytes),
                Chunk::External(payload) => {
                    let slice = file_slice(&*payload)?;
                    if slice.len_bytes <= SMALL_FILE_BYTES && self.held_bytes() < MAX_SMALL_COPIES_BYTES {
                        self.push_memory(slice.read_into_memory()?);
                    } else {
                        let position = slice.position;
                        let end = slice.position + u64::from(slice.len_bytes);
                        self.parts.push_back(Part::File { file: Arc::clone(&slice.file), position, end });
                    }
                }
            }
        }

        Ok(())
    }

    fn push_memory(&mut self, bytes: Bytes) {
        if !bytes.is_empty() {
            self.charge.add(bytes.len() as u64);
            self.parts.push_back(Part::Memory(bytes));
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty() && !self.needs_flush
    }

    pub(super) const fn sent_bytes(&self) -> u64 {
        self.sent_bytes
    }

    /// Writes until everything is sent, the socket's buffer is full, or the write limit is reached.
    ///
    /// # Errors
    /// Writing to the socket or reading a file fails.
    pub(super) fn write(&mut self, transport: &mut Transport) -> io::Result<WriteStatus> {
        let mut written = 0;
        while let Some(part) = self.parts.front() {
            if written >= MAX_WRITE {
                return Ok(WriteStatus::LimitReached);
            }

            let result = match part {
                Part::Memory(_) => self.send_memory(transport),
                Part::File { file, position, end } => match send_file(transport, &**file, *position, *end) {
                    Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                        send_copy(transport, &**file, *position..*end, self.parts.len() > 1)
                    }
                    result => result,
                },
            };

            match result {
                Ok(sent) => {
                    written += sent;
                    self.advance(sent);
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(WriteStatus::Blocked),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }

        self.needs_flush = match transport.flush() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => true,
            result => result.map(|()| false)?,
        };

        Ok(if self.needs_flush { WriteStatus::Blocked } else { WriteStatus::All })
    }

    /// Sends the leading in-memory parts. If more parts follow, `MSG_MORE` lets the kernel combine them into full
    /// packets.
    fn send_memory(&self, transport: &mut Transport) -> io::Result<usize> {
        let mut slices = [IoSlice::new(&[]); MAX_IO_SLICES];
        let mut count = 0;
        for (slice, part) in slices.iter_mut().zip(&self.parts) {
            let Part::Memory(bytes) = part else { break };
            *slice = IoSlice::new(bytes);
            count += 1;
        }
        transport.write(&slices[..count], self.parts.len() > count)
    }

    fn advance(&mut self, mut sent: usize) {
        self.sent_bytes += sent as u64;
        while sent > 0 {
            let Some(front) = self.parts.front_mut() else { return };
            let is_done = match front {
                Part::Memory(bytes) => {
                    let step = sent.min(bytes.len());
                    bytes.advance(step);
                    sent -= step;
                    drop(self.charge.split(step as u64));
                    bytes.is_empty()
                }
                Part::File { position, end, .. } => {
                    let step = (sent as u64).min(*end - *position);
                    *position += step;
                    sent -= usize::try_from(step).unwrap_or(sent);
                    position == end
                }
            };

            if is_done {
                self.parts.pop_front();
            }
        }

        if self.parts.is_empty() && self.parts.capacity() > MAX_IO_SLICES {
            self.parts = VecDeque::new();
        }
    }
}

fn file_slice(payload: &dyn Payload) -> io::Result<&FileSlice> {
    let slice = payload.as_any().downcast_ref();
    slice.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "the payload is not a file slice"))
}

/// Fails with `Unsupported` if the bytes have to be read into memory.
fn send_file(transport: &Transport, file: &dyn DiskFile, position: u64, end: u64) -> io::Result<usize> {
    let end = end.min(position + SENDFILE_BYTES);
    let descriptor = transport.can_send_files().then(|| file.descriptor(position..end)).flatten();
    let descriptor = descriptor.ok_or(io::ErrorKind::Unsupported)?;

    let len = usize::try_from(end - position).unwrap_or(usize::MAX);
    match transport.send_file(descriptor, position, len) {
        Ok(0) => Err(io::Error::new(io::ErrorKind::UnexpectedEof, "a segment file is shorter than its index says")),
        result => result,
    }
}

/// Reads the start of a file range and sends it, for TLS or if `sendfile` is unavailable. What the socket does not
/// accept is read again later, so a client that reads slowly holds no memory.
fn send_copy(transport: &mut Transport, file: &dyn DiskFile, range: Range<u64>, has_more: bool) -> io::Result<usize> {
    // TLS then has room for the whole copy.
    transport.flush()?;

    let range_bytes = usize::try_from(range.end - range.start).unwrap_or(usize::MAX);
    COPY_BUFFER.with_borrow_mut(|buffer| {
        let copy = &mut buffer[..range_bytes.min(COPY_BYTES)];
        file.read_exact_at(range.start, copy)?;
        transport.write(&[IoSlice::new(copy)], has_more || range_bytes > COPY_BYTES)
    })
}

#[cfg(test)]
mod tests {
    use ottla_storage::{Disk as _, FileMode, MemDisk};
    use tokio::io::AsyncReadExt as _;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    #[tokio::test]
    async fn file_ranges_of_any_size_are_sent_in_order() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (server, _) = listener.accept().await.unwrap();
        let content: Vec<u8> = (0..=250).cycle().take(100 * COPY_BYTES).collect();
        let file = MemDisk::new(1).open("/file".as_ref(), FileMode::Create).unwrap();
        file.write_at(0, &[IoSlice::new(&content)]).unwrap();

        let budget = Budget::new(1 << 20);
        let mut writer = Writer::new(Arc::clone(&budget));
        let mut expected = Vec::new();
        for len_bytes in [0, 1, SMALL_FILE_BYTES, SMALL_FILE_BYTES + 1, 99 * u32::try_from(COPY_BYTES).unwrap() + 1] {
            let slice = FileSlice { file: Arc::clone(&file), position: 7, len_bytes };
            let chunks =
                vec![Chunk::Memory("before".into()), Chunk::External(Arc::new(slice)), Chunk::Memory("after".into())];
            writer.push(EncodedFrame { chunks, size_bytes: 11 + len_bytes as usize }).unwrap();
            expected.extend([b"before", &content[7..7 + len_bytes as usize], b"after"].concat());
        }
        let (mut transport, write_half) = Transport::plaintext(server);
        let mut arrived = vec![0; expected.len()];
        let write = async {
            while writer.write(&mut transport).unwrap() != WriteStatus::All {
                write_half.writable().await.unwrap();
            }
        };
        tokio::join!(write, client.read_exact(&mut arrived)).1.unwrap();
        assert!(arrived == expected);
        assert_eq!(budget.used_bytes(), 0);
    }
}
