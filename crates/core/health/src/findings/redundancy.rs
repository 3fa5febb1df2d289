//! Topics that the loss of one node would stop, even with all replicas in sync.

use std::sync::Arc;

use ottla_config::balancer::AUTO_REPLICATION;
use ottla_config::replication::SAFE_REPLICAS;
use ottla_text::abbreviate;
use ottla_text::shell::Command;

use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

/// Keeps a command short enough to read. The next check names the remaining topics.
const MAX_TOPICS_PER_COMMAND: usize = 20;
/// The same limit, for a command that takes only one topic.
const MAX_COMMANDS: usize = 5;

pub(crate) struct TooFewReplicas {
    pub(crate) topics: Vec<Arc<str>>,
    /// The lowest replication factor of their partitions.
    pub(crate) replicas: usize,
    /// The replication factor that survives the loss of a node.
    pub(crate) needed: usize,
    pub(crate) brokers: usize,
    /// Whether the controller is adding replicas, probably to these topics.
    pub(crate) is_growing: bool,
}

impl Finding for TooFewReplicas {
    const TITLE: &str = "Too few replicas";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "The cluster has several brokers, but a topic has one replica, or two that \
        `min.insync.replicas` both requires. One replica on three or more brokers is a warning, because one lost disk \
        takes its records. While the controller is still adding the default replicas, the cluster counts as degraded. \
        The other cases are notices. See [Replication](../operate/cluster.md#replication).";
    const LESSON: Option<&str> = Some("explore/run/broker-crash");

    fn subjects(&self) -> Vec<Subject> {
        Subject::topics(&self.topics)
    }

    fn sentence(&self) -> String {
        let topics = abbreviate(&self.topics);
        if self.replicas == 1 {
            format!("The loss of one disk would take records of {topics}, for lack of replicas.")
        } else {
            format!("The loss of one node would stop {topics}, for lack of replicas.")
        }
    }

    fn severity(&self) -> Severity {
        if self.replicas > 1 || self.brokers < SAFE_REPLICAS {
            Severity::Notice
        } else if self.is_growing {
            Severity::Degraded
        } else {
            Severity::Warning
        }
    }

    fn remedy(&self) -> Remedy {
        if self.is_growing {
            let text =
                "The controller adds the replicas by itself, as far as the brokers have space. Follow its moves:";
            return Remedy::run(text, Command::new("partition status"));
        }

        let mut text = String::new();
        if self.brokers < self.needed {
            text += &format!("First grow the cluster to {} brokers. ", self.needed);
        }

        let factor = self.needed.max(self.brokers.min(SAFE_REPLICAS));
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
        restart then interrupts its writes. Adding a replica is the alternative that keeps the guarantee.";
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

pub(crate) struct OldDefaults;

impl Finding for OldDefaults {
    const TITLE: &str = "Old defaults";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "The cluster was created by Apache Kafka or by an earlier version, so it moves no data by \
        itself. With the defaults of a new cluster, its topics gain replicas up to three, and then need two in sync. \
        Self-healing is on. Set the config to `false` to keep the old defaults without this notice. See \
        [Replication](../operate/cluster.md#replication).";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Cluster]
    }

    fn sentence(&self) -> String {
        "The cluster has the defaults of Apache Kafka, so its topics do not gain replicas as brokers join.".into()
    }

    fn remedy(&self) -> Remedy {
        let adopt = Command::new("config set").flag("--cluster").arg(format!("{AUTO_REPLICATION}=true"));
        let text = "Once all nodes run this version, adopt the new defaults. That copies the existing topics to up to \
                    three brokers, and turns on self-healing:";
        let restart = "If there are fewer than three voters, restart the nodes that have --join, one at a time.";
        Remedy::run(text, adopt).then(restart)
    }
}
