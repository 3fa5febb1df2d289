//! What the tracker keeps of a request until its response is ready.

use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{ApiKey, ProduceRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchHeader, Records, parse_header};

/// The maximum size of a name that a client chooses. Every valid topic name is shorter.
pub const MAX_NAME_BYTES: usize = 255;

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
    Produce { acks: i16, topics: Vec<(TopicKey, Vec<(i32, BatchHeader)>)> },
    Fetch { is_read_committed: bool },
    Group(String),
    None,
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
        // ACLs could not be applied to a shortened group id.
        let group = |id: &str| if id.len() <= MAX_NAME_BYTES { Detail::Group(id.to_owned()) } else { Detail::None };
        let detail = match body {
            RequestBody::ApiVersions(it) if !it.client_software_name.is_empty() => {
                Detail::Library(shorten(&format!("{} {}", it.client_software_name, it.client_software_version)))
            }
            RequestBody::Produce(it) => produce_detail(it),
            RequestBody::Fetch(it) => Detail::Fetch { is_read_committed: it.isolation_level == 1 },
            RequestBody::JoinGroup(it) => group(&it.group_id),
            RequestBody::Heartbeat(it) => group(&it.group_id),
            RequestBody::OffsetCommit(it) => group(&it.group_id),
            RequestBody::ConsumerGroupHeartbeat(it) => group(&it.group_id),
            RequestBody::ShareGroupHeartbeat(it) => group(&it.group_id),
            RequestBody::StreamsGroupHeartbeat(it) => group(&it.group_id),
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
    Detail::Produce { acks: request.acks, topics }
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
