//! The flags that name resources and operations.

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use ottla_access::acl::{CLUSTER_NAME, Operation, ResourceType};
use ottla_collections::OrdSet;
use ottla_operations::acls::spelling;

use crate::error::{Error, Result};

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
    /// Fails if a resource or an operation is missing, or if an operation does not apply to a resource's type.
    pub(super) fn on<'a>(&self, resources: &'a Resources) -> Result<OrdSet<(ResourceType, &'a str, Operation)>> {
        if self.is_empty() {
            return Err(Error::usage("name the operations").hint("add --operation, --producer or --consumer"));
        }

        if self.consumer && (resources.topic.is_empty() || resources.group.is_empty()) {
            return Err(Error::usage("--consumer needs --topic and --group"));
        }
        if self.producer && resources.topic.is_empty() {
            return Err(Error::usage("--producer needs --topic"));
        }

        let mut pairs = OrdSet::new();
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
        let flag = spelling(kind.name());

        let valid = kind.operations();
        let message = match operations.iter().find(|it| **it != All && !valid.contains(it)) {
            Some(operation) => format!("the operation {} does not apply to --{flag}", spelling(operation.name())),
            None if operations.is_empty() => format!("the selected role does not apply to --{flag}"),
            None => return Ok(operations),
        };
        Err(Error::usage(message).hint(format!("--{flag} takes --operation with {}", spellings(valid))))
    }
}

fn parse_operation(text: &str) -> Result<Operation, String> {
    Operation::from_name(text).ok_or_else(|| format!("expected one of {}", spellings(Operation::ALL)))
}

fn spellings(operations: &[Operation]) -> String {
    Vec::from_iter(operations.iter().map(|operation| spelling(operation.name()))).join(", ")
}
