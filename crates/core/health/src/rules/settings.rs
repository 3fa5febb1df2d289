//! The rules for the settings of clients. They describe a client's latest activity, even if it has left since.

use ottla_collections::OrdSet;
use ottla_usage::{Client, ProducedTopic};

use super::failures::FAILURE_WINDOW_MS;
use crate::findings::clients::Clients;
use crate::findings::settings::{
    Acks0, Acks1, NotIdempotent, OldLibrary, ReadUncommitted, SmallBatches, Throttled, Uncompressed, UnknownLibrary,
};
use crate::problem::Problem;

/// A topic's settings count until this long before the client's last write to any topic.
const WRITES_WINDOW_MS: i64 = 600_000;
const THROTTLING_WINDOW_MS: i64 = 60_000;
/// Below these rates, batching and compression would save too little to matter.
const BATCHING_RECORDS_PER_SECOND: f64 = 500.0;
const COMPRESSION_BYTES_PER_SECOND: f64 = 1_048_576.0;

pub(super) fn check(clients: &[Client], problems: &mut Vec<Problem>) {
    let writes = clients.iter().flat_map(|client| &client.produces);
    let transactional_topics = OrdSet::from_iter(writes.filter(|it| it.is_transactional).map(|it| &it.topic));

    for client in clients {
        if client.last_throttled_ms >= Some(client.last_seen_ms - THROTTLING_WINDOW_MS) {
            problems.push(Problem::new(Throttled { clients: Clients::only(client) }));
        }
        check_writes(client, problems);

        let mut uncommitted = client.consumes.iter().filter(|reads| reads.is_read_committed == Some(false));
        if let Some(reads) = uncommitted.find(|reads| transactional_topics.contains(&reads.topic)) {
            problems.push(Problem::new(ReadUncommitted { clients: Clients::only(client), topic: reads.topic.clone() }));
        }

        if let Some(library) = client.libraries.iter().find(|library| is_old(library)) {
            problems.push(Problem::new(OldLibrary { clients: Clients::only(client), library: library.clone() }));
        } else if client.libraries.is_empty() && !client.is_truncated {
            problems.push(Problem::new(UnknownLibrary { clients: Clients::only(client) }));
        }
    }
}

/// Finds the clients that have lately written with `acks=0`.
pub(super) fn check_unacknowledged(clients: &[Client], problems: &mut Vec<Problem>) {
    for client in clients {
        let mut recent =
            client.produces.iter().filter(|it| it.last_used_ms >= client.reported_at_ms - FAILURE_WINDOW_MS);
        if let Some(writes) = recent.find(|writes| writes.is_unacknowledged()) {
            problems.push(Problem::new(Acks0::new(client, writes)));
        }
    }
}

fn check_writes(client: &Client, problems: &mut Vec<Problem>) {
    let last_write_ms = client.produces.iter().map(|writes| writes.last_used_ms).max().unwrap_or_default();
    let recent =
        Vec::from_iter(client.produces.iter().filter(|it| it.last_used_ms >= last_write_ms - WRITES_WINDOW_MS));

    if let Some(writes) = recent.iter().find(|writes| writes.is_unacknowledged()) {
        problems.push(Problem::new(Acks0::new(client, writes)));
    }
    if recent.iter().any(|writes| writes.has_leader_only_acks) {
        problems.push(Problem::new(Acks1 { clients: Clients::only(client) }));
    }
    if recent.iter().any(|writes| !writes.is_idempotent && !writes.is_unacknowledged()) {
        problems.push(Problem::new(NotIdempotent { clients: Clients::only(client) }));
    }
    if recent.iter().any(|writes| has_small_batches(writes)) {
        problems.push(Problem::new(SmallBatches { clients: Clients::only(client) }));
    }
    if recent.iter().any(|writes| lacks_compression(writes)) {
        problems.push(Problem::new(Uncompressed { clients: Clients::only(client) }));
    }
}

fn has_small_batches(writes: &ProducedTopic) -> bool {
    writes.records_per_second >= BATCHING_RECORDS_PER_SECOND && writes.records / 2 < writes.batches
}

fn lacks_compression(writes: &ProducedTopic) -> bool {
    writes.bytes_per_second >= COMPRESSION_BYTES_PER_SECOND && writes.compression.iter().all(|codec| codec == "none")
}

/// Returns whether a library is the Java client before 3.0 (2021), or is built on librdkafka before 2.0 (2023).
fn is_old(library: &str) -> bool {
    // The bindings of librdkafka report versions such as `1.9.2-rdkafka-1.9.2`.
    [("apache-kafka-java ", 3), ("librdkafka ", 2), ("-rdkafka-", 2)].into_iter().any(|(marker, oldest_major)| {
        let Some((_, version)) = library.split_once(marker) else { return false };
        let major = version.trim_start_matches('v').split('.').next().unwrap_or_default();
        major.parse::<u32>().is_ok_and(|major| major < oldest_major)
    })
}
