//! Describes events in words. As in the explorer, each sentence also reads correctly after "because".

use ottla_extension::event::names::*;
use ottla_extension::event::{Id, Record, Requester, Trigger};
use serde_json::Value;

use crate::planned::{Work, users_of_passwords};

/// The events that a summary counts, and its noun for them.
const COUNTED: [(&[&str], &str); 17] = [
    (&[CTRL_ELECTED], "controller election"),
    (&[LEADER_ELECTED], "leader election"),
    (&[PART_OFFLINE], "offline partition"),
    (&[ISR_SHRUNK, ISR_EXPANDED], "ISR change"),
    (&[ISR_INSUFFICIENT], "insufficient ISR"),
    (&[REPLICA_WITHDRAWN], "handover"),
    (&[REASSIGNMENT_FINISHED], "finished reassignment"),
    (&[LOG_TRUNCATED, LOG_CUT], "truncation"),
    (&[LOG_REPAIRED, META_REPAIRED], "repair"),
    (&[BROKER_STARTED], "restart"),
    (&[MEMBER_JOINED], "new member"),
    (&[MEMBER_LEFT], "departed member"),
    (&[MEMBER_EXPIRED], "expired member"),
    (&[CONFIG_CHANGED, QUOTA_CHANGED], "other config change"),
    (&[TOPIC_CREATED, TOPIC_DELETED, TOPIC_RESIZED], "other topic change"),
    (&[ACL_CREATED, ACL_DELETED], "other ACL change"),
    (&[GROUP_DELETED], "other deleted group"),
];

pub(crate) fn sentence(record: &Record) -> String {
    let words = Words(record);
    let described = Work::of(record).map(describe_work);
    let described = described.or_else(|| words.node_event()).or_else(|| words.partition_event());
    let described = described.or_else(|| words.group_event()).or_else(|| words.change());
    with_actor(described.unwrap_or_else(|| words.any_event()), record)
}

/// Describes events that only set passwords, or only delete them, without their mechanisms.
pub(crate) fn password_headline(records: &[&Record]) -> Option<String> {
    let users = users_of_passwords(records)?;
    let verb = if records[0].kind == CREDENTIAL_SET { "set" } else { "deleted" };
    let text = match Vec::from_iter(users)[..] {
        [user] => format!("The password of {} was {verb}", quoted(user)),
        ref users => format!("The passwords of {} users were {verb}", users.len()),
    };
    Some(with_actor(text, records[0]))
}

fn describe_work(work: Work) -> String {
    let maintenance = |nodes: &[i32]| format!("maintenance of {}", name_nodes(nodes));
    match work {
        Work::Maintenance { began, ended } if ended.is_empty() => format!("The {} was started", maintenance(&began)),
        Work::Maintenance { began, ended } if began.is_empty() => format!("The {} was ended", maintenance(&ended)),
        Work::Maintenance { began, ended } => {
            format!("The {} was ended and that of {} started", maintenance(&ended), name_nodes(&began))
        }
        Work::RemovalStarted(nodes) => format!("The removal of {} was started", name_nodes(&nodes)),
        Work::RemovalCancelled(nodes) => format!("The removal of {} was cancelled", name_nodes(&nodes)),
        Work::RemovalFinished(nodes) => format!("The removal of {} was finished", name_nodes(&nodes)),
        Work::Cordon(node) => format!("Broker {node} was closed to new replicas"),
        Work::Uncordon(node) => format!("Broker {node} was opened to new replicas"),
        Work::Backup => "The backup was asked to catch up".to_owned(),
        Work::Purge => "The purge of the backup was requested".to_owned(),
        Work::AccessConfirmed => "The hold on access was ended".to_owned(),
    }
}

/// Such as `node 3`, or `nodes 2, 3`.
fn name_nodes(nodes: &[i32]) -> String {
    let ids = Vec::from_iter(nodes.iter().map(i32::to_string)).join(", ");
    if nodes.len() == 1 { format!("node {ids}") } else { format!("nodes {ids}") }
}

/// Appends who has made the change.
fn with_actor(text: String, record: &Record) -> String {
    match record.requester() {
        // These requests create a topic that is missing.
        Some(requester) if ["Metadata", "FindCoordinator"].contains(&&*requester.api) => {
            format!("{text} automatically, for {}", describe_requester(requester))
        }
        Some(requester) => format!("{text} by {}", describe_requester(requester)),
        None if record.trigger == Some(Trigger::SelfHealing) => format!("{text} by self-healing"),
        None => text,
    }
}

pub(crate) fn summary<'a>(records: impl Iterator<Item = &'a Record> + Clone) -> String {
    let mut parts = Vec::new();
    for (kinds, noun) in COUNTED {
        let number = records.clone().filter(|it| kinds.contains(&&*it.kind)).count();
        if number > 0 {
            parts.push(count(number, noun));
        }
    }
    parts.join(", ")
}

pub(crate) fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Returns an entity's name. Unlike in a simulation, a partition needs its topic.
pub(crate) fn name(id: &Id) -> String {
    match id {
        Id::Partition(part) | Id::Replica(part, _) => format!("{} {}", quoted(&part.topic), id.label()),
        Id::Topic(name) | Id::Group(name) | Id::Transaction(name) => quoted(name),
        Id::Cluster | Id::Controller(_) | Id::Broker(_) | Id::Producer(_) | Id::Consumer(..) | Id::Registry => {
            id.label()
        }
    }
}

/// Quotes a client's text unless it is one plain word, so that it cannot pass for a part of the sentence.
fn quoted(text: &str) -> String {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-:,=@/*[]".contains(c));
    if is_plain { text.to_owned() } else { format!("{text:?}") }
}

fn describe_requester(requester: &Requester) -> String {
    format!("{} ({} at {})", quoted(&requester.user), quoted(&requester.client_id), requester.address)
}

struct Words<'a>(&'a Record);

impl Words<'_> {
    fn node_event(&self) -> Option<String> {
        let subject = name(&self.0.on);
        let node = self.0.key.node;
        Some(match &*self.0.kind {
            CONNECTION_CLOSED => format!("The process of {} ended", subject.replace("Broker", "node")),
            HEARTBEAT_MISSED => format!("The session of {subject} timed out"),
            BROKER_STOPPING => format!("{subject} began a graceful shutdown"),
            BROKER_CRASHED => format!("{subject} had not shut down cleanly"),
            BROKER_STARTED | CTRL_STARTED => format!("{subject} started"),
            BROKER_FENCED => format!("The controller fenced {subject}"),
            BROKER_UNFENCED => format!("The controller unfenced {subject}"),
            BROKER_REMOVED => format!("{subject} stopped after its removal from the cluster"),
            BROKER_REGISTRATION_PENDING => format!("{subject} could not register yet: {}", self.value("code")),
            HANDOVER_FAILED => format!("{subject} stopped without handing its partitions over"),
            CTRL_ELECTED => format!("{subject} became the active controller"),
            CTRL_MISSING => format!("Node {node} found no active controller"),
            CTRL_FOUND => format!("Node {node} found an active controller again"),
            VOTER_RECOVERING => format!("{subject} began to fetch the metadata log before it votes"),
            VOTER_RECOVERED => format!("{subject} caught up, and may vote"),
            META_DAMAGED => format!("{subject} found damage in its metadata log: {}", self.message("detail")),
            META_REPAIRED => format!("{subject} repaired its metadata log"),
            STALL_BEGAN => format!("{subject} detected a stall: {}", self.message("reason")),
            STALL_ENDED => format!("The stall that {subject} had detected ended"),
            LOGDIR_FULL => format!("The disk of {subject} filled up"),
            LOGDIR_WRITABLE => format!("The disk of {subject} had free space again"),
            HOLD_SUSPENDED => {
                format!("The disk of {subject} was nearly full, so retention stopped waiting for unread records")
            }
            MEMORY_FULL => format!("{subject} reached its memory budget for {}", self.value("budget")),
            MEMORY_AVAILABLE => format!("{subject} had memory for {} again", self.value("budget")),
            BALANCER_PAUSED => format!("The controller paused self-healing: {}", self.message("reason")),
            BALANCER_REPLACING_VOTER => format!("The controller took a step to replace {subject}, which is down"),
            "events.dropped" => {
                format!("Node {node} dropped {} {} events", self.value("count"), self.value("category"))
            }
            _ => return None,
        })
    }

    fn partition_event(&self) -> Option<String> {
        let subject = name(&self.0.on);
        let node = self.0.key.node;

        let to = self.value("to");
        let offsets = || format!("offsets {} to {}", self.value("first_offset"), self.value("last_offset"));
        Some(match &*self.0.kind {
            LEADER_ELECTED => format!("Broker {to} was elected leader of {subject}"),
            LEADER_PREFERRED => format!("The controller moved leadership back to {subject}, the preferred replica"),
            PART_OFFLINE if self.0.d.contains_key("epoch") => format!("{subject} went offline"),
            PART_OFFLINE => format!("{subject} failed on Broker {node}: {}", self.message("reason")),
            ISR_SHRUNK => format!("Broker {} was removed from the ISR of {subject}", self.value("broker")),
            ISR_EXPANDED => format!("Broker {} was added to the ISR of {subject}", self.value("broker")),
            ISR_INSUFFICIENT => format!("The ISR of {subject} fell below min.insync.replicas"),
            REASSIGNMENT_STARTED => format!("The reassignment of {subject} was started"),
            REASSIGNMENT_FINISHED => format!("{subject} was reassigned to the brokers {to}"),
            BALANCER_MOVING => format!("The controller chose to move {subject} to {to}: {}", self.message("reason")),
            RECOVERY_ELECTED => format!("The controller chose the best log of {subject}: {}", self.message("logs")),
            RECOVERY_WAITING => format!("{subject} waited for a replica that may have more records"),
            RECOVERY_DISPUTED => format!("The logs of {subject} had diverged: {}", self.message("logs")),
            REPLICA_WITHDRAWN => format!("Broker {node} handed {subject} over: {}", self.message("reason")),
            REPLICA_RESTORED => format!("Broker {node} could serve {subject} again"),
            LOG_TRUNCATED => format!("{subject} was truncated to offset {to}"),
            LOG_DAMAGED => format!("{subject} was found damaged at {}", offsets()),
            LOG_REPAIRED => format!("{subject} was repaired at {}", offsets()),
            LOG_UNREPAIRABLE => format!("{subject} found no intact copy of {}", offsets()),
            LOSS_DETECTED => format!("{subject} lost records"),
            _ => return None,
        })
    }

    fn group_event(&self) -> Option<String> {
        let subject = name(&self.0.on);
        let member = self.value("member");

        let client = format!("The consumer {} at {}", self.value("client_id"), self.value("host"));
        let reason = self.message("reason").replace('_', " ");
        Some(match &*self.0.kind {
            MEMBER_JOINED => format!("{member} joined {subject}"),
            MEMBER_LEFT => format!("{member} left {subject}"),
            MEMBER_EXPIRED | MEMBER_FENCED => {
                format!("The group coordinator removed {member} from {subject}: {reason}")
            }
            CONSUMER_STALLED if self.0.is_guess() => format!("{client} seems to have exceeded max.poll.interval.ms"),
            CONSUMER_STALLED => format!("{client} exceeded max.poll.interval.ms"),
            REBALANCE_STARTED => format!("{subject} started a rebalance ({reason})"),
            REBALANCE_FINISHED => format!("{subject} finished its rebalance"),
            OFFSETS_EXPIRED => format!(
                "The offsets of {subject} expired with {} unread in {}: {reason}",
                count(self.value("records").parse().unwrap_or(0), "record"),
                self.value("topics")
            ),
            TXN_TIMEOUT => format!("The transaction of {subject} timed out"),
            TXN_FENCED => format!("The transaction coordinator fenced the old producer of {subject}"),
            _ => return None,
        })
    }

    /// These sentences are passive, so that the user can follow.
    fn change(&self) -> Option<String> {
        let subject = name(&self.0.on);
        Some(match &*self.0.kind {
            TOPIC_CREATED => format!("The topic {subject} was created"),
            TOPIC_FAILED => format!("The topic {subject} could not be created ({})", self.value("code")),
            TOPIC_DELETED => format!("The topic {subject} was deleted"),
            TOPIC_RESIZED => format!("The topic {subject} was expanded to {} partitions", self.value("new")),
            CONFIG_CHANGED if self.0.d.contains_key("resource") => self.setting(&self.value("resource")),
            CONFIG_CHANGED => self.setting(&subject),
            QUOTA_CHANGED => self.setting(&self.value("entity")),
            FEATURE_CHANGED => format!("The feature {} was set to level {}", self.value("key"), self.value("new")),
            ACL_CREATED => format!("The ACL {} was created", self.value("acl")),
            ACL_DELETED => format!("The ACL {} was deleted", self.value("acl")),
            CREDENTIAL_SET => format!("The {} password of {} was set", self.value("mechanism"), self.value("user")),
            CREDENTIAL_DELETED => {
                format!("The {} password of {} was deleted", self.value("mechanism"), self.value("user"))
            }
            BROKER_UNREGISTERED => format!("{subject} was unregistered"),
            VOTER_ADDED => format!("{subject} was added to the voters"),
            VOTER_REMOVED => format!("{subject} was removed from the voters"),
            RECORDS_DELETED => format!("The records of {subject} below offset {} were deleted", self.value("offset")),
            GROUP_DELETED => format!("The group {subject} was deleted"),
            OFFSETS_DELETED => format!("The group {subject} had offsets deleted"),
            OFFSETS_SET => format!("The offsets of {subject} were set from outside the group"),
            _ => return None,
        })
    }

    fn setting(&self, owner: &str) -> String {
        let setting = format!("{} of {owner}", self.value("key"));
        match (self.0.text("old"), self.0.text("new")) {
            (Some(old), Some(new)) => format!("{setting} was changed from {} to {}", quoted(old), quoted(new)),
            (None, Some(new)) => format!("{setting} was set to {}", quoted(new)),
            (Some(old), None) => format!("{setting} was reset from {}", quoted(old)),
            (None, None) => format!("{setting} was reset"),
        }
    }

    /// Describes a rare event, or one of a newer release, like its log line.
    fn any_event(&self) -> String {
        let mut text = format!("Node {} reported {} for {}", self.0.key.node, quoted(&self.0.kind), name(&self.0.on));
        for field in self.0.d.keys() {
            text = format!("{text}, {}={}", quoted(field), self.value(field));
        }
        text
    }

    fn value(&self, name: &str) -> String {
        match self.0.d.get(name) {
            Some(Value::String(text)) => quoted(text),
            Some(value) => value.to_string(),
            None => String::new(),
        }
    }

    /// Returns a field whose text the node has written.
    fn message(&self, name: &str) -> String {
        self.0.text(name).unwrap_or_default().trim_end_matches('.').replace(char::is_control, " ")
    }
}
