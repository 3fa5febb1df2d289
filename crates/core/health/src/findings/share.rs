//! The problems that leaders report about share-partitions.

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_protocol::extension::problem::Awaited;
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
