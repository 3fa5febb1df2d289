//! What an administrator must know before adding or removing ACLs.

use ottla_client::access::acl::{Acl, Operation, PatternType, Permission, WILDCARD, WILDCARD_PRINCIPAL};
use ottla_collections::OrdSet;

use super::caller::Caller;
use super::lockout::{describe_losses, locked_out};
use super::loss::{AclChange, Loss, Resource};
use crate::failure::Rejection;

/// Returns the warnings about a change: ACLs that will not do what they seem to, and each loss of access.
///
/// # Errors
/// The caller could not undo the change.
pub fn review_acl_change(caller: &Caller, added: &[Acl], removed: &[Acl]) -> Result<Vec<String>, Rejection> {
    let mistakes = OrdSet::from_iter(added.iter().filter_map(likely_mistake));
    let mut warnings = Vec::from_iter(mistakes);
    let Some(current) = caller.acls() else { return Ok(warnings) };
    let change = AclChange::new(&current, added, removed);

    let mut own = caller.own_losses(&change);
    own.retain(Loss::prevents_undo);
    if !own.is_empty() {
        let rejection = locked_out(caller, &own);
        if !caller.has_hidden_super_users {
            return Err(rejection);
        }
        warnings.push(format!("unless it is a super user, {rejection}"));
    }

    for deny in current.iter().filter(|deny| added.iter().any(|allow| overrides(deny, allow))) {
        warnings
            .push(format!("the ACL \"{deny}\" takes precedence, so those requests stay denied until you remove it"));
    }

    warnings.extend(describe_losses(&caller.all_losses(&change)));
    Ok(warnings)
}

/// Returns a warning for a valid ACL that probably matches nothing. A DENY ACL with such a mistake would silently fail
/// to block access.
fn likely_mistake(acl: &Acl) -> Option<String> {
    let name = &acl.resource_name;
    let principal = &acl.principal;
    if name.contains(WILDCARD) && (name != WILDCARD || acl.pattern_type == PatternType::Prefixed) {
        return Some(format!("the * in \"{name}\" is not a wildcard; use * on its own, or a prefix"));
    }
    (!principal.starts_with("User:")).then(|| format!("{principal} matches no user, because its type is not \"User\""))
}

/// Returns whether `deny` blocks an operation of `allow` on all of its resources. A narrower DENY is a usual exception.
fn overrides(deny: &Acl, allow: &Acl) -> bool {
    deny.permission == Permission::Deny
        && allow.permission == Permission::Allow
        && (deny.principal == allow.principal || deny.principal == WILDCARD_PRINCIPAL)
        && (deny.host == allow.host || deny.host == WILDCARD || allow.host == WILDCARD)
        && (deny.covers(allow.operation) || allow.operation == Operation::All)
        && deny.resource_type == allow.resource_type
        && deny.matches_name(&Resource::of(allow).example())
}
