//! What a client and its driver say to each other.

use alloc::string::String;

use bytes::Bytes;
use ottla_protocol::ids::Timestamp;

/// A client as its driver sees it.
///
/// After every call that takes a [`Now`], of this trait or of the client itself, the driver carries out all effects in their order and sets
/// its timer to [`Client::next_deadline`]. A new client does nothing before the first such call.
pub trait Client {
    /// Handles one input, and does all that is due.
    fn step(&mut self, now: Now, input: Input);

    /// The next thing for the driver to do.
    fn poll_effect(&mut self) -> Option<Effect>;

    /// When the client needs [`Input::Tick`], on the scale of [`Now::mono_us`]. It is always later than the last call.
    fn next_deadline(&self) -> Option<u64>;
}

/// The time of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// Microseconds since any fixed moment. It never falls, and drives all timers.
    pub mono_us: u64,
    /// The wall clock. It only goes into records.
    pub wall: Timestamp,
}

/// A connection of one client. The client numbers them, and never uses a number again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// What has happened. An input about a connection that the client has closed is ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// A response has arrived.
    Frame {
        /// Where it arrived.
        connection: ConnectionId,
        /// The frame without its length prefix.
        frame: Bytes,
    },
    /// A connection has ended, or could not be opened.
    Closed {
        /// Which one.
        connection: ConnectionId,
    },
    /// Time has passed. An early tick does no harm.
    Tick,
}

/// What the driver is to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Open a connection. Frames for it follow at once: the driver holds them until it is open.
    Connect {
        /// Its number from here on.
        connection: ConnectionId,
        /// A host name or an IP address.
        host: String,
        /// The TCP port.
        port: u16,
    },
    /// Write a request.
    Send {
        /// Where to write it.
        connection: ConnectionId,
        /// The frame with its length prefix.
        frame: Bytes,
    },
    /// Close a connection, after the frames that were sent on it.
    Close {
        /// Which one.
        connection: ConnectionId,
    },
}
