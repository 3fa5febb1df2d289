//! Finds the permissions that a change of the ACLs removes.
//!
//! The ACLs divide principals, resources and addresses into classes that are treated alike. So it is enough to evaluate
//! one example of each class, before and after the change.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ottla_client::access::Principal;
use ottla_client::access::acl::{
    Acl, Acls, Action, Authorizer, CLUSTER_NAME, HostPattern, Operation, PatternType, ResourceType, WILDCARD,
    WILDCARD_PRINCIPAL,
};
use ottla_collections::OrdSet;

use crate::acls::spelling;

/// The ACLs of a cluster before and after a change.
#[derive(Debug)]
pub struct AclChange {
    before: Acls,
    after: Acls,
}

/// The operations on a resource that a principal may perform before a change, but not after it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Loss {
    /// `User:*` stands for the principals that have no ACL of their own on the resource.
    pub principal: Principal,
    /// The affected resources.
    pub resource: Resource,
    /// Never empty.
    pub operations: Vec<Operation>,
}

/// The resource pattern of an ACL.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Resource {
    /// The type of the resources.
    pub resource_type: ResourceType,
    name: String,
    pattern_type: PatternType,
}

impl AclChange {
    /// Describes the change that adds ACLs to the `current` ones, and removes others.
    #[must_use]
    pub fn new(current: &[Acl], added: &[Acl], removed: &[Acl]) -> Self {
        let removed = OrdSet::from_iter(removed);
        let kept = current.iter().filter(|acl| !removed.contains(acl));
        Self { before: current.iter().cloned().collect(), after: kept.chain(added).cloned().collect() }
    }

    pub(super) fn losses_of_client(&self, authorizer: &Authorizer, principal: &Principal, host: IpAddr) -> Vec<Loss> {
        self.compare(authorizer, principal, &OrdSet::from([host]), self.acls().map(Resource::of).collect())
    }

    pub(super) fn losses(&self, authorizer: &Authorizer) -> Vec<Loss> {
        let names = OrdSet::from_iter(self.acls().map(|acl| acl.principal.as_str()).chain([WILDCARD_PRINCIPAL]));

        let mut losses = Vec::new();
        for principal in names.into_iter().filter_map(Principal::parse) {
            let name = principal.as_str();
            let mut hosts = OrdSet::from([Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()]);
            let mut resources = OrdSet::new();
            for (acl, host) in self.before.applying_to(name).chain(self.after.applying_to(name)) {
                hosts.extend(boundaries(host));
                resources.insert(Resource::of(acl));

                // A removal may open its resources to everyone, except those that the ACLs of others still cover.
                if authorizer.allows_if_no_acl_found && !self.after.contains(acl) {
                    resources.extend(self.resources_within(acl));
                }
            }

            // With `allow.everyone.if.no.acl.found`, the first ACL of a resource also affects those it does not name.
            if name == WILDCARD_PRINCIPAL {
                resources.extend(self.acls().map(Resource::of));
            }
            losses.extend(self.compare(authorizer, &principal, &hosts, resources));
        }
        losses
    }

    fn compare(
        &self,
        authorizer: &Authorizer,
        principal: &Principal,
        hosts: &OrdSet<IpAddr>,
        resources: OrdSet<Resource>,
    ) -> Vec<Loss> {
        let mut losses = Vec::new();
        for resource in resources {
            let resource_type = resource.resource_type;
            let resource_name = &resource.example();
            let mut operations = resource_type.operations().to_vec();
            operations.retain(|&operation| {
                hosts.iter().any(|&host| {
                    self.removes(authorizer, &Action { principal, host, operation, resource_type, resource_name })
                })
            });

            if !operations.is_empty() {
                losses.push(Loss { principal: principal.clone(), resource, operations });
            }
        }

        losses
    }

    fn removes(&self, authorizer: &Authorizer, action: &Action<'_>) -> bool {
        authorizer.decide(&self.before, action).is_allowed() && !authorizer.decide(&self.after, action).is_allowed()
    }

    fn resources_within(&self, outer: &Acl) -> impl Iterator<Item = Resource> {
        let of_type = self.acls().filter(|acl| acl.resource_type == outer.resource_type);
        of_type.filter(|acl| outer.matches_name(&acl.resource_name)).map(Resource::of)
    }

    fn acls(&self) -> impl Iterator<Item = &Acl> {
        self.before.iter().chain(self.after.iter()).map(|(_, acl)| acl)
    }
}

impl Loss {
    /// Returns whether the principal can no longer list or change the ACLs, and so cannot undo the change.
    #[must_use]
    pub fn prevents_undo(&self) -> bool {
        self.resource.resource_type == ResourceType::Cluster && self.has_any(&[Operation::Alter, Operation::Describe])
    }

    /// Returns whether the principal can no longer see or configure the cluster or a topic.
    #[must_use]
    pub fn prevents_administration(&self) -> bool {
        use Operation::{Alter, AlterConfigs, Describe, DescribeConfigs};
        matches!(self.resource.resource_type, ResourceType::Cluster | ResourceType::Topic)
            && self.has_any(&[Alter, AlterConfigs, Describe, DescribeConfigs])
    }

    fn has_any(&self, operations: &[Operation]) -> bool {
        operations.iter().any(|operation| self.operations.contains(operation))
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = match self.principal.as_str() {
            WILDCARD_PRINCIPAL => "every other principal that is no super user",
            name => name,
        };

        let operations = Vec::from_iter(self.operations.iter().map(|operation| spelling(operation.name())));
        write!(f, "{subject} loses {} on {}", operations.join(", "), self.resource)
    }
}

impl Resource {
    /// Returns the pattern of `acl`.
    #[must_use]
    pub fn of(acl: &Acl) -> Self {
        Self { resource_type: acl.resource_type, name: acl.resource_name.clone(), pattern_type: acl.pattern_type }
    }

    pub(super) fn all(resource_type: ResourceType) -> Self {
        Self { resource_type, name: WILDCARD.to_owned(), pattern_type: PatternType::Literal }
    }

    /// Returns a name that matches this pattern, but no narrower one.
    pub(super) fn example(&self) -> String {
        match self.pattern_type {
            _ if self.resource_type == ResourceType::Cluster => CLUSTER_NAME.to_owned(),
            PatternType::Literal if self.name == WILDCARD => "\0".to_owned(),
            PatternType::Literal => self.name.clone(),
            PatternType::Prefixed => format!("{}\0", self.name),
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = if self.pattern_type == PatternType::Prefixed { " prefix" } else { "" };
        write!(f, "{}{prefix} {}", spelling(self.resource_type.name()), self.name)
    }
}

/// Returns the first address of a range, and the first one after it.
fn boundaries(host: HostPattern) -> Vec<IpAddr> {
    match host {
        HostPattern::Any | HostPattern::Unmatchable => Vec::new(),
        HostPattern::Range { address: IpAddr::V4(address), prefix_bits } => {
            let mask = Ipv4Addr::from(u32::MAX.unbounded_shr(prefix_bits));
            vec![(address & !mask).into(), Ipv4Addr::from((address | mask).to_bits().wrapping_add(1)).into()]
        }
        HostPattern::Range { address: IpAddr::V6(address), prefix_bits } => {
            let mask = Ipv6Addr::from(u128::MAX.unbounded_shr(prefix_bits));
            vec![(address & !mask).into(), Ipv6Addr::from((address | mask).to_bits().wrapping_add(1)).into()]
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::access::acl::Permission;
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    prop_compose! {
        fn acl()(
            principal in select(vec!["User:a", "User:b", "User:*"]),
            name in select(vec!["*", "t", "tu"]),
            pattern_type in select(PatternType::ALL),
            host in select(vec!["*", "*", "10.0.0.0/31", "10.0.0.0"]),
            operation in select(vec![Operation::All, Operation::Read, Operation::Describe]),
            permission in select(Permission::ALL),
        ) -> Acl {
            Acl {
                resource_type: ResourceType::Topic,
                resource_name: name.into(),
                pattern_type,
                principal: principal.into(),
                host: host.into(),
                operation,
                permission,
            }
        }
    }

    fn loses_anything(change: &AclChange, authorizer: &Authorizer, principal: &Principal, host: IpAddr) -> bool {
        let resource_type = ResourceType::Topic;
        ["t", "tu", "tx", "tux", "x", "*x"].into_iter().any(|resource_name| {
            resource_type.operations().iter().any(|&operation| {
                change.removes(authorizer, &Action { principal, host, operation, resource_type, resource_name })
            })
        })
    }

    proptest! {
        #[test]
        fn a_loss_is_reported_exactly_if_some_request_is_no_longer_allowed(
            current in prop::collection::vec(acl(), 0..5),
            added in prop::collection::vec(acl(), 0..3),
            removed_count in 0..2_usize,
            allows_if_no_acl_found: bool,
        ) {
            let authorizer = Authorizer { allows_if_no_acl_found, ..Authorizer::default() };
            let change = AclChange::new(&current, &added, &current[..removed_count.min(current.len())]);

            let mut has_loser = false;
            for principal in ["a", "b", "c"].map(Principal::user) {
                for host in [0, 1, 2].map(|last| IpAddr::from([10, 0, 0, last])) {
                    let loses = loses_anything(&change, &authorizer, &principal, host);
                    prop_assert_eq!(!change.losses_of_client(&authorizer, &principal, host).is_empty(), loses);
                    has_loser |= loses;
                }
            }
            prop_assert_eq!(!change.losses(&authorizer).is_empty(), has_loser);
        }
    }
}
