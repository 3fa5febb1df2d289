//! Allocates ports for test nodes below the ephemeral range, which starts at 32768 on Linux and 49152 on macOS.
//!
//! The kernel can reassign an ephemeral port while its node is down, either to an outgoing connection or to the node of
//! another test. The ports allocated here are not reused within a test run.

use std::net::TcpStream;
use std::sync::atomic::{AtomicU32, Ordering};

/// The allocated ports stay below 20000, because the conformance tests use the ports from 20000 upward.
const FIRST_PORT: u32 = 10_000;
const BLOCKS: u32 = 5 * BLOCKS_PER_THOUSAND;
/// Every second thousand is left out, because a node's controller listens 1001 above its port for clients.
const BLOCKS_PER_THOUSAND: u32 = 330;
/// Ports are allocated in blocks of three, because `--nodes 3` uses consecutive ports.
const BLOCK_SIZE: u32 = 3;

/// Returns the first of three consecutive free ports.
pub(crate) fn free_port() -> u32 {
    static ALLOCATED: AtomicU32 = AtomicU32::new(0);
    // Concurrent test runs start at different blocks.
    let first_block = std::process::id() % BLOCKS * 1_009;
    let next_block = || (first_block + ALLOCATED.fetch_add(1, Ordering::Relaxed)) % BLOCKS;
    // Test each port by connecting to it instead of binding it. Another thread may be starting a child process. That
    // child could inherit a bound socket and keep the port in use.
    (0..BLOCKS)
        .map(|_| next_block())
        .map(|block| FIRST_PORT + block / BLOCKS_PER_THOUSAND * 2_000 + block % BLOCKS_PER_THOUSAND * BLOCK_SIZE)
        .find(|first| (*first..first + BLOCK_SIZE).all(|port| TcpStream::connect(format!("127.0.0.1:{port}")).is_err()))
        .expect("a free port below 19000")
}

/// Replaces the `0` in arguments such as `--port 0` with a free port. The single-argument form `--port=0` is left
/// unchanged.
pub(crate) fn assign(args: &[&str]) -> Vec<String> {
    let previous = [""].iter().chain(args);
    let assign = |(flag, arg): (&&str, &&str)| {
        if flag.ends_with("-port") && *arg == "0" { free_port().to_string() } else { (*arg).to_owned() }
    };
    previous.zip(args).map(assign).collect()
}
