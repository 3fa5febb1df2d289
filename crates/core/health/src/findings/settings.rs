//! Settings of applications that are risky, but may be intended.

use ottla_text::abbreviate;
use ottla_text::shell::Command;
use ottla_usage::{Client, ProducedTopic};

use super::clients::Clients;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

const LEADER_CRASH: &str = "learn/broker-crash#a-leader-crashes-and-a-follower-takes-over";
const BATCHING: &str = "learn/speed#records-share-a-batch";

pub(crate) struct Throttled {
    pub(crate) clients: Clients,
}

impl Finding for Throttled {
    const TITLE: &str = "Throttled";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A [quota](../operate/users.md#limit-clients-with-quotas) delays a client's requests.";

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!("A quota delays the requests of {}.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::run("If that is not intended, raise the quota. This shows the limits:", Command::new("quota list"))
    }
}

pub(crate) struct Acks0 {
    clients: Clients,
    /// These identify a client without an id, as kafka-go's is by default.
    addresses: Vec<String>,
    topic: String,
}

impl Acks0 {
    pub(crate) fn new(client: &Client, writes: &ProducedTopic) -> Self {
        let addresses = client.addresses.iter().cloned().collect();
        Self { clients: Clients::only(client), addresses, topic: writes.topic.clone() }
    }
}

impl Finding for Acks0 {
    const TITLE: &str = "acks=0";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A producer does not wait for acknowledgements, which is the default of kafka-go's `Writer`.";
    const LESSON: Option<&str> = Some(LEADER_CRASH);

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let Self { clients, addresses, topic } = self;
        let place = if addresses.is_empty() { String::new() } else { format!(" at {}", abbreviate(addresses)) };
        format!(
            "With acks=0, {clients}{place} does not learn whether its records reach topic {topic}, and can lose them."
        )
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Set acks=all.")
    }
}

pub(crate) struct Acks1 {
    pub(crate) clients: Clients,
}

impl Finding for Acks1 {
    const TITLE: &str = "acks=1";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A producer waits only for the leader, because its topic's [flushes are \
        off](../concepts/durability.md#turn-flushes-off).";
    const LESSON: Option<&str> = Some(LEADER_CRASH);

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!(
            "With acks=1, {} loses acknowledged records if a leader fails before they are replicated.",
            self.clients
        )
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Set acks=all.")
    }
}

pub(crate) struct NotIdempotent {
    pub(crate) clients: Clients,
}

impl Finding for NotIdempotent {
    const TITLE: &str = "Not idempotent";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A producer waits for acknowledgements, but has no producer id.";
    const LESSON: Option<&str> = Some("learn/exactly-once#a-retry-after-a-lost-ack");

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!("A retry can duplicate or reorder the records of {}.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Set enable.idempotence=true, which needs acks=all.")
    }
}

pub(crate) struct SmallBatches {
    pub(crate) clients: Clients,
}

impl Finding for SmallBatches {
    const TITLE: &str = "Small batches";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A producer writes over 500 records per second to a topic, in batches of fewer than two.";
    const LESSON: Option<&str> = Some(BATCHING);

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!("The batches of {} have fewer than two records on average, which costs the brokers CPU.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Raise linger.ms, and do not wait for each record's ack.")
    }
}

pub(crate) struct Uncompressed {
    pub(crate) clients: Clients,
}

impl Finding for Uncompressed {
    const TITLE: &str = "Not compressed";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A producer writes over 1 MiB/s to a topic without compression.";
    const LESSON: Option<&str> = Some(BATCHING);

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!("Over 1 MiB/s of uncompressed records come from {}.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Try compression.type=lz4 or zstd.")
    }
}

pub(crate) struct ReadUncommitted {
    pub(crate) clients: Clients,
    pub(crate) topic: String,
}

impl Finding for ReadUncommitted {
    const TITLE: &str = "Reads aborted records";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A consumer reads a topic that is written in transactions, including the aborted ones.";
    const LESSON: Option<&str> = Some("learn/exactly-once#a-transaction-commits-and-another-is-aborted");

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!("Topic {} is written in transactions, and {} also receives the aborted ones.", self.topic, self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Set isolation.level=read_committed.")
    }
}

pub(crate) struct OldLibrary {
    pub(crate) clients: Clients,
    pub(crate) library: String,
}

impl Finding for OldLibrary {
    const TITLE: &str = "Old library";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A client uses the Java client before 3.0, or librdkafka before 2.0.";

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!(
            "The library of {}, {}, lacks years of fixes, and the group protocol of KIP-848.",
            self.clients, self.library
        )
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Upgrade the library.")
    }
}

pub(crate) struct UnknownLibrary {
    pub(crate) clients: Clients,
}

impl Finding for UnknownLibrary {
    const TITLE: &str = "Unknown library";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A client reports no library, which most have done since Kafka 2.4 (KIP-511). Some current \
        ones, such as KafkaJS, never do.";

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!("The library of {} does not report its name, so it may be old.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Upgrade the library, and remove any setting that holds it to an old protocol version.")
    }
}
