//! The flags that name principals, resources and operations, and the commands that are written with them.

use std::collections::BTreeSet;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use ottla_access::Principal;
use ottla_access::acl::{Acl, CLUSTER_NAME, Operation, PatternType, Permission, ResourceType, WILDCARD};

use crate::error::{Error, Result};
use crate::output::shell_flag;

/// The flags that name resources.
#[derive(Debug, Args)]
pub(super) struct Resources {
    /// A topic, or '*'; may be repeated.
    #[arg(short, long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    topic: Vec<String>,
    /// A group, or '*'; may be repeated.
    #[arg(short, long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    group: Vec<String>,
    /// A transactional id, or '*'; may be repeated.
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    transactional_id: Vec<String>,
    /// The cluster.
    #[arg(long)]
    cluster: bool,
}

/// The flags that name operations.
#[derive(Debug, Args)]
pub(super) struct Operations {
    /// Operations, comma-separated, such as read, write, create, delete, alter, describe or all.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = parse_operation)]
    #[arg(conflicts_with_all = ["producer", "consumer"])]
    operation: Vec<Operation>,
    /// A producer's operations: write, describe and create on topics; write and describe on transactional ids.
    #[arg(long)]
    producer: bool,
    /// A consumer's operations: read and describe on topics; read on groups.
    #[arg(long)]
    consumer: bool,
}

impl Resources {
    pub(super) fn all(&self) -> Vec<(ResourceType, &str)> {
        let named = [
            (ResourceType::Topic, &self.topic),
            (ResourceType::Group, &self.group),
            (ResourceType::TransactionalId, &self.transactional_id),
        ];
        let named = named.into_iter().flat_map(|(kind, names)| names.iter().map(move |name| (kind, name.as_str())));
        named.chain(self.cluster.then_some((ResourceType::Cluster, CLUSTER_NAME))).collect()
    }
}

impl Operations {
    pub(super) fn is_empty(&self) -> bool {
        self.operation.is_empty() && !self.producer && !self.consumer
    }

    /// Pairs each resource with its operations. The result is never empty.
    ///
    /// # Errors
    /// Fails if a resource or an operation is missing, or if they do not fit together.
    pub(super) fn on<'a>(&self, resources: &'a Resources) -> Result<BTreeSet<(ResourceType, &'a str, Operation)>> {
        if self.is_empty() {
            return Err(Error::usage("name the operations").hint("add --operation, --producer or --consumer"));
        }
        if self.consumer && (resources.topic.is_empty() || resources.group.is_empty()) {
            return Err(Error::usage("--consumer needs --topic and --group"));
        }
        if self.producer && resources.topic.is_empty() {
            return Err(Error::usage("--producer needs --topic"));
        }
        let mut pairs = BTreeSet::new();
        for (kind, name) in resources.all() {
            pairs.extend(self.of(kind)?.into_iter().map(|operation| (kind, name, operation)));
        }
        if pairs.is_empty() {
            return Err(Error::usage("name a resource").hint("add --topic, --group, --transactional-id or --cluster"));
        }
        Ok(pairs)
    }

    fn of(&self, kind: ResourceType) -> Result<Vec<Operation>> {
        use Operation::{All, Create, Describe, Read, Write};
        let roles: [(bool, ResourceType, &[Operation]); 4] = [
            (self.producer, ResourceType::Topic, &[Write, Describe, Create]),
            (self.producer, ResourceType::TransactionalId, &[Write, Describe]),
            (self.consumer, ResourceType::Topic, &[Read, Describe]),
            (self.consumer, ResourceType::Group, &[Read]),
        ];
        let roles = roles.into_iter().filter(|(is_set, of, _)| *is_set && *of == kind);
        let operations: Vec<_> = roles.flat_map(|(.., it)| it).chain(&self.operation).copied().collect();
        let (flag, valid) = (spelling(kind.name()), kind.operations());
        let message = match operations.iter().find(|it| **it != All && !valid.contains(it)) {
            Some(operation) => format!("the operation {} does not apply to --{flag}", spelling(operation.name())),
            None if operations.is_empty() => format!("the role has no operation on --{flag}"),
            None => return Ok(operations),
        };
        Err(Error::usage(message).hint(format!("--{flag} takes --operation with {}", spellings(valid))))
    }
}

/// Returns the `ottla acl` command with `verb` for exactly this ACL, or `None` if no flag names its type of resource.
pub(super) fn command(verb: &str, acl: &Acl) -> Option<String> {
    let resource = match acl.resource_type {
        ResourceType::Cluster => "--cluster".to_owned(),
        ResourceType::Topic | ResourceType::Group | ResourceType::TransactionalId => {
            shell_flag(&spelling(acl.resource_type.name()), &acl.resource_name)
        }
        ResourceType::DelegationToken | ResourceType::User => return None,
    };
    let short = acl.principal.strip_prefix("User:").filter(|name| !name.is_empty() && !name.contains(':'));
    let mut words = vec![shell_flag("principal", short.unwrap_or(&acl.principal)), resource];
    words.extend((acl.pattern_type == PatternType::Prefixed).then(|| "--prefix".to_owned()));
    words.push(shell_flag("operation", &spelling(acl.operation.name())));
    words.extend((acl.permission == Permission::Deny).then(|| "--deny".to_owned()));
    // Without a host, `remove` would select every host.
    words.extend((acl.host != WILDCARD || verb == "remove").then(|| shell_flag("host", &acl.host)));
    Some(format!("ottla acl {verb} {}", words.join(" ")))
}

/// Converts a name in Kafka's spelling, such as `DESCRIBE_CONFIGS`, to that of the command line.
pub(super) fn spelling(name: &str) -> String {
    name.to_ascii_lowercase().replace('_', "-")
}

pub(super) fn parse_principal(text: &str) -> Result<Principal, String> {
    let principal = Principal::parse(text).unwrap_or_else(|| Principal::user(text));
    if principal.name().is_empty() || principal.principal_type().is_empty() {
        return Err("expected NAME or TYPE:NAME, such as alice or User:alice".to_owned());
    }
    Ok(principal)
}

fn parse_operation(text: &str) -> Result<Operation, String> {
    Operation::from_name(text).ok_or_else(|| format!("expected one of {}", spellings(Operation::ALL)))
}

fn spellings(operations: &[Operation]) -> String {
    Vec::from_iter(operations.iter().map(|operation| spelling(operation.name()))).join(", ")
}
