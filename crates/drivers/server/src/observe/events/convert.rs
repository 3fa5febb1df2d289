//! Selects the engine's events for the history, and converts them to records.

use ottla_engine::event::{Cause, ControllerOperation, FieldValue, Level};
use ottla_engine::metadata::MetadataEventKind;
use ottla_engine::{Event, EventKind};
use ottla_extension::event::names;
use ottla_runtime::admin_changes::requester;
use ottla_timeline::{Id, Record, RecordKey, Trigger};
use ottla_usage::{MAX_NAME_BYTES, shorten};
use serde_json::Value;

/// Enough for any replica. A longer subject cannot be shortened, because ACLs apply to the whole name.
const MAX_SUBJECT_BYTES: usize = 2 * MAX_NAME_BYTES;

#[expect(clippy::wildcard_enum_match_arm, reason = "the level decides for all other events")]
pub(super) fn is_notable(event: &Event) -> bool {
    match &event.kind {
        // Every node applies a metadata record, but only the controller that wrote it knows its cause.
        EventKind::Metadata(_) if matches!(event.cause, Cause::Record(_)) => false,
        // Without a caller, these come from loading a snapshot, from formatting the cluster, or from the controller's
        // bookkeeping.
        EventKind::Metadata(
            MetadataEventKind::TopicDeleted { .. }
            | MetadataEventKind::FeatureChanged { .. }
            | MetadataEventKind::ConfigChanged { .. },
        ) => event.caller.is_some(),
        EventKind::Metadata(MetadataEventKind::RecordCommitted { .. } | MetadataEventKind::SnapshotWritten { .. })
        | EventKind::LogTruncated { bytes: 0, .. } => false,
        EventKind::Metadata(_) | EventKind::BrokerStopping { .. } => true,
        EventKind::Group { .. } => event.kind.name() != names::GROUP_STATE,
        kind => kind.level() >= Level::Notice,
    }
}

/// Returns the size of the text that an event holds, or `None` if its subject is too long.
pub(super) fn text_bytes(event: &Event) -> Option<usize> {
    let mut bytes = subject_bytes(&event.kind.subject())?;
    bytes += event.caller.as_ref().and_then(|it| it.client_id.as_ref()).map_or(0, String::len);
    event.kind.fields(&mut |_, value| {
        if let FieldValue::Text(text) = value {
            bytes += text.len();
        }
    });

    Some(bytes)
}

pub(super) const fn subject_bytes(subject: &str) -> Option<usize> {
    if subject.len() <= MAX_SUBJECT_BYTES { Some(subject.len()) } else { None }
}

/// Returns the record of an event. Its key has only the time.
pub(super) fn to_record(event: &Event) -> Record {
    let key = RecordKey { time_ms: event.wall.get(), ..RecordKey::default() };
    let kind = event.kind.name();
    let subject = event.kind.subject();
    let mut record = match Id::parse(&subject).or_else(|| config_resource(&subject)) {
        Some(id) => Record::new(key, kind, id),
        None if matches!(event.kind, EventKind::Metadata(_)) => {
            Record::new(key, kind, Id::Cluster).with("resource", subject)
        }
        None => Record::new(key, kind, Id::Broker(event.node.get())).with("resource", subject),
    };

    if event.kind.level() == Level::Alarm || kind == names::PART_OFFLINE {
        record.level = ottla_timeline::Level::Alarm;
    }

    record.trigger = trigger(event);
    event.kind.fields(&mut |name, value| {
        let value = match value {
            FieldValue::Null => Value::Null,
            FieldValue::Integer(number) => number.into(),
            FieldValue::Boolean(flag) => flag.into(),
            FieldValue::Text(text) => shorten(text).into(),
        };
        record.d.insert(name.to_owned(), value);
    });

    record
}

fn config_resource(subject: &str) -> Option<Id> {
    match subject.split_once(' ')? {
        ("TOPIC", name) => Some(Id::Topic(name.into())),
        ("GROUP", name) => Some(Id::Group(name.into())),
        ("BROKER", name) => Some(name.parse().map_or(Id::Cluster, Id::Broker)),
        _ => None,
    }
}

fn trigger(event: &Event) -> Option<Trigger> {
    Some(match event.cause {
        Cause::Request(_) => Trigger::Request(requester(event.caller.as_ref()?)),
        Cause::ProcessDied(node) => Trigger::ProcessDied(node.get()),
        Cause::SessionExpired(node) => Trigger::SessionExpired(node.get()),
        Cause::Operation(operation) => match operation {
            ControllerOperation::Registration(node) => Trigger::Registration(node.get()),
            ControllerOperation::UncleanRestart(node) => Trigger::UncleanRestart(node.get()),
            ControllerOperation::Heartbeat(node) => Trigger::Heartbeat(node.get()),
            ControllerOperation::Shutdown(node) => Trigger::Shutdown(node.get()),
            ControllerOperation::AlterPartition(node) => Trigger::AlterPartition(node.get()),
            ControllerOperation::AssignReplicasToDirs(node) => Trigger::AssignReplicasToDirs(node.get()),
            ControllerOperation::LeaderRebalance => Trigger::LeaderRebalance,
            ControllerOperation::SelfHealing => Trigger::SelfHealing,
            ControllerOperation::Other => return None,
        },
        Cause::Event(_)
        | Cause::Timer
        | Cause::Storage
        | Cause::Record(_)
        | Cause::Leader(_)
        | Cause::Follower(_)
        | Cause::Node => return None,
    })
}
