//! Topics that the loss of one node would stop, even with all replicas in sync.

use std::sync::Arc;

use ottla_text::abbreviate;
use ottla_text::shell::Command;

use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

/// The replication factor that Kafka's documentation recommends.
pub(crate) const USUAL_REPLICATION_FACTOR: usize = 3;
/// Keeps a command short enough to read. The next check names the remaining topics.
const MAX_TOPICS_PER_COMMAND: usize = 20;
/// The same limit, for a command that takes only one topic.
const MAX_COMMANDS: usize = 5;

pub(crate) struct TooFewReplicas {
    pub(crate) topics: Vec<Arc<str>>,
    /// The replication factor that survives the loss of a node.
    pub(crate) needed: usize,
    pub(crate) brokers: usize,
}

impl Finding for TooFewReplicas {
    const TITLE: &str = "Too few replicas";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "The cluster has several brokers, but a topic has one replica, or two that \
        `min.insync.replicas` both requires. A cluster with a single broker cannot do better, and gets no such \
        notice. See [Replication](../operate/cluster.md#replication).";
    const LESSON: Option<&str> = Some("explore/run/broker-crash");

    fn subjects(&self) -> Vec<Subject> {
        Subject::topics(&self.topics)
    }

    fn sentence(&self) -> String {
        format!("The loss of one node would stop {}, for lack of replicas.", abbreviate(&self.topics))
    }

    fn remedy(&self) -> Remedy {
        let mut text = String::new();
        if self.brokers < self.needed {
            text += &format!("First grow the cluster to {} brokers. ", self.needed);
        }

        let factor = self.needed.max(self.brokers.min(USUAL_REPLICATION_FACTOR));
        let replicate = Command::new("partition replicate")
            .options("--topic", self.topics.iter().take(MAX_TOPICS_PER_COMMAND))
            .option("--replication-factor", factor);
        Remedy::run(text + "Add replicas:", replicate)
    }
}

pub(crate) struct MinIsrTooHigh {
    /// Not empty.
    pub(crate) topics: Vec<Arc<str>>,
    pub(crate) replicas: usize,
}

impl Finding for MinIsrTooHigh {
    const TITLE: &str = "Every replica required";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A topic has three or more replicas, but its `min.insync.replicas` requires all of them. Any \
        restart then interrupts its `acks=all` writes. Adding a replica is the alternative that keeps the guarantee.";
    const LESSON: Option<&str> = Some("explore/run/min-insync");

    fn subjects(&self) -> Vec<Subject> {
        Subject::topics(&self.topics)
    }

    fn sentence(&self) -> String {
        format!(
            "The loss of one node would stop the writes to {}, because min.insync.replicas requires all {} \
             replicas.",
            abbreviate(&self.topics),
            self.replicas
        )
    }

    fn remedy(&self) -> Remedy {
        let setting = format!("min.insync.replicas={}", self.replicas - 1);
        let lower = |topic: &str| Command::new("config set").option("--topic", topic).arg(&setting);

        let mut remedy = Remedy::run("Require one replica fewer:", lower(&self.topics[0]));
        for topic in self.topics.iter().take(MAX_COMMANDS).skip(1) {
            remedy = remedy.then_run(format!("Do the same for {topic}:"), lower(topic));
        }

        if self.topics.len() > MAX_COMMANDS {
            remedy = remedy.then("Do the same for the other topics, or lower the cluster's default if they use it.");
        }
        remedy
    }
}
