//! Applications whose lookups, fetches or group requests fail.

use ottla_protocol::ErrorCode;
use ottla_text::shell::Command;

use super::clients::{Clients, name_or_hidden};
use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

const REBALANCING: &str = "learn/rebalancing#a-consumer-crashes-and-its-group-rebalances";

pub(crate) struct MissingTopics {
    pub(crate) clients: Clients,
    pub(crate) topic: String,
}

impl Finding for MissingTopics {
    const TITLE: &str = "Topic missing";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A client subscribes to or keeps looking up a topic that does not exist, and that is not \
        created automatically. It is only a notice if a consumer has lost a topic to a deletion, and still reads \
        others.";

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        format!("Topic {} does not exist, but is requested by {}.", self.topic, self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "If the name is misspelled, correct it in the application. If the topic was deleted on purpose, restart \
             the application without it. If it was deleted by mistake, `ottla backup deleted` shows whether the backup \
             can bring it back.",
        )
        .then_run("Otherwise create the topic:", Command::new("topic create").arg(&self.topic))
    }

    fn severity(&self) -> Severity {
        if self.clients.is_stuck { Self::SEVERITY } else { Severity::Notice }
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::TopicWrites(self.topic.as_str().into())]
    }
}

pub(crate) struct DuplicateInstanceIds {
    pub(crate) clients: Clients,
    pub(crate) group: Option<String>,
}

impl Finding for DuplicateInstanceIds {
    const TITLE: &str = "Duplicate instance id";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "Two consumers of a group have the same `group.instance.id` (KIP-345). With the classic \
        protocol, the newer one fences the older one. With `group.protocol=consumer`, the newer one cannot join.";
    const LESSON: Option<&str> = Some(REBALANCING);

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let group = name_or_hidden("group", self.group.as_ref());
        format!("Another member of {group} has the group.instance.id of {}, and only one can consume.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Give each instance its own group.instance.id, such as its pod's name, and restart it.")
    }

    fn severity(&self) -> Severity {
        self.clients.severity()
    }

    fn disrupts(&self) -> Vec<Component> {
        self.clients.blocked_groups()
    }
}

pub(crate) struct IncompatibleAssignors {
    pub(crate) clients: Clients,
    pub(crate) group: Option<String>,
    /// Whether the coordinator lacks the assignor (KIP-848), instead of the other members.
    pub(crate) is_remote: bool,
}

impl Finding for IncompatibleAssignors {
    const TITLE: &str = "Assignors incompatible";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A consumer cannot join its group, because it has no assignor in common with the members, or \
        names one that the brokers lack. Another kind of application with the same `group.id`, such as Kafka Connect, \
        has the same result.";
    const LESSON: Option<&str> = Some(REBALANCING);

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let group = name_or_hidden("group", self.group.as_ref());
        let others = if self.is_remote { "The brokers" } else { "The members" };
        format!("{others} have no assignor in common with {}, which therefore cannot join {group}.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        if self.is_remote {
            return Remedy::advise("Remove group.remote.assignor from the consumer, and restart it.");
        }

        let text = "Give the consumer the members' partition.assignment.strategy, and restart it. Or, to change the \
                    group's assignor, stop all members that have the old one.";
        match &self.group {
            Some(group) => {
                Remedy::run(format!("{text} This shows the assignor:"), Command::new("group describe").arg(group))
            }
            None => Remedy::advise(text),
        }
    }

    fn severity(&self) -> Severity {
        self.clients.severity()
    }
}

pub(crate) struct RejectedRequests {
    pub(crate) clients: Clients,
    pub(crate) api: String,
    pub(crate) topic: Option<String>,
    pub(crate) error: ErrorCode,
    pub(crate) advice: &'static str,
}

impl RejectedRequests {
    pub(crate) const TOO_EARLY: &str = "The topic still belongs to the source of a mirror, or its copy has failed, which \
        `ottla mirror status` shows. Until its promotion, configure the source's address";

    /// Returns the advice for an error that only a change to the application or to a limit ends.
    #[expect(clippy::wildcard_enum_match_arm, reason = "clients handle the other errors, or they have their own kind")]
    pub(crate) const fn advice_for(error: ErrorCode) -> Option<&'static str> {
        Some(match error {
            ErrorCode::InvalidSessionTimeout => {
                "Set session.timeout.ms between the brokers' group.min.session.timeout.ms and \
                 group.max.session.timeout.ms"
            }
            ErrorCode::InvalidTransactionTimeout => {
                "Set transaction.timeout.ms to at most the brokers' transaction.max.timeout.ms"
            }
            ErrorCode::GroupMaxSizeReached => "Run fewer members, or raise the brokers' limit on the size of a group",
            ErrorCode::InvalidGroupId => "Correct group.id",
            ErrorCode::GroupIdNotFound => "Use a group.id that no other type of group has",
            ErrorCode::InvalidTopicException => "Use only letters, digits, '.', '_' and '-' in the topic's name",
            ErrorCode::InvalidRegularExpression => "Write the subscription's pattern in the syntax of RE2",
            ErrorCode::OffsetMetadataTooLarge => "Commit less metadata than the brokers' offset.metadata.max.bytes",
            ErrorCode::StreamsInvalidTopology | ErrorCode::StreamsInvalidTopologyEpoch => {
                "Give all instances the same topology, or a changed one a new application.id"
            }
            _ => return None,
        })
    }
}

impl Finding for RejectedRequests {
    const TITLE: &str = "Requests rejected";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A producer or a consumer has a setting that the brokers do not accept, such as a timeout \
        outside their limits or an invalid name. Or it has moved here before its topic, which a \
        [mirror](../operate/mirror.md) has not promoted.";

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let topic = self.topic.as_ref().map(|topic| format!(" for topic {topic}")).unwrap_or_default();
        format!("The {} requests of {}{topic} are rejected with {}.", self.api, self.clients, self.error.name())
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(format!("{}, and restart the application.", self.advice))
    }

    fn severity(&self) -> Severity {
        self.clients.severity()
    }
}

pub(crate) struct OutOfRange {
    pub(crate) clients: Clients,
    pub(crate) topic: Option<String>,
}

impl Finding for OutOfRange {
    const TITLE: &str = "Offset out of range";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A consumer has requested an offset that the log does not have. If retention has overtaken \
        it, it has missed records. It is only a notice once the consumer has applied `auto.offset.reset`.";
    const LESSON: Option<&str> = Some("learn/retention#retention-deletes-old-segments");

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let topic = name_or_hidden("topic", self.topic.as_ref());
        format!("The position of {} was outside the log of {topic}, so it may have missed records.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "If the consumer has stopped, restart it with auto.offset.reset=earliest. If retention has overtaken it, \
             raise the topic's retention.",
        )
    }

    fn severity(&self) -> Severity {
        if self.clients.is_stuck { Severity::Failing } else { Severity::Notice }
    }

    fn disrupts(&self) -> Vec<Component> {
        self.clients.blocked_groups()
    }
}

pub(crate) struct RemovedFromGroup {
    pub(crate) clients: Clients,
    pub(crate) group: Option<String>,
}

impl Finding for RemovedFromGroup {
    const TITLE: &str = "Removed from group";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A consumer was no longer a member of its group when it sent a heartbeat or a commit.";
    const LESSON: Option<&str> = Some(REBALANCING);

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let group = name_or_hidden("group", self.group.as_ref());
        format!("The membership of {} in {group} had ended, so records may have been processed twice.", self.clients)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Keep the consumer from pausing for longer than its session timeout or max.poll.interval.ms.")
    }
}
