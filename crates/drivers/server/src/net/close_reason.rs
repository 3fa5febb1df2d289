//! Why a connection was closed.

use std::io;

use super::peer::Abort;
use crate::frame::FrameError;

/// The reason a connection was closed.
#[derive(Debug, thiserror::Error)]
pub(super) enum CloseReason {
    /// The client closed the connection, or it broke.
    #[error("closed by the peer or by a network error")]
    Disconnected,
    /// The node closed the connection after sending its last response.
    #[error("closed for shutdown, or because its user was deleted")]
    Finished,
    /// SASL authentication failed or expired. Failures are already in the audit log.
    #[error("{0}")]
    Unauthenticated(String),
    /// An unexpected I/O error, for example from a segment file that a response was reading.
    #[error("I/O error: {0}")]
    Io(io::Error),
    /// The client sent an invalid frame.
    #[error("{0}")]
    Frame(#[from] FrameError),
    /// A request failed in a way that the protocol cannot report with an error code.
    #[error("{0}")]
    Rejected(String),
    /// No byte was sent or received for too long.
    #[error("idle for longer than connections.max.idle.ms")]
    Idle,
    /// The node needed the connection's resources for other clients.
    #[error("{0}")]
    Aborted(Abort),
}

impl From<io::Error> for CloseReason {
    fn from(error: io::Error) -> Self {
        use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, HostUnreachable, NotConnected, TimedOut};

        let is_disconnect = matches!(
            error.kind(),
            BrokenPipe | ConnectionAborted | ConnectionReset | HostUnreachable | NotConnected | TimedOut
        );
        if is_disconnect { Self::Disconnected } else { Self::Io(error) }
    }
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn disk_errors_are_not_reported_as_disconnects() {
        let is_disconnect = |error: io::Error| matches!(error.into(), CloseReason::Disconnected);
        assert!([Errno::PIPE, Errno::CONNRESET, Errno::TIMEDOUT].into_iter().all(|errno| is_disconnect(errno.into())));
        assert!(!is_disconnect(Errno::IO.into()));
        assert!(!is_disconnect(io::ErrorKind::UnexpectedEof.into()), "a truncated segment file is a disk error");
    }
}
