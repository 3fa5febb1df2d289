//! Commands that receive malformed responses.

use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread;

use ottla_random::split_mix;

use crate::failures::closed_port;
use crate::testkit::{Cluster, exit, proxy, wait_until};

const SEEDS_PER_COMMAND: usize = 8;
const COMMANDS_PER_THREAD: usize = 3;
const COMMANDS: [&str; 18] = [
    "topic list",
    "topic describe orders",
    "topic create new-SEED -p 1",
    "group list",
    "group describe active",
    "group lag",
    "group explain idle --observe 0s",
    "group seek idle --to 1970-01-01T00:00:01Z --dry-run",
    "config get -t orders",
    "config set -t orders retention.ms=7d",
    "txn list",
    "txn list --hanging",
    "txn describe checkout",
    "cluster info",
    "cluster health",
    "cluster quorum",
    "broker list",
    "partition balance --dry-run",
];

const API_VERSIONS_KEY: [u8; 2] = 18_i16.to_be_bytes();
/// The correlation id, and the count of tagged fields in a flexible header.
const RESPONSE_HEADER_BYTES: usize = 5;

/// Returns the random seed with which to corrupt the response to `request`, or `None` to leave the response intact.
/// Each command passes its seed as its client id, so that the corruption does not depend on other commands that run in
/// parallel.
fn seed_of(request: &[u8]) -> Option<u64> {
    let (header, rest) = request.split_first_chunk::<8>().filter(|(header, _)| header[..2] != API_VERSIONS_KEY)?;
    let (length, rest) = rest.split_first_chunk::<2>()?;
    let client_id = rest.get(..usize::from(u16::from_be_bytes(*length)))?;
    let mut seed = str::from_utf8(client_id).ok()?.parse::<u64>().ok()?;
    Some(split_mix(&mut seed) ^ u64::from_be_bytes(*header))
}

/// Changes one field or byte in half of the responses. The rest stay intact, so that commands make progress.
fn mutate(body: &mut [u8], mut seed: u64) {
    let mut below = |bound: usize| usize::try_from(split_mix(&mut seed) % bound as u64).unwrap();
    if body.is_empty() || below(2) == 0 {
        return;
    }
    // Prefer bytes that look like a small number, -1 or a timestamp, so that the response usually still decodes.
    let width: usize = [2, 4, 8, 8][below(4)];
    let is_number = |field: &[u8]| {
        field[..width - 1].iter().all(|byte| *byte == 0)
            || field.iter().all(|byte| *byte == 0xff)
            || (width == 8 && field.starts_with(&[0, 0, 1]))
    };
    let starts: Vec<_> = body.windows(width).enumerate().filter(|(_, it)| is_number(it)).map(|(at, _)| at).collect();
    if starts.is_empty() || below(5) == 0 {
        let at = below(body.len());
        body[at] ^= 1_u8 << below(8);
    } else {
        let at = starts[below(starts.len())];
        let value = [-1, 0, i64::MIN, i64::MAX][below(4)];
        // Truncating an extreme value to its first `width` bytes gives the same extreme of the narrower integer type.
        body[at..at + width].copy_from_slice(&value.to_be_bytes()[..width]);
    }
}

fn start_proxy(address: &str, cluster: &Cluster) {
    let port = i32::from(address.parse::<SocketAddr>().unwrap().port());
    // The host as a compact string, and the port.
    let encoded = [&b"\x0a127.0.0.1"[..], &port.to_be_bytes()[..]].concat();
    proxy::start(address, cluster.bootstrap(), move |request, response| {
        let (Some(seed), Some(body)) = (seed_of(request), response.get_mut(RESPONSE_HEADER_BYTES..)) else { return };
        let address_at = body.windows(encoded.len()).position(|it| *it == *encoded);
        mutate(body, seed);
        // Restore the address, because a corrupted one could reach another test's node or cause a DNS lookup.
        if let Some(at) = address_at {
            body[at..at + encoded.len()].copy_from_slice(&encoded);
        }
    });
}

#[test]
fn no_command_panics_or_hangs() {
    let address = closed_port();
    let cluster = Cluster::own_process(1, &["--set", &format!("advertised.listeners=PLAINTEXT://{address}")]);
    start_proxy(&address, &cluster);
    cluster.run("topic create orders -p 2").success();
    cluster.run("produce orders a b c").success();
    cluster.run("group seek idle --to 0 -t orders --create --yes").success();
    let mut member = cluster.spawn(&["consume", "orders", "--group", "active"]);
    member.read_line();
    let mut transaction = cluster.spawn(&["produce", "orders", "--transactional-id", "checkout"]);
    transaction.write("d\n");
    wait_until(|| cluster.run("txn list --open -o name").text().contains("checkout"));

    let check = |index: usize, command: &str| {
        // With intact responses, the command works. `CHECK_FAILED` only means that a check found a problem.
        let intact = cluster.run(&format!("{command} -b {address}"));
        assert!(matches!(intact.code, exit::SUCCESS | exit::CHECK_FAILED), "`{command}`: {}", intact.stderr);
        for seed in index * SEEDS_PER_COMMAND..(index + 1) * SEEDS_PER_COMMAND {
            let command = command.replace("SEED", &seed.to_string());
            let line = format!("{command} -b {address} --timeout 400ms -X client.id={seed}");
            // The harness panics if the command aborts or hangs.
            let outcome = catch_unwind(AssertUnwindSafe(|| cluster.run(&line)));
            let outcome = outcome.unwrap_or_else(|_| panic!("seed {seed}: `{line}` crashed or hung"));
            let has_panicked = outcome.code == exit::PANICKED || outcome.stderr.contains("panicked");
            assert!(!has_panicked, "seed {seed}: `{line}` panicked: {}", outcome.stderr);
        }
    };
    let commands = Vec::from_iter(COMMANDS.into_iter().enumerate());
    thread::scope(|scope| {
        for chunk in commands.chunks(COMMANDS_PER_THREAD) {
            scope.spawn(move || chunk.iter().for_each(|&(index, command)| check(index, command)));
        }
    });
}
