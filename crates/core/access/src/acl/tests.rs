use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::IpAddr;

use ottla_protocol::ids::Uuid;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::Principal;

const HOST: [u8; 4] = [10, 0, 0, 1];
const OPERATIONS: &[Operation] = &[Operation::Read, Operation::Write, Operation::Describe];

fn any_acl() -> impl Strategy<Value = Acl> {
    let name = prop_oneof![5 => "[abé]{1,3}", 1 => Just(WILDCARD.into())];
    let subject = (select(&["User:ann", "User:bob", WILDCARD_PRINCIPAL][..]), select(&["*", "10.0.0.1", "::1"][..]));
    let operation = prop_oneof![select(OPERATIONS), Just(Operation::All)];
    (name, select(PatternType::ALL), subject, operation, select(Permission::ALL)).prop_map(
        |(resource_name, pattern_type, (principal, host), operation, permission)| Acl {
            resource_type: ResourceType::Topic,
            resource_name,
            pattern_type,
            principal: principal.into(),
            host: host.into(),
            operation,
            permission,
        },
    )
}

/// Decides by scanning every ACL.
fn is_allowed_by_scan(acls: &[Acl], allows_if_no_acl_found: bool, name: &str, operation: Operation) -> bool {
    let on_resource: Vec<&Acl> = acls.iter().filter(|acl| acl.matches_name(name)).collect();
    let has = |permission| {
        let mut own = on_resource.iter().filter(|acl| acl.principal != "User:bob" && acl.host != "::1");
        own.any(|acl| acl.permission == permission && acl.covers(operation))
    };
    !has(Permission::Deny) && (has(Permission::Allow) || (on_resource.is_empty() && allows_if_no_acl_found))
}

proptest! {
    #[test]
    fn index_and_linear_scan_reach_the_same_decision(
        list in prop::collection::vec(any_acl(), 0..12),
        removed in 0..4_usize,
        allows_if_no_acl_found: bool,
        name in "[abé]{1,4}",
        operation in select(OPERATIONS),
    ) {
        let mut acls: Acls = list.iter().cloned().collect();
        let kept = &list[..list.len().saturating_sub(removed)];
        for index in kept.len()..list.len() {
            prop_assert!(acls.remove(Uuid::from_u128(index as u128 + 1)).is_some());
        }
        prop_assert_eq!(&acls, &kept.iter().cloned().collect());
        let authorizer = Authorizer { allows_if_no_acl_found, ..Authorizer::default() };
        let principal = &Principal::user("ann");
        let resource_type = ResourceType::Topic;
        let action = Action { principal, host: HOST.into(), operation, resource_type, resource_name: &name };
        let scan = |name: &str| is_allowed_by_scan(kept, allows_if_no_acl_found, name, operation);
        prop_assert_eq!(authorizer.decide(&acls, &action).is_allowed(), scan(&name));

        // The scan cannot try every possible resource name. For each ACL, it tries the ACL's own name, and a longer
        // name that no ACL mentions.
        let names = kept.iter().map(|acl| &acl.resource_name);
        let mut candidates = names.flat_map(|name| [name.clone(), alloc::format!("{name}z")]).chain(["z".into()]);
        let for_any = authorizer.decide_for_any_resource(&acls, &action);
        prop_assert_eq!(for_any.is_allowed(), candidates.any(|name| scan(&name)));
    }

    #[test]
    fn cache_follows_every_change_to_the_acls(
        changes in prop::collection::vec((0..4_u128, prop::option::of(any_acl())), 1..12),
        allows_if_no_acl_found: bool,
    ) {
        let authorizer = Authorizer { allows_if_no_acl_found, ..Authorizer::default() };
        let mut acls = Arc::new(Acls::default());
        let mut cache = GrantCache::default();
        let principal = &Principal::user("ann");
        let resource_type = ResourceType::Topic;
        let operation = Operation::Read;
        let action = Action { principal, host: HOST.into(), operation, resource_type, resource_name: "ab" };
        let actions = [
            action,
            Action { principal: &Principal::user("bob"), ..action },
            Action { host: [10, 0, 0, 2].into(), ..action },
            Action { operation: Operation::Write, ..action },
            Action { resource_type: ResourceType::Group, ..action },
            Action { resource_name: "b", ..action },
        ];
        for (id, acl) in changes {
            match acl {
                Some(acl) => Arc::make_mut(&mut acls).insert(Uuid::from_u128(id), acl),
                None => drop(Arc::make_mut(&mut acls).remove(Uuid::from_u128(id))),
            }
            for action in actions.iter().chain(&actions) {
                let expected = authorizer.decide(&acls, action).is_allowed();
                prop_assert_eq!(cache.check(&authorizer, &acls, action).is_ok(), expected, "{:?}", action);
            }
        }
    }
}

#[test]
fn hosts_match_by_address_or_range() {
    let matches = |pattern, client: &str| HostPattern::parse(pattern).matches(client.parse::<IpAddr>().unwrap());
    for (pattern, inside, outside) in [
        ("10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2"),
        ("::ffff:10.0.0.1", "10.0.0.1", "10.0.0.2"),
        ("::ffff:10.0.0.0/119", "::ffff:10.0.1.255", "10.0.2.0"),
        ("10.0.0.0/23", "10.0.1.255", "10.0.2.0"),
        ("0.0.0.0/0", "192.0.2.1", "::1"),
        ("0:0:0:0:0:0:0:1", "::1", "0.0.0.1"),
        ("::/0", "2001:db8::1", "10.0.0.1"),
    ] {
        assert!(matches(pattern, inside) && !matches(pattern, outside), "{pattern}");
    }
    for pattern in ["localhost", "", "127.0.0.1/33", "127.0.0.1/"] {
        assert!(!matches(pattern, "127.0.0.1"), "{pattern}");
    }
}

#[test]
fn a_hold_leaves_only_what_nodes_need_and_what_ends_it() {
    use Operation::{AlterConfigs, ClusterAction, Read};

    let everything = |resource_type, name: &str| Acl {
        resource_type,
        resource_name: name.into(),
        pattern_type: PatternType::Literal,
        principal: WILDCARD_PRINCIPAL.into(),
        host: WILDCARD.into(),
        operation: Operation::All,
        permission: Permission::Allow,
    };
    let mut acls =
        Acls::from_iter([everything(ResourceType::Topic, WILDCARD), everything(ResourceType::Cluster, CLUSTER_NAME)]);
    acls.set_on_hold(true);

    for (super_users, has_logins, user, expected) in [
        ("User:ottla-node;User:admin", true, "admin", [true, true, true]),
        ("User:ottla-node;User:admin", true, "ann", [false, false, false]),
        ("User:admin", true, "ann", [false, true, false]),
        ("", true, "ann", [false, true, true]),
        ("User:admin", true, "ANONYMOUS", [false, true, false]),
        ("User:admin", false, "ANONYMOUS", [true, true, true]),
    ] {
        let parsed = Authorizer::parse_super_users(super_users).unwrap();
        let authorizer = Authorizer { super_users: parsed, has_logins, ..Authorizer::default() };
        let principal = &Principal::user(user);
        let may = |operation, resource_type, resource_name| {
            let action = Action { principal, host: HOST.into(), operation, resource_type, resource_name };
            authorizer.decide(&acls, &action).is_allowed()
        };

        let allowed = [
            may(Read, ResourceType::Topic, "orders"),
            may(ClusterAction, ResourceType::Cluster, CLUSTER_NAME),
            may(AlterConfigs, ResourceType::Cluster, CLUSTER_NAME),
        ];
        assert_eq!(allowed, expected, "{user} with super.users={super_users}");
    }
}
