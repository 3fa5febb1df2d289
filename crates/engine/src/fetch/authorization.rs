//! Authorizes the partitions of a Fetch request, including those that only its session lists.

use ottla_access::acl::Operation;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ApiKey;

use super::Fetch;
use crate::authorization::{Access, Guard};
use crate::context::Context;
use crate::input::Origin;

impl Fetch {
    /// Marks the partitions that the client may not read.
    pub(super) fn authorize(&mut self, origin: &Origin, cx: &mut Context<'_>) {
        let Some(access) = Access::of(origin, cx.config, cx.image) else { return };
        let mut guard = Guard::new(access, ApiKey::Fetch);
        if self.follower.is_none() {
            for slots in self.slots.chunk_by_mut(|one, next| one.request.topic == next.request.topic) {
                let denial = guard.on_topic_ref(Operation::Read, slots[0].request.topic.to_ref()).err();
                slots.iter_mut().for_each(|slot| slot.denial = denial);
            }
        } else if guard.on_cluster(Operation::ClusterAction).is_err() {
            // The request must not count as the progress of the follower that it claims to come from.
            self.follower = None;
            self.slots.iter_mut().for_each(|slot| slot.denial = Some(ErrorCode::TopicAuthorizationFailed));
        }
        guard.finish(cx.effects);
    }
}
