//! Runs `ottla` as a child process.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::ops::Deref;
use std::os::unix::fs::OpenOptionsExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use serde_json::Value;

use super::{TEST_TIMEOUT, TempDir, eventually, http};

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

/// Runs an `ottla` command with JSON output. Returns its exit code and the items that it prints.
pub(crate) fn run_json(args: &[&str]) -> (i32, Value) {
    let output = command(args).args(["-o", "json"]).output().unwrap();
    let document: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    (output.status.code().unwrap(), document["items"].clone())
}

/// Builds an `ottla start` command whose log goes to a pipe.
pub(crate) fn start_command(args: &[&str]) -> Command {
    // Raise the open file limit: some tests open thousands of sockets, and macOS starts with a limit of 256.
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_ottla"));
    command.args(["start", "--log-format", "json"]).args(super::ports::assign(args));
    // Without this flag, the nodes of all tests would compete for the registry's default port.
    let registry_settings = ["--registry-port", "--no-registry", "ottla.registry."];
    if !args.iter().any(|arg| registry_settings.iter().any(|setting| arg.contains(setting))) {
        // A node of `--nodes` binds the same port again when it restarts, so avoid ephemeral ports.
        let port = if args.contains(&"--nodes") { super::ports::free_port() } else { 0 };
        command.arg(format!("--registry-port={port}"));
    }
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    command
}

/// Like `start_command`, with free Kafka and HTTP ports.
pub(crate) fn node_command(args: &[&str]) -> Command {
    start_command(&[&["--port", "0", "--http-port", "0"], args].concat())
}

/// Wraps a node's command so that the node cannot raise its open file limit above `limit`.
pub(crate) fn with_open_file_limit(limit: u64, node: &Command) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("ulimit -n {limit} && exec \"$0\" \"$@\"")]).arg(node.get_program());
    command.args(node.get_args()).stdin(Stdio::null()).stdout(Stdio::null());
    command
}

/// Opens a pseudo-terminal. Returns the master side for the test, and the terminal device for a child process.
pub(crate) fn open_terminal() -> (File, File) {
    let terminal = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    grantpt(&terminal).unwrap();
    unlockpt(&terminal).unwrap();
    let name = ptsname(&terminal, Vec::new()).unwrap().into_string().unwrap();
    (terminal.into(), File::options().read(true).write(true).custom_flags(libc::O_NOCTTY).open(name).unwrap())
}

/// A child process. Dropping it kills the process, and prints its log if the test has failed.
pub(crate) struct Process {
    child: Mutex<Child>,
    pub(crate) pid: Pid,
    pub(crate) lines: Arc<LogLines>,
}

impl Process {
    /// Spawns a node on free ports, without waiting until it is ready.
    pub(crate) fn start(args: &[&str]) -> Self {
        Self::spawn(&mut node_command(args))
    }

    /// Spawns a command, and reads its log.
    pub(crate) fn spawn(command: &mut Command) -> Self {
        let process = Self::spawn_unread(command.stderr(Stdio::piped()));
        process.read_log();
        process
    }

    /// Spawns a command, and leaves its standard error to the caller.
    pub(crate) fn spawn_unread(command: &mut Command) -> Self {
        let child = command.spawn().unwrap();
        Self { pid: Pid::from_child(&child), child: Mutex::new(child), lines: Arc::default() }
    }

    /// Starts reading standard error into `lines`.
    pub(crate) fn read_log(&self) {
        let stderr = self.child().stderr.take().unwrap();
        let lines = Arc::clone(&self.lines);
        std::thread::spawn(move || lines.read(stderr));
    }

    pub(crate) fn child(&self) -> MutexGuard<'_, Child> {
        self.child.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the process has written the ready file at `path`, and returns its content.
    pub(crate) fn ready_file(&self, path: &str) -> Value {
        let content = eventually(|| {
            assert!(self.is_running(), "the node exited");
            std::fs::read(path).ok()
        });
        serde_json::from_slice(&content).unwrap()
    }

    /// Sends a signal. For SIGSTOP, also waits until all threads have stopped, because until then the others run on.
    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(self.pid, signal).unwrap();
        if signal == Signal::STOP {
            let options = WaitIdOptions::STOPPED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
            eventually(|| waitid(WaitId::Pid(self.pid), options).unwrap());
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.child().try_wait().unwrap().is_none()
    }

    /// Waits for the process to exit.
    #[track_caller]
    pub(crate) fn wait(&self) -> ExitStatus {
        eventually(|| self.child().try_wait().unwrap())
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(crate) fn stop(&self) -> ExitStatus {
        self.signal(Signal::TERM);
        self.wait()
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub(crate) fn kill(&self) {
        let _ = self.child().kill();
        let _ = self.child().wait();
    }

    /// Asserts that the process logs `message` and exits with `code`. Returns the log line.
    #[track_caller]
    pub(crate) fn assert_fails(&self, code: i32, message: &str) -> String {
        let line = self.lines.expect(message);
        assert_eq!(self.wait().code(), Some(code));
        line.to_string()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            self.lines.all().iter().for_each(|line| eprintln!("{line}"));
        }
    }
}

/// The log lines that a process has written so far.
#[derive(Default)]
pub(crate) struct LogLines {
    state: Mutex<(Vec<Value>, bool)>,
    more: Condvar,
}

impl LogLines {
    fn read(&self, from: impl std::io::Read) {
        for line in BufReader::new(from).lines().map_while(Result::ok) {
            let value = serde_json::from_str(&line).unwrap_or(Value::String(line));
            self.state.lock().unwrap().0.push(value);
            self.more.notify_all();
        }
        self.state.lock().unwrap().1 = true;
        self.more.notify_all();
    }

    /// Waits for the first line that contains `text`. Returns `None` if the process exits without logging one.
    pub(crate) fn find(&self, text: &str) -> Option<Value> {
        let find_match = |lines: &[Value]| lines.iter().find(|line| line.to_string().contains(text)).cloned();
        let state = self.state.lock().unwrap();
        let wait =
            self.more.wait_timeout_while(state, TEST_TIMEOUT, |(lines, ended)| !*ended && find_match(lines).is_none());
        let (state, timeout) = wait.unwrap();
        let found = find_match(&state.0);

        // A panic must not poison the lock, because the process prints its lines when it is dropped.
        drop(state);
        assert!(!timeout.timed_out(), "no line with {text:?} in {:#?}", self.all());
        found
    }

    /// Like `find`, but the line must exist.
    #[track_caller]
    pub(crate) fn expect(&self, text: &str) -> Value {
        self.find(text).unwrap_or_else(|| panic!("the process exited without logging {text:?}"))
    }

    /// Returns the number of lines so far that contain `text`.
    pub(crate) fn count(&self, text: &str) -> usize {
        self.all().iter().filter(|line| line.to_string().contains(text)).count()
    }

    pub(crate) fn all(&self) -> Vec<Value> {
        self.state.lock().unwrap().0.clone()
    }
}

/// The process of one node that has become ready.
pub(crate) struct Node {
    process: Process,
    pub(crate) kafka: SocketAddr,
    pub(crate) http: SocketAddr,
    /// Declared last, so that it is removed after the process has ended.
    _data: Option<TempDir>,
}

impl Node {
    /// Starts a node on free ports and waits until it is ready.
    pub(crate) fn start(args: &[&str]) -> Self {
        Self::spawn(&mut node_command(args))
    }

    /// Like `start`, with `data` as the data directory.
    pub(crate) fn start_on(data: &str, args: &[&str]) -> Self {
        Self::start(&[&["--data", data], args].concat())
    }

    /// Like `start`, with a new data directory that is removed with the node.
    pub(crate) fn start_empty(args: &[&str]) -> Self {
        let dir = TempDir::new("node");
        let node = Self::start_on(&dir.join("data"), args);
        Self { _data: Some(dir), ..node }
    }

    /// Spawns a command that runs a node, and waits until the node is ready.
    pub(crate) fn spawn(command: &mut Command) -> Self {
        let process = Process::spawn(command);
        let ready = process.lines.expect("Node is ready");
        Self { kafka: socket_address(&ready["kafka"]), http: socket_address(&ready["http"]), process, _data: None }
    }

    /// Returns the address that the node logs for other nodes to join.
    pub(crate) fn join_address(&self) -> String {
        let hint = self.lines.expect("Other nodes can join");
        hint["message"].as_str().unwrap().split_whitespace().last().unwrap().to_owned()
    }

    /// Sends an HTTP GET and returns the status and body.
    pub(crate) fn get(&self, path: &str) -> (u16, String) {
        let (status, _, body) = http::get(self.http, path, &[]);
        (status, body)
    }

    /// Returns the node's metrics by name.
    pub(crate) fn metrics(&self) -> BTreeMap<String, f64> {
        let (status, text) = self.get("/metrics");
        assert_eq!(status, 200);
        text.lines()
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| line.split_once(' '))
            .filter_map(|(name, value)| Some((name.to_owned(), value.parse().ok()?)))
            .collect()
    }

    /// Returns the peak resident set size, in MiB. On Linux, this excludes the pages of the executable.
    pub(crate) fn peak_memory_mib(&self) -> u64 {
        if !cfg!(target_os = "linux") {
            // Only Linux reports the peak of a running process, so use the current size on other systems.
            let ps =
                Command::new("ps").args(["-o", "rss=", "-p", &self.pid.as_raw_nonzero().to_string()]).output().unwrap();
            return String::from_utf8_lossy(&ps.stdout).trim().parse::<u64>().unwrap() / 1024;
        }
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid.as_raw_nonzero())).unwrap();
        let kib = |field: &str| {
            let line = status.lines().find(|line| line.starts_with(field)).unwrap();
            line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap()
        };
        (kib("VmHWM:") - kib("RssFile:")) / 1024
    }
}

impl Deref for Node {
    type Target = Process;

    fn deref(&self) -> &Process {
        &self.process
    }
}

/// Parses an address from a log line or a ready file.
pub(crate) fn socket_address(value: &Value) -> SocketAddr {
    value.as_str().unwrap().parse().unwrap()
}
