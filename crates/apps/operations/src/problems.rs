//! The problems that Ottla's brokers report about themselves, and that no Kafka API reveals (ADR 0018).

use std::time::Duration;

use futures_util::future::join_all;
use ottla_client::admin::Diagnostic;
use ottla_client::{Admin, Error, ErrorCode, NodeId, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::diagnostics;

/// A fenced broker is usually down, and its host may not even refuse the connection.
const FENCED_BROKER_TIMEOUT: Duration = Duration::from_millis(500);

/// One problem of one broker.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Problem {
    /// The broker that reports it.
    #[serde(default)]
    pub broker: i32,
    /// Such as `offline_replica` or `damaged_records`.
    pub kind: String,
    /// The topic, if the problem concerns a replica.
    pub topic: Option<String>,
    /// The partition index, if the problem concerns a replica.
    pub partition: Option<i32>,
    /// The damaged offsets, the path of the log directory, or the cause.
    pub detail: Option<String>,
    /// Whether client requests can fail because of it.
    pub fails_requests: bool,
}

/// What the brokers have reported. Brokers that do not support the report, such as Apache Kafka's, are left out.
#[derive(Debug, Clone, Default)]
pub struct Problems {
    /// The problems, sorted by broker.
    pub items: Vec<Problem>,
    /// Whether at least one broker has sent its report.
    pub is_supported: bool,
    /// The brokers whose report is missing, and why.
    pub missing: Vec<(NodeId, Error)>,
}

/// How to present one kind of problem.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Kind {
    /// [`Problem::kind`].
    pub(crate) name: &'static str,
    /// The health check that reports it.
    pub(crate) check: &'static str,
    pub(crate) problem: &'static str,
    pub(crate) next_step: &'static str,
}

pub(crate) const KINDS: &[Kind] = &[
    Kind {
        name: "no_controller",
        check: "controller_contact",
        problem: "cannot reach an active controller",
        next_step: "If `ottla cluster quorum` shows a leader, check DNS, firewalls and certificates between the broker \
                    and that controller. Otherwise start a majority of the voters.",
    },
    Kind {
        name: "voter_recovering",
        check: "voter_recovery",
        problem: "cannot vote until its metadata log is recovered",
        next_step: "Keep a majority of the other voters running until the node logs `voter.recovered`.",
    },
    Kind {
        name: "metadata_damaged",
        check: "metadata_files",
        problem: "has a damaged metadata file, and is replacing it",
        next_step: "Check the disk. If this lasts, free space in the metadata log directory, and read the node's log.",
    },
    Kind {
        name: "hung_disk",
        check: "hung_disks",
        problem: "has a disk that does not respond",
        next_step: "Check the device and the kernel's log. Other brokers lead where they can, and the broker returns \
                    by itself once the disk works.",
    },
    Kind {
        name: "unreachable_broker",
        check: "broker_links",
        problem: "cannot be reached by other brokers",
        next_step: "Check firewalls, DNS and certificates on the way to the broker's advertised address. Other brokers \
                    lead where they can, and the broker returns by itself once they reach it.",
    },
    Kind {
        name: "broken_link",
        check: "outgoing_links",
        problem: "cannot reach a broker that the others can",
        next_step: "Check firewalls, routes and certificates between the two brokers. Other brokers lead where they \
                    can, and the broker returns by itself once the link works.",
    },
    Kind {
        name: "slow_broker",
        check: "slow_brokers",
        problem: "is much slower than the other brokers",
        next_step: "Check the broker's disk, CPU limit and outgoing connections. Other brokers lead where they can, \
                    and the broker returns by itself once it keeps up.",
    },
    Kind {
        name: "stalled_follower",
        check: "followers",
        problem: "has a follower that holds writes back",
        next_step: "Check that follower's disk and CPU, and the link between the two brokers. It is out of the ISR \
                    where that is safe, and rejoins by itself once it keeps up.",
    },
    Kind {
        name: "log_dir_full",
        check: "disk_space",
        problem: "full",
        next_step: "Enlarge the volume, or free space with `ottla topic trim` or `ottla topic delete`. Do not delete \
                    segment files by hand.",
    },
    Kind {
        name: "memory_budget",
        check: "memory",
        problem: "is near a memory budget, at which it rejects new state",
        next_step: "If a client keeps creating producers, groups or other state, make it reuse them, and delete what \
                    it has left. For segments, raise the topics' segment.ms and segment.bytes. Otherwise give the \
                    nodes more memory, or raise the named property.",
    },
    Kind {
        name: "coordinator_failed",
        check: "coordinators",
        problem: "cannot be loaded, so its groups or transactions are unavailable",
        next_step: "If the records are damaged, follow the next step for them. Otherwise move the leadership to \
                    another replica with `ottla partition move`.",
    },
    Kind {
        name: "restore_unfinished",
        check: "topic_restores",
        problem: "hidden from clients until the restore of its topic is complete",
        next_step: "If `ottla restore --topic` was interrupted, run it again, or give up with `ottla topic delete`.",
    },
    Kind {
        name: "dead_letters_failing",
        check: "dead_letters",
        problem: "cannot write the dead letters of a share group, so the group will stall",
        next_step: "Create or repair the group's dead-letter topic before retention deletes the records. The broker \
                    retries meanwhile.",
    },
    Kind {
        name: "share_state_missing",
        check: "share_state",
        problem: "cannot deliver records to a share group",
        next_step: "The group's progress in this partition is lost, for example after `ottla log repair`. Stop its \
                    members, and choose where it continues with `ottla group seek GROUP`.",
    },
    Kind {
        name: "remote_storage_failing",
        check: "remote_storage",
        problem: "cannot use its object store",
        next_step: "Check ottla.remote.storage.url, the credentials, and the permissions to list, read, write and \
                    delete. Until then, tiered records cannot be read, and the local disk fills.",
    },
    Kind {
        name: "remote_storage_read_only",
        check: "remote_storage_writable",
        problem: "uploads and backs up nothing, because the store is read-only",
        next_step: "That is right for a drill. If this cluster has replaced its source for good, run `ottla config set \
                    --cluster ottla.remote.storage.read.only=false`.",
    },
    Kind {
        name: "tiering_failing",
        check: "tiered_partitions",
        problem: "has a problem with its remote segments",
        next_step: "Fix the cause; the broker retries. Put a missing or damaged object back from the bucket's \
                    versions, or give up the records before it with `ottla topic trim`.",
    },
    Kind {
        name: "backup_overdue",
        check: "backups",
        problem: "reports that the cluster's backup is incomplete or out of date",
        next_step: "Fix the cause, and confirm it with `ottla backup now`. All brokers need the same \
                    ottla.remote.storage.url. If the cluster has lost its disks, stop it and run `ottla restore`.",
    },
    Kind {
        name: "deleted_topic_incomplete",
        check: "deleted_topics",
        problem: "reports that the backup lacks the last records of a deleted topic",
        next_step: "If a broker or the store is down, bring it back, and watch the upload with `ottla backup deleted`. \
                    The logs keep their disk space until then, or until backups are turned off. If they are lost, \
                    restore the rest with --accept-loss. This check passes again when the topic expires or is purged.",
    },
    Kind {
        name: "offline_replica",
        check: "offline_replicas",
        problem: "offline",
        next_step: "Fix the cause, and restart the broker unless the replica is also withdrawn.",
    },
    Kind {
        name: "withdrawn_replica",
        check: "withdrawn_replicas",
        problem: "withdrawn from the ISR",
        next_step: "If the disk is full, free space. The replica rejoins on its own once it can.",
    },
    Kind {
        name: "damaged_records",
        check: "damaged_records",
        problem: "being repaired from another replica, or being indexed again after damage",
        next_step: "Keep any other replicas of the partition running until the repair is complete, and check the disk.",
    },
    Kind {
        name: "unrepairable_records",
        check: "unrepairable_records",
        problem: "damaged, and no running replica has an intact copy",
        next_step: "Start any replica of the partition that is down. As a last resort, stop the broker and run \
                    `ottla log repair PARTITION_DIRECTORY --offset OFFSET`, which gives up these records.",
    },
    Kind {
        name: "lost_records",
        check: "lost_records",
        problem: "lost from the end of the log, and their offsets are in use again",
        next_step: "Have the producers send these records again, and check `ottla group lag` for groups that had read \
                    them. Then restart the broker to clear this report.",
    },
];

/// Stands for the kinds that only a newer broker knows.
pub(crate) const UNKNOWN: Kind = Kind {
    name: "",
    check: "other_problems",
    problem: "has a problem that this version does not know",
    next_step: "Read the broker's log, or use the broker's version of `ottla`.",
};

/// Requests the problems of `brokers`. A user without DESCRIBE on the cluster gets only the problems of the topics that
/// the user may describe.
pub async fn read(admin: &Admin, brokers: impl IntoIterator<Item = NodeId>) -> Problems {
    let read = async |id| (id, diagnostics::read::<Problem>(admin, id, Diagnostic::Problems).await);
    let mut problems = Problems::default();
    for (broker, report) in join_all(brokers.into_iter().map(read)).await {
        match report {
            Ok(items) => {
                problems.items.extend(items.into_iter().map(|it| Problem { broker: broker.get(), ..it }));
                problems.is_supported = true;
            }
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {}
            Err(error) => problems.missing.push((broker, error)),
        }
    }
    problems
}

/// Requests the problems of a fenced broker, which the metadata does not list. Returns `None` unless that broker of
/// the cluster `cluster_id` responds at `address`.
pub(crate) async fn read_fenced(admin: &Admin, cluster_id: &str, id: i32, address: &str) -> Option<Vec<Problem>> {
    let request = async {
        let direct = admin.rebuild(address).connect().await.ok()?;
        let report = diagnostics::read::<Problem>(&direct, NodeId::new(id), Diagnostic::Problems).await.ok()?;
        // The address may have passed to a broker of another cluster.
        let is_member = direct.describe_cluster().await.ok()?.cluster_id? == cluster_id;
        is_member.then(|| report.into_iter().map(|it| Problem { broker: id, ..it }).collect())
    };
    timeout(FENCED_BROKER_TIMEOUT, Box::pin(request)).await.ok()?
}

impl Problem {
    /// Returns the partition, if the problem concerns a replica.
    #[must_use]
    pub fn topic_partition(&self) -> Option<TopicPartition> {
        Some(TopicPartition::new(self.topic.as_deref()?, self.partition?))
    }

    /// Names what has the problem, such as `orders-0 on broker 2 (offsets 40 to 49)`.
    #[must_use]
    pub fn subject(&self) -> String {
        let replica = self.topic_partition().map(|name| format!("{name} on ")).unwrap_or_default();
        let detail = self.detail.as_ref().map(|detail| format!(" ({detail})")).unwrap_or_default();
        format!("{replica}broker {}{detail}", self.broker)
    }

    /// Describes the problem and the next step in full sentences.
    #[must_use]
    pub fn explain(&self) -> String {
        let Kind { problem, next_step, .. } = self.presentation();
        format!("{}: {problem}. {next_step}", self.subject())
    }

    pub(crate) fn presentation(&self) -> &'static Kind {
        KINDS.iter().find(|kind| kind.name == self.kind).unwrap_or(&UNKNOWN)
    }
}
