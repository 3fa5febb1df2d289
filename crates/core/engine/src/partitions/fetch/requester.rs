//! The sender of a Fetch request, and the partitions that it may read.

use alloc::string::String;
use alloc::sync::Arc;

use ottla_access::acl::Operation;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId};
use ottla_protocol::messages::{ApiKey, FetchRequest};

use super::Slot;
use super::followers::Follower;
use crate::api::authorization::{Access, Guard};
use crate::config::NodeConfig;
use crate::context::Context;
use crate::interface::event::Isolation;
use crate::interface::input::{ConnectionId, Origin, Request};
use crate::interface::peer::is_repair;
use crate::metadata::Viewer;
use crate::replica::{FetchIsolation, Replica, Replicas};

/// The first version that lets consumers read from a follower (KIP-392).
const FIRST_VERSION_WITH_RACK: i16 = 11;
/// The last version that does not support `KAFKA_STORAGE_ERROR`.
const LAST_VERSION_WITHOUT_STORAGE_ERROR: i16 = 5;

/// The parameters of a request that affect the result for each of its partitions.
#[derive(Debug, Clone)]
pub(super) struct FetchRequester {
    pub(super) origin: Arc<Origin>,
    pub(super) version: i16,
    pub(super) isolation: Isolation,
    /// `None` for a consumer.
    pub(super) follower: Option<Follower>,
    /// Whether the request claims to come from a broker, but its sender is not authorized to fetch as one.
    pub(super) is_impostor: bool,
    /// Whether the request comes from a broker that repairs its log (ADR 0019). It reads like a consumer, but is
    /// authorized like a follower.
    pub(super) is_repair: bool,
    /// The consumer's `client.rack`; empty if it is not set.
    pub(super) rack: String,
    /// The client id, if it is that of a restore or a mirror.
    pub(super) restore_id: Option<String>,
}

impl PartialEq for FetchRequester {
    /// Compares two requesters without regard to their connections, because a session can continue on a new connection.
    fn eq(&self, other: &Self) -> bool {
        let Self { origin, version, isolation, follower, is_impostor, is_repair, rack, restore_id } = self;
        (&origin.principal, origin.address) == (&other.origin.principal, other.origin.address)
            && (*version, *isolation, *follower, *is_impostor, *is_repair, rack)
                == (other.version, other.isolation, other.follower, other.is_impostor, other.is_repair, &other.rack)
            && *restore_id == other.restore_id
    }
}

impl FetchRequester {
    /// Identifies the sender of a request, and authorizes it if it claims to be a broker.
    pub(super) fn of(request: &Request, body: &mut FetchRequest, cx: &mut Context<'_>) -> Self {
        let follower = Follower::of(request.version, body);
        let is_repair = is_repair(body);
        let is_broker = follower.is_some() || is_repair;
        let access = if is_broker { Access::of(&request.origin, cx.config, cx.image) } else { None };
        let is_impostor = access.is_some_and(|access| {
            let mut guard = Guard::new(access, cx.grants, ApiKey::Fetch);
            let is_denied = guard.on_cluster(Operation::ClusterAction).is_err();
            guard.finish(cx.effects);
            is_denied
        });

        Self {
            origin: request.origin.clone(),
            version: request.version,
            isolation: if body.isolation_level == 1 { Isolation::ReadCommitted } else { Isolation::ReadUncommitted },
            // Do not record an unauthorized request as progress of the follower that it claims to come from.
            follower: if is_impostor { None } else { follower },
            is_impostor,
            is_repair,
            rack: core::mem::take(&mut body.rack_id),
            restore_id: if Viewer::of(request).is_restore() {
                request.client_id.as_deref().map(String::from)
            } else {
                None
            },
        }
    }

    pub(super) fn viewer(&self) -> Viewer<'_> {
        if self.follower.is_some() || self.is_repair {
            return Viewer::Broker;
        }
        Viewer::with_client_id(self.restore_id.as_deref())
    }

    /// Marks the partitions that the requester may not read.
    pub(super) fn authorize(&self, slots: &mut [Slot], cx: &mut Context<'_>) {
        if self.is_impostor {
            slots.iter_mut().for_each(|slot| slot.denial = Some(ErrorCode::TopicAuthorizationFailed));
        } else if self.follower.is_none()
            && !self.is_repair
            && !self.is_local()
            && let Some(access) = Access::of(&self.origin, cx.config, cx.image)
        {
            let mut guard = Guard::new(access, cx.grants, ApiKey::Fetch);
            for slots in slots.chunk_by_mut(|one, next| one.request.topic == next.request.topic) {
                let denial = guard.on_topic_ref(Operation::Read, slots[0].request.topic.to_ref()).err();
                slots.iter_mut().for_each(|slot| slot.denial = denial);
            }

            guard.finish(cx.effects);
        }
    }

    /// Returns the retriable error for records that cannot be read.
    pub(super) const fn storage_error(&self) -> ErrorCode {
        if self.version <= LAST_VERSION_WITHOUT_STORAGE_ERROR {
            ErrorCode::NotLeaderOrFollower
        } else {
            ErrorCode::KafkaStorageError
        }
    }

    /// Returns whether the broker has sent the request to itself.
    pub(super) fn is_local(&self) -> bool {
        self.origin.connection == ConnectionId::LOCAL
    }

    /// Returns whether the response is encrypted, so that it cannot be sent from the page cache.
    pub(super) fn uses_tls(&self, config: &NodeConfig) -> bool {
        let listener = config.listeners.iter().find(|listener| *listener.name == *self.origin.listener);
        !self.is_local() && listener.is_some_and(|listener| listener.protocol.uses_tls())
    }

    /// Returns the fetch isolation. Followers read up to the log end offset, and consumers read only committed records.
    pub(super) const fn fetch_isolation(&self) -> FetchIsolation {
        match self.follower {
            Some(_) => FetchIsolation::LogEnd,
            None => FetchIsolation::Committed(self.isolation),
        }
    }

    /// Returns the local replica if it may serve this requester. The replica must be the leader, unless the requester
    /// is a consumer that supports follower fetching (KIP-392).
    pub(super) fn replica_for<'a>(
        &self,
        log: LogId,
        epoch: Option<LeaderEpoch>,
        replicas: &'a Replicas,
    ) -> Result<&'a Replica, ErrorCode> {
        if self.follower.is_none() && self.version >= FIRST_VERSION_WITH_RACK {
            replicas.get_readable(log, epoch)
        } else {
            replicas.get_leader(log, epoch)
        }
    }
}
