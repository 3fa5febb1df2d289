//! Protocol (assignor) selection, and the topics that the members subscribe to.

use alloc::string::String;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::consumer;
use ottla_protocol::messages::JoinGroupRequest;

use super::ClassicGroup;

impl ClassicGroup {
    /// Returns whether the joining member has the group's protocol type and a protocol that all members support.
    pub(super) fn is_compatible(&self, request: &JoinGroupRequest) -> bool {
        if self.members.is_empty() {
            return !request.protocol_type.is_empty() && !request.protocols.is_empty();
        }
        self.protocol_type.as_deref() == Some(request.protocol_type.as_str())
            && request.protocols.iter().any(|protocol| self.all_support(&protocol.name))
    }

    fn all_support(&self, name: &str) -> bool {
        self.supported_protocols.get(name) == Some(&self.members.len())
    }

    /// Returns the protocol with the most votes. The candidates are the protocols that all members support, and each
    /// member votes for the candidate that it prefers. The leader's preference breaks ties.
    pub(super) fn select_protocol(&self) -> Option<String> {
        let leader = self.leader.as_ref().and_then(|id| self.members.by_id(id));
        let first = leader.or_else(|| self.members.iter().next())?;
        let candidates: OrdSet<&str> = first.protocol_names().filter(|name| self.all_support(name)).collect();
        let mut votes: OrdMap<&str, usize> = OrdMap::new();
        for vote in self.members.iter().filter_map(|m| m.protocol_names().find(|name| candidates.contains(name))) {
            *votes.entry(vote).or_default() += 1;
        }

        let most = votes.values().max()?;
        first.protocol_names().find(|name| votes.get(name) == Some(most)).map(String::from)
    }

    /// Returns the topics that the members subscribe to. `None` means that the subscriptions are unknown and may
    /// include any topic.
    #[must_use]
    pub fn subscribed_topics(&self) -> Option<OrdSet<String>> {
        if self.protocol_type.as_deref() != Some(consumer::PROTOCOL_TYPE) {
            return None;
        }

        let mut topics = OrdSet::new();
        for member in self.members.iter() {
            let subscription = member.metadata(self.protocol.as_deref()?)?;
            topics.extend(consumer::subscribed_topics(subscription.clone()).ok()?);
        }

        Some(topics)
    }
}
