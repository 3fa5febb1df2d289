//! The latest denials of one node, for the web console.

use std::collections::VecDeque;
use std::net::IpAddr;

use ottla_access::acl::{Action, Operation, ResourceType};
use ottla_extension::access::DeniedAction;

const MAX_DENIALS: usize = 200;

/// An action that the authorizer has denied at least once. Long texts are truncated, as in the audit log.
#[derive(Debug, Clone)]
struct RecentDenial {
    /// The client's principal, such as `User:alice`.
    principal: String,
    /// The client's address.
    host: IpAddr,
    /// The operation that was denied.
    operation: Operation,
    /// The type of the resource.
    resource_type: ResourceType,
    /// The name of the resource.
    resource_name: String,
    /// The Kafka API or the HTTP port of the latest attempt.
    api: String,
    /// The rule that decided the latest attempt.
    reason: String,
    /// The time of the latest attempt, in milliseconds since the Unix epoch.
    last_seen_ms: i64,
    /// The number of attempts.
    count: u64,
}

impl RecentDenial {
    fn to_entry(&self) -> DeniedAction {
        DeniedAction {
            last_seen_ms: self.last_seen_ms,
            count: self.count,
            principal: self.principal.clone(),
            host: self.host.to_string(),
            api: self.api.clone(),
            operation: self.operation.name().to_owned(),
            resource_type: self.resource_type.name().to_owned(),
            resource_name: self.resource_name.clone(),
            reason: self.reason.clone(),
        }
    }
}

/// The denied actions, newest first. Each appears only once, so that a retrying client does not displace other entries.
#[derive(Debug, Default)]
pub(crate) struct RecentDenials(VecDeque<RecentDenial>);

impl RecentDenials {
    pub(super) fn record(&mut self, api: &str, action: &Action<'_>, reason: &str, now_ms: i64) {
        let Action { host, operation, resource_type, .. } = *action;
        let principal = truncated(action.principal.as_str());
        let name = truncated(action.resource_name);
        let key = (host, operation, resource_type, name, principal);
        let is_same =
            |it: &RecentDenial| (it.host, it.operation, it.resource_type, &*it.resource_name, &*it.principal) == key;
        let previous = self.0.iter().position(is_same).and_then(|index| self.0.remove(index));

        self.0.truncate(MAX_DENIALS - 1);
        self.0.push_front(RecentDenial {
            principal: principal.to_owned(),
            host,
            operation,
            resource_type,
            resource_name: name.to_owned(),
            api: api.to_owned(),
            reason: truncated(reason).to_owned(),
            last_seen_ms: now_ms,
            count: previous.map_or(1, |it| it.count + 1),
        });
    }

    pub(crate) fn report(&self) -> Vec<DeniedAction> {
        self.0.iter().map(RecentDenial::to_entry).collect()
    }
}

/// Fits the longest topic name, and a rule that contains it.
const MAX_TEXT_CHARS: usize = 512;

pub(super) fn truncated(text: &str) -> &str {
    text.char_indices().nth(MAX_TEXT_CHARS).map_or(text, |(end, _)| &text[..end])
}

#[cfg(test)]
mod tests {
    use ottla_access::Principal;

    use super::*;

    #[test]
    fn long_text_is_truncated_at_a_character() {
        assert_eq!(truncated(&"é".repeat(1000)), "é".repeat(MAX_TEXT_CHARS));
    }

    #[test]
    fn repetitions_are_counted_and_the_oldest_denial_is_dropped() {
        let mut denials = RecentDenials::default();
        let principal = &Principal::user("a");
        let host = [10, 0, 0, 1].into();
        let operation = Operation::Read;
        let resource_type = ResourceType::Topic;
        for topic in (0..=MAX_DENIALS).chain([7, 7]) {
            let resource_name = &topic.to_string();
            denials.record("Fetch", &Action { principal, host, operation, resource_type, resource_name }, "", 0);
        }
        let kept: Vec<_> = denials.0.iter().map(|it| (&*it.resource_name, it.count)).collect();
        assert_eq!((kept.len(), kept[0], kept[MAX_DENIALS - 1]), (MAX_DENIALS, ("7", 3), ("1", 1)));
    }
}
