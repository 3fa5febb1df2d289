//! Producers whose records do not arrive, or do not stay.

use ottla_config::topic;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_text::shell::Command;

use super::clients::{Clients, name_or_hidden};
use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct RejectedRecords {
    pub(crate) clients: Clients,
    pub(crate) topic: Option<String>,
    pub(crate) error: ErrorCode,
    /// The size of the largest rejected batch, if the error is about the size.
    pub(crate) batch_bytes: Option<u32>,
}

impl Finding for RejectedRecords {
    const TITLE: &str = "Records rejected";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A broker has rejected a producer's records, and a retry does not help. That includes \
        producers with `acks=0`, which never see the error. The producer must send those records again. Java's \
        producer does that by itself if only a batch is too large, and none of its records.";

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let topic = name_or_hidden("topic", self.topic.as_ref());
        format!("The records of {} for {topic} are rejected with {}.", self.clients, self.error.name())
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the other errors are bugs or rare states of a producer")]
    fn remedy(&self) -> Remedy {
        match self.error {
            ErrorCode::MessageTooLarge => self.raise_limit(topic::MAX_MESSAGE_BYTES.name),
            ErrorCode::RecordListTooLarge => self.raise_limit(topic::SEGMENT_BYTES.name),
            ErrorCode::InvalidRecord => Remedy::advise(
                "Give each record a key if the topic is compacted, and a registered schema if the topic validates \
                 schemas. The producer's error message names the record and the reason.",
            ),
            ErrorCode::InvalidTimestamp => Remedy::advise(
                "Correct the producer's clock or its timestamps, which are milliseconds since 1970. The topic's \
                 message.timestamp.before.max.ms and message.timestamp.after.max.ms set the limits.",
            ),
            _ => Remedy::advise("Read the reason in the producer's error message, fix it, and restart the producer."),
        }
    }

    fn severity(&self) -> Severity {
        self.clients.severity()
    }

    fn disrupts(&self) -> Vec<Component> {
        self.clients.blocked_groups()
    }
}

impl RejectedRecords {
    fn raise_limit(&self, config: &str) -> Remedy {
        let shrink = Remedy::advise("Send smaller records or batches.");
        let (Some(topic), Some(batch_bytes)) = (&self.topic, self.batch_bytes) else {
            return shrink.then(format!(
                "Or raise the topic's {config}, or the node's memory if the producer's error message names that."
            ));
        };

        // The next batch may be a little larger.
        let limit_bytes = batch_bytes.saturating_mul(2).min(i32::MAX.unsigned_abs());
        let raise = Command::new("config set").option("--topic", topic).arg(format!("{config}={limit_bytes}"));
        shrink.then_run("Or raise the topic's limit:", raise)
    }
}

pub(crate) struct BlockedWrites {
    pub(crate) clients: Clients,
    pub(crate) topic: Option<String>,
    pub(crate) error: ErrorCode,
    pub(crate) broker: NodeId,
}

impl Finding for BlockedWrites {
    const TITLE: &str = "Writes blocked";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A producer keeps retrying, because a partition lacks in-sync replicas or its disk has a \
        problem. Its records expire after `delivery.timeout.ms`. It is shown as an effect of the cluster's problem.";
    const LESSON: Option<&str> = Some("explore/run/min-insync");

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let topic = name_or_hidden("topic", self.topic.as_ref());
        format!("The writes of {} to {topic} fail with {}, and will expire.", self.clients, self.error.name())
    }

    fn remedy(&self) -> Remedy {
        Remedy::run(
            "The producer is not at fault. This shows the cause and its remedy, unless the cause has just ended:",
            Command::new("cluster health"),
        )
    }

    fn explained_by(&self) -> Vec<Component> {
        if self.error == ErrorCode::KafkaStorageError {
            return vec![Component::Replication(self.broker)];
        }
        self.topic.iter().map(|topic| Component::TopicWrites(topic.as_str().into())).collect()
    }
}

pub(crate) struct FencedProducers {
    pub(crate) clients: Clients,
    pub(crate) transactional_id: Option<String>,
}

impl Finding for FencedProducers {
    const TITLE: &str = "Producer fenced";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A producer's epoch is out of date, and its transaction was aborted. Usually two instances \
        have the same `transactional.id`, and each start of one fences the other. A transaction that exceeds \
        `transaction.timeout.ms` has the same result. See [Transactions](../develop/transactions.md).";
    const LESSON: Option<&str> = Some("learn/exactly-once");

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!(
            "Another producer has taken {} from {}, or its transaction has timed out.",
            name_or_hidden("transactional id", self.transactional_id.as_ref()),
            self.clients
        )
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Give each instance its own transactional.id, and restart the fenced one.")
            .then("If only one instance has this id, commit sooner, or raise transaction.timeout.ms.")
    }

    fn severity(&self) -> Severity {
        self.clients.severity()
    }

    fn disrupts(&self) -> Vec<Component> {
        self.clients.blocked_groups()
    }
}
