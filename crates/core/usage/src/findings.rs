//! Recognizes the mistakes that the guide teaches.

use std::collections::BTreeSet;

use ottla_protocol::ErrorCode;

use crate::activity::is_rejection;
use crate::report::{Client, ClientError, ClientFinding, IDENTITY_WINDOW_MS, ProducedTopic, SETTINGS_WINDOW_MS};

const LEADER_CRASH: &str = "learn/broker-crash#a-leader-crashes-and-a-follower-takes-over";
const LOST_ACK: &str = "learn/exactly-once#a-retry-after-a-lost-ack";
const ABORTED_TRANSACTION: &str = "learn/exactly-once#a-transaction-commits-and-another-is-aborted";
const BATCHING: &str = "learn/speed#records-share-a-batch";
const RETENTION: &str = "learn/retention#retention-deletes-old-segments";
const REBALANCING: &str = "learn/rebalancing#a-consumer-crashes-and-its-group-rebalances";

/// Below these rates, batching and compression would save too little to matter.
const BATCHING_RECORDS_PER_SECOND: f64 = 500.0;
const COMPRESSION_BYTES_PER_SECOND: f64 = 1_048_576.0;

/// Returns the findings for a client's most recent activity. `transactional_topics` are those that any client writes
/// to in transactions.
pub(crate) fn findings(client: &Client, transactional_topics: &BTreeSet<String>) -> Vec<ClientFinding> {
    let mut found = Findings(Vec::new());
    found.check_errors(client);
    if client.last_throttled_ms >= Some(client.last_seen_ms - SETTINGS_WINDOW_MS) {
        found.add("throttled", "Throttled", "A quota delays its requests. `ottla quota list` shows the limits.", None);
    }
    found.check_writes(client);
    let mut uncommitted = client.consumes.iter().filter(|it| it.is_read_committed == Some(false));
    if let Some(read) = uncommitted.find(|it| transactional_topics.contains(&it.topic)) {
        let text = format!(
            "{} is written in transactions, and this client also receives the aborted ones. Set \
             isolation.level=read_committed.",
            read.topic
        );
        found.add("read_uncommitted", "Reads aborted records", &text, Some(ABORTED_TRANSACTION));
    }
    if let Some(library) = client.libraries.iter().find(|it| is_old(it)) {
        let text = format!("{library} lacks years of fixes, and the group protocol of KIP-848. Upgrade it.");
        found.add("old_library", "Old library", &text, None);
    } else if client.libraries.is_empty() && !client.is_truncated {
        let text = "It does not report its library, as clients have done since Kafka 2.4. The library may be old, or \
                    set to an old protocol version.";
        found.add("unknown_library", "Unknown library", text, None);
    }
    found.0
}

struct Findings(Vec<ClientFinding>);

impl Findings {
    fn check_errors(&mut self, client: &Client) {
        let recent = || client.errors.iter().filter(|it| it.last_seen_ms >= client.last_seen_ms - IDENTITY_WINDOW_MS);
        let has_received = |error: ErrorCode| recent().any(|it| it.error == error.name());
        if let Some(error) = recent().find(|it| is_rejected_write(it)) {
            let topic = error.topic.as_deref().unwrap_or("a topic");
            let text = format!("Its records for {topic} are rejected with {}.", error.error);
            self.add("rejected", "Records rejected", &text, None);
        }
        if let Some(error) = recent().find(|it| it.error.ends_with("_AUTHORIZATION_FAILED")) {
            let text = format!("{} fails with {}. `ottla acl check` explains a denial.", error.api, error.error);
            self.add("denied", "Access denied", &text, None);
        }
        if has_received(ErrorCode::OffsetOutOfRange) {
            let text = "It has requested an offset that the log does not have. If retention has overtaken it, it has \
                        missed records.";
            self.add("out_of_range", "Offset out of range", text, Some(RETENTION));
        }
        if has_received(ErrorCode::UnknownMemberId) || has_received(ErrorCode::FencedMemberEpoch) {
            let text = "It was no longer a member of its group, so records may have been processed twice. `ottla group \
                        explain` shows the group's rebalances.";
            self.add("removed_from_group", "Removed from group", text, Some(REBALANCING));
        }
    }

    fn check_writes(&mut self, client: &Client) {
        let last_write_ms = client.produces.iter().map(|it| it.last_used_ms).max().unwrap_or_default();
        let recent = || client.produces.iter().filter(|it| it.last_used_ms >= last_write_ms - IDENTITY_WINDOW_MS);
        if recent().any(|it| it.acks.contains("0")) {
            let text = "It does not learn whether its records arrive, so it loses them silently. Set acks=all.";
            self.add("acks_0", "acks=0", text, Some(LEADER_CRASH));
        }
        if recent().any(|it| it.acks.contains("1")) {
            let text = "Acknowledged records are lost if the leader fails before they are replicated. Set acks=all.";
            self.add("acks_1", "acks=1", text, Some(LEADER_CRASH));
        }
        if recent().any(|it| !it.is_idempotent && it.acks.iter().all(|acks| acks == "all")) {
            let text = "A retry can duplicate or reorder its records. Set enable.idempotence=true.";
            self.add("not_idempotent", "Not idempotent", text, Some(LOST_ACK));
        }
        if recent().any(|it| it.records_per_second >= BATCHING_RECORDS_PER_SECOND && it.records / 2 < it.batches) {
            let text = "Its batches have fewer than two records on average, which costs the brokers CPU. Raise \
                        linger.ms, and do not wait for each record's ack.";
            self.add("small_batches", "Small batches", text, Some(BATCHING));
        }
        let is_uncompressed = |it: &ProducedTopic| it.compression.iter().all(|codec| codec == "none");
        if recent().any(|it| it.bytes_per_second >= COMPRESSION_BYTES_PER_SECOND && is_uncompressed(it)) {
            let text = "It writes over 1 MiB/s without compression. Try compression.type=lz4 or zstd.";
            self.add("uncompressed", "Not compressed", text, Some(BATCHING));
        }
    }

    fn add(&mut self, kind: &str, title: &str, text: &str, guide: Option<&str>) {
        self.0.push(ClientFinding {
            kind: kind.to_owned(),
            title: title.to_owned(),
            text: text.to_owned(),
            guide: guide.map(str::to_owned),
        });
    }
}

fn is_rejected_write(error: &ClientError) -> bool {
    error.api == "Produce" && ErrorCode::ALL.iter().any(|code| code.name() == error.error && is_rejection(*code))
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
