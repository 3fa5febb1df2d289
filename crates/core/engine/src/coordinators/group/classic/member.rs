//! A member of a classic group.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::messages::JoinGroupRequest;
use ottla_protocol::messages::group_metadata_value::MemberMetadata;

use super::Caller;
use crate::coordinators::group::STRING_OVERHEAD_BYTES;
use crate::interface::input::RequestId;

/// Identifies a member within its group. Keys increase in join order, so that the oldest member can be chosen as
/// leader. A static member keeps its key when it is replaced (KIP-345).
pub(super) type MemberKey = u64;

/// A JoinGroup or SyncGroup request whose response is deferred.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Parked {
    pub(super) request: RequestId,
    pub(super) version: i16,
}

/// The state of one member.
#[derive(Debug, Clone)]
pub(super) struct Member {
    pub(super) id: String,
    pub(super) key: MemberKey,
    pub(super) instance_id: Option<String>,
    pub(super) client_id: String,
    pub(super) client_host: String,
    pub(super) session_timeout_ms: i32,
    pub(super) rebalance_timeout_ms: i32,
    /// Each protocol's name and metadata, in the member's order of preference.
    pub(super) protocols: Vec<(String, Bytes)>,
    pub(super) assignment: Bytes,
    pub(super) join: Option<Parked>,
    pub(super) sync: Option<Parked>,
    /// Whether the coordinator has responded to the member's JoinGroup and is still waiting for its SyncGroup.
    pub(super) is_pending_sync: bool,
    /// The member has not completed a join yet.
    pub(super) is_new: bool,
}

impl Member {
    pub(super) fn new(id: String, key: MemberKey, caller: &Caller<'_>, request: &JoinGroupRequest) -> Self {
        let mut member = Self {
            id,
            key,
            instance_id: request.group_instance_id.clone(),
            client_id: caller.client_id.to_string(),
            client_host: caller.client_host(),
            session_timeout_ms: 0,
            rebalance_timeout_ms: 0,
            protocols: Vec::new(),
            assignment: Bytes::new(),
            join: None,
            sync: None,
            is_pending_sync: false,
            is_new: true,
        };
        member.update(caller.version, request);
        member
    }

    /// Updates the member from a JoinGroup request. Returns whether its protocols changed.
    pub(super) fn update(&mut self, version: i16, request: &JoinGroupRequest) -> bool {
        self.session_timeout_ms = request.session_timeout_ms;
        self.rebalance_timeout_ms =
            if version >= 1 { request.rebalance_timeout_ms } else { request.session_timeout_ms };

        // Copy, so that a small slice does not keep the whole request frame in memory.
        let copy = |metadata: &Bytes| Bytes::copy_from_slice(metadata);
        if !self.has_same_protocols(request) {
            self.protocols = request.protocols.iter().map(|p| (p.name.clone(), copy(&p.metadata))).collect();
            return true;
        }

        let mut is_changed = false;
        for ((_, metadata), requested) in self.protocols.iter_mut().zip(&request.protocols) {
            if *metadata != requested.metadata {
                *metadata = copy(&requested.metadata);
                is_changed = true;
            }
        }

        is_changed
    }

    /// Returns whether the request lists the same protocol names in the same order.
    pub(super) fn has_same_protocols(&self, request: &JoinGroupRequest) -> bool {
        self.protocol_names().eq(request.protocols.iter().map(|protocol| &*protocol.name))
    }

    pub(super) fn load(key: MemberKey, protocol: &str, record: MemberMetadata) -> Self {
        // Version 0 of the record has no rebalance timeout.
        let rebalance_timeout_ms =
            if record.rebalance_timeout < 0 { record.session_timeout } else { record.rebalance_timeout };
        Self {
            id: record.member_id,
            key,
            instance_id: record.group_instance_id,
            client_id: record.client_id,
            client_host: record.client_host,
            session_timeout_ms: record.session_timeout,
            rebalance_timeout_ms,
            protocols: alloc::vec![(protocol.to_string(), record.subscription)],
            assignment: record.assignment,
            join: None,
            sync: None,
            is_pending_sync: false,
            is_new: false,
        }
    }

    /// Returns whether the member has a parked request.
    pub(super) fn is_waiting(&self) -> bool {
        self.join.is_some() || self.sync.is_some()
    }

    /// Returns whether the member should be removed now that its session timer has fired. A parked request keeps a
    /// member alive, unless the member is new.
    pub(super) fn has_expired(&self) -> bool {
        self.is_new || !self.is_waiting()
    }

    /// Returns the member's approximate memory use in bytes.
    pub(super) fn held_bytes(&self) -> usize {
        let strings = [&self.id, &self.client_id, &self.client_host].into_iter().chain(&self.instance_id);
        let strings = strings.map(|text| STRING_OVERHEAD_BYTES + text.len());
        size_of::<Self>() + strings.sum::<usize>() + self.protocol_bytes() + self.assignment.len()
    }

    /// Returns the part of [`held_bytes`](Self::held_bytes) used by the protocols, which a rejoin can change.
    pub(super) fn protocol_bytes(&self) -> usize {
        self.protocols.iter().map(|(name, metadata)| 2 * STRING_OVERHEAD_BYTES + name.len() + metadata.len()).sum()
    }

    pub(super) fn protocol_names(&self) -> impl Iterator<Item = &str> {
        self.protocols.iter().map(|(name, _)| name.as_str())
    }

    pub(super) fn metadata(&self, protocol: &str) -> Option<&Bytes> {
        self.protocols.iter().find(|(name, _)| name == protocol).map(|(_, metadata)| metadata)
    }
}
