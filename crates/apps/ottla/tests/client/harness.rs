//! Starts clusters, and runs `ottla` commands against them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::os::unix::process::ExitStatusExt as _;
use std::process::{ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use ottla_protocol::messages::{MetadataResponse, ResponseBody};
pub(crate) use rustix::process::Signal;
use rustix::process::{Pid, kill_process};
use serde_json::Value;

use crate::client::Client;
use crate::process::{self, KillOnDrop, LogLines, TEST_TIMEOUT, TempDir};

const EXTERNAL_CLUSTER: &str = "OTTLA_TEST_BOOTSTRAP";
/// The address at which `conformance/client` accepts commands for the external cluster.
const CONTROL_SOCKET: &str = "OTTLA_TEST_CONTROL";

const QUICK_SETTINGS: &str = include_str!("quick.properties");

/// A cluster for one test.
pub(crate) struct Cluster {
    /// The brokers' addresses, in the order of their ids, which start at 1.
    bootstrap: String,
    /// The URL of node 1's schema registry. `None` for an external cluster.
    registry: Option<String>,
    killed: Mutex<BTreeSet<i32>>,
    /// `None` for an external cluster.
    nodes: Option<Nodes>,
}

/// An `ottla start` process.
struct Nodes {
    process: Mutex<KillOnDrop>,
    log: Arc<LogLines>,
    /// Declared last, so that it is removed after the process has ended.
    _data: TempDir,
}

impl Cluster {
    /// Returns the external cluster, or starts one node.
    pub(crate) fn start() -> Self {
        Self::external().unwrap_or_else(|| Self::own(1))
    }

    /// Returns the external cluster, or starts three nodes.
    pub(crate) fn with_three_brokers() -> Self {
        Self::external().unwrap_or_else(|| Self::own(3))
    }

    /// Returns brokers 1 to 3 for this test's exclusive use, so the test may kill them. They have no topics
    /// except internal ones. The name of the test must start with `exclusive_`.
    pub(crate) fn exclusive() -> Self {
        Self::exclusive_with(&[])
    }

    /// Like `exclusive`, with more arguments for `ottla start`. `conformance/client` must apply the same settings.
    pub(crate) fn exclusive_with(args: &[&str]) -> Self {
        Self::controlled("reset").unwrap_or_else(|| Self::own_with(3, args).await_brokers(3))
    }

    /// Like `exclusive`, but the cluster has no topics at all. This may restart the whole external cluster.
    pub(crate) fn exclusive_and_empty() -> Self {
        Self::controlled("erase").unwrap_or_else(|| Self::own(3))
    }

    /// Starts Ottla nodes with the ids 1 to `count`, even if there is an external cluster.
    pub(crate) fn own(count: u16) -> Self {
        let cluster = Self::own_with(count, &[]);
        if count > 1 { cluster.await_brokers(count) } else { cluster }
    }

    /// Like `own`, with more arguments for `ottla start`. The brokers may not know each other yet.
    pub(crate) fn own_with(count: u16, args: &[&str]) -> Self {
        send_control(&format!("uses own {}", test_name()));
        let data = TempDir::new("cluster");
        let (nodes, ready_file) = (count.to_string(), data.join("ready.json"));
        let mut all = vec!["--ephemeral", "--nodes", &nodes, "--port", "0", "--http-port", "0"];
        all.extend(["--ready-file", ready_file.as_str()]);
        let settings = QUICK_SETTINGS.lines().filter(|line| !line.starts_with('#'));
        all.extend(settings.flat_map(|setting| ["--set", setting]).chain(args.iter().copied()));
        let mut command = process::command(&all);
        // A killed process does not remove its temporary directory, so put that directory inside `data`.
        command.env("TMPDIR", &data.0).env_remove(EXTERNAL_CLUSTER).env_remove(CONTROL_SOCKET);
        let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
        let log = process::read_log(&mut child);
        let process = Mutex::new(KillOnDrop(child));
        let ready = log.find(if count == 1 { "Node is ready" } else { "nodes are ready" });
        let ready = ready.unwrap_or_else(|| panic!("the cluster did not start: {:#?}", log.all()));
        let addresses: Value = serde_json::from_slice(&std::fs::read(&ready_file).unwrap()).unwrap();
        Self {
            registry: addresses["registry"].as_str().map(|address| format!("http://{address}")),
            bootstrap: ready["kafka"].as_str().unwrap().to_owned(),
            killed: Mutex::default(),
            nodes: Some(Nodes { process, log, _data: data }),
        }
    }

    fn external() -> Option<Self> {
        let bootstrap = std::env::var(EXTERNAL_CLUSTER).ok()?;
        send_control(&format!("uses external {}", test_name()));
        Some(Self { bootstrap, registry: None, killed: Mutex::default(), nodes: None })
    }

    /// Returns the external cluster if it has a control socket, after preparing it with `command`.
    fn controlled(command: &str) -> Option<Self> {
        assert!(test_name().contains("::exclusive_"), "the name of this test must start with `exclusive_`");
        if send_control(command) { Self::external() } else { None }
    }

    /// The brokers' addresses, comma-separated.
    pub(crate) fn bootstrap(&self) -> &str {
        &self.bootstrap
    }

    /// The URL of the schema registry.
    pub(crate) fn registry(&self) -> Option<&str> {
        self.registry.as_deref()
    }

    /// Stops a node without a controlled shutdown. The cluster must have several nodes.
    pub(crate) fn kill(&self, node_id: i32) {
        self.control(&format!("kill {node_id}"), &format!("Node {node_id} was killed"));
        self.killed.lock().unwrap().insert(node_id);
    }

    /// Starts a node that was killed, and waits until it is back in every ISR. Killing the next node any earlier could
    /// leave a partition without an in-sync replica.
    pub(crate) fn restart(&self, node_id: i32) {
        self.control(&format!("start {node_id}"), &format!("Node {node_id} is ready again"));
        self.killed.lock().unwrap().remove(&node_id);
        eventually(|| (self.ottla(&["cluster", "health"]).code == 0).then_some(()));
    }

    fn control(&self, command: &str, confirmation: &str) {
        let Some(nodes) = &self.nodes else {
            assert!(test_name().contains("::exclusive_"), "only an exclusive test may disrupt the external cluster");
            assert!(send_control(command), "the external cluster has no control socket");
            return;
        };
        let confirmations = || nodes.log.all().iter().filter(|line| line["message"] == confirmation).count();
        let before = confirmations();
        writeln!(nodes.process.lock().unwrap().0.stdin.as_mut().unwrap(), "{command}").unwrap();
        eventually(|| (confirmations() > before).then_some(()));
    }

    /// Runs a command with empty input.
    pub(crate) fn ottla(&self, args: &[&str]) -> Outcome {
        self.spawn(args).wait()
    }

    pub(crate) fn ottla_with_input(&self, args: &[&str], input: impl AsRef<[u8]>) -> Outcome {
        let mut running = self.spawn(args);
        let (mut stdin, input) = (running.process.0.stdin.take().unwrap(), input.as_ref().to_vec());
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

    /// Waits until each broker lists all `count` brokers. A node may be ready before it knows the others.
    fn await_brokers(self, count: u16) -> Self {
        self.await_each_broker(|metadata| metadata.brokers.len() == usize::from(count));
        self
    }

    /// Polls each broker that was not killed until its metadata meets `condition`.
    fn await_each_broker(&self, condition: impl Fn(&MetadataResponse) -> bool) {
        let killed = self.killed.lock().unwrap().clone();
        for (_, broker) in (1..).zip(self.bootstrap.split(',')).filter(|(id, _)| !killed.contains(id)) {
            eventually(|| {
                let mut client = broker.to_socket_addrs().unwrap().find_map(|it| Client::try_connect(it).ok())?;
                matches!(client.metadata(), Ok(ResponseBody::Metadata(metadata)) if condition(&metadata)).then_some(())
            });
        }
    }

    pub(crate) fn spawn(&self, args: &[&str]) -> Running {
        let registry = self.registry().map(|url| ("OTTLA_REGISTRY", url));
        Running::spawn(command(args).env("OTTLA_BOOTSTRAP", &self.bootstrap).envs(registry))
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        if thread::panicking() {
            self.log.all().iter().rev().take(30).rev().for_each(|line| eprintln!("{line}"));
        }
    }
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

/// Builds an `ottla` command that the user's environment and profiles do not affect.
pub(crate) fn command(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ottla"));
    command.args(args).env_clear().envs(environment());
    command
}

/// The whole environment of a command.
pub(crate) fn environment() -> BTreeMap<&'static str, String> {
    [("XDG_CONFIG_HOME", format!("{}/no-profiles", env!("CARGO_TARGET_TMPDIR"))), ("TZ", "UTC".to_owned())].into()
}

/// A running command. It is killed when dropped, or when it exceeds the test timeout.
pub(crate) struct Running {
    /// Dropping this stops the thread that enforces the timeout.
    _watchdog: mpsc::Sender<()>,
    process: KillOnDrop,
    stdout: Option<BufReader<ChildStdout>>,
    stderr: JoinHandle<String>,
}

impl Running {
    pub(crate) fn spawn(command: &mut Command) -> Self {
        Self::spawn_with_stdout(command, Stdio::piped())
    }

    pub(crate) fn spawn_with_stdout(command: &mut Command, stdout: Stdio) -> Self {
        let mut child = command.stdin(Stdio::piped()).stdout(stdout).stderr(Stdio::piped()).spawn().unwrap();
        let (stdout, stderr) = (child.stdout.take().map(BufReader::new), child.stderr.take().unwrap());
        let stderr = thread::spawn(move || std::io::read_to_string(stderr).unwrap());
        let ((watchdog, dropped), pid) = (mpsc::channel(), Pid::from_child(&child));
        thread::spawn(move || {
            if dropped.recv_timeout(TEST_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
                let _ = kill_process(pid, Signal::KILL);
            }
        });
        Self { _watchdog: watchdog, process: KillOnDrop(child), stdout, stderr }
    }

    pub(crate) fn write(&mut self, input: impl AsRef<[u8]>) {
        self.process.0.stdin.as_mut().unwrap().write_all(input.as_ref()).unwrap();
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
        kill_process(Pid::from_child(&self.process.0), signal).unwrap();
    }

    /// Closes the input, and waits for the command to exit.
    pub(crate) fn wait(mut self) -> Outcome {
        self.process.0.stdin = None;
        self.wait_with_open_input()
    }

    /// Waits for the command to exit, and keeps its input open meanwhile.
    pub(crate) fn wait_with_open_input(mut self) -> Outcome {
        let _input = self.process.0.stdin.take();
        let mut stdout = Vec::new();
        if let Some(pipe) = &mut self.stdout {
            pipe.read_to_end(&mut stdout).unwrap();
        }
        let (status, stderr) = (self.process.0.wait().unwrap(), self.stderr.join().unwrap());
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
        assert_eq!(self.code, 0, "{}{}", self.text(), self.stderr);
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

/// Polls until `attempt` returns a value.
#[track_caller]
pub(crate) fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        if let Some(value) = attempt() {
            return value;
        }
        assert!(Instant::now() < deadline, "the condition was not met in time");
        thread::sleep(Duration::from_millis(20));
    }
}
