//! Log output and formatting.

mod queue;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, IsTerminal as _};
use std::time::Duration;
use std::{panic, thread};

use clap::ValueEnum;
use ottla_server::observe::count_dropped_log_line;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

use queue::LogQueue;

/// Holds about 20,000 lines. That covers the burst when thousands of partitions are created or change leader at once.
const QUEUE_CAPACITY_BYTES: usize = 4 << 20;
/// How long an exiting process waits for its queued log lines to be written.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

static QUEUE: LogQueue = LogQueue::new(QUEUE_CAPACITY_BYTES, count_dropped_log_line);

/// The log output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

/// Validates a log filter: a comma-separated list of `LEVEL` and `TARGET=LEVEL` directives. Adds `info` as the default
/// level if the filter has none.
///
/// `EnvFilter` alone would take a mistyped level for a target name, and then log nothing at all.
pub(crate) fn parse_filter(text: &str) -> Result<String, String> {
    let levels = text.split(',').filter(|directive| !directive.is_empty() && !directive.contains('='));
    if let Some(unknown) = levels.clone().find(|level| level.parse::<LevelFilter>().is_err()) {
        return Err(format!("`{unknown}` is not a log level; use error, warn, info, debug or trace"));
    }
    EnvFilter::try_new(text).map_err(|error| error.to_string())?;
    // Without a default level, even errors would be hidden for the modules that the filter does not name.
    Ok(if levels.count() == 0 { format!("info,{text}") } else { text.to_owned() })
}

/// Starts logging to standard error, with a filter that [`parse_filter`] has accepted.
///
/// A separate thread writes the lines, so call [`flush`] before the process exits.
///
/// # Errors
/// Fails if the thread cannot be spawned.
pub(crate) fn init(format: LogFormat, filter: &str) -> io::Result<()> {
    thread::Builder::new().name("ottla-log".to_owned()).spawn(|| {
        loop {
            QUEUE.write_next(&mut io::stderr(), |dropped| {
                tracing::warn!(dropped, "Dropped log lines because standard error was not read fast enough");
            });
        }
    })?;
    panic::set_hook(Box::new(log_panic));
    let is_terminal = io::stderr().is_terminal();
    let lines = tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(filter))
        .with_writer(|| &QUEUE)
        .with_ansi(is_terminal)
        // Otherwise, `tracing-subscriber` would bypass the queue and write its own errors directly to standard error.
        .log_internal_errors(false);
    match format {
        LogFormat::Text => lines.init(),
        LogFormat::Json => lines.json().flatten_event(true).init(),
    }
    Ok(())
}

/// Starts logging the events of a client command to standard error. The lines bypass the queue, so that they stay in
/// order with the command's notes and errors, and are not lost when a signal ends the process.
pub(crate) fn init_for_client() {
    tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new("ottla_client=debug,ottla_cli=debug,ottla_operations=debug"))
        .with_writer(io::stderr)
        .with_ansi(false)
        .log_internal_errors(false)
        .init();
}

/// Waits until the queued lines are written, for at most [`FLUSH_TIMEOUT`].
pub(crate) fn flush() {
    QUEUE.flush(FLUSH_TIMEOUT);
}

/// Queues text for standard error without log formatting, in order with the log lines.
pub(crate) fn write_raw(text: String) {
    QUEUE.push(text.into());
}

/// Logs a panic through the queue. The default hook writes directly to standard error, so on a full pipe the process
/// would hang instead of aborting.
fn log_panic(info: &panic::PanicHookInfo<'_>) {
    let backtrace = Backtrace::capture();
    let backtrace = if backtrace.status() == BacktraceStatus::Captured { backtrace.to_string() } else { String::new() };
    QUEUE.push(format!("thread '{}' {info}\n{backtrace}", thread::current().name().unwrap_or("<unnamed>")).into());
    flush();
}
