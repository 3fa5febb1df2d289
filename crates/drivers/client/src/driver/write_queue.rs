//! The bytes of a connection that have not reached the kernel yet.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::mem;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, Bytes};
use tokio::io::AsyncWrite;

/// The maximum number of chunks per write. A request of 1 MiB with batches of 16 KiB has about 128 chunks.
const WRITE_CHUNKS_MAX: usize = 256;

#[derive(Debug, Default)]
pub(super) struct WriteQueue {
    chunks: VecDeque<Bytes>,
    /// The bytes that the stream has accepted but not flushed. TLS buffers them while the socket is full.
    unflushed_bytes: usize,
    /// The size of `chunks`, plus `unflushed_bytes`.
    size_bytes: usize,
    /// The size of the queue up to the end of its last Produce request.
    produce_bytes: usize,
}

impl WriteQueue {
    pub(super) fn push(&mut self, request: impl IntoIterator<Item = Bytes>, is_produce: bool) {
        self.chunks.extend(request.into_iter().inspect(|chunk| self.size_bytes += chunk.len()));
        if is_produce {
            self.produce_bytes = self.size_bytes;
        }
    }

    pub(super) const fn size_bytes(&self) -> usize {
        self.size_bytes
    }

    pub(super) const fn has_records(&self) -> bool {
        self.produce_bytes > 0
    }

    /// Completes when the whole queue is written and flushed.
    pub(super) fn poll_write(
        &mut self,
        mut stream: Pin<&mut impl AsyncWrite>,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            ready!(stream.as_mut().poll_flush(cx))?;
            let flushed = mem::take(&mut self.unflushed_bytes);
            self.size_bytes -= flushed;
            self.produce_bytes = self.produce_bytes.saturating_sub(flushed);

            if self.chunks.is_empty() {
                return Poll::Ready(Ok(()));
            }

            let slices: Vec<_> = self.chunks.iter().take(WRITE_CHUNKS_MAX).map(|it| IoSlice::new(it)).collect();
            self.unflushed_bytes = ready!(stream.as_mut().poll_write_vectored(cx, &slices))?;

            if self.unflushed_bytes == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }

            self.advance(self.unflushed_bytes);
        }
    }

    fn advance(&mut self, mut bytes: usize) {
        while let Some(chunk) = self.chunks.front_mut() {
            if bytes < chunk.len() {
                return chunk.advance(bytes);
            }
            bytes -= chunk.len();
            self.chunks.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::Waker;

    use tokio::io::{AsyncReadExt as _, BufWriter, duplex};

    use super::*;

    #[test]
    fn records_count_as_unwritten_until_they_reach_the_socket() {
        let cx = &mut Context::from_waker(Waker::noop());
        for buffer_bytes in [0, 4, 7, 100] {
            let (socket, mut peer) = duplex(3);
            let mut stream = pin!(BufWriter::with_capacity(buffer_bytes, socket));
            let mut queue = WriteQueue::default();
            queue.push(["some ", "records"].map(Bytes::from), true);
            let mut received = Vec::new();
            while received != b"some records" {
                assert!(queue.has_records() && queue.size_bytes() + received.len() >= 12, "{queue:?}");
                let _ = queue.poll_write(stream.as_mut(), cx);
                assert!(pin!(peer.read_buf(&mut received)).poll(cx).is_ready());
            }
            assert_eq!((queue.has_records(), queue.size_bytes()), (false, 0));
        }
    }
}
