//! Unread records that retention is about to delete.

use std::sync::Arc;
use std::time::Duration;

use ottla_client_core::TopicPartition;
use ottla_config::topic::hold::{HOLD_GROUPS, Hold};
use ottla_extension::forecast::WaitsFor;
use ottla_text::shell::Command;
use ottla_text::{abbreviate, format_bytes, format_count, format_duration, plural};

use crate::finding::Finding;
use crate::own::OwnGroup;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

/// The limit that deletes a group's next record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Deadline {
    /// `retention.ms`. Unless it is exact, further writes postpone it.
    Time { in_ms: u64, is_exact: bool },
    /// `retention.bytes`. The time is unknown while nothing is written.
    Size { in_ms: Option<u64>, remaining_bytes: u64 },
}

impl Deadline {
    pub(crate) const fn in_ms(self) -> Option<u64> {
        match self {
            Self::Time { in_ms, .. } => Some(in_ms),
            Self::Size { in_ms, .. } => in_ms,
        }
    }

    fn describe(self) -> String {
        let duration = |ms| format_duration(Duration::from_millis(ms));
        match self {
            Self::Time { in_ms: 0, .. } => "at its next check, because of retention.ms".to_owned(),
            Self::Time { in_ms, is_exact: true } => format!("in {}, because of retention.ms", duration(in_ms)),
            Self::Time { in_ms, is_exact: false } => {
                format!("in {} at the earliest, because of retention.ms", duration(in_ms))
            }
            Self::Size { remaining_bytes: 0, .. } => "at its next check, because of retention.bytes".to_owned(),
            Self::Size { in_ms: Some(in_ms), .. } => {
                format!("in about {} at the current write rate, because of retention.bytes", duration(in_ms))
            }
            Self::Size { in_ms: None, remaining_bytes } => {
                format!("once another {} is written, because of retention.bytes", format_bytes(remaining_bytes))
            }
        }
    }
}

/// The partitions of one topic in which retention is about to overtake a group.
pub(crate) struct ExpiringRecords {
    pub(crate) group: Arc<str>,
    pub(crate) is_running: bool,
    /// The most urgent first. There is at least one.
    pub(crate) partitions: Vec<TopicPartition>,
    /// The group's unread records in all of them.
    pub(crate) unread_records: u64,
    /// How many of those the first deletion takes.
    pub(crate) first_records: u64,
    pub(crate) deadline: Deadline,
    /// For which groups the topic's list makes retention wait.
    pub(crate) waits_for: WaitsFor,
    pub(crate) severity: Severity,
}

impl Finding for ExpiringRecords {
    const TITLE: &str = "Records expiring";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "Retention is about to delete records that a group has not read, and the group is stopped, \
        stuck or too slow to get there first. It is a warning once half of their retention by time or by size is used \
        up, but at most a week ahead. It is degraded in the last sixth, but at most a day ahead. For a throwaway \
        group it is only a notice. See [Time until retention](../reference/lag.md#time-until-retention).";
    const LESSON: Option<&str> = Some("explore/run/retention");

    fn subjects(&self) -> Vec<Subject> {
        let mut subjects = vec![Subject::Group { group: Arc::clone(&self.group) }];
        subjects.extend(self.partitions.iter().map(Subject::partition));
        subjects
    }

    fn sentence(&self) -> String {
        let deleted = match self.first_records {
            1 if self.unread_records == 1 => "it".to_owned(),
            first if first == self.unread_records => "them".to_owned(),
            first => format!("the first {}", format_count(first)),
        };
        let delay = match self.waits_for {
            WaitsFor::OtherGroups => " Only the other groups in the topic's hold can delay that.",
            WaitsFor::NoGroup | WaitsFor::ThisGroup | WaitsFor::Suspended => "",
        };

        format!(
            "Group {} has not read {} of {}. Retention deletes {deleted} {}.{delay}",
            self.group,
            plural(self.unread_records, "record"),
            abbreviate(&self.partitions),
            self.deadline.describe()
        )
    }

    fn remedy(&self) -> Remedy {
        let hold = Command::new("config set")
            .option("--topic", &self.partitions[0].topic)
            .flag("--append")
            .arg(format!("{HOLD_GROUPS}={}", Hold::item_for(&self.group)));
        let remedy = if self.waits_for == WaitsFor::Suspended {
            Remedy::advise("Make room on the nearly full disk, so that retention waits for the group again.")
        } else {
            Remedy::run("Have retention wait for the group, as long as the disks have room:", hold)
        };

        if self.is_running {
            let explain = Command::new("group explain").arg(&self.group);
            return remedy.then_run("Have the group catch up. This shows why it is behind:", explain);
        }

        match OwnGroup::of(&self.group) {
            None => remedy.then("Start its consumers.").then_run(
                "If the group is no longer used, delete it instead:",
                Command::new("group delete").arg(&self.group),
            ),
            Some(OwnGroup::Redrive(group)) => remedy.then_run(
                format!("These records are dead letters of group {group}. Fix their cause, and send them back:"),
                Command::new("group dead-letters redrive").arg(group).option("--topic", &self.partitions[0].topic),
            ),
            Some(sample @ OwnGroup::Sample) => Remedy::advise(sample.purpose()),
        }
    }

    fn severity(&self) -> Severity {
        self.severity
    }
}
