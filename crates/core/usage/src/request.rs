//! What the tracker keeps of a request until its response is ready.

use ottla_extension::tags::INSPECTION_TAG;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{ApiKey, FindCoordinatorRequest, ProduceRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchHeader, Records, parse_header};

/// The maximum size of a name that a client chooses. Every valid topic name is shorter.
pub const MAX_NAME_BYTES: usize = 255;
/// How many subscribed topics are kept for a client.
pub(crate) const MAX_SUBSCRIPTIONS: usize = 32;
/// The values of `key_type` in FindCoordinator.
const GROUP_KEY_TYPE: i8 = 0;
const TRANSACTION_KEY_TYPE: i8 = 1;

/// A topic as a request refers to it. Newer versions use the id (KIP-516), which is resolved only for a report.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TopicKey {
    /// The topic's name.
    Name(String),
    /// The topic's id.
    Id(TopicId),
}

/// How a request has ended.
#[derive(Debug, Clone, Copy)]
pub enum Outcome<'a> {
    /// With this response. For a write with `acks=0`, it lists the errors, but is not sent.
    Response(&'a ResponseBody),
    /// With success, but without a response.
    Silent,
    /// With a closed connection.
    Closed,
}

/// The parts of a request that its response does not repeat.
#[derive(Debug)]
pub struct RequestSummary {
    pub(crate) api: ApiKey,
    pub(crate) client_id: String,
    pub(crate) detail: Detail,
}

#[derive(Debug)]
pub(crate) enum Detail {
    Library(String),
    Produce(Writes),
    Fetch {
        is_read_committed: bool,
    },
    /// A fetch of a tool that only looks at records.
    Inspection,
    /// A request that only the members of a group and its committers send.
    Membership {
        group: String,
        /// The topics of the member's new subscription, if the coordinator is to resolve them.
        subscription: Option<Vec<String>>,
    },
    /// Any other request about one group or transactional id.
    About(Resource),
    None,
}

#[derive(Debug)]
pub(crate) struct Writes {
    pub(crate) acks: i16,
    pub(crate) transactional_id: Option<Resource>,
    pub(crate) topics: Vec<(TopicKey, Vec<(i32, BatchHeader)>)>,
}

/// What an error is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Resource {
    Topic(TopicKey),
    Group(String),
    TransactionalId(String),
}

impl Detail {
    pub(crate) fn resource(&self) -> Option<Resource> {
        match self {
            Self::Membership { group, .. } => Some(Resource::Group(group.clone())),
            Self::About(resource) => Some(resource.clone()),
            Self::Library(_) | Self::Produce(_) | Self::Fetch { .. } | Self::Inspection | Self::None => None,
        }
    }
}

impl Writes {
    pub(crate) fn batch_bytes(&self, topic: &TopicKey, partition: i32) -> Option<u32> {
        let (_, batches) = self.topics.iter().find(|(key, _)| key == topic)?;
        let (_, batch) = batches.iter().find(|(index, _)| *index == partition)?;
        Some(batch.size_bytes)
    }
}

impl TopicKey {
    pub(crate) fn new(name: &str, id: TopicId) -> Self {
        if name.is_empty() { Self::Id(id) } else { Self::Name(shorten(name)) }
    }
}

impl RequestSummary {
    /// Summarizes a request. It reads only the headers of produced batches.
    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "other requests are only counted")]
    pub fn new(client_id: Option<&str>, body: &RequestBody) -> Self {
        let group = |id: &str| membership(id, None);
        let transaction = |id: &str| about(id, Resource::TransactionalId);

        let detail = match body {
            RequestBody::ApiVersions(request) if !request.client_software_name.is_empty() => Detail::Library(shorten(
                &format!("{} {}", request.client_software_name, request.client_software_version),
            )),
            RequestBody::Produce(it) => produce_detail(it),
            RequestBody::Fetch(it) if INSPECTION_TAG.is_in(&it.unknown_tagged_fields) => Detail::Inspection,
            RequestBody::Fetch(it) => Detail::Fetch { is_read_committed: it.isolation_level == 1 },
            RequestBody::JoinGroup(it) => group(&it.group_id),
            RequestBody::Heartbeat(it) => group(&it.group_id),
            RequestBody::OffsetCommit(it) => group(&it.group_id),
            RequestBody::ConsumerGroupHeartbeat(it) => membership(&it.group_id, it.subscribed_topic_names.as_deref()),
            RequestBody::ShareGroupHeartbeat(it) => membership(&it.group_id, it.subscribed_topic_names.as_deref()),
            RequestBody::StreamsGroupHeartbeat(it) => group(&it.group_id),
            RequestBody::SyncGroup(it) => group(&it.group_id),
            RequestBody::FindCoordinator(it) => lookup_detail(it),
            RequestBody::OffsetFetch(request) => {
                about(request.groups.first().map_or(&request.group_id, |group| &group.group_id), Resource::Group)
            }
            RequestBody::InitProducerId(it) => it.transactional_id.as_deref().map_or(Detail::None, transaction),
            RequestBody::AddPartitionsToTxn(it) => transaction(&it.v3_and_below_transactional_id),
            RequestBody::AddOffsetsToTxn(it) => transaction(&it.transactional_id),
            RequestBody::TxnOffsetCommit(it) => transaction(&it.transactional_id),
            RequestBody::EndTxn(it) => transaction(&it.transactional_id),
            _ => Detail::None,
        };
        Self { api: body.api_key(), client_id: shorten(client_id.unwrap_or_default()), detail }
    }

    /// Returns the request's `client.id`, shortened if it is long.
    #[must_use]
    pub fn client_id(&self) -> &str {
        &self.client_id
    }
}

/// Returns an id unless it is too long to keep. ACLs could not be applied to a shortened one.
fn whole(id: &str) -> Option<String> {
    (id.len() <= MAX_NAME_BYTES).then(|| id.to_owned())
}

fn membership(group: &str, subscription: Option<&[String]>) -> Detail {
    let Some(group) = whole(group) else { return Detail::None };
    let subscription = subscription.map(|topics| topics.iter().take(MAX_SUBSCRIPTIONS).map(|it| shorten(it)).collect());
    Detail::Membership { group, subscription }
}

fn about(id: &str, resource: fn(String) -> Resource) -> Detail {
    whole(id).map_or(Detail::None, |id| Detail::About(resource(id)))
}

fn lookup_detail(request: &FindCoordinatorRequest) -> Detail {
    let key = match &request.coordinator_keys[..] {
        [] => &request.key,
        [only] => only,
        _ => return Detail::None,
    };
    match request.key_type {
        GROUP_KEY_TYPE => about(key, Resource::Group),
        TRANSACTION_KEY_TYPE => about(key, Resource::TransactionalId),
        _ => Detail::None,
    }
}

fn produce_detail(request: &ProduceRequest) -> Detail {
    let mut topics = Vec::with_capacity(request.topic_data.len());
    for topic in &request.topic_data {
        let mut batches = Vec::with_capacity(topic.partition_data.len());
        for partition in &topic.partition_data {
            // The broker rejects anything but one valid batch.
            if let Some(bytes) = partition.records.as_ref().and_then(Records::in_memory)
                && let Ok(header) = parse_header(bytes)
            {
                batches.push((partition.index, header));
            }
        }

        topics.push((TopicKey::new(&topic.name, topic.topic_id), batches));
    }

    let transactional_id = request.transactional_id.as_deref().and_then(whole).map(Resource::TransactionalId);
    Detail::Produce(Writes { acks: request.acks, transactional_id, topics })
}

/// Returns a client's text, cut to [`MAX_NAME_BYTES`]. Text that was cut ends with an ellipsis.
#[must_use]
pub fn shorten(text: &str) -> String {
    if text.len() <= MAX_NAME_BYTES {
        return text.to_owned();
    }

    let mut end = MAX_NAME_BYTES - '…'.len_utf8();
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    [&text[..end], "…"].concat()
}
