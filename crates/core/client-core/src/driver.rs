//! The interface between a client and its driver.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::frame::EncodedFrame;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::ApiKey;
use ottla_protocol::wire::Chunk;

/// The driver-facing side of a client.
///
/// After every call that takes a [`Now`], on this trait or on the client itself, the driver must execute all effects in
/// order and set its timer to [`Client::next_deadline`]. A new client does nothing until the first such call.
pub trait Client {
    /// Handles one input and performs all work that is due.
    fn step(&mut self, now: Now, input: Input);

    /// Returns the next I/O operation for the driver to execute.
    fn poll_effect(&mut self) -> Option<Effect>;

    /// Returns when the client next needs an [`Input::Tick`], on the [`Now::mono_us`] clock. The deadline is always
    /// later than the time of the most recent step.
    fn next_deadline(&self) -> Option<u64>;
}

/// The current time, supplied by the driver.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// Monotonic time in microseconds from an arbitrary origin. It drives all timers.
    pub mono_us: u64,
    /// Wall-clock time, used only for record timestamps.
    pub wall: Timestamp,
}

/// Identifies a connection of one client. The client allocates the ids and never reuses them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// An input from the driver. Inputs for a connection that the client has closed are ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// A response has arrived.
    Frame {
        /// The connection that received the frame.
        connection: ConnectionId,
        /// The frame without its length prefix.
        frame: Bytes,
    },
    /// A connection was closed or could not be opened.
    Closed {
        /// The closed connection.
        connection: ConnectionId,
    },
    /// Time has passed. An early tick is harmless.
    Tick,
}

/// An I/O operation for the driver to execute.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Open a connection. `Send` effects can follow immediately, and the driver must buffer them until it is connected.
    Connect {
        /// The id of the new connection.
        connection: ConnectionId,
        /// A host name or an IP address.
        host: String,
        /// The TCP port.
        port: u16,
    },
    /// Write a request.
    Send {
        /// The connection to write to.
        connection: ConnectionId,
        /// The request.
        frame: Frame,
    },
    /// Close a connection after writing the frames already queued for it.
    Close {
        /// The connection to close.
        connection: ConnectionId,
    },
}

impl Effect {
    /// Returns the number of bytes to write.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        if let Self::Send { frame, .. } = self { frame.size_bytes() } else { 0 }
    }
}

/// A request with its length prefix. It consists of chunks, so that record batches reach the socket without a copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Frame(Vec<Bytes>);

impl Frame {
    pub(crate) fn new(encoded: EncodedFrame) -> Option<Self> {
        let in_memory = |chunk| if let Chunk::Memory(bytes) = chunk { Some(bytes) } else { None };
        encoded.chunks.into_iter().map(in_memory).collect::<Option<_>>().map(Self)
    }

    /// Returns the size of the frame.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.0.iter().map(Bytes::len).sum()
    }

    /// Returns whether this is a Produce request. With `acks=0`, the client gets no response, so only the driver can
    /// notice that such a request was never written.
    #[must_use]
    pub fn is_produce(&self) -> bool {
        // The API key follows the length prefix.
        self.0.first().and_then(|chunk| chunk.get(4..6)) == Some(&ApiKey::Produce.code().to_be_bytes())
    }

    /// Returns the chunks in wire order, for a vectored write.
    #[must_use]
    pub fn into_chunks(self) -> Vec<Bytes> {
        self.0
    }

    /// Returns the frame as one buffer.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        if let [only] = &self.0[..] { only.clone() } else { self.0.concat().into() }
    }
}
