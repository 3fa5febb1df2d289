//! Ctrl-C and SIGTERM.
//!
//! By default, a signal ends the process at once. A command that has work to finish, such as records to deliver or
//! offsets to commit, catches the first signal.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::error::Result;

/// A signal within this interval after the first signal is ignored as a duplicate. Terminals and the `timeout` command
/// send a signal to the whole process group, and a parent process may then forward the same signal.
const DUPLICATE_INTERVAL: Duration = Duration::from_millis(300);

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

    /// Ends the process by this signal. After a normal exit, whatever its code, a shell would assume that the signal
    /// was handled, and would continue its script or loop with the next command.
    pub(crate) fn end_process(self) -> ! {
        let kind = match self {
            Self::Interrupt => SignalKind::interrupt(),
            Self::Terminate => SignalKind::terminate(),
        };
        // This returns only if it has failed.
        let _ = signal_hook::low_level::emulate_default_handler(kind.as_raw_value());
        std::process::exit(self.exit_code().into())
    }
}

/// While an `Interrupt` exists, the first signal is caught instead of ending the process.
#[derive(Debug, Clone)]
pub(crate) struct Interrupt(watch::Receiver<Option<Signal>>);

impl Interrupt {
    /// Waits for a signal, or returns the one that has already arrived. Cancel safe.
    pub(crate) async fn wait(&self) -> Signal {
        let signal = self.0.clone().wait_for(Option::is_some).await.ok().and_then(|signal| *signal);
        signal.expect("the context keeps the sender until the command ends")
    }

    /// Fails if a signal has arrived.
    pub(crate) fn check(&self) -> Result<()> {
        self.received().map_or(Ok(()), |signal| Err(signal.into()))
    }

    pub(crate) fn received(&self) -> Option<Signal> {
        *self.0.borrow()
    }
}

/// Passes signals to the command.
#[derive(Debug, Clone, Default)]
pub(crate) struct Signals(watch::Sender<Option<Signal>>);

impl Signals {
    pub(crate) fn catch(&self) -> Interrupt {
        Interrupt(self.0.subscribe())
    }

    /// Installs the handlers.
    pub(crate) fn listen(&self) -> io::Result<()> {
        let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        let sender = self.0.clone();
        tokio::spawn(async move {
            let mut caught_at: Option<Instant> = None;
            let signal = loop {
                let signal = tokio::select! {
                    _ = interrupt.recv() => Signal::Interrupt,
                    _ = terminate.recv() => Signal::Terminate,
                };
                match caught_at {
                    None if sender.send(Some(signal)).is_ok() => caught_at = Some(Instant::now()),
                    Some(first) if first.elapsed() < DUPLICATE_INTERVAL => {}
                    None | Some(_) => break signal,
                }
            };
            // End the line of a progress bar or a prompt. Write to the descriptor directly, because the command may be
            // holding the lock of `io::stderr`.
            if io::stderr().is_terminal() {
                let _ = rustix::io::write(io::stderr(), b"\n");
            }
            signal.end_process();
        });
        Ok(())
    }
}
