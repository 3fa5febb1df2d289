//! The reports on clients and events, limited to what their reader may see (ADR 0035). Building one may block.

use std::cell::RefCell;
use std::collections::BTreeMap;

use ottla_access::acl::{CLUSTER_NAME, Operation, ResourceType};
use ottla_protocol::ErrorCode;
use ottla_timeline::{Id, Record};
use ottla_usage::{TopicKey, Viewer};

use super::Net;
use super::clients::topic_name;

/// Returns whether the reader may perform an operation on a resource.
pub(super) type Permissions<'a> = &'a dyn Fn(Operation, ResourceType, &str) -> bool;

pub(super) fn clients(net: &Net, query: &str, user: &str, may: Permissions<'_>) -> Result<String, ErrorCode> {
    let clients = net.clients.as_ref().ok_or(ErrorCode::UnsupportedVersion)?;
    let query = serde_json::from_str(query).map_err(|_| ErrorCode::InvalidRequest)?;
    let only_user = if may(Operation::Describe, ResourceType::Cluster, CLUSTER_NAME) { None } else { Some(user) };
    let reader = Reader { net, may, topic_names: RefCell::default() };
    let mut report = clients.report(net.security.settings().config.node_id.get(), only_user, &reader);
    report.limit(&query);
    Ok(serde_json::to_string(&[report]).expect("a report has no maps"))
}

pub(super) fn events(net: &Net, query: &str, may: Permissions<'_>) -> Result<String, ErrorCode> {
    if !net.events.is_enabled() {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let mut lines = net.events.select(&serde_json::from_str(query).map_err(|_| ErrorCode::InvalidRequest)?);
    if net.security.settings().config.security.authorizer.is_some() {
        lines.retain(|json| Record::from_json(json).is_some_and(|record| is_visible(&record, may)));
    }
    Ok(format!("[{}]", lines.join(",")))
}

pub(super) fn store_events(net: &Net, lines: &str) -> Result<String, ErrorCode> {
    if !net.events.is_enabled() {
        return Err(ErrorCode::UnsupportedVersion);
    }
    for json in lines.lines() {
        net.events.store(&Record::from_json(json).ok_or(ErrorCode::InvalidRequest)?);
    }
    Ok("[]".to_owned())
}

/// An event needs the permission that Kafka's APIs require for the same information.
fn is_visible(record: &Record, may: Permissions<'_>) -> bool {
    let (resource_type, name) = match &record.on {
        Id::Topic(name) => (ResourceType::Topic, &**name),
        Id::Partition(part) | Id::Replica(part, _) => (ResourceType::Topic, &*part.topic),
        Id::Group(name) | Id::Consumer(name, _) => (ResourceType::Group, &**name),
        Id::Transaction(id) => (ResourceType::TransactionalId, &**id),
        Id::Cluster | Id::Controller(_) | Id::Broker(_) | Id::Producer(_) | Id::Registry => {
            (ResourceType::Cluster, CLUSTER_NAME)
        }
    };
    let has_configs = record.kind.starts_with("config.") || record.kind.starts_with("quota.");
    may(if has_configs { Operation::DescribeConfigs } else { Operation::Describe }, resource_type, name)
        && record.text("topic").is_none_or(|topic| may(Operation::Describe, ResourceType::Topic, topic))
}

struct Reader<'a> {
    net: &'a Net,
    may: Permissions<'a>,
    /// Many clients use the same topics, and resolving an id takes the core lock.
    topic_names: RefCell<BTreeMap<TopicKey, Option<String>>>,
}

impl Viewer for Reader<'_> {
    fn topic_name(&self, topic: &TopicKey) -> Option<String> {
        let is_visible = |name: &String| (self.may)(Operation::Describe, ResourceType::Topic, name);
        let resolve = || topic_name(&self.net.driver, topic).filter(is_visible);
        self.topic_names.borrow_mut().entry(topic.clone()).or_insert_with(resolve).clone()
    }

    fn sees_group(&self, group: &str) -> bool {
        (self.may)(Operation::Describe, ResourceType::Group, group)
    }
}
