//! Shutdown signal handling.

use std::fmt;
use std::io::{self, IsTerminal as _};
use std::time::{Duration, Instant};

use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::platform::is_signal_ignored;

/// Exit code after a second Ctrl-C: 128 + SIGINT, as shells report it.
pub(crate) const EXIT_INTERRUPTED: u8 = 130;

/// A SIGINT within this interval after the first one does not count as a second Ctrl-C. A single Ctrl-C can arrive
/// twice: from the terminal, which signals the whole process group, and from a parent that forwards it.
const INTERRUPT_DEBOUNCE: Duration = Duration::from_millis(300);

/// A signal that requests shutdown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ShutdownSignal {
    /// SIGINT: Ctrl-C.
    Interrupt,
    /// SIGTERM.
    Terminate,
    /// SIGHUP: the terminal was closed.
    HangUp,
}

impl fmt::Display for ShutdownSignal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Interrupt => "SIGINT",
            Self::Terminate => "SIGTERM",
            Self::HangUp => "SIGHUP",
        })
    }
}

/// Listeners for all shutdown signals.
#[derive(Debug)]
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if the process was started with SIGHUP ignored, as by `nohup`.
    hang_up: Option<Signal>,
    /// When the first SIGINT arrived.
    interrupted: Option<Instant>,
}

impl Signals {
    /// Installs the handlers, so that these signals no longer terminate the process.
    pub(crate) fn new() -> io::Result<Self> {
        let hang_up = if is_signal_ignored(SignalKind::hangup()) { None } else { Some(signal(SignalKind::hangup())?) };
        let interrupt = signal(SignalKind::interrupt())?;
        let terminate = signal(SignalKind::terminate())?;
        Ok(Self { interrupt, terminate, hang_up, interrupted: None })
    }

    /// Waits for the next signal.
    pub(crate) async fn next(&mut self) -> ShutdownSignal {
        tokio::select! {
            _ = self.interrupt.recv() => {
                self.interrupted.get_or_insert_with(Instant::now);
                ShutdownSignal::Interrupt
            }
            _ = self.terminate.recv() => ShutdownSignal::Terminate,
            () = recv_optional(&mut self.hang_up) => ShutdownSignal::HangUp,
        }
    }

    /// Waits for a second Ctrl-C at a terminal. If neither standard input nor standard error is a terminal, this never
    /// returns, because the signals may then come from a process supervisor. A supervisor may send a signal repeatedly,
    /// and that must not force an exit.
    pub(crate) async fn second_interrupt(&mut self) {
        if !io::stdin().is_terminal() && !io::stderr().is_terminal() {
            return std::future::pending().await;
        }

        while self.interrupted.is_none() {
            self.next().await;
        }

        tracing::info!("Press Ctrl-C again to exit immediately");
        while self.next().await != ShutdownSignal::Interrupt
            || self.interrupted.is_some_and(|first| first.elapsed() < INTERRUPT_DEBOUNCE)
        {}
    }
}

async fn recv_optional(signal: &mut Option<Signal>) {
    match signal {
        Some(signal) => _ = signal.recv().await,
        None => std::future::pending().await,
    }
}
