//! The metadata of a consumer group member. Its topic names are sorted and unique.

use alloc::string::String;

use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupMemberMetadataValue};

use super::Member;
use crate::coordinators::group::modern::MemberMetadata;
use crate::coordinators::group::{STRING_OVERHEAD_BYTES, text_bytes};

impl MemberMetadata for ConsumerGroupMemberMetadataValue {
    fn initial() -> Self {
        Self {
            instance_id: None,
            rack_id: None,
            // As in Kafka, the empty string means no pattern.
            subscribed_topic_regex: Some(String::new()),
            server_assignor: None,
            ..Default::default()
        }
    }

    fn held_bytes(&self) -> usize {
        let texts = [&self.instance_id, &self.rack_id, &self.subscribed_topic_regex, &self.server_assignor];
        let texts = texts.into_iter().flatten().chain([&self.client_id, &self.client_host]);
        let classic = self.classic_member_metadata.iter().flat_map(|classic| &classic.supported_protocols);
        let classic = classic.map(|protocol| 2 * STRING_OVERHEAD_BYTES + protocol.name.len() + protocol.metadata.len());
        self.subscribed_topic_names.iter().chain(texts).map(|text| text_bytes(text)).chain(classic).sum()
    }

    fn instance_id(&self) -> Option<&String> {
        self.instance_id.as_ref()
    }

    fn rebalance_timeout_ms(&self) -> i32 {
        self.rebalance_timeout_ms
    }

    fn classic_session_timeout_ms(&self) -> Option<i32> {
        self.classic_member_metadata.as_ref().map(|classic| classic.session_timeout_ms)
    }
}

/// Returns the bytes needed to store a heartbeat, counted the same way as in [`MemberMetadata::held_bytes`].
pub(super) fn request_bytes(request: &ConsumerGroupHeartbeatRequest) -> usize {
    let fields = [&request.instance_id, &request.rack_id, &request.server_assignor, &request.subscribed_topic_regex];
    let texts = fields.into_iter().flatten().chain(request.subscribed_topic_names.iter().flatten());
    texts.map(|text| text_bytes(text)).sum()
}

impl Member {
    /// Returns the part of [`MemberMetadata::held_bytes`] that this heartbeat replaces.
    pub(super) fn replaced_bytes(&self, request: &ConsumerGroupHeartbeatRequest) -> usize {
        let Self { metadata, .. } = self;
        let texts = [
            (&request.instance_id, &metadata.instance_id),
            (&request.rack_id, &metadata.rack_id),
            (&request.server_assignor, &metadata.server_assignor),
        ];
        let texts = texts.into_iter().filter(|(new, _)| new.is_some()).filter_map(|(_, old)| old.as_ref());

        // Count the old pattern's bytes as replaced only if the heartbeat repeats that pattern. A different pattern may
        // match many more topics, so it must count as growth whatever its length.
        let texts =
            texts.chain(request.subscribed_topic_regex.iter().filter(|new| self.pattern() == Some(new.as_str())));
        let names = request.subscribed_topic_names.iter().flat_map(|_| &metadata.subscribed_topic_names);
        texts.chain(names).chain([&metadata.client_id]).map(|text| text_bytes(text)).sum()
    }

    /// Returns the subscribed pattern, or `None` if it is absent or empty.
    pub(super) fn pattern(&self) -> Option<&str> {
        pattern(&self.metadata)
    }
}

pub(super) fn pattern(metadata: &ConsumerGroupMemberMetadataValue) -> Option<&str> {
    metadata.subscribed_topic_regex.as_deref().filter(|pattern| !pattern.is_empty())
}
