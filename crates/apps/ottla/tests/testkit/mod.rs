//! The harness that the `node` and `client` tests share.

mod client;
mod cluster;
mod console;
#[allow(dead_code, reason = "only the client tests use some of the codes")]
pub(crate) mod exit;
mod help;
pub(crate) mod http;
mod ports;
mod problems;
mod process;
pub(crate) mod proxy;

use std::fmt::Display;
use std::path::Path;
use std::time::{Duration, Instant};

pub(crate) use self::{client::*, cluster::*, console::*, help::*, ports::*, problems::*, process::*};

/// How long a test waits for a response, a log line or a command before it fails.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Sends a request, and returns the response of the API `$api`.
macro_rules! call {
    ($client:expr, $api:ident, $version:expr, $request:expr) => {{
        let response = $client.request($version, &$request.into()).unwrap();
        let ottla_protocol::messages::ResponseBody::$api(response) = response else {
            panic!("unexpected response type")
        };
        response
    }};
}
pub(crate) use call;

/// Polls until `attempt` succeeds. Panics with the last error if it never does.
#[track_caller]
pub(crate) fn retry<T, E: Display>(mut attempt: impl FnMut() -> Result<T, E>) -> T {
    let started_at = Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            // Leave time for another attempt after one that has timed out.
            Err(error) => assert!(started_at.elapsed() < 2 * TEST_TIMEOUT, "timed out: {error}"),
        }
        // Back off during a long wait, to leave CPU time for the nodes.
        std::thread::sleep((started_at.elapsed() / 20).clamp(Duration::from_millis(5), Duration::from_millis(100)));
    }
}

/// Polls until `attempt` returns a value.
#[track_caller]
pub(crate) fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    retry(|| attempt().ok_or("the condition never held"))
}

/// Polls until `get` returns a value that `is_expected`, and returns that value.
#[track_caller]
pub(crate) fn poll_until<T>(mut get: impl FnMut() -> T, is_expected: impl Fn(&T) -> bool) -> T {
    eventually(|| {
        let value = get();
        is_expected(&value).then_some(value)
    })
}

#[track_caller]
pub(crate) fn wait_until(mut condition: impl FnMut() -> bool) {
    eventually(|| condition().then_some(()));
}

/// A temporary directory that is removed when dropped.
pub(crate) struct TempDir(tempfile::TempDir);

impl TempDir {
    pub(crate) fn new(name: &str) -> Self {
        Self(tempfile::TempDir::with_prefix_in(format!("{name}-"), env!("CARGO_TARGET_TMPDIR")).unwrap())
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn join(&self, name: &str) -> String {
        self.path().join(name).to_str().unwrap().to_owned()
    }
}
