//! The problems of log directories.

use ottla_extension::volume::{Forecast, VolumeUsage};
use ottla_protocol::ids::NodeId;
use ottla_text::{format_count, plural};

use super::space;
use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

/// The times left at which the severity of a forecast changes.
const URGENT_SECONDS: u64 = 3600;
const DISTANT_SECONDS: u64 = 2 * 86_400;

pub(crate) struct FailedLogDirs {
    pub(crate) node: NodeId,
    pub(crate) path: String,
}

impl Finding for FailedLogDirs {
    const TITLE: &str = "Log directory failed";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "An I/O error has taken a log directory offline until the broker restarts. Its other \
        directories keep serving. See [A log directory has failed](disks.md#a-log-directory-has-failed).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        format!("The log directory {} of broker {} has failed.", self.path, self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(format!("Repair the device or its file system, and restart broker {}.", self.node))
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Replication(self.node), Component::Logs(self.node)]
    }
}

pub(crate) struct FullDisks {
    pub(crate) node: NodeId,
    pub(crate) path: String,
    pub(crate) usage: Option<VolumeUsage>,
}

impl Finding for FullDisks {
    const TITLE: &str = "Disk full";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A log directory rejects writes with KAFKA_STORAGE_ERROR for lack of space. Reads continue, \
        also in groups. Once there is space, the problem ends with a write as large as the one that failed, or with any write after \
        the next retention check. See [A disk is full](disks.md#a-disk-is-full).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let contents = self.usage.as_ref().map(space::describe_contents).unwrap_or_default();
        format!("The log directory {} of broker {} is full, and rejects writes.{contents}", self.path, self.node)
    }

    fn remedy(&self) -> Remedy {
        let remedy = Remedy::advise(
            "Enlarge the volume, delete other programs' files from it, or give up records with `ottla topic trim` or \
             `ottla topic delete`. Do not delete files in the log directory by hand. The broker needs no restart.",
        );
        match &self.usage {
            Some(usage) => space::offer_shrinking(remedy, usage),
            None => remedy,
        }
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Replication(self.node)]
    }
}

pub(crate) struct LowDiskSpace {
    pub(crate) node: NodeId,
    pub(crate) path: String,
    /// If not, `usage` has a forecast.
    pub(crate) is_nearly_full: bool,
    /// `None` if the broker has not reported it, as with Apache Kafka.
    pub(crate) usage: Option<VolumeUsage>,
}

impl LowDiskSpace {
    fn forecast(&self) -> Option<&Forecast> {
        self.usage.as_ref()?.forecast.as_ref()
    }
}

impl Finding for LowDiskSpace {
    const TITLE: &str = "Low disk space";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "Less than a tenth of a log directory's volume is free, and less than 10 GiB, or its \
        [growth will fill it](../reference/monitoring.md#the-forecast-of-a-full-disk). That is a warning. It is only \
        a notice while the volume has room for more than two days, and degraded once it is nearly full with less than \
        an hour left. With several brokers, [self-healing](../operate/self-healing.md) can move replicas away.";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let mut states = Vec::new();
        if self.is_nearly_full {
            states.push("is more than 90% full".to_owned());
        }
        if let Some(forecast) = self.forecast() {
            states.push(format!("will be full in about {}", space::time_left(forecast)));
        }

        let mut text = format!("The volume of {} on broker {} {}.", self.path, self.node, states.join(", and "));
        if let Some(forecast) = self.forecast() {
            text += &space::describe_growth(forecast);
        }
        if self.is_nearly_full
            && let Some(usage) = &self.usage
        {
            text += &space::describe_contents(usage);
        }
        text
    }

    fn remedy(&self) -> Remedy {
        let mut remedy = match self.forecast() {
            Some(forecast) if space::is_mostly_others(forecast) => Remedy::advise(
                "Find the other program that writes to the volume, and stop it or delete its files. Or enlarge the \
                 volume.",
            ),
            Some(_) => Remedy::advise("Enlarge the volume, or stop the writes that are not intended."),
            None => Remedy::advise(
                "Enlarge the volume, delete other programs' files from it, or shorten the retention of large topics.",
            ),
        };

        let Some(usage) = &self.usage else { return remedy };
        if self.is_nearly_full {
            remedy = space::offer_shrinking(remedy, usage);
        }
        space::offer_limits(remedy, usage)
    }

    fn severity(&self) -> Severity {
        match self.forecast().map(|forecast| forecast.full_in_seconds) {
            Some(..URGENT_SECONDS) if self.is_nearly_full => Severity::Degraded,
            Some(DISTANT_SECONDS..) if !self.is_nearly_full => Severity::Notice,
            Some(_) | None => Severity::Warning,
        }
    }
}

pub(crate) struct StrayLogs {
    pub(crate) node: NodeId,
    pub(crate) path: String,
    pub(crate) count: usize,
    pub(crate) size_bytes: u64,
}

impl Finding for StrayLogs {
    const TITLE: &str = "Stray logs";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A broker keeps partition directories that it does not serve. It deletes one by itself once \
        the partition is fully replicated, and the leader has its records. See \
        [A broker has stray logs](../reference/damage.md#a-broker-has-stray-logs).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let size_mib = format_count(self.size_bytes.div_ceil(1 << 20));
        format!("Broker {} keeps {} ({size_mib} MiB) in {}.", self.node, plural(self.count, "stray log"), self.path)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(format!(
            "Once their partitions are fully replicated, the remaining stray logs may have records that no replica \
             has. If you do not need those, delete the directories that end in -stray from {} on broker {}.",
            self.path, self.node
        ))
    }
}
