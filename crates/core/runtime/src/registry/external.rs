//! Detects another schema registry on the same topic.
//!
//! Confluent's registry and Karapace write unconditionally, so they could issue an id that this registry has just
//! issued. Both elect their writer through a group. Such a group does not name its topic, so it is treated as a
//! conflict only if the topic has records that no Ottla registry wrote.

use ottla_engine::Mono;
use ottla_engine::metadata::OFFSETS_TOPIC;
use ottla_protocol::ids::NodeId;

use super::calls::{self, Call};
use super::effect::{Context, Notice};

/// How long a check that found no other registry stays valid. A record from another registry invalidates it early.
const MAX_AGE_MS: u64 = 5_000;

/// Asks each group coordinator in turn.
#[derive(Debug, Default)]
pub(super) struct ExternalCheck {
    /// When the last check started, and the number of foreign records at that time. `None` if it has failed.
    started: Option<(Mono, u64)>,
    /// The coordinators that have not responded to that check.
    remaining: Vec<NodeId>,
    has_warned: bool,
}

impl ExternalCheck {
    /// Returns the next request of the check, or `None` if this registry may write.
    ///
    /// # Errors
    /// A coordinator is unavailable.
    pub(super) fn poll(&mut self, foreign_records: u64, cx: &Context<'_>) -> Result<Option<Call>, String> {
        let is_fresh = |(at, count)| count == foreign_records && cx.elapsed_ms(at) < MAX_AGE_MS;
        if foreign_records == 0 {
            return Ok(None);
        }

        if !self.started.is_some_and(is_fresh) {
            let coordinators: Option<_> = cx.metadata.group_coordinators.iter().copied().collect();
            self.remaining = coordinators.ok_or_else(|| format!("a partition of {OFFSETS_TOPIC} has no leader"))?;
            self.started = Some((cx.now.mono, foreign_records));
        }

        self.has_warned &= !self.remaining.is_empty();
        Ok(self.remaining.last().copied().map(calls::list_groups))
    }

    /// Handles a coordinator's response. If another registry is running, returns the message for the client.
    ///
    /// # Errors
    /// The coordinator is unavailable.
    pub(super) fn on_response(&mut self, reply: calls::Reply, cx: &mut Context<'_>) -> Result<Option<String>, String> {
        let started = self.started.take();
        let Some(group) = calls::registry_group(reply)? else {
            self.started = started;
            self.remaining.pop();
            return Ok(None);
        };

        let reason = format!(
            "Another schema registry (group {group}) is using topic {}, so this one is read-only. Send writes to that \
             registry, stop it, or set ottla.registry.topic to another topic",
            cx.metadata.name
        );
        if !std::mem::replace(&mut self.has_warned, true) {
            cx.notify(Notice::ReadOnly(reason.clone()));
        }

        Ok(Some(reason))
    }
}
