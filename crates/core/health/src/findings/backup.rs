//! The problems of tiered storage and backups.

use std::sync::Arc;

use ottla_extension::problem::Awaited;
use ottla_protocol::ids::NodeId;
use ottla_text::shell::Command;

use super::names::{Replica, clause, name_nodes};
use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct RemoteStorageFailing {
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) reason: Arc<str>,
}

impl Finding for RemoteStorageFailing {
    const TITLE: &str = "Object store failing";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A broker's check of its [object store](../operate/tiered-storage.md) fails. Tiered records \
        cannot be read meanwhile, and the broker deletes no local segment that it has not uploaded, so its disk \
        fills.";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&self.nodes)
    }

    fn sentence(&self) -> String {
        format!("{} cannot use the object store: {}.", name_nodes("Broker", &self.nodes), clause(&self.reason))
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Check the store, ottla.remote.storage.url, the credentials, and the permissions to list, read, write \
             and delete. The brokers keep trying.",
        )
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::ObjectStore]
    }

    fn explained_by(&self) -> Vec<Component> {
        // Brokers can get different errors from one store.
        vec![Component::ObjectStore]
    }
}

pub(crate) struct RemoteStorageReadOnly {
    pub(crate) nodes: Vec<NodeId>,
}

impl Finding for RemoteStorageReadOnly {
    const TITLE: &str = "Object store read-only";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A [restored](../operate/backup.md#run-a-drill) cluster may not modify the store of its source, \
        and so has no backup of its own.";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&self.nodes)
    }

    fn sentence(&self) -> String {
        "The object store is read-only, so nothing is uploaded or backed up.".to_owned()
    }

    fn remedy(&self) -> Remedy {
        Remedy::run(
            "That is right for a drill. If this cluster has replaced its source for good, allow writes:",
            Command::new("config set").flag("--cluster").arg("ottla.remote.storage.read.only=false"),
        )
    }
}

pub(crate) struct TieringFailing {
    pub(crate) replica: Replica,
    pub(crate) reason: Arc<str>,
    pub(crate) awaited: Option<Awaited>,
}

impl Finding for TieringFailing {
    const TITLE: &str = "Tiering failing";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A partition's [remote segments](../operate/tiered-storage.md) cannot be uploaded, read or \
        deleted. A consumer waits at a missing or damaged object, and skips no records.";

    fn subjects(&self) -> Vec<Subject> {
        vec![self.replica.subject()]
    }

    fn sentence(&self) -> String {
        format!("The remote segments of {} have a problem: {}.", self.replica, clause(&self.reason))
    }

    fn remedy(&self) -> Remedy {
        let name = &self.replica.name;
        let trim = Command::new("topic trim").arg(&name.topic).option("--partition", name.partition);

        Remedy::advise(
            "Fix that cause; the broker keeps trying. Put a missing or damaged object back from the bucket's \
             versions.",
        )
        .then(format!(
            "If it is lost for good, give up its records and all earlier ones with `{}`. The first offset to keep is \
             at the start of the next object's name.",
            trim.option("--before", "OFFSET")
        ))
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::ObjectStore]
    }

    fn awaited(&self) -> Option<&Awaited> {
        self.awaited.as_ref()
    }
}

pub(crate) struct NoBackup {
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) has_store: bool,
}

impl Finding for NoBackup {
    const TITLE: &str = "No backup";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "The cluster has records, but no [backup](../operate/backup.md), and nobody has set \
        `ottla.backup.interval.ms` to 0. Replicas do not protect against a deletion. A temporary node is not reported.";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&self.nodes)
    }

    fn sentence(&self) -> String {
        "The cluster has records but no backup, so a deleted topic cannot be restored.".to_owned()
    }

    fn remedy(&self) -> Remedy {
        let set =
            |value: &str| Command::new("config set").flag("--cluster").arg(format!("ottla.backup.interval.ms={value}"));

        let remedy = if self.has_store {
            Remedy::run("Give all nodes the store. If it has tiered topics, also turn backups on:", set("5m"))
        } else {
            Remedy::advise("Restart each node with ottla.remote.storage.url set to a bucket or a shared directory.")
        };
        remedy.then_run("Or, if the records need no backup, say so:", set("0"))
    }
}

pub(crate) struct BackupOverdue {
    /// The broker that reports it. Brokers can give different reasons.
    pub(crate) node: NodeId,
    pub(crate) reason: Arc<str>,
    pub(crate) awaited: Option<Awaited>,
}

impl Finding for BackupOverdue {
    const TITLE: &str = "Backup overdue";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "The cluster's [backup](../operate/backup.md) is older than `ottla.backup.interval.ms`, has \
        lost objects, or belongs to another cluster. The first backup of a large cluster also takes longer than the \
        interval. If the cluster has lost its disks, stop it and [restore it](../operate/backup.md).";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Cluster]
    }

    fn sentence(&self) -> String {
        format!("Broker {} reports that the backup is incomplete or out of date: {}.", self.node, clause(&self.reason))
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Fix that cause. All brokers need the same ottla.remote.storage.url.")
            .then_run("Then take a backup:", Command::new("backup now"))
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Backup]
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Backup]
    }

    fn awaited(&self) -> Option<&Awaited> {
        self.awaited.as_ref()
    }
}

pub(crate) struct IncompleteDeletedTopics {
    pub(crate) missing: Arc<str>,
    pub(crate) awaited: Option<Awaited>,
}

impl Finding for IncompleteDeletedTopics {
    const TITLE: &str = "Undo incomplete";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "The [last records of a deleted topic](../reference/backup.md#if-the-last-records-are-missing) \
        cannot be uploaded, so an undo would lose them. Its logs keep their disk space meanwhile. If they are lost, \
        the problem ends when the topic expires or is purged.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Cluster]
    }

    fn sentence(&self) -> String {
        format!("The backup of a deleted topic lacks {}.", clause(&self.missing))
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("If a broker or the object store is down, bring it back.")
            .then_run("This shows whether the upload is complete:", Command::new("backup deleted"))
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::ObjectStore]
    }

    fn awaited(&self) -> Option<&Awaited> {
        self.awaited.as_ref()
    }
}

pub(crate) struct UnfinishedRestores {
    pub(crate) topic: Arc<str>,
}

impl Finding for UnfinishedRestores {
    const TITLE: &str = "Restore unfinished";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "The [restore of a topic](../operate/undo.md#bring-one-topic-back) is running, or was \
        interrupted.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Topic { topic: Arc::clone(&self.topic) }]
    }

    fn sentence(&self) -> String {
        format!("The topic {} is hidden from clients until its restore is complete.", self.topic)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("If the restore was interrupted, run the same command again, but without --at.")
            .then_run("Or give it up:", Command::new("topic delete").arg(&self.topic))
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::TopicWrites(Arc::clone(&self.topic))]
    }
}
