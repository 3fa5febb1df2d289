//! Reads lines from standard input on a separate thread.
//!
//! A background process that reads from its terminal is suspended with SIGTTIN, so the thread reads only while the
//! process is in the foreground.

use std::io::{BufRead as _, IsTerminal as _, stdin};
use std::thread;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::process::getpgrp;
use rustix::termios::tcgetpgrp;
use tokio::sync::mpsc::UnboundedSender;

/// How often a background process checks whether it is in the foreground again.
const FOREGROUND_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Sends each non-empty line to `sender` until the end of input.
pub(crate) fn read_lines(sender: UnboundedSender<String>) {
    // The nodes can run without this thread, so a failure to spawn it is ignored.
    let _ = thread::Builder::new().name("ottla-stdin".to_owned()).spawn(move || while read_line(&sender) {});
}

/// Reads at most one line. Returns `false` when reading should stop.
fn read_line(sender: &UnboundedSender<String>) -> bool {
    let input = stdin();
    if input.is_terminal() {
        if poll(&mut [PollFd::new(&input, PollFlags::IN)], None).is_err() {
            return true;
        }
        if tcgetpgrp(&input).is_ok_and(|foreground_group| foreground_group != getpgrp()) {
            thread::sleep(FOREGROUND_POLL_INTERVAL);
            return true;
        }
    }

    let mut line = String::new();
    match input.lock().read_line(&mut line) {
        Ok(0) | Err(_) => false,
        Ok(_) => line.trim().is_empty() || sender.send(line).is_ok(),
    }
}
