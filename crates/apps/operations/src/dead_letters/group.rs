//! The group whose dead letters are read: which of them are its own, and where its records may be sent.

use std::sync::Arc;

use ottla_client::admin::{ConfigResource, ConfigSource, GroupType};
use ottla_client::{Admin, ConsumerRecord, TopicPartition};
use ottla_collections::OrdSet;
use ottla_config::group;

use super::headers::{Consumer, ErrorContext, text};
use super::letter::{DeadLetter, Writer};
use crate::failure::{Error, Failure, Rejection};
use crate::groups;
use crate::text::abbreviate;

const TOPIC_CONFIG: &str = group::ERRORS_DEADLETTERQUEUE_TOPIC_NAME.name;
/// What Spring appends to the name of a topic by default. Its older versions append the second.
const SPRING_SUFFIXES: [&str; 2] = ["-dlt", ".DLT"];

pub(super) struct Group {
    pub(super) id: String,
    pub(super) writer: Writer,
    /// The dead-letter topic.
    pub(super) topic: String,
    /// Whether the broker creates that topic with the first dead letter.
    pub(super) is_topic_created_on_demand: bool,
    /// The only partitions to which records are sent.
    pub(super) consumed: OrdSet<TopicPartition>,
    client_ids: OrdSet<String>,
}

/// Whose a record of the dead-letter topic is. Several groups can share the topic.
pub(super) enum Ownership {
    Own(Box<DeadLetter>),
    /// The headers name this other group.
    Other(String),
    /// It is no dead letter of a share group, and so not that of this one.
    Unrelated,
}

impl Group {
    /// Describes the group. Without a `topic`, finds its dead-letter topic.
    pub(super) async fn describe(admin: &Admin, id: String, topic: Option<String>) -> Result<Self, Error> {
        let description = groups::describe(admin, &id).await?;
        let offsets = groups::offsets(admin, &id, description.group_type).await?;
        let client_ids = description.members.iter().map(|member| member.client_id.clone()).collect();

        if description.group_type == GroupType::Share {
            let (topic, is_topic_created_on_demand) = match topic {
                Some(topic) => (topic, false),
                None => configured_topic(admin, &id).await?,
            };
            let consumed = offsets.share.into_keys().collect();
            return Ok(Self { id, writer: Writer::Broker, topic, is_topic_created_on_demand, consumed, client_ids });
        }

        // The group may have no offset yet in the partition of a record that failed, so whole topics count.
        let assigned = description.members.iter().flat_map(|member| member.assignment.iter().flatten());
        let mut topics = OrdSet::from_iter(assigned.chain(offsets.partitions()).map(|it| Arc::clone(&it.topic)));
        let metadata = admin.metadata().await?;
        let topic = match topic {
            Some(topic) => topic,
            None => conventional_topic(&id, &topics, |name| metadata.topic(name).is_some())?,
        };

        // An application may read its own dead letters, but a record that is sent there would be sent again forever.
        topics.remove(topic.as_str());
        let existing = topics.iter().filter_map(|name| metadata.topic(name));
        let consumed = existing.flat_map(|topic| topic.topic_partitions()).collect();
        Ok(Self { id, writer: Writer::Application, topic, is_topic_created_on_demand: false, consumed, client_ids })
    }

    /// A dead letter of an application that names no group counts as this one's, so that it is at least listed.
    pub(super) fn classify(&self, record: ConsumerRecord) -> Ownership {
        let context = match self.writer {
            Writer::Broker => Some(ErrorContext::of_share_group(&record.headers)),
            Writer::Application => ErrorContext::of_any_writer(&record.headers),
        };

        let other = match context.as_ref().map(|context| &context.consumer) {
            Some(Consumer::Group(id)) if *id != self.id => Some(id.clone()),
            Some(Consumer::Connector(name)) if !self.is_of_connector(name) => Some(connector_group(name)),
            Some(Consumer::Unnamed) if self.writer == Writer::Broker => return Ownership::Unrelated,
            Some(_) | None => None,
        };

        match other {
            Some(id) => Ownership::Other(text(id.as_bytes())),
            None => Ownership::Own(Box::new(DeadLetter::new(record, context, self.writer))),
        }
    }

    /// A connector can override the id of its group. The client ids of its tasks still have its name.
    fn is_of_connector(&self, name: &str) -> bool {
        self.id == connector_group(name) || self.client_ids.contains(&format!("connector-consumer-{name}-0"))
    }
}

/// Returns the default group of a sink connector.
fn connector_group(name: &str) -> String {
    format!("connect-{name}")
}

/// Returns a share group's dead-letter topic, and whether it is the default one.
async fn configured_topic(admin: &Admin, group: &str) -> Result<(String, bool), Error> {
    let resource = ConfigResource::Group(group.to_owned());
    let entries = admin.describe_configs([resource.clone()]).await.remove(&resource).transpose()?;
    let entry = entries.into_iter().flatten().find(|it| it.name == TOPIC_CONFIG);

    let topic = entry.and_then(|entry| Some((entry.value?, entry.source == ConfigSource::Default)));
    topic.filter(|(name, _)| !name.is_empty()).ok_or_else(|| {
        let rejection = Rejection::new(Failure::NotFound, format!("group \"{group}\" has no dead-letter topic"));
        rejection.hint(format!("set the group's {TOPIC_CONFIG}")).into()
    })
}

/// Returns the only topic that has the name which Spring gives to the dead letters of one of `consumed`.
fn conventional_topic(
    group: &str,
    consumed: &OrdSet<Arc<str>>,
    exists: impl Fn(&str) -> bool,
) -> Result<String, Error> {
    let names = consumed.iter().flat_map(|topic| SPRING_SUFFIXES.map(|suffix| format!("{topic}{suffix}")));
    let candidates = Vec::from_iter(names.filter(|name| exists(name)));

    let rejection = match &candidates[..] {
        [only] => return Ok(only.clone()),
        [] => Rejection::new(Failure::NotFound, format!("cannot find the dead-letter topic of group \"{group}\""))
            .why("no topic is named like one that the group consumes, followed by -dlt or .DLT"),
        _ => Rejection::new(Failure::Invalid, format!("group \"{group}\" has several dead-letter topics"))
            .why(format!("it can be any of {}", abbreviate(&candidates))),
    };
    Err(rejection.hint("name the dead-letter topic with --topic").into())
}
