//! Ctrl-C and SIGTERM.
//!
//! By default, a signal ends the process at once. A command that has work to finish, such as records to deliver or
//! offsets to commit, catches the first signal. It then has `--timeout` to finish. A separate thread enforces that
//! limit, because the command itself may be blocked in a write.

use std::io::{self, IsTerminal as _};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use indicatif::MultiProgress;
use tokio::signal::unix::{self, SignalKind, signal};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::error::Result;
use crate::signal::Signal;
use crate::terminal::{warning_line, write_diagnostic};
use crate::units::format_duration;

/// A signal within this interval after the first signal is ignored as a duplicate. Terminals and the `timeout` command
/// send a signal to the whole process group, and a parent process may then forward the same signal.
const DUPLICATE_INTERVAL: Duration = Duration::from_millis(300);
/// If stopping takes longer than this, a note says how to exit at once.
const NOTE_DELAY: Duration = Duration::from_secs(1);
/// The timeout for each final write to standard error, so that a blocked write cannot prevent the exit.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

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
pub(crate) struct Signals {
    sender: watch::Sender<Option<Signal>>,
    /// What may be left undone if the command does not stop in time.
    risk: Arc<OnceLock<&'static str>>,
}

impl Signals {
    pub(crate) fn catch(&self, risk: &'static str) -> Interrupt {
        self.risk.get_or_init(|| risk);
        Interrupt(self.sender.subscribe())
    }

    /// Installs the handlers. A caught signal ends the process after `limit`, unless the command has ended by then.
    /// Call this outside of a runtime.
    pub(crate) fn listen(&self, limit: Duration, display: MultiProgress, is_quiet: bool) -> io::Result<()> {
        // The listener has its own runtime, because writes to standard error can block all worker threads of the
        // command's runtime.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (mut interrupt, mut terminate) = {
            let _guard = runtime.enter();
            (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?)
        };

        let Self { sender, risk } = self.clone();
        let listener = async move {
            let mut signal = next(&mut interrupt, &mut terminate).await;
            if sender.send(Some(signal)).is_ok() {
                let caught_at = Instant::now();
                let limit_text = format_duration(limit);
                let second_signal = async {
                    if !is_quiet {
                        let note = format!("Stopping within {limit_text}. A second Ctrl-C or SIGTERM exits at once.");
                        let display = display.clone();
                        tokio::spawn(async move {
                            sleep(NOTE_DELAY).await;
                            drop(write_in_background(display, note));
                        });
                    }

                    loop {
                        let signal = next(&mut interrupt, &mut terminate).await;
                        if caught_at.elapsed() >= DUPLICATE_INTERVAL {
                            break signal;
                        }
                    }
                };

                if let Ok(second) = timeout(limit, second_signal).await {
                    signal = second;
                } else {
                    let risk = risk.get().copied().unwrap_or_default();
                    let warning = warning_line(&format!("cannot stop cleanly within {limit_text}; {risk}"));
                    let _ = timeout(WRITE_TIMEOUT, write_in_background(display, warning)).await;
                }
            }

            // End the line of a progress bar or a prompt. Write to the descriptor directly, because the command may be
            // holding the lock of `io::stderr`.
            if io::stderr().is_terminal() {
                let newline = tokio::task::spawn_blocking(|| rustix::io::write(io::stderr(), b"\n"));
                let _ = timeout(WRITE_TIMEOUT, newline).await;
            }

            signal.end_process();
        };

        std::thread::Builder::new().name("signals".to_owned()).spawn(move || runtime.block_on(listener))?;
        Ok(())
    }
}

async fn next(interrupt: &mut unix::Signal, terminate: &mut unix::Signal) -> Signal {
    tokio::select! {
        _ = interrupt.recv() => Signal::Interrupt,
        _ = terminate.recv() => Signal::Terminate,
    }
}

/// Writes a line to standard error on another thread, so that a blocked write cannot keep the process alive.
fn write_in_background(display: MultiProgress, line: String) -> JoinHandle<()> {
    tokio::task::spawn_blocking(move || display.suspend(|| write_diagnostic(&line)))
}
