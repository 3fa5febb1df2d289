//! The problem of a topic whose retention waits for a group (ADR 0048).

use std::sync::Arc;

use ottla_config::topic::hold::HOLD_GROUPS;
use ottla_protocol::ids::NodeId;
use ottla_text::format_bytes;
use ottla_text::shell::Command;

use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct HeldRecords {
    pub(crate) topic: Arc<str>,
    /// `None` if no leader has reported whom it waits for.
    pub(crate) group: Option<Arc<str>>,
    /// The size of the expired records on the broker of `stage`, or else on the one that has the most.
    pub(crate) held_bytes: u64,
    /// Whether retention waits only because the group has recently been active.
    pub(crate) is_unlisted: bool,
    pub(crate) stage: HoldStage,
}

/// How near a hold is to its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HoldStage {
    Keeping,
    /// It is suspended once a broker's disk has taken `capacity_bytes` more.
    Ending {
        node: NodeId,
        capacity_bytes: u64,
    },
    Suspended {
        node: NodeId,
    },
}

impl Finding for HeldRecords {
    const TITLE: &str = "Retention waits for a group";
    const SEVERITY: Severity = Severity::Warning;
    const DOCS: &str = "A topic keeps expired records, because a group has not read them or its position is unknown. \
        That is a notice. It becomes a warning once such records take a quarter of the space that they can have on \
        some broker, or little of it is left. When that space is used up, ordinary retention deletes them there. See \
        [Retention](../reference/retention.md).";

    fn subjects(&self) -> Vec<Subject> {
        let mut subjects = vec![Subject::Topic { topic: Arc::clone(&self.topic) }];
        subjects.extend(self.group.clone().map(|group| Subject::Group { group }));
        if let HoldStage::Ending { node, .. } | HoldStage::Suspended { node } = self.stage {
            subjects.push(Subject::Node { node });
        }
        subjects
    }

    fn sentence(&self) -> String {
        let topic = &self.topic;
        let size = format_bytes(self.held_bytes);
        let reason = match &self.group {
            Some(group) => format!("group {group} has not read them"),
            None => "a group has not read them, or its position is unknown".to_owned(),
        };

        match self.stage {
            HoldStage::Keeping => format!(
                "The topic {topic} keeps {size} of expired records, because {reason}. This is counted again at the next \
                 check of retention, by default within five minutes."
            ),
            HoldStage::Ending { node, capacity_bytes } => format!(
                "The topic {topic} keeps {size} of expired records on broker {node}, because {reason}. Retention will \
                 delete them once that disk has taken {} more.",
                format_bytes(capacity_bytes)
            ),
            HoldStage::Suspended { node } => format!(
                "The disk of broker {node} is nearly full, so retention deletes the expired records of {topic} there, \
                 although {HOLD_GROUPS} is set."
            ),
        }
    }

    fn remedy(&self) -> Remedy {
        let make_room = |node| format!("enlarge the volume of broker {node}, or delete other programs' files from it");
        let remedy = match (self.stage, &self.group) {
            (HoldStage::Suspended { node }, _) => {
                return Remedy::advise(format!("To make retention wait again, {}.", make_room(node)));
            }
            (_, Some(group)) => Remedy::run(
                "Let the group catch up. This shows why it is behind:",
                Command::new("group explain").arg(group),
            ),
            (_, None) => Remedy::run("Let the topic's groups catch up. This lists them:", Command::new("group lag")),
        };

        let remedy = match (self.is_unlisted, &self.group) {
            (true, Some(group)) => remedy.then_run(
                "If nobody needs these records, make the topic stop waiting for the group:",
                Command::new("group delete-offsets").arg(group).option("--topic", &self.topic),
            ),
            (true, None) => remedy.then("If nobody needs these records, set the topic's retention.ms."),
            (false, _) => remedy.then(format!(
                "If nobody needs these records, remove the group from {HOLD_GROUPS} of the topic. If that has *, \
                 delete the group."
            )),
        };
        match self.stage {
            HoldStage::Ending { node, .. } => {
                remedy.then(format!("If the group needs more time, {}.", make_room(node)))
            }
            HoldStage::Keeping | HoldStage::Suspended { .. } => remedy,
        }
    }

    fn severity(&self) -> Severity {
        if self.stage == HoldStage::Keeping { Severity::Notice } else { Self::SEVERITY }
    }
}
