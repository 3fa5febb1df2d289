//! Groups that do not consume their records. In a share group, the start offset takes the place of a commit.

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_lag::{BlockingTransaction, GroupLag, PartitionLag, TransactionStatus, Verdict};
use ottla_protocol::ids::Offset;
use ottla_text::shell::Command;
use ottla_text::{abbreviate, plural};

use crate::component::Component;
use crate::finding::Finding;
use crate::own::OwnGroup;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

const SLOW_CONSUMER: &str = "explore/run/slow-consumer";
const CONSUMER_CRASH: &str = "explore/run/consumer-crash";
const MAX_SKIP_COMMANDS: usize = 5;

/// Partitions in which a group is behind for the same reason. There is at least one.
pub(crate) struct Behind {
    pub(crate) lag: GroupLag,
}

impl Behind {
    fn group(&self) -> &Arc<str> {
        &self.lag.group.id
    }

    /// Returns the partition that details and commands refer to.
    fn first(&self) -> &PartitionLag {
        &self.lag.partitions[0]
    }

    fn is_share(&self) -> bool {
        self.first().share.is_some()
    }

    fn has_members(&self) -> bool {
        !self.lag.group.members.is_empty()
    }

    fn names(&self) -> String {
        abbreviate(&Vec::from_iter(self.lag.partitions.iter().map(|lag| &lag.partition)))
    }

    fn subjects(&self) -> Vec<Subject> {
        let partitions = self.lag.partitions.iter().map(|lag| Subject::partition(&lag.partition));
        std::iter::once(Subject::Group { group: Arc::clone(self.group()) }).chain(partitions).collect()
    }

    fn component(&self) -> Vec<Component> {
        vec![Component::Group(Arc::clone(self.group()))]
    }

    /// A group without members may have been abandoned, so it needs no action.
    fn severity_if_running(&self, severity: Severity) -> Severity {
        if self.has_members() { severity } else { Severity::Notice }
    }

    /// Returns the command that moves the offsets in the partitions of the first one's topic.
    fn seek(&self, position: &str) -> Command {
        let topic = &self.first().partition.topic;
        let of_topic = self.lag.partitions.iter().filter(|lag| lag.partition.topic == *topic);
        let indexes = Vec::from_iter(of_topic.map(|lag| lag.partition.partition.to_string()));
        Command::new("group seek")
            .arg(self.group())
            .option("--topic", topic)
            .option("--partition", indexes.join(","))
            .option("--to", position)
    }
}

pub(crate) struct UnavailableRecords(pub(crate) Behind);

impl Finding for UnavailableRecords {
    const TITLE: &str = "Partition offline";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A group consumes a partition that has no leader, or whose log directory has failed. Its lag \
        there is unknown. It is shown as an effect of the cluster's problem.";
    const LESSON: Option<&str> = Some("explore/run/broker-crash");

    fn subjects(&self) -> Vec<Subject> {
        self.0.subjects()
    }

    fn sentence(&self) -> String {
        format!("Group {} cannot read {}, for lack of a working leader.", self.0.group(), self.0.names())
    }

    fn remedy(&self) -> Remedy {
        Remedy::run("The group is not at fault. This shows the cause, and its remedy:", Command::new("cluster health"))
    }

    fn severity(&self) -> Severity {
        self.0.severity_if_running(Self::SEVERITY)
    }

    fn explained_by(&self) -> Vec<Component> {
        self.0.lag.partitions.iter().map(|lag| Component::Partition(lag.partition.clone())).collect()
    }
}

pub(crate) struct StoppedGroups(pub(crate) Behind);

impl Finding for StoppedGroups {
    const TITLE: &str = "No members";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A group has no members, and its topics have records that it has not committed. Its offsets \
        [stay as long as their records](../reference/lag.md#when-offsets-expire). A group whose consumers assign themselves partitions never has \
        members, and gets this notice only until it is seen to commit.";
    const LESSON: Option<&str> = Some(CONSUMER_CRASH);

    fn subjects(&self) -> Vec<Subject> {
        self.0.subjects()
    }

    fn sentence(&self) -> String {
        format!("Group {} has no members, and has not consumed all of {}.", self.0.group(), self.0.names())
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Start its consumers, unless they run and assign themselves their partitions.")
            .then_run("If the group is no longer used, delete it:", Command::new("group delete").arg(self.0.group()))
    }
}

pub(crate) struct UnassignedPartitions(pub(crate) Behind);

impl Finding for UnassignedPartitions {
    const TITLE: &str = "No owner";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A group has members, but none of them consumes a partition that has unread records. Either \
        the members no longer subscribe to its topic, or they have not yet noticed a new partition.";
    const LESSON: Option<&str> = Some(CONSUMER_CRASH);

    fn subjects(&self) -> Vec<Subject> {
        self.0.subjects()
    }

    fn sentence(&self) -> String {
        format!("No member of group {} is assigned {}, where records are waiting.", self.0.group(), self.0.names())
    }

    fn remedy(&self) -> Remedy {
        let topic = &self.0.first().partition.topic;
        if self.0.lag.group.members.iter().any(|member| member.subscription.contains(topic)) {
            return Remedy::advise(
                "The members find new partitions when they refresh their metadata, by default within five minutes. \
                 Restart one to have that happen now.",
            );
        }

        let subscribe = Remedy::advise(format!("Subscribe the members to {topic} again."));
        let delete = Command::new("group delete-offsets").arg(self.0.group()).option("--topic", topic);
        let text = if self.0.is_share() {
            "If they no longer need that topic, stop them, and delete the group's offsets there:"
        } else {
            "If they no longer need that topic, delete the group's offsets there:"
        };
        subscribe.then_run(text, delete)
    }

    fn explained_by(&self) -> Vec<Component> {
        self.0.component()
    }
}

pub(crate) struct OffsetsBeyondEnd(pub(crate) Behind);

impl Finding for OffsetsBeyondEnd {
    const TITLE: &str = "Offset beyond end";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A group's offset is beyond the end of the log, because a client has committed too large an \
        offset, such as one that it had read before records were lost. A consumer that starts applies \
        `auto.offset.reset`. But once the log has grown to that offset, the group silently skips the records before \
        it.";
    const LESSON: Option<&str> = Some("explore/run/unclean-election");

    fn subjects(&self) -> Vec<Subject> {
        self.0.subjects()
    }

    fn sentence(&self) -> String {
        format!(
            "The offset of group {} is beyond the end of {}, so it can skip records.",
            self.0.group(),
            self.0.names()
        )
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Stop the group's members.")
            .then_run("Have all records delivered again, or choose another position:", self.0.seek("@earliest"))
            .then("Start the members again.")
    }

    fn severity(&self) -> Severity {
        self.0.severity_if_running(Self::SEVERITY)
    }

    fn explained_by(&self) -> Vec<Component> {
        self.0.component()
    }
}

pub(crate) struct UnreadDeletions {
    pub(crate) behind: Behind,
    pub(crate) severity: Severity,
}

impl Finding for UnreadDeletions {
    const TITLE: &str = "Records deleted";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A group's offset is below the start of the log, so records were deleted before it had \
        finished them. A consumer applies `auto.offset.reset`, and a share group skips them. The problem ends with \
        the next commit. For a group without members it is a warning, or a notice if that is a throwaway group, and \
        it also ends when the group's offsets expire.";
    const LESSON: Option<&str> = Some("explore/run/retention");

    fn subjects(&self) -> Vec<Subject> {
        self.behind.subjects()
    }

    fn sentence(&self) -> String {
        format!(
            "Records of {} were deleted before group {} had finished them.",
            self.behind.names(),
            self.behind.group()
        )
    }

    fn remedy(&self) -> Remedy {
        const PREVENTION: &str = "To prevent this, raise the retention, or have the group in the topic's \
                                  ottla.retention.hold.groups and room on the disks.";

        match OwnGroup::of(self.behind.group()) {
            None => Remedy::advise(format!(
                "Let the members consume and commit the remaining records, or delete the group if it is no longer \
                 used. {PREVENTION}"
            )),
            Some(OwnGroup::Redrive(group)) => Remedy::run(
                format!("They were dead letters of group {group}. {PREVENTION} Continue at the oldest that is left:"),
                self.behind.seek("@earliest"),
            ),
            Some(sample @ OwnGroup::Sample) => Remedy::advise(sample.purpose()),
        }
    }

    fn severity(&self) -> Severity {
        self.severity
    }

    fn explained_by(&self) -> Vec<Component> {
        self.behind.component()
    }
}

pub(crate) struct BlockingTransactions(pub(crate) Behind);

impl BlockingTransactions {
    fn transaction(&self) -> Option<&BlockingTransaction> {
        self.0.first().blocked_by.as_deref()
    }
}

impl Finding for BlockingTransactions {
    const TITLE: &str = "Open transaction";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A transaction has blocked a group's next record for 30 seconds, which is degraded, or is \
        [hanging](transactions.md). Only `read_committed` consumers wait, but a broker does \
        not know a group's isolation level.";
    const LESSON: Option<&str> = Some("explore/run/hanging-tx");

    fn subjects(&self) -> Vec<Subject> {
        self.0.subjects()
    }

    fn sentence(&self) -> String {
        let blocker = match self.transaction().map(|open| (&open.status, open.producer_id)) {
            Some((TransactionStatus::Open(id), _)) => format!("The open transaction of {id}"),
            Some((TransactionStatus::Hanging, producer)) => {
                format!("A hanging transaction of producer {producer}, which no timeout will end,")
            }
            Some((TransactionStatus::Unknown, _)) | None => "An open transaction".to_owned(),
        };
        format!("{blocker} blocks group {} in {}.", self.0.group(), self.0.names())
    }

    fn remedy(&self) -> Remedy {
        let name = &self.0.first().partition;
        match self.transaction().map(|open| (&open.status, open.first_offset)) {
            Some((TransactionStatus::Open(id), _)) => Remedy::advise("Have the producer commit sooner.").then_run(
                "If it hangs, abort its transaction, which discards those records, and restart it:",
                Command::new("txn abort").arg(id),
            ),
            Some((TransactionStatus::Hanging, offset)) => {
                let abort = Command::new("txn abort")
                    .option("--topic", &name.topic)
                    .option("--partition", name.partition)
                    .option("--start-offset", offset);
                Remedy::run("Once the producer has not written for 15 minutes, abort the transaction:", abort.clone())
                    .then_run("If you know that the producer has stopped, do not wait:", abort.flag("--force"))
            }
            Some((TransactionStatus::Unknown, _)) | None => {
                Remedy::run("Have the producer commit or abort. This lists the transactions:", Command::new("txn list"))
            }
        }
    }

    fn severity(&self) -> Severity {
        Severity::failing_if(self.transaction().is_some_and(|open| open.status == TransactionStatus::Hanging))
    }
}

pub(crate) struct FailingRecords(pub(crate) Behind);

impl FailingRecords {
    /// Returns the next record of each partition. A broker cannot see which of them makes a consumer fail.
    fn records(&self) -> impl Iterator<Item = (&TopicPartition, Offset)> {
        self.0.lag.partitions.iter().map(|lag| (&lag.partition, lag.first_unread().unwrap_or(Offset::ZERO)))
    }
}

impl Finding for FailingRecords {
    const TITLE: &str = "Failing record";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A group's next record has waited for 30 seconds, in which two consumers in turn have \
        [started and ended](../reference/lag.md#crash-loops), so it may crash them. In a share group, one record has \
        been delivered three times or as often as the limit allows, which is only degraded.";
    const LESSON: Option<&str> = Some("explore/run/poison-pill");

    fn subjects(&self) -> Vec<Subject> {
        self.0.subjects()
    }

    fn sentence(&self) -> String {
        let first = self.0.first();
        let group = self.0.group();
        if let Some(record) = first.delivery().and_then(|delivery| delivery.failing_record()) {
            return format!(
                "Offset {} of {} keeps failing in group {group}, after {} of at most {} deliveries.",
                record.offset, first.partition, record.delivery_count, record.delivery_count_limit
            );
        }

        let places =
            Vec::from_iter(self.records().map(|(partition, offset)| format!("offset {offset} of {partition}")));
        let one_of = if places.len() > 1 { "one of " } else { "" };
        let places = abbreviate(&places);
        format!(
            "Group {group} keeps losing its consumers without a commit, so a record at or after {one_of}{places} may \
             make them fail."
        )
    }

    fn remedy(&self) -> Remedy {
        if self.0.is_share() {
            return Remedy::advise(
                "Fix the consumers, or have them reject the record. After its last delivery, it goes to the \
                 group's dead-letter topic, unless that is turned off.",
            );
        }

        let mut remedy = Remedy::advise(
            "Read the consumers' logs, and fix what makes them fail. The logs also show which record it is. It can be \
             a later one if they commit in batches or automatically.",
        );
        for (partition, offset) in self.records().take(MAX_SKIP_COMMANDS) {
            let skip = Command::new("group seek")
                .arg(self.0.group())
                .option("--offsets", format!("{partition}={}", offset.get().saturating_add(1)))
                .flag("--remove-members");
            let text =
                format!("Or, if it is offset {offset} of {partition}, skip it. The consumers may keep restarting:");
            remedy = remedy.then_run(text, skip);
        }
        remedy
    }

    fn severity(&self) -> Severity {
        Severity::failing_if(!self.0.is_share())
    }

    fn explained_by(&self) -> Vec<Component> {
        self.0.component()
    }
}

pub(crate) struct StalledGroups(pub(crate) Behind);

impl Finding for StalledGroups {
    const TITLE: &str = "Stalled";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A group has members, but has made no progress in a partition for 30 seconds, or for longer if \
        they are known to commit rarely. On the partition's leader, the [verdict](../reference/lag.md#verdicts) says \
        whether the owner still fetches. Without any commit, it is only a notice, because the consumer may have \
        started at the end of the log.";
    const LESSON: Option<&str> = Some(SLOW_CONSUMER);

    fn subjects(&self) -> Vec<Subject> {
        self.0.subjects()
    }

    fn sentence(&self) -> String {
        let group = self.0.group();
        let first = self.0.first();
        if first.verdict == Verdict::WindowFull {
            format!(
                "One unfinished record fills the window of group {group} in {}, so nothing new is delivered.",
                self.0.names()
            )
        } else if first.committed.is_none() {
            format!("Group {group} has never committed in {}, so it may have skipped those records.", self.0.names())
        } else {
            format!(
                "Group {group} has made no progress in {} for at least 30 s, although records wait.",
                self.0.names()
            )
        }
    }

    fn remedy(&self) -> Remedy {
        if self.0.first().verdict == Verdict::WindowFull {
            return Remedy::advise("Finish or reject that record sooner, or raise share.partition.max.record.locks.");
        }

        Remedy::run(
            "Restart a consumer that hangs, resume one that is paused, and make sure that they commit. If one is slow \
             and commits once per poll, lower its max.poll.records instead. This shows the members:",
            Command::new("group describe").arg(self.0.group()),
        )
    }

    fn severity(&self) -> Severity {
        if self.0.first().committed.is_some() { Self::SEVERITY } else { Severity::Notice }
    }

    fn explained_by(&self) -> Vec<Component> {
        self.0.component()
    }
}

pub(crate) struct GrowingLag {
    pub(crate) behind: Behind,
    /// The number of partitions that the owner of the first one consumes.
    pub(crate) owned: usize,
}

impl Finding for GrowingLag {
    const TITLE: &str = "Falling behind";
    const SEVERITY: Severity = Severity::Warning;
    const DOCS: &str = "A group commits, but its lag is growing. More members help only while some own several \
        partitions, except in a share group.";
    const LESSON: Option<&str> = Some(SLOW_CONSUMER);

    fn subjects(&self) -> Vec<Subject> {
        self.behind.subjects()
    }

    fn sentence(&self) -> String {
        format!("Records arrive in {} faster than group {} consumes them.", self.behind.names(), self.behind.group())
    }

    fn remedy(&self) -> Remedy {
        if self.behind.is_share() {
            Remedy::advise("Add members. A share group can have more members than partitions.")
        } else if self.owned > 1 {
            Remedy::advise(format!("Add members, because one consumes {}.", plural(self.owned, "partition")))
        } else {
            Remedy::advise("Make the consumer faster, or spread the keys over more partitions.")
        }
    }

    fn explained_by(&self) -> Vec<Component> {
        self.behind.component()
    }
}
