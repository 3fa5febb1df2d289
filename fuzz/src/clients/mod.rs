//! Fuzzes the producer, the consumer and the admin client with the responses of a broken or hostile broker.
//!
//! Random bytes would rarely get past ApiVersions. A mock broker therefore builds a valid response to each request, and
//! the input says how to damage it.
//!
//! Input: one byte that selects the workload, one that selects the broker's versions and codec, and one [`Fault`] per
//! request.

mod broker;
mod workloads;

use std::collections::VecDeque;

use bytes::Bytes;
use ottla_client_core::{Client, ConnectionId, Effect, Input, Now};
use ottla_protocol::frame::{DecodedRequest, decode_request};
use ottla_protocol::ids::Timestamp;

use self::broker::Broker;
pub use self::workloads::WORKLOAD_COUNT;

/// The number of rounds of one run. Each round serves one request or lets time pass.
pub const ROUNDS: usize = 100;
/// The maximum time that passes in one round. The application acts only once per round, so this must stay below the
/// consumer's maximum poll interval.
const ROUND_US_MAX: u64 = 10_000_000;

/// What happens to one response. The variants are selected by the first byte, modulo 8.
#[derive(Debug, Clone, Copy)]
enum Fault<'a> {
    None,
    Disconnect,
    /// No response.
    Drop,
    /// Overwrites part of the frame. The input gives the position, the length (modulo 16) and the new bytes.
    Frame(Patch<'a>),
    /// Like `Frame`, but overwrites part of the record batch in a Fetch response. The batch's checksum is then
    /// recomputed.
    Batch(Patch<'a>),
    /// Replaces everything after the correlation id. Encoded as the length and the bytes.
    Body(&'a [u8]),
}

#[derive(Debug, Clone, Copy)]
struct Patch<'a> {
    position: usize,
    bytes: &'a [u8],
}

impl Patch<'_> {
    fn apply(self, target: &mut [u8]) {
        let start = self.position % target.len();
        target[start..].iter_mut().zip(self.bytes).for_each(|(old, new)| *old = *new);
    }
}

/// # Panics
/// If a client panics, sends a malformed request, sets a deadline that is already due, or completes a batch or a
/// request twice.
pub fn run(input: &[u8]) {
    count_successes(input);
}

/// Runs the input, and returns the number of batches, records or requests that succeeded.
fn count_successes(input: &[u8]) -> usize {
    let Some((&[workload, versions], mut faults)) = input.split_first_chunk() else { return 0 };
    let mut now = Now { mono_us: 0, wall: Timestamp::new(1_700_000_000_000) };
    let mut workload = workloads::select(workload, now);
    let broker = Broker::new(versions);
    let mut requests = VecDeque::new();
    for _ in 0..ROUNDS {
        workload.act(now);
        collect_requests(workload.client(), &mut requests);
        let input = match requests.pop_front() {
            Some((connection, request)) => respond(&broker, connection, &request, next_fault(&mut faults)),
            None => {
                let latest_us = now.mono_us + ROUND_US_MAX;
                now.mono_us = workload.client().next_deadline().unwrap_or(latest_us).clamp(now.mono_us, latest_us);
                Input::Tick
            }
        };
        now.mono_us += 1_000;
        workload.client().step(now, input);
        let deadline_us = workload.client().next_deadline();
        assert!(deadline_us.is_none_or(|at_us| at_us > now.mono_us), "a client does not spin");
    }
    workload.act(now);
    workload.close(now);
    workload.successes()
}

fn collect_requests(client: &mut dyn Client, requests: &mut VecDeque<(ConnectionId, DecodedRequest)>) {
    while let Some(effect) = client.poll_effect() {
        match effect {
            Effect::Connect { .. } => {}
            Effect::Send { connection, frame } => {
                let request = decode_request(frame.to_bytes().slice(4..)).expect("a client sends valid requests");
                requests.push_back((connection, request));
            }
            Effect::Close { connection } => requests.retain(|(on, _)| *on != connection),
        }
    }
}

fn respond(broker: &Broker, connection: ConnectionId, request: &DecodedRequest, fault: Fault<'_>) -> Input {
    let batch_patch = if let Fault::Batch(patch) = fault { Some(patch) } else { None };
    let Some(mut frame) = broker.respond(request, batch_patch) else { return Input::Closed { connection } };
    match fault {
        Fault::None | Fault::Batch(_) => {}
        Fault::Disconnect => return Input::Closed { connection },
        Fault::Drop => return Input::Tick,
        Fault::Frame(patch) => patch.apply(&mut frame),
        Fault::Body(body) => frame = [&frame[..4], body].concat(),
    }
    Input::Frame { connection, frame: Bytes::from(frame) }
}

fn next_fault<'a>(input: &mut &'a [u8]) -> Fault<'a> {
    match take_number(input) % 8 {
        0 | 1 => Fault::None,
        2 => Fault::Disconnect,
        3 => Fault::Drop,
        4 | 5 => Fault::Frame(take_patch(input)),
        6 => Fault::Batch(take_patch(input)),
        _ => Fault::Body(take_bytes(input, usize::MAX)),
    }
}

fn take_patch<'a>(input: &mut &'a [u8]) -> Patch<'a> {
    Patch { position: take_number(input), bytes: take_bytes(input, 16) }
}

fn take_bytes<'a>(input: &mut &'a [u8], length_bound: usize) -> &'a [u8] {
    let length = (take_number(input) % length_bound).min(input.len());
    input.split_off(..length).unwrap_or_default()
}

fn take_number(input: &mut &[u8]) -> usize {
    input.split_off_first().map_or(0, |byte| usize::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If a workload got stuck without faults, the fuzzer would never reach the code that handles its later responses.
    #[test]
    fn every_workload_makes_progress_without_faults() {
        let with_new_broker = (0..WORKLOAD_COUNT).map(|workload| [workload, 0]);
        // Do not run the last workload against the old broker. That workload uses the consumer group protocol, which
        // needs topic ids.
        for input in with_new_broker.chain((0..WORKLOAD_COUNT - 1).map(|workload| [workload, 1])) {
            assert!(count_successes(&input) > 2, "{input:?}");
        }
    }
}
