//! Committed records that a partition has lost, or may have lost (ADR 0044).

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_extension::loss::{LOSSES_ACKNOWLEDGED, Loss, LossCause};
use ottla_protocol::ids::Timestamp;
use ottla_text::abbreviate;
use ottla_text::shell::Command;

use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

/// The losses of one topic that have the same cause.
pub(crate) struct LostRecords {
    pub(crate) topic: Arc<str>,
    pub(crate) cause: LossCause,
    /// Not empty.
    pub(crate) losses: Vec<(TopicPartition, Loss)>,
    /// When the latest loss in any topic was detected.
    pub(crate) latest: Timestamp,
}

impl Finding for LostRecords {
    const TITLE: &str = "Records lost";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A partition's leader lacks records that had been acknowledged, and new records get their \
        offsets. Groups that had committed beyond that point continue from it. If the loss is only possible, after an \
        unclean election or a crash without `ottla.flush.before.ack`, the problem is only degraded. It stays until an \
        operator acknowledges it. See [After a loss](../concepts/durability.md#after-a-loss).";
    const LESSON: Option<&str> = Some("learn/fsync");

    fn subjects(&self) -> Vec<Subject> {
        let mut partitions = Vec::from_iter(self.losses.iter().map(|(partition, _)| partition));
        partitions.dedup();
        partitions.into_iter().map(Subject::partition).collect()
    }

    fn sentence(&self) -> String {
        let describe = |(partition, loss): &(TopicPartition, Loss)| match loss.cause {
            LossCause::MissingRecords(end) => format!("{} to {} of {partition}", loss.offset, end.get() - 1),
            LossCause::Unflushed | LossCause::UncleanElection => format!("{partition} from offset {}", loss.offset),
        };
        let places = abbreviate(&Vec::from_iter(self.losses.iter().map(describe)));

        match self.cause {
            LossCause::MissingRecords(_) => {
                format!("Offsets {places} were lost from the end of the log, and are in use again.")
            }
            LossCause::UncleanElection => {
                format!("Records may have been lost, because a replica that was not in sync was elected: {places}.")
            }
            LossCause::Unflushed => format!(
                "Records may have been lost, because {} was not flushed and its in-sync replicas crashed: {places}.",
                self.topic
            ),
        }
    }

    fn remedy(&self) -> Remedy {
        let advice = match self.cause {
            _ if self.topic.starts_with("__") => "Expect applications to repeat the work whose progress was lost.",
            LossCause::MissingRecords(_) => "Have the producers send these records again.",
            LossCause::UncleanElection => "Have the producers send the records again that are missing.",
            LossCause::Unflushed => {
                "If the machines lost power or their operating systems crashed, have the producers send the records \
                 again that are missing. If only the processes ended, nothing was lost."
            }
        };

        let acknowledge =
            Command::new("config set").flag("--cluster").arg(format!("{LOSSES_ACKNOWLEDGED}={}", self.latest));
        Remedy::advise(advice).then_run("Then acknowledge all losses that are listed:", acknowledge)
    }

    fn severity(&self) -> Severity {
        Severity::failing_if(matches!(self.cause, LossCause::MissingRecords(_)))
    }
}
