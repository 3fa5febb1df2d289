//! Selects the cluster of a test, and runs `ottla` commands against it.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{SystemTime, UNIX_EPOCH};

use ottla_protocol::messages::MetadataResponse;
pub(crate) use rustix::process::Signal;
use rustix::process::kill_process;
use serde_json::Value;

use crate::testkit::{CONTROL_SOCKET, Cluster, EXTERNAL_CLUSTER, Process, TEST_TIMEOUT, command, exit, wait_until};

impl Cluster {
    /// Returns the external cluster, or starts one node.
    pub(crate) fn start() -> Self {
        Self::shared().unwrap_or_else(|| Self::own(1))
    }

    /// Returns the external cluster, or starts three nodes.
    pub(crate) fn with_three_brokers() -> Self {
        Self::shared().unwrap_or_else(|| Self::own(3))
    }

    /// Returns brokers 1 to 3 for this test's exclusive use, so the test may kill them. They have no topics
    /// except internal ones. The name of the test must start with `exclusive_`.
    pub(crate) fn exclusive() -> Self {
        Self::exclusive_with(&[])
    }

    /// Like `exclusive`, with more arguments for `ottla start`. `conformance/run -m client` must apply the same
    /// settings.
    pub(crate) fn exclusive_with(args: &[&str]) -> Self {
        Self::controlled("reset").unwrap_or_else(|| Self::own_process(3, args).await_brokers())
    }

    /// Like `exclusive`, but the cluster has no topics at all. This may restart the whole external cluster.
    pub(crate) fn exclusive_and_empty() -> Self {
        Self::controlled("erase").unwrap_or_else(|| Self::own_process(3, &[]).await_brokers())
    }

    /// Embeds Ottla nodes with the ids 1 to `count`, even if there is an external cluster.
    pub(crate) fn own(count: u16) -> Self {
        Self::own_with(count, &[])
    }

    /// Like `own`, with more `KEY=VALUE` properties.
    pub(crate) fn own_with(count: u16, properties: &[&'static str]) -> Self {
        send_control(&format!("uses own {}", test_name()));
        Self::embed(count, &Vec::from_iter(quick_settings().chain(properties.iter().copied()))).await_brokers()
    }

    /// Like `own`, but runs `ottla start` with more arguments. The brokers may not know each other yet.
    pub(crate) fn own_process(count: u16, args: &[&str]) -> Self {
        send_control(&format!("uses own {}", test_name()));
        let settings = Vec::from_iter(quick_settings().flat_map(|setting| ["--set", setting]));
        Self::launch(count, &[&["--ephemeral"], &settings[..], args].concat())
    }

    fn shared() -> Option<Self> {
        let bootstrap = std::env::var(EXTERNAL_CLUSTER).ok()?;
        send_control(&format!("uses external {}", test_name()));
        Some(Self::external(bootstrap, |command| {
            assert!(test_name().contains("::exclusive_"), "only an exclusive test may disrupt the external cluster");
            assert!(send_control(command), "the external cluster has no control socket");
        }))
    }

    /// Returns the external cluster if it has a control socket, after preparing it with `command`.
    fn controlled(command: &str) -> Option<Self> {
        assert!(test_name().contains("::exclusive_"), "the name of this test must start with `exclusive_`");
        if send_control(command) { Self::shared() } else { None }
    }

    /// The URL of node 1's schema registry. `None` for an external cluster.
    pub(crate) fn registry(&self) -> Option<String> {
        self.registries.first().map(|address| format!("http://{address}"))
    }

    /// Starts a node that was killed, and waits until it is back in every ISR. Killing the next node any earlier could
    /// leave a partition without an in-sync replica.
    pub(crate) fn restart(&self, node_id: i32) {
        self.start_node(node_id);
        wait_until(|| self.ottla(&["cluster", "health"]).code == exit::SUCCESS);
    }

    /// Runs a command with empty input.
    pub(crate) fn ottla(&self, args: &[&str]) -> Outcome {
        self.spawn(args).wait()
    }

    pub(crate) fn ottla_with_input(&self, args: &[&str], input: impl AsRef<[u8]>) -> Outcome {
        let running = self.spawn(args);
        let mut stdin = running.process.child().stdin.take().unwrap();
        let input = input.as_ref().to_vec();
        // Ignore write errors, because a failing command may exit before it has read all of its input.
        thread::spawn(move || stdin.write_all(&input));
        running.wait()
    }

    /// Creates a topic with a unique name, and waits until every live broker lists it.
    pub(crate) fn create_topic(&self, partitions: u32) -> String {
        let topic = unique("topic");
        self.ottla(&["topic", "create", &topic, "--partitions", &partitions.to_string()]).success();
        self.await_topic(&topic);
        topic
    }

    /// Waits for the brokers to apply all earlier metadata changes, so that it does not matter which broker the next
    /// command queries. A marker topic is enough for this: brokers apply changes in order.
    pub(crate) fn await_metadata(&self) {
        let marker = unique("marker");
        self.ottla(&["topic", "create", &marker, "--partitions", "1", "--replication-factor", "1"]).success();
        self.await_topic(&marker);
        self.ottla(&["topic", "delete", &marker, "--yes"]).success();
        self.await_each_broker(|metadata| !lists_topic(metadata, &marker));
    }

    /// Waits until every live broker lists `topic`. `topic create` waits for this too, but gives up silently.
    pub(crate) fn await_topic(&self, topic: &str) {
        self.await_each_broker(|metadata| lists_topic(metadata, topic));
    }

    pub(crate) fn spawn(&self, args: &[&str]) -> Running {
        let registry = self.registry().map(|url| ("OTTLA_REGISTRY", url));
        Running::spawn(command(args).env("OTTLA_BOOTSTRAP", self.bootstrap()).envs(registry))
    }
}

fn quick_settings() -> impl Iterator<Item = &'static str> {
    include_str!("quick.properties").lines().filter(|line| !line.starts_with('#'))
}

fn lists_topic(metadata: &MetadataResponse, topic: &str) -> bool {
    metadata.topics.iter().any(|it| it.name.as_deref() == Some(topic))
}

/// Returns the name of the running test, which is the name of its thread.
pub(crate) fn test_name() -> String {
    thread::current().name().expect("the thread is named after its test").to_owned()
}

/// Sends a command to the control socket, and waits until it is complete. Returns false if there is no such socket.
fn send_control(command: &str) -> bool {
    let Ok(address) = std::env::var(CONTROL_SOCKET) else { return false };
    let mut stream = TcpStream::connect(address).unwrap();
    writeln!(stream, "{command}").unwrap();
    assert_eq!(std::io::read_to_string(stream).unwrap().trim_end(), "ok", "`{command}` failed");
    true
}

/// A running command. It is killed when dropped, or when it exceeds the test timeout.
pub(crate) struct Running {
    /// Dropping this stops the thread that enforces the timeout.
    _watchdog: mpsc::Sender<()>,
    process: Process,
    stdout: Option<BufReader<ChildStdout>>,
    stderr: JoinHandle<String>,
}

impl Running {
    pub(crate) fn spawn(command: &mut Command) -> Self {
        Self::spawn_with_stdout(command, Stdio::piped())
    }

    pub(crate) fn spawn_with_stdout(command: &mut Command, stdout: Stdio) -> Self {
        let process = Process::spawn_unread(command.stdin(Stdio::piped()).stdout(stdout).stderr(Stdio::piped()));
        let stdout = process.child().stdout.take().map(BufReader::new);
        let stderr = process.child().stderr.take().unwrap();
        let stderr = thread::spawn(move || std::io::read_to_string(stderr).unwrap());
        let (watchdog, dropped) = mpsc::channel();
        let pid = process.pid;
        thread::spawn(move || {
            if dropped.recv_timeout(TEST_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
                let _ = kill_process(pid, Signal::KILL);
            }
        });
        Self { _watchdog: watchdog, process, stdout, stderr }
    }

    pub(crate) fn write(&mut self, input: impl AsRef<[u8]>) {
        self.process.child().stdin.as_mut().unwrap().write_all(input.as_ref()).unwrap();
    }

    /// Waits for the next line of output, and returns it without its line break.
    #[track_caller]
    pub(crate) fn read_line(&mut self) -> String {
        self.try_read_line().expect("the command prints another line")
    }

    /// Like `read_line`, but returns `None` at the end of the output.
    pub(crate) fn try_read_line(&mut self) -> Option<String> {
        self.stdout.as_mut().unwrap().lines().next().map(Result::unwrap)
    }

    /// Closes the pipe, as `head` does once it has enough lines.
    pub(crate) fn close_stdout(&mut self) {
        self.stdout = None;
    }

    pub(crate) fn signal(&self, signal: Signal) {
        self.process.signal(signal);
    }

    /// Closes the input, and waits for the command to exit.
    pub(crate) fn wait(self) -> Outcome {
        self.process.child().stdin = None;
        self.wait_with_open_input()
    }

    /// Waits for the command to exit, and keeps its input open meanwhile.
    pub(crate) fn wait_with_open_input(mut self) -> Outcome {
        let _input = self.process.child().stdin.take();
        let mut stdout = Vec::new();
        if let Some(pipe) = &mut self.stdout {
            pipe.read_to_end(&mut stdout).unwrap();
        }
        let status = self.process.child().wait().unwrap();
        let stderr = self.stderr.join().unwrap();
        let stopped_by = status.signal().filter(|raw| [Signal::INT, Signal::TERM].map(Signal::as_raw).contains(raw));
        assert!(status.code().is_none_or(|code| code < 128), "must die from the signal, not exit with {status}");
        let code = status.code().or(stopped_by.map(|raw| 128 + raw));
        let code = code.unwrap_or_else(|| panic!("the command timed out or crashed ({status}): {stderr}"));
        Outcome { code, stdout, stderr }
    }
}

/// The exit code and output of a command.
#[derive(Debug)]
pub(crate) struct Outcome {
    /// The exit code, as a shell reports it. If a signal ended the command, this is 128 plus the signal's number.
    pub(crate) code: i32,
    /// The output that `Running::read_line` has not consumed.
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: String,
}

impl Outcome {
    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }

    /// Asserts that the command succeeded, and returns its output.
    #[track_caller]
    pub(crate) fn success(&self) -> String {
        assert_eq!(self.code, exit::SUCCESS, "{}{}", self.text(), self.stderr);
        self.text()
    }

    /// Like `success`, for `--output json`.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.success()).unwrap()
    }

    /// Asserts that the command printed exactly one error and exited with `code`. Returns its standard error.
    #[track_caller]
    pub(crate) fn failure(&self, code: i32) -> String {
        let errors = self.stderr.lines().filter(|line| line.starts_with("error:")).count();
        assert_eq!((self.code, errors), (code, 1), "{}{}", self.text(), self.stderr);
        self.stderr.clone()
    }
}

/// Returns a topic or group name that is unique across tests and test runs.
pub(crate) fn unique(prefix: &str) -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    // With a fixed width, no name is a prefix of another.
    format!("{prefix}-{now_ms:x}-{:04}", COUNT.fetch_add(1, Ordering::Relaxed))
}
