//! Prompts, colours and progress, which appear only on a terminal.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::os::unix::process::ExitStatusExt as _;
use std::process::Command;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Instant;

use crate::harness::Signal;
use crate::testkit::{Cluster, Process, TEST_TIMEOUT, TempDir, command, exit, open_terminal, wait_until};

/// A command whose input and output are a pseudo-terminal.
pub(crate) struct Terminal {
    process: Process,
    keyboard: File,
    output: Receiver<Vec<u8>>,
    screen: String,
    deadline: Instant,
}

impl Terminal {
    pub(crate) fn spawn(cluster: &Cluster, args: &[&str], variables: &[(&str, &str)]) -> Self {
        let mut command = command(args);
        command.env("OTTLA_BOOTSTRAP", cluster.bootstrap()).env("TERM", "xterm").envs(variables.iter().copied());
        Self::run(command)
    }

    fn run(mut command: Command) -> Self {
        let (keyboard, device) = open_terminal();
        command.stdin(device.try_clone().unwrap()).stdout(device.try_clone().unwrap()).stderr(device);
        let process = Process::spawn_unread(&mut command);
        let mut reader = keyboard.try_clone().unwrap();
        let (sender, output) = mpsc::channel();
        thread::spawn(move || {
            let mut buffer = [0; 4096];
            // Once the command has exited, the read fails on Linux and returns EOF on macOS.
            while let Ok(count @ 1..) = reader.read(&mut buffer) {
                let _ = sender.send(buffer[..count].to_vec());
            }
        });
        Self { process, keyboard, output, screen: String::new(), deadline: Instant::now() + TEST_TIMEOUT }
    }

    /// Waits for more output. Returns false at EOF.
    fn read(&mut self) -> bool {
        assert!(Instant::now() < self.deadline, "the command timed out: {:?}", self.screen);
        let received = self.output.recv_timeout(self.deadline.saturating_duration_since(Instant::now()));
        self.screen.push_str(&String::from_utf8_lossy(received.as_deref().unwrap_or_default()));
        received != Err(RecvTimeoutError::Disconnected)
    }

    pub(crate) fn wait_for(&mut self, text: &str) {
        while !self.screen.contains(text) {
            assert!(self.read(), "the command did not print {text:?}: {:?}", self.screen);
        }
    }

    /// Replies to the prompt, and continues like [`Self::finish`].
    pub(crate) fn reply(mut self, reply: &str, code: i32) -> String {
        writeln!(self.keyboard, "{reply}").unwrap();
        self.finish(code)
    }

    /// Asserts that the command exits with `code`, and returns all its output.
    fn finish(mut self, code: i32) -> String {
        while self.read() {}
        assert_eq!(self.process.wait().code(), Some(code), "{:?}", self.screen);
        self.screen
    }
}

#[test]
fn terminal_shows_colours_progress_and_prompts() {
    let cluster = Cluster::start();
    let dir = TempDir::new("terminal");
    let topic = cluster.create_topic(1);
    let file = dir.join("records");

    let doctor = ["doctor", "--no-progress"];
    let coloured = Terminal::spawn(&cluster, &doctor, &[]).finish(exit::SUCCESS);
    assert!(coloured.contains("\x1b[32mok"), "{coloured:?}");
    let plain = Terminal::spawn(&cluster, &doctor, &[("NO_COLOR", "1")]).finish(exit::SUCCESS);
    assert!(plain.contains("ok") && !plain.contains('\x1b'), "{plain:?}");

    // At this rate, the command outlasts the test.
    std::fs::write(&file, "v\n".repeat(1_000)).unwrap();
    let mut produce = Terminal::spawn(&cluster, &["produce", &topic, "--file", &file, "--rate", "1"], &[]);
    produce.wait_for(" left");
    assert!(produce.screen.contains(&topic) && produce.screen.contains('%'), "{:?}", produce.screen);
    drop(produce);

    // The second run prompts only if the topic still exists, which proves that "n" did not delete it.
    for (reply, code) in [("n", exit::UNSAFE), ("y", exit::SUCCESS)] {
        let mut delete = Terminal::spawn(&cluster, &["topic", "delete", &topic], &[]);
        delete.wait_for("[y/N] ");
        delete.reply(reply, code);
    }
    wait_until(|| cluster.ottla(&["topic", "describe", &topic]).code == exit::NOT_FOUND);
}

#[test]
fn demo_prints_its_banner_without_a_flood_of_log_lines() {
    let dir = TempDir::new("demo");
    let mut start = command(&["start", "--demo", "--port", "0", "--http-port", "0"]);
    start.env("TMPDIR", dir.path());
    let mut demo = Terminal::run(start);
    demo.wait_for("then `start 2`.");
    let (log, banner) = demo.screen.split_once("is ready. Press Ctrl-C").unwrap();
    assert_eq!(log.matches("INFO").count(), 1, "{log}");
    assert_eq!(banner.lines().find(|line| line.contains("Web")).unwrap().matches("http://").count(), 3, "{banner}");
    writeln!(demo.keyboard, "kill 2").unwrap();
    demo.wait_for("Node 2 was killed");
}

#[test]
fn consume_explains_its_wait_for_an_offset_beyond_the_log_end() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    Terminal::spawn(&cluster, &["consume", &topic, "--to", "2"], &[]).wait_for("--exit-at-end");
}

#[test]
fn slow_shutdown_suggests_a_second_ctrl_c() {
    let cluster = Cluster::own_process(1, &[]);
    let topic = cluster.create_topic(1);
    cluster.ottla(&["produce", &topic, "printed"]).success();
    let args = ["consume", &topic, "-g", "g", "--timeout", "1h", "-X", "auto.commit.interval.ms=3600000"];
    let mut consume = Terminal::spawn(&cluster, &args, &[]);
    consume.wait_for("printed");
    drop(cluster);
    consume.process.signal(Signal::INT);
    consume.wait_for("A second Ctrl-C");
    consume.process.signal(Signal::INT);
    assert_eq!(consume.process.wait().signal(), Some(Signal::INT.as_raw()));
}
