//! Tells the groups of other schema registries from groups that only use their protocol type.
//!
//! Ottla's registry is read-only while ListGroups shows it such a group (ADR 0014). Any client may choose that protocol
//! type for a group that it can read, so the group counts only if a member may also write to the registry's topic. The
//! log does not store principals, so a loaded group counts until its members have had time to send a heartbeat.

use ottla_access::acl::{Operation, ResourceType};
use ottla_protocol::records::{REGISTRY_CLIENT_ID, REGISTRY_PROTOCOL_TYPE};

use super::group::Group;
use crate::api::authorization::Access;
use crate::context::Context;
use crate::interface::input::Request;

/// How long a group counts after its last such request. A registry sends a heartbeat every few seconds, or waits in a
/// JoinGroup for at most a minute.
const VALIDITY_MS: i64 = 90_000;

impl Group {
    /// Records a JoinGroup or Heartbeat request for this group, which has or is about to get `protocol_type`.
    pub(super) fn note_sender(&mut self, protocol_type: Option<&str>, request: &Request, cx: &Context<'_>) {
        if protocol_type.unwrap_or_else(|| self.members.protocol_type()) != REGISTRY_PROTOCOL_TYPE {
            return;
        }

        let access = Access::of(&request.origin, cx.config, cx.image);
        if access.is_none_or(|it| it.may(Operation::Write, ResourceType::Topic, &cx.config.registry.topic)) {
            self.registry_seen_at = Some(cx.now.mono);
        } else if self.members.is_empty() || self.members.protocol_type() != REGISTRY_PROTOCOL_TYPE {
            self.registry_seen_at = None;
        }
    }

    /// Returns whether ListGroups must leave this group out, because the registry would mistake it for another one.
    pub(super) fn is_hidden_from(&self, request: &Request, cx: &Context<'_>) -> bool {
        request.client_id.as_deref() == Some(REGISTRY_CLIENT_ID)
            && cx.config.security.authorizer.is_some()
            && self.registry_seen_at.is_none_or(|at| at.plus_ms(VALIDITY_MS) < cx.now.mono)
    }
}
