//! A cache of the actions that the ACLs have recently allowed.

use alloc::string::String;
use alloc::sync::{Arc, Weak};
use alloc::vec::Vec;
use core::hash::BuildHasher as _;
use core::net::IpAddr;

use foldhash::fast::FixedState;

use super::{Acls, Action, Authorizer, Decision, Operation, ResourceType};
use crate::Principal;

const SLOTS: usize = 4096;
/// Actions with a longer principal or resource name are not cached. This limits the cache to about 2.5 MiB.
const MAX_NAME_BYTES: usize = 256;

/// Remembers allowed actions, because producers and consumers repeat the same few in every request.
///
/// Each action maps to one slot, and evicts any action that was cached there. A collision therefore costs only another
/// evaluation of the ACLs. The cache empties itself when the ACLs change. It must always be used with the same
/// [`Authorizer`].
#[derive(Debug, Default)]
pub struct GrantCache {
    /// The ACLs that allowed the cached actions. Comparing addresses is enough to detect a change: while this weak
    /// reference exists, [`Arc::make_mut`] moves the ACLs to a new address, and the old address cannot be reused.
    acls: Weak<Acls>,
    slots: Vec<Option<Grant>>,
}

#[derive(Debug)]
struct Grant {
    principal: Principal,
    host: IpAddr,
    operation: Operation,
    resource_type: ResourceType,
    resource_name: String,
}

impl GrantCache {
    /// Checks an action, with the same outcome as [`Authorizer::decide`].
    ///
    /// # Errors
    ///
    /// Returns the decision if the action is denied.
    pub fn check<'a>(
        &mut self,
        authorizer: &Authorizer,
        acls: &'a Arc<Acls>,
        action: &Action<'_>,
    ) -> Result<(), Decision<'a>> {
        if self.acls.as_ptr() != Arc::as_ptr(acls) {
            self.acls = Arc::downgrade(acls);
            self.slots.clear();
            self.slots.resize_with(SLOTS, || None);
        }

        let Action { principal, host, operation, resource_type, resource_name } = *action;
        let hash = FixedState::default().hash_one((principal, host, operation.code(), resource_name));
        #[expect(clippy::cast_possible_truncation, reason = "only the low bits are used")]
        let slot = &mut self.slots[hash as usize % SLOTS];
        if slot.as_ref().is_some_and(|grant| grant.action() == *action) {
            return Ok(());
        }

        let decision = authorizer.decide(acls, action);
        if !decision.is_allowed() {
            return Err(decision);
        }

        if resource_name.len().max(principal.as_str().len()) <= MAX_NAME_BYTES {
            let principal = principal.clone();
            let resource_name = resource_name.into();
            *slot = Some(Grant { principal, host, operation, resource_type, resource_name });
        }

        Ok(())
    }
}

impl Grant {
    fn action(&self) -> Action<'_> {
        let Self { ref principal, host, operation, resource_type, ref resource_name } = *self;
        Action { principal, host, operation, resource_type, resource_name }
    }
}
