//! Describes events in words. As in the explorer, each sentence also reads correctly after "because".

use ottla_common::extension::event::{Id, Record, Requester, Trigger};
use serde_json::Value;

use crate::planned::{Work, users_of_passwords};

/// The events that a summary counts, and its noun for them.
const COUNTED: [(&[&str], &str); 17] = [
    (&["ctrl.elected"], "controller election"),
    (&["leader.elected"], "leader election"),
    (&["part.offline"], "offline partition"),
    (&["isr.shrunk", "isr.expanded"], "ISR change"),
    (&["isr.insufficient"], "insufficient ISR"),
    (&["replica.withdrawn"], "handover"),
    (&["reassignment.finished"], "finished reassignment"),
    (&["log.truncated", "log.cut"], "truncation"),
    (&["log.repaired", "meta.repaired"], "repair"),
    (&["broker.started"], "restart"),
    (&["member.joined"], "new member"),
    (&["member.left"], "departed member"),
    (&["member.expired"], "expired member"),
    (&["config.changed", "quota.changed"], "other config change"),
    (&["topic.created", "topic.deleted", "topic.resized"], "other topic change"),
    (&["acl.created", "acl.deleted"], "other ACL change"),
    (&["group.deleted"], "other deleted group"),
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
    let verb = if records[0].kind == "credential.set" { "set" } else { "deleted" };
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
            "connection.closed" => format!("The process of {} ended", subject.replace("Broker", "node")),
            "heartbeat.missed" => format!("The session of {subject} timed out"),
            "broker.stopping" => format!("{subject} began a graceful shutdown"),
            "broker.crashed" => format!("{subject} had not shut down cleanly"),
            "broker.started" | "ctrl.started" => format!("{subject} started"),
            "broker.fenced" => format!("The controller fenced {subject}"),
            "broker.unfenced" => format!("The controller unfenced {subject}"),
            "broker.removed" => format!("{subject} stopped after its removal from the cluster"),
            "broker.registration.pending" => format!("{subject} could not register yet: {}", self.value("code")),
            "handover.failed" => format!("{subject} stopped without handing its partitions over"),
            "ctrl.elected" => format!("{subject} became the active controller"),
            "ctrl.missing" => format!("Node {node} found no active controller"),
            "ctrl.found" => format!("Node {node} found an active controller again"),
            "voter.recovering" => format!("{subject} began to fetch the metadata log before it votes"),
            "voter.recovered" => format!("{subject} caught up, and may vote"),
            "meta.damaged" => format!("{subject} found damage in its metadata log: {}", self.message("detail")),
            "meta.repaired" => format!("{subject} repaired its metadata log"),
            "stall.began" => format!("{subject} detected a stall: {}", self.message("reason")),
            "stall.ended" => format!("The stall that {subject} had detected ended"),
            "logdir.full" => format!("The disk of {subject} filled up"),
            "logdir.writable" => format!("The disk of {subject} had free space again"),
            "hold.suspended" => {
                format!("The disk of {subject} was nearly full, so retention stopped waiting for unread records")
            }
            "memory.full" => format!("{subject} reached its memory budget for {}", self.value("budget")),
            "memory.available" => format!("{subject} had memory for {} again", self.value("budget")),
            "balancer.paused" => format!("The controller paused self-healing: {}", self.message("reason")),
            "balancer.replacing.voter" => format!("The controller took a step to replace {subject}, which is down"),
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
            "leader.elected" => format!("Broker {to} was elected leader of {subject}"),
            "leader.preferred" => format!("The controller moved leadership back to {subject}, the preferred replica"),
            "part.offline" if self.0.d.contains_key("epoch") => format!("{subject} went offline"),
            "part.offline" => format!("{subject} failed on Broker {node}: {}", self.message("reason")),
            "isr.shrunk" => format!("Broker {} was removed from the ISR of {subject}", self.value("broker")),
            "isr.expanded" => format!("Broker {} was added to the ISR of {subject}", self.value("broker")),
            "isr.insufficient" => format!("The ISR of {subject} fell below min.insync.replicas"),
            "reassignment.started" => format!("The reassignment of {subject} was started"),
            "reassignment.finished" => format!("{subject} was reassigned to the brokers {to}"),
            "balancer.moving" => format!("The controller chose to move {subject} to {to}: {}", self.message("reason")),
            "recovery.elected" => format!("The controller chose the best log of {subject}: {}", self.message("logs")),
            "recovery.waiting" => format!("{subject} waited for a replica that may have more records"),
            "recovery.disputed" => format!("The logs of {subject} had diverged: {}", self.message("logs")),
            "replica.withdrawn" => format!("Broker {node} handed {subject} over: {}", self.message("reason")),
            "replica.restored" => format!("Broker {node} could serve {subject} again"),
            "log.truncated" => format!("{subject} was truncated to offset {to}"),
            "log.damaged" => format!("{subject} was found damaged at {}", offsets()),
            "log.repaired" => format!("{subject} was repaired at {}", offsets()),
            "log.unrepairable" => format!("{subject} found no intact copy of {}", offsets()),
            "loss.detected" => format!("{subject} lost records"),
            _ => return None,
        })
    }

    fn group_event(&self) -> Option<String> {
        let subject = name(&self.0.on);
        let member = self.value("member");

        let client = format!("The consumer {} at {}", self.value("client_id"), self.value("host"));
        let reason = self.message("reason").replace('_', " ");
        Some(match &*self.0.kind {
            "member.joined" => format!("{member} joined {subject}"),
            "member.left" => format!("{member} left {subject}"),
            "member.expired" | "member.fenced" => {
                format!("The group coordinator removed {member} from {subject}: {reason}")
            }
            "consumer.stalled" if self.0.is_guess() => format!("{client} seems to have exceeded max.poll.interval.ms"),
            "consumer.stalled" => format!("{client} exceeded max.poll.interval.ms"),
            "rebalance.started" => format!("{subject} started a rebalance ({reason})"),
            "rebalance.finished" => format!("{subject} finished its rebalance"),
            "offsets.expired" => format!(
                "The offsets of {subject} expired with {} unread in {}: {reason}",
                count(self.value("records").parse().unwrap_or(0), "record"),
                self.value("topics")
            ),
            "txn.timeout" => format!("The transaction of {subject} timed out"),
            "txn.fenced" => format!("The transaction coordinator fenced the old producer of {subject}"),
            _ => return None,
        })
    }

    /// These sentences are passive, so that the user can follow.
    fn change(&self) -> Option<String> {
        let subject = name(&self.0.on);
        Some(match &*self.0.kind {
            "topic.created" => format!("The topic {subject} was created"),
            "topic.failed" => format!("The topic {subject} could not be created ({})", self.value("code")),
            "topic.deleted" => format!("The topic {subject} was deleted"),
            "topic.resized" => format!("The topic {subject} was expanded to {} partitions", self.value("new")),
            "config.changed" if self.0.d.contains_key("resource") => self.setting(&self.value("resource")),
            "config.changed" => self.setting(&subject),
            "quota.changed" => self.setting(&self.value("entity")),
            "feature.changed" => format!("The feature {} was set to level {}", self.value("key"), self.value("new")),
            "acl.created" => format!("The ACL {} was created", self.value("acl")),
            "acl.deleted" => format!("The ACL {} was deleted", self.value("acl")),
            "credential.set" => format!("The {} password of {} was set", self.value("mechanism"), self.value("user")),
            "credential.deleted" => {
                format!("The {} password of {} was deleted", self.value("mechanism"), self.value("user"))
            }
            "broker.unregistered" => format!("{subject} was unregistered"),
            "voter.added" => format!("{subject} was added to the voters"),
            "voter.removed" => format!("{subject} was removed from the voters"),
            "records.deleted" => format!("The records of {subject} below offset {} were deleted", self.value("offset")),
            "group.deleted" => format!("The group {subject} was deleted"),
            "offsets.deleted" => format!("The group {subject} had offsets deleted"),
            "offsets.set" => format!("The offsets of {subject} were set from outside the group"),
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
