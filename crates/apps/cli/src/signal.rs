//! The signals that stop a command.

use tokio::signal::unix::SignalKind;

/// A signal that asks the command to stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Signal {
    Interrupt,
    Terminate,
}

impl Signal {
    /// 128 plus the signal's number, as shells report it.
    pub(crate) const fn exit_code(self) -> u8 {
        match self {
            Self::Interrupt => 130,
            Self::Terminate => 143,
        }
    }

    /// Terminates the process by re-raising this signal. After a normal exit, whatever its code, a shell would assume
    /// that the signal was handled, and would continue its script or loop with the next command.
    pub(crate) fn end_process(self) -> ! {
        let kind = match self {
            Self::Interrupt => SignalKind::interrupt(),
            Self::Terminate => SignalKind::terminate(),
        };

        // This call returns only if it fails to end the process. In that case, exit normally.
        let _ = signal_hook::low_level::emulate_default_handler(kind.as_raw_value());
        std::process::exit(self.exit_code().into())
    }
}
