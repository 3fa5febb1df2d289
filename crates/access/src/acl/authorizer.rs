//! Decides whether a principal may perform an operation.

use alloc::collections::BTreeSet;
use core::fmt;
use core::net::IpAddr;

use super::index::{Entries, Entry};
use super::{Acl, Acls, Operation, PatternType, Permission, ResourceType, WILDCARD};
use crate::Principal;

/// An attempt to perform an operation on a resource.
#[derive(Debug, Clone, Copy)]
pub struct Action<'a> {
    /// The client's principal.
    pub principal: &'a Principal,
    /// The client's address.
    pub host: IpAddr,
    /// The operation.
    pub operation: Operation,
    /// The resource's type.
    pub resource_type: ResourceType,
    /// The resource's name.
    pub resource_name: &'a str,
}

/// Whether an action is allowed, and why. `Display` gives the reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision<'a> {
    /// Allowed, because the principal is in `super.users`.
    SuperUser,
    /// Allowed or denied by this ACL.
    ByAcl(&'a Acl),
    /// Allowed, because the resource has no ACLs and `allow.everyone.if.no.acl.found` is set.
    NoAclFound,
    /// Denied, because no ACL allows it.
    NotAllowed,
}

impl Decision<'_> {
    /// Returns whether the action is allowed.
    #[must_use]
    pub fn is_allowed(self) -> bool {
        match self {
            Self::SuperUser | Self::NoAclFound => true,
            Self::ByAcl(acl) => acl.permission == Permission::Allow,
            Self::NotAllowed => false,
        }
    }
}

impl fmt::Display for Decision<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SuperUser => f.write_str("the principal is in super.users"),
            Self::ByAcl(acl) => acl.fmt(f),
            Self::NoAclFound => f.write_str("the resource has no ACLs, and allow.everyone.if.no.acl.found is true"),
            Self::NotAllowed => f.write_str("no ACL allows it"),
        }
    }
}

/// The static settings that complement the ACLs.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Authorizer {
    /// `super.users`: the principals to which ACLs do not apply.
    pub super_users: BTreeSet<Principal>,
    /// `allow.everyone.if.no.acl.found`.
    pub allows_if_no_acl_found: bool,
}

impl Authorizer {
    /// Parses the semicolon-separated value of `super.users`.
    ///
    /// # Errors
    /// Returns the first entry that is not of the form `Type:name`.
    pub fn parse_super_users(list: &str) -> Result<BTreeSet<Principal>, &str> {
        let entries = list.split(';').map(str::trim).filter(|entry| !entry.is_empty());
        entries.map(|entry| Principal::parse(entry).ok_or(entry)).collect()
    }

    /// Decides an action. Any matching ACL that denies takes precedence over all that allow.
    #[must_use]
    pub fn decide<'a>(&self, acls: &'a Acls, action: &Action<'_>) -> Decision<'a> {
        if self.super_users.contains(action.principal) {
            return Decision::SuperUser;
        }
        let (mut has_acls, mut allowing) = (false, None);
        for entries in acls.matching(action.resource_type, action.resource_name) {
            has_acls = true;
            for acl in applicable(entries, action) {
                match acl.permission {
                    Permission::Deny => return Decision::ByAcl(acl),
                    Permission::Allow => allowing = allowing.or(Some(acl)),
                }
            }
        }
        match allowing {
            Some(acl) => Decision::ByAcl(acl),
            None if !has_acls && self.allows_if_no_acl_found => Decision::NoAclFound,
            None => Decision::NotAllowed,
        }
    }

    /// Decides whether the action is allowed for at least one resource of its type, existing or not (KIP-679). The
    /// action's resource name is ignored.
    #[must_use]
    pub fn decide_for_any_resource<'a>(&self, acls: &'a Acls, action: &Action<'_>) -> Decision<'a> {
        // No ACL has an empty name, so only wildcard ACLs and the settings decide for this name.
        let for_all = self.decide(acls, &Action { resource_name: "", ..*action });
        if for_all != Decision::NotAllowed {
            return for_all;
        }
        let is_not_overridden = |acl: &&Acl| match acl.pattern_type {
            PatternType::Literal => {
                acl.resource_name != WILDCARD
                    && self.decide(acls, &Action { resource_name: &acl.resource_name, ..*action }).is_allowed()
            }
            PatternType::Prefixed => acls
                .prefixes_of(acl.resource_type, &acl.resource_name)
                .flat_map(|entries| applicable(entries, action))
                .all(|other| other.permission == Permission::Allow),
        };
        let own = acls.of_principal(action.principal.as_str()).filter(|entry| applies(entry, action));
        let mut allowing = own
            .map(|entry| &*entry.acl)
            .filter(|acl| acl.resource_type == action.resource_type && acl.permission == Permission::Allow);
        allowing.find(is_not_overridden).map_or(Decision::NotAllowed, Decision::ByAcl)
    }
}

fn applicable<'a>(entries: &'a Entries, action: &Action<'_>) -> impl Iterator<Item = &'a Acl> {
    entries.of_principal(action.principal.as_str()).filter(|entry| applies(entry, action)).map(|entry| &*entry.acl)
}

fn applies(entry: &Entry, action: &Action<'_>) -> bool {
    entry.acl.covers(action.operation) && entry.host.matches(action.host)
}
