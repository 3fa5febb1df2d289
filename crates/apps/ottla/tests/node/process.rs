//! Runs `ottla start` as a child process.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use serde_json::Value;

/// How long a test waits for a condition before it fails.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A temporary directory that is removed when dropped.
pub(crate) struct TempDir(pub(crate) PathBuf);

impl TempDir {
    pub(crate) fn new(name: &str) -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}-{number}", std::process::id()));
        std::fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    pub(crate) fn join(&self, name: &str) -> String {
        self.0.join(name).to_str().unwrap().to_owned()
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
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
        assert!(!timeout.timed_out(), "no line with {text:?} in {:#?}", state.0);
        find_match(&state.0)
    }

    pub(crate) fn all(&self) -> Vec<Value> {
        self.state.lock().unwrap().0.clone()
    }
}

/// Kills the process when dropped, so that it cannot outlive a failed test.
pub(crate) struct KillOnDrop(pub(crate) Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Opens a pseudo-terminal. Returns the master side for the test, and the terminal device for a child process.
pub(crate) fn open_terminal() -> (File, File) {
    let terminal = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    grantpt(&terminal).unwrap();
    unlockpt(&terminal).unwrap();
    let name = ptsname(&terminal, Vec::new()).unwrap().into_string().unwrap();
    (terminal.into(), File::options().read(true).write(true).custom_flags(libc::O_NOCTTY).open(name).unwrap())
}

/// A running node process.
pub(crate) struct Node {
    child: Child,
    pub(crate) lines: Arc<LogLines>,
    pub(crate) kafka: SocketAddr,
    pub(crate) http: SocketAddr,
}

/// Spawns `ottla start` without waiting until the node is ready.
pub(crate) fn spawn(args: &[&str]) -> (Child, Arc<LogLines>) {
    spawn_with_stdin(Stdio::null(), args)
}

/// Asserts that a node with these arguments fails to start, and logs `message`.
#[track_caller]
pub(crate) fn assert_start_fails(args: &[&str], message: &str) {
    let (child, lines) = spawn(&[&["--port", "0", "--http-port", "0"], args].concat());
    let mut child = KillOnDrop(child);
    assert!(lines.find(message).is_some(), "{:#?}", lines.all());
    assert_eq!(child.0.wait().unwrap().code(), Some(1));
}

/// Like `spawn`, with a custom standard input.
pub(crate) fn spawn_with_stdin(stdin: Stdio, args: &[&str]) -> (Child, Arc<LogLines>) {
    let mut child = command(args).stdin(stdin).spawn().unwrap();
    let lines = read_log(&mut child);
    (child, lines)
}

/// Starts reading the log of a process.
pub(crate) fn read_log(child: &mut Child) -> Arc<LogLines> {
    let lines = Arc::new(LogLines::default());
    let (stderr, reader) = (child.stderr.take().unwrap(), Arc::clone(&lines));
    std::thread::spawn(move || reader.read(stderr));
    lines
}

/// Runs an `ottla` command with JSON output. Returns its exit code and the items that it prints.
pub(crate) fn run_json(args: &[&str]) -> (i32, Value) {
    let output = Command::new(env!("CARGO_BIN_EXE_ottla")).args(args).args(["-o", "json"]).output().unwrap();
    let document: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    (output.status.code().unwrap(), document["items"].clone())
}

/// Builds an `ottla start` command whose log goes to a pipe.
pub(crate) fn command(args: &[&str]) -> Command {
    // Raise the open file limit: some tests open thousands of sockets, and macOS starts with a limit of 256.
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_ottla"));
    command.args(["start", "--log-format", "json"]).args(super::ports::assign(args));
    // Without this flag, the nodes of all tests would compete for the registry's default port.
    let registry_settings = ["--registry-port", "--no-registry", "ottla.registry."];
    if !args.iter().any(|arg| registry_settings.iter().any(|setting| arg.contains(setting))) {
        // A node of an in-process cluster binds the same port again when it restarts, so avoid ephemeral ports.
        let port = if args.contains(&"--nodes") { super::ports::free_port() } else { 0 };
        command.arg(format!("--registry-port={port}"));
    }
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    command
}

impl Node {
    /// Starts a node on free ports and waits until it is ready.
    pub(crate) fn start(args: &[&str]) -> Self {
        Self::start_with_stdin(Stdio::null(), args)
    }

    /// Like `start`, with a custom standard input.
    pub(crate) fn start_with_stdin(stdin: Stdio, args: &[&str]) -> Self {
        let (child, lines) = spawn_with_stdin(stdin, &[&["--port", "0", "--http-port", "0"], args].concat());
        Self::wait_until_ready(child, lines)
    }

    /// Waits until a spawned node is ready.
    pub(crate) fn wait_until_ready(child: Child, lines: Arc<LogLines>) -> Self {
        let Some(line) = lines.find("Node is ready") else { panic!("the node did not start: {:#?}", lines.all()) };
        let address = |key: &str| line[key].as_str().unwrap().parse().unwrap();
        Self { kafka: address("kafka"), http: address("http"), child, lines }
    }

    /// Like `start`, with `data` as the data directory.
    pub(crate) fn start_on(data: &str, args: &[&str]) -> Self {
        Self::start(&[&["--data", data], args].concat())
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(crate) fn stop(self) -> ExitStatus {
        self.signal(Signal::TERM);
        self.wait()
    }

    /// Waits for the process to exit.
    pub(crate) fn wait(mut self) -> ExitStatus {
        self.child.wait().unwrap()
    }

    pub(crate) fn is_running(&mut self) -> bool {
        self.child.try_wait().unwrap().is_none()
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub(crate) fn kill(mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    /// Sends an HTTP GET and returns the status line and body.
    pub(crate) fn get(&self, path: &str) -> (String, String) {
        let (head, body) = http_get(self.http, path, "");
        (head.lines().next().unwrap().to_owned(), body)
    }

    /// Returns the node's metrics by name.
    pub(crate) fn metrics(&self) -> BTreeMap<String, f64> {
        let (status, text) = self.get("/metrics");
        assert!(status.contains("200"), "{status}");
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
            let ps = Command::new("ps").args(["-o", "rss=", "-p", &self.pid().to_string()]).output().unwrap();
            return String::from_utf8_lossy(&ps.stdout).trim().parse::<u64>().unwrap() / 1024;
        }
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid())).unwrap();
        let kib = |field: &str| {
            let line = status.lines().find(|line| line.starts_with(field)).unwrap();
            line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap()
        };
        (kib("VmHWM:") - kib("RssFile:")) / 1024
    }
}

/// Sends an HTTP GET with extra header lines, and returns the response head and body.
pub(crate) fn http_get(http: SocketAddr, path: &str, headers: &str) -> (String, String) {
    http_get_with_host(http, "localhost", path, headers)
}

/// Like [`http_get`], with a custom `Host` header.
pub(crate) fn http_get_with_host(http: SocketAddr, host: &str, path: &str, headers: &str) -> (String, String) {
    let mut stream = TcpStream::connect(http).unwrap();
    stream.set_read_timeout(Some(TEST_TIMEOUT)).unwrap();
    write!(stream, "GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n{headers}\r\n").unwrap();
    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();
    let (head, body) = text.split_once("\r\n\r\n").unwrap();
    (head.to_owned(), body.to_owned())
}

impl Drop for Node {
    fn drop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            let _ = self.child.kill();
            let _ = self.child.wait();
        }
        if std::thread::panicking() {
            for line in self.lines.all() {
                eprintln!("{line}");
            }
        }
    }
}
