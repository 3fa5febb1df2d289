//! Moves frames over one connection without blocking.

use std::io;
use std::mem;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use ottla_client_core::{Address, Frame};
use tokio::io::AsyncReadExt as _;
use tokio::time::{Sleep, sleep};

use super::frames::{FrameReader, NotKafka};
use super::reauthentication::Reauthentication;
use super::write_queue::WriteQueue;
use crate::transport::FromCause as _;
use crate::transport::sasl::{self, Session};
use crate::transport::{ConnectionError, ConnectionFailure, Connector, Stream};

type Result<T> = std::result::Result<T, ConnectionError>;

enum Socket {
    /// Connecting, or finding out why the broker has closed the connection.
    Connecting(Pin<Box<dyn Future<Output = Result<Stream>> + Send>>),
    Open(Stream),
}

pub(super) struct Connection {
    pub(super) address: Address,
    connector: Connector,
    socket: Socket,
    reader: FrameReader,
    /// Request and response counts, excluding SASL messages.
    request_count: u64,
    response_count: u64,
    reauthentication: Option<Reauthentication>,
    /// The requests that wait until `reauthentication` has finished.
    held: Vec<Frame>,
    unwritten: WriteQueue,
    /// How long a write may make no progress. A Produce request with `acks=0` gets no response, so this is its only
    /// timeout. Once the client has closed the connection, this is the total time allowed for writing the remaining
    /// frames.
    write_timeout: Duration,
    write_timer: Option<Pin<Box<Sleep>>>,
    is_closing: bool,
}

impl Connection {
    pub(super) fn open(connector: Connector, address: Address, write_timeout: Duration) -> Self {
        let opener = connector.clone();
        let target = address.clone();
        Self {
            address,
            connector,
            socket: Socket::Connecting(Box::pin(async move { opener.connect(&target).await })),
            reader: FrameReader::default(),
            request_count: 0,
            response_count: 0,
            reauthentication: None,
            held: Vec::new(),
            unwritten: WriteQueue::default(),
            write_timeout,
            write_timer: None,
            is_closing: false,
        }
    }

    pub(super) fn send(&mut self, frame: Frame) {
        self.request_count += 1;
        if self.reauthentication.is_some() || !self.held.is_empty() || self.due_session().is_some() {
            self.held.push(frame);
        } else {
            self.queue(frame);
        }
    }

    pub(super) const fn close(&mut self) {
        self.is_closing = true;
    }

    pub(super) fn has_unwritten_records(&self) -> bool {
        self.unwritten.has_records() || self.held.iter().any(Frame::is_produce)
    }

    pub(super) const fn has_responded(&self) -> bool {
        self.reader.has_seen_frame()
    }

    /// Returns whether the broker may require SASL: the client has not authenticated, and only ApiVersions has received
    /// a response.
    pub(super) fn may_need_sasl(&self) -> bool {
        self.response_count == 1 && self.request_count > 1 && !self.connector.protocol().uses_sasl()
    }

    pub(super) fn unwritten_bytes(&self) -> usize {
        self.unwritten.size_bytes() + self.held.iter().map(Frame::size_bytes).sum::<usize>()
    }

    /// Makes all possible progress, and passes the frames that have arrived to `receive`. Completes when the
    /// connection has ended, which is an error unless the client closed it.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, mut receive: impl FnMut(Bytes)) -> Poll<Result<()>> {
        if self.is_closing {
            return self.poll_open(cx, &mut receive).map(|_| Ok(()));
        }

        loop {
            if let Socket::Connecting(connecting) = &mut self.socket {
                self.socket = Socket::Open(ready!(connecting.as_mut().poll(cx))?);
            }

            let Err(error) = ready!(self.poll_open(cx, &mut receive)) else { return Poll::Ready(Ok(())) };
            self.connector.reload_after(&error);

            if !self.has_responded() {
                return Poll::Ready(Err(self.connector.explain_first_failure(error)));
            }
            if error.failure != ConnectionFailure::Lost || !self.may_need_sasl() {
                return Poll::Ready(Err(error));
            }

            let connector = self.connector.clone();
            self.socket = Socket::Connecting(Box::pin(async move { Err(connector.explain_early_close(error).await) }));
        }
    }

    /// Completes with an error, or when a closing connection has written everything.
    fn poll_open(&mut self, cx: &mut Context<'_>, receive: &mut impl FnMut(Bytes)) -> Poll<Result<()>> {
        loop {
            self.advance_reauthentication(cx)?;
            if self.poll_write_in_time(cx)?.is_ready() && self.is_closing {
                return Poll::Ready(Ok(()));
            }

            // A closing connection reads only if its last requests are waiting for a re-authentication.
            if self.is_closing && self.held.is_empty() {
                return Poll::Pending;
            }

            let response = ready!(self.poll_read(cx, receive))?;
            self.handle_sasl_response(response)?;
        }
    }

    fn queue(&mut self, frame: Frame) {
        let is_produce = frame.is_produce();
        self.unwritten.push(frame.into_chunks(), is_produce);
    }

    fn due_session(&self) -> Option<&Session> {
        let Socket::Open(stream) = &self.socket else { return None };
        stream.session.as_deref().filter(|session| session.is_due())
    }

    /// Starts a re-authentication if requests are waiting for one. Queues the next SASL request behind all earlier
    /// frames.
    fn advance_reauthentication(&mut self, cx: &mut Context<'_>) -> Result<()> {
        if self.reauthentication.is_none() && !self.held.is_empty() {
            self.reauthentication = self.due_session().map(Reauthentication::start);
        }

        if let Some(reauthentication) = &mut self.reauthentication
            && let Poll::Ready(request) = reauthentication.poll_request(cx)?
        {
            self.unwritten.push([request], false);
        }

        Ok(())
    }

    fn handle_sasl_response(&mut self, response: Bytes) -> Result<()> {
        let (Some(reauthentication), Socket::Open(stream)) = (&mut self.reauthentication, &mut self.socket) else {
            return Ok(());
        };

        if let Some(session) = reauthentication.handle_response(response)? {
            stream.session = Some(Box::new(session));
            self.reauthentication = None;
            mem::take(&mut self.held).into_iter().for_each(|frame| self.queue(frame));
        }

        Ok(())
    }

    fn poll_write_in_time(&mut self, cx: &mut Context<'_>) -> Poll<Result<()>> {
        let unwritten_bytes = self.unwritten.size_bytes();
        let poll = self.poll_write(cx).map_err(|cause| self.lost(cause));
        if poll.is_ready() || (self.unwritten.size_bytes() < unwritten_bytes && !self.is_closing) {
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
        ready!(self.unwritten.poll_write(Pin::new(stream), cx))?;
        // Held requests count as a blocked write, so that the write timeout also limits a re-authentication.
        if self.held.is_empty() { Poll::Ready(Ok(())) } else { Poll::Pending }
    }

    /// Passes responses to `receive` until a re-authentication response arrives, and returns that response.
    fn poll_read(&mut self, cx: &mut Context<'_>, receive: &mut impl FnMut(Bytes)) -> Poll<Result<Bytes>> {
        let Socket::Open(stream) = &mut self.socket else { return Poll::Pending };
        let failed = |failure| ConnectionError::new(self.address.clone(), failure);
        loop {
            while let Some(frame) = self.reader.next_frame().map_err(|NotKafka| failed(ConnectionFailure::NotKafka))? {
                if self.reauthentication.is_some() && sasl::is_response(&frame) {
                    return Poll::Ready(Ok(frame));
                }
                self.response_count += 1;
                receive(frame);
            }

            let read = ready!(pin!(stream.read_buf(self.reader.buffer())).poll(cx));
            match read {
                Ok(0) => return Poll::Ready(Err(failed(ConnectionFailure::Lost))),
                Ok(_) => {}
                Err(cause) => return Poll::Ready(Err(self.lost(cause))),
            }
        }
    }

    fn lost(&self, cause: io::Error) -> ConnectionError {
        ConnectionError::broken(self.address.clone(), cause)
    }
}
