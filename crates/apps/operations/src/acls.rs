//! Lists, selects and validates ACLs, and builds the CLI commands that change them.

use ottla_client::access::Principal;
use ottla_client::access::acl::{
    Acl, AclFilter, HostPattern, PatternFilter, PatternType, Permission, ResourceType, WILDCARD,
};
use ottla_client::{Admin, Result};
use ottla_collections::Order as _;

use crate::shell::Command;

/// Returns the sorted ACLs of `principal`, or of all principals if it is `None`.
///
/// # Errors
/// Fails without DESCRIBE on the cluster, or if the cluster has no authorizer.
pub async fn list(admin: &Admin, principal: Option<&Principal>) -> Result<Vec<Acl>> {
    let filter = AclFilter { principal: principal.map(Principal::to_string), ..AclFilter::ALL };
    let mut acls = admin.describe_acls(&filter).await?;
    acls.order();
    // Apache Kafka may store the same ACL twice.
    acls.dedup();
    Ok(acls)
}

/// Returns the `ottla acl <verb>` command for exactly this ACL, or `None` if the CLI has no flag for its resource type.
pub fn command(verb: &str, acl: &Acl) -> Option<Command> {
    let short = acl.principal.strip_prefix("User:").filter(|name| !name.is_empty() && !name.contains(':'));
    let mut command = Command::new(&format!("acl {verb}")).option("--principal", short.unwrap_or(&acl.principal));

    command = match acl.resource_type {
        ResourceType::Cluster => command.flag("--cluster"),
        ResourceType::Topic => command.option("--topic", &acl.resource_name),
        ResourceType::Group => command.option("--group", &acl.resource_name),
        ResourceType::TransactionalId => command.option("--transactional-id", &acl.resource_name),
        ResourceType::DelegationToken | ResourceType::User => return None,
    };
    if acl.pattern_type == PatternType::Prefixed {
        command = command.flag("--prefix");
    }

    command = command.option("--operation", spelling(acl.operation.name()));
    if acl.permission == Permission::Deny {
        command = command.flag("--deny");
    }

    // Always pass `--host` to `remove`, which would otherwise remove the matching ACLs of every host.
    Some(command.options("--host", (acl.host != WILDCARD || verb == "remove").then_some(&acl.host)))
}

/// Converts a name in Kafka's spelling, such as `DESCRIBE_CONFIGS`, to that of the command line.
pub fn spelling(name: &str) -> String {
    name.to_ascii_lowercase().replace('_', "-")
}

/// Returns the filter that selects only this ACL.
pub fn exactly(acl: &Acl) -> AclFilter {
    AclFilter {
        resource_type: Some(acl.resource_type),
        resource_name: Some(acl.resource_name.clone()),
        pattern: pattern_filter(acl.pattern_type),
        principal: Some(acl.principal.clone()),
        host: Some(acl.host.clone()),
        operation: Some(acl.operation),
        permission: Some(acl.permission),
    }
}

/// Returns the filter that selects only this pattern type.
pub const fn pattern_filter(pattern_type: PatternType) -> PatternFilter {
    match pattern_type {
        PatternType::Literal => PatternFilter::Literal,
        PatternType::Prefixed => PatternFilter::Prefixed,
    }
}

/// Validates the host of a new ACL.
///
/// # Errors
/// Fails if no client address could match `text`. The message describes the expected input.
pub fn parse_host(text: &str) -> Result<String, String> {
    if HostPattern::parse(text) == HostPattern::Unmatchable {
        return Err("expected an IP address, a CIDR range or '*'; brokers do not resolve host names".to_owned());
    }
    Ok(text.to_owned())
}

/// Parses `TYPE:NAME`, or `NAME` for a user.
///
/// # Errors
/// Describes the expected input if a part is empty.
pub fn parse_principal(text: &str) -> Result<Principal, String> {
    let principal = Principal::parse(text).unwrap_or_else(|| Principal::user(text));
    if principal.name().is_empty() || principal.principal_type().is_empty() {
        return Err("expected NAME or TYPE:NAME, such as alice or User:alice".to_owned());
    }
    Ok(principal)
}
