//! The problems that brokers report about share groups.

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_extension::problem::{Awaited, WaitingDeadLetters};
use ottla_extension::share::progress_group;
use ottla_text::plural;
use ottla_text::shell::Command;

use super::names::clause;
use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct LostShareState {
    pub(crate) group: Arc<str>,
    pub(crate) partition: TopicPartition,
}

impl Finding for LostShareState {
    const TITLE: &str = "Share state lost";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "Members of a share group fetch from a partition for which the share coordinator has no state, \
        for example after `ottla log repair`. See [Monitor a queue](../reference/share-groups.md#monitor-a-queue).";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Group { group: Arc::clone(&self.group) }, Subject::partition(&self.partition)]
    }

    fn sentence(&self) -> String {
        format!(
            "The share group {} gets no records from {}, because its progress there is lost.",
            self.group, self.partition
        )
    }

    fn remedy(&self) -> Remedy {
        let seek = Command::new("group seek")
            .arg(&self.group)
            .option("--topic", &self.partition.topic)
            .option("--partition", self.partition.partition)
            .option("--to", "@earliest");
        Remedy::advise("Stop the group's members.")
            .then_run("Have all records of the partition delivered again:", seek)
            .then("Start the members again.")
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Group(Arc::clone(&self.group))]
    }
}

pub(crate) struct DeadLettersFailing {
    pub(crate) group: Arc<str>,
    pub(crate) partition: TopicPartition,
    pub(crate) reason: Arc<str>,
    pub(crate) missing_topic: Option<Arc<str>>,
    pub(crate) awaited: Option<Awaited>,
}

impl Finding for DeadLettersFailing {
    const TITLE: &str = "Dead letters failing";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A leader cannot write the [dead letters](../reference/share-groups.md#dead-letter-topics) of a \
        share group. It keeps trying, but the group gets no new records from the partition once its window is full, \
        and retention can delete the records that wait.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Group { group: Arc::clone(&self.group) }, Subject::partition(&self.partition)]
    }

    fn sentence(&self) -> String {
        let reason = clause(&self.reason);
        format!("The dead letters of group {} in {} cannot be written: {reason}.", self.group, self.partition)
    }

    fn remedy(&self) -> Remedy {
        let Some(topic) = &self.missing_topic else {
            return Remedy::advise("Fix that cause before retention deletes the records. The broker keeps trying.");
        };

        let create =
            Command::new("topic create").arg(topic).option("--set", "errors.deadletterqueue.group.enable=true");
        Remedy::run("Create the dead-letter topic:", create)
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Group(Arc::clone(&self.group))]
    }

    fn awaited(&self) -> Option<&Awaited> {
        self.awaited.as_ref()
    }
}

pub(crate) struct DeadLetters(pub(crate) WaitingDeadLetters);

impl Finding for DeadLetters {
    const TITLE: &str = "Dead letters";
    const SEVERITY: Severity = Severity::Warning;
    const DOCS: &str = "A share group has given up on records, because they were rejected or failed too often. They \
        wait in its dead-letter topic until you [send them back](../reference/share-groups.md#send-dead-letters-back) \
        or skip them. If the group's configs name that topic, this is only a notice, because other groups may share \
        the topic, and your own consumer may handle it.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Group { group: Arc::clone(&self.0.group) }, Subject::Topic { topic: self.0.name.topic.clone() }]
    }

    fn sentence(&self) -> String {
        let WaitingDeadLetters { group, name, records, is_default_topic, has_copies } = &self.0;
        let topic = &name.topic;
        let waiting = if *is_default_topic {
            format!("The share group {group} has {} in {topic}.", plural(*records, "dead letter"))
        } else {
            let records = plural(*records, "record");
            format!("{topic}, the dead-letter topic of group {group}, has {records} that no redrive has handled.")
        };

        if *has_copies {
            return waiting;
        }
        format!("{waiting} New dead letters get no copy of their record, so that is lost once its topic deletes it.")
    }

    fn remedy(&self) -> Remedy {
        let group = &self.0.group;
        let skip = Command::new("group seek")
            .arg(progress_group(group))
            .flag("--create")
            .option("--topic", &self.0.name.topic)
            .option("--to", "@latest");
        let remedy = Remedy::run("See which records have failed:", Command::new("group dead-letters list").arg(group))
            .then_run(
                "Fix the workers, and send the records back:",
                Command::new("group dead-letters redrive").arg(group),
            )
            .then_run("Or give them up:", skip);
        if self.0.has_copies {
            return remedy;
        }

        let copy =
            Command::new("config set").option("--group", group).arg("errors.deadletterqueue.copy.record.enable=true");
        remedy.then_run("If all readers of the dead-letter topic may see the records, turn on copies:", copy)
    }

    fn severity(&self) -> Severity {
        if self.0.is_default_topic { Self::SEVERITY } else { Severity::Notice }
    }
}
