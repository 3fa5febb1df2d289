//! The problems of one replica's log.

use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::{NodeId, Offset};
use ottla_text::shell::Command;

use super::names::{Replica, clause, name_nodes};
use crate::component::Component;
use crate::finding::Finding;
use crate::impact::Impact;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct UnrepairableRecords {
    pub(crate) replica: Replica,
    pub(crate) offsets: Range<Offset>,
    /// `None` if the reader may not see paths.
    pub(crate) log_dir: Option<Arc<str>>,
}

impl Finding for UnrepairableRecords {
    const TITLE: &str = "Records unrepairable";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "Some records are damaged, and no replica has an intact copy. Consumers cannot read past \
        them. Giving them up on one broker is enough, because the other replicas follow. See [No replica has an \
        intact copy](disks.md#no-replica-has-an-intact-copy).";
    const LESSON: Option<&str> = Some("explore/run/self-repair");

    fn subjects(&self) -> Vec<Subject> {
        vec![self.replica.subject()]
    }

    fn sentence(&self) -> String {
        format!("{} of {} are damaged, and no replica has an intact copy.", name_offsets(&self.offsets), self.replica)
    }

    fn remedy(&self) -> Remedy {
        let Some(log_dir) = &self.log_dir else {
            return Remedy::advise(
                "Check again as a user with DESCRIBE on the cluster, to get the command for the repair.",
            );
        };

        let Replica { name, node } = &self.replica;
        let repair = Command::new("log repair").arg(format!("{log_dir}/{name}")).option("--offset", self.offsets.start);
        Remedy::advise(format!("To give these records up, stop broker {node}."))
            .then_run_on_host("On its host, as the node's user, remove them:", &repair)
            .then("Start the broker again.")
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![self.replica.component(), Component::Partition(self.replica.name.clone())]
    }

    fn explained_by(&self) -> Vec<Component> {
        // Each replica reports the same damage.
        vec![Component::Partition(self.replica.name.clone())]
    }
}

pub(crate) struct DamagedRecords {
    pub(crate) replica: Replica,
    pub(crate) offsets: Range<Offset>,
    pub(crate) is_leader: bool,
    /// The other replicas that are not running.
    pub(crate) stopped: Vec<NodeId>,
}

impl Finding for DamagedRecords {
    const TITLE: &str = "Records damaged";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A replica cannot serve some records until it has fetched them from another replica, or \
        indexed them again. That usually takes seconds, unless the only intact copy is on a broker that is down. On a \
        follower, the problem is only degraded. See [Durability](../concepts/durability.md).";
    const LESSON: Option<&str> = Some("explore/run/self-repair");

    fn subjects(&self) -> Vec<Subject> {
        vec![self.replica.subject()]
    }

    fn sentence(&self) -> String {
        let offsets = name_offsets(&self.offsets);
        format!("{offsets} of {} cannot be read until they are repaired, or indexed again after damage.", self.replica)
    }

    fn remedy(&self) -> Remedy {
        const WAIT: &str = "Keep the partition's other replicas running until the repair is complete. Replace the disk \
            if damage keeps coming back.";

        if self.stopped.is_empty() {
            return Remedy::advise(WAIT);
        }
        let stopped = name_nodes("broker", &self.stopped);
        Remedy::advise(format!("Start {stopped}, which may have the only intact copy.")).then(WAIT)
    }

    fn severity(&self) -> Severity {
        Severity::failing_if(self.is_leader)
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![self.replica.component()]
    }
}

pub(crate) struct OfflineReplicas {
    pub(crate) replica: Replica,
    pub(crate) reason: Arc<str>,
    pub(crate) is_leader: bool,
}

impl Finding for OfflineReplicas {
    const TITLE: &str = "Replica offline";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A broker cannot use a replica's log. On a follower, the problem is only degraded.";

    fn subjects(&self) -> Vec<Subject> {
        vec![self.replica.subject()]
    }

    fn sentence(&self) -> String {
        format!("The replica {} is offline: {}.", self.replica, clause(&self.reason))
    }

    fn remedy(&self) -> Remedy {
        let node = self.replica.node;
        Remedy::advise(format!("Fix that cause, and restart broker {node} if the replica stays offline."))
    }

    fn severity(&self) -> Severity {
        Severity::failing_if(self.is_leader)
    }

    fn impact(&self) -> Option<Impact> {
        self.is_leader.then(|| Impact::ReadsAndWrites(vec![self.replica.name.clone()]))
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![self.replica.component()]
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![self.replica.component()]
    }
}

pub(crate) struct WithdrawnReplicas {
    pub(crate) replica: Replica,
    pub(crate) reason: Arc<str>,
}

impl Finding for WithdrawnReplicas {
    const TITLE: &str = "Replica withdrawn";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A replica gives up its place in the ISR, because its disk is full or hangs, or its log is \
        corrupt. See [A log is corrupt](../reference/damage.md#a-log-is-corrupt).";

    fn subjects(&self) -> Vec<Subject> {
        vec![self.replica.subject()]
    }

    fn sentence(&self) -> String {
        format!("The replica {} has taken itself out of service: {}.", self.replica, clause(&self.reason))
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Fix that cause, unless the broker is already doing so. The replica then rejoins by itself.")
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![self.replica.component()]
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![self.replica.component()]
    }
}

pub(crate) struct UncleanableLogs {
    pub(crate) replica: Replica,
}

impl Finding for UncleanableLogs {
    const TITLE: &str = "Compaction stopped";
    const SEVERITY: Severity = Severity::Warning;
    const DOCS: &str = "Compaction has found records that it cannot read, so the replica keeps growing. The broker's \
        log has the cause, in the event `log.uncleanable`. Records that are malformed although their checksum is valid \
        are not repaired.";

    fn subjects(&self) -> Vec<Subject> {
        vec![self.replica.subject()]
    }

    fn sentence(&self) -> String {
        format!("The replica {} is no longer compacted, because it has corrupt records.", self.replica)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Follow the remedy for its damaged records. Compaction continues once they are repaired.")
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![self.replica.component()]
    }
}

pub(crate) struct FailedCoordinators {
    pub(crate) replica: Replica,
    pub(crate) reason: Arc<str>,
    /// All replicas, with this one last and an in-sync one first. `None` if no other replica can lead.
    pub(crate) reordered: Option<Vec<NodeId>>,
}

impl Finding for FailedCoordinators {
    const TITLE: &str = "Coordinator failed";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A broker leads a partition of `__consumer_offsets`, `__transaction_state` or \
        `__share_group_state`, but cannot load it. If its records are damaged, the broker loads it again after their \
        repair. A broker that has been rolled back may also find records that only a later release can read.";

    fn subjects(&self) -> Vec<Subject> {
        vec![self.replica.subject()]
    }

    fn sentence(&self) -> String {
        format!("The groups or transactions in {} are unavailable: {}.", self.replica, clause(&self.reason))
    }

    fn remedy(&self) -> Remedy {
        let Replica { name, node } = &self.replica;
        let remedy = Remedy::advise(format!(
            "If its records are damaged, follow the remedy for them. If they are too new, upgrade broker {node}."
        ));
        let Some(reordered) = &self.reordered else { return remedy };

        // A restart would not do, because a preferred leader gets its partitions back.
        let brokers = Vec::from_iter(reordered.iter().map(NodeId::to_string)).join(",");
        let reorder = Command::new("partition move")
            .arg(&name.topic)
            .option("--partition", name.partition)
            .option("--to", brokers);
        remedy.then_run("Or let another replica lead, which may be able to read them:", reorder)
    }

    fn impact(&self) -> Option<Impact> {
        Some(Impact::ReadsAndWrites(vec![self.replica.name.clone()]))
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![self.replica.component()]
    }
}

fn name_offsets(offsets: &Range<Offset>) -> String {
    format!("Offsets {} to {}", offsets.start, offsets.end.get().saturating_sub(1))
}
