//! Access control lists, with the semantics of Kafka's `StandardAuthorizer` (KIP-11, KIP-290, KIP-801).

mod authorizer;
mod filter;
mod grants;
mod host;
mod index;
mod patterns;
#[cfg(test)]
mod tests;

use alloc::string::String;
use core::fmt;

pub use authorizer::{Action, Authorizer, Decision};
pub use filter::{AclFilter, PatternFilter};
pub use grants::GrantCache;
pub use host::HostPattern;
pub use index::Acls;

/// The name of the only resource of type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = "kafka-cluster";
/// As a literal resource name, matches every resource. As a host, matches every host.
pub const WILDCARD: &str = "*";
/// The principal that matches any other.
pub const WILDCARD_PRINCIPAL: &str = "User:*";

coded_enum! {
    /// The kind of thing that an ACL protects.
    ResourceType: i8 {
        Topic = 2, "TOPIC";
        Group = 3, "GROUP";
        Cluster = 4, "CLUSTER";
        TransactionalId = 5, "TRANSACTIONAL_ID";
        DelegationToken = 6, "DELEGATION_TOKEN";
        User = 7, "USER";
    }
}

coded_enum! {
    /// How an ACL's resource name is matched.
    PatternType: i8 {
        /// The resource's name equals the ACL's name, or the ACL's name is [`WILDCARD`].
        Literal = 3, "LITERAL";
        /// The name starts with the ACL's name.
        Prefixed = 4, "PREFIXED";
    }
}

coded_enum! {
    /// Something that a principal does with a resource.
    Operation: i8 {
        All = 2, "ALL";
        Read = 3, "READ";
        Write = 4, "WRITE";
        Create = 5, "CREATE";
        Delete = 6, "DELETE";
        Alter = 7, "ALTER";
        Describe = 8, "DESCRIBE";
        ClusterAction = 9, "CLUSTER_ACTION";
        DescribeConfigs = 10, "DESCRIBE_CONFIGS";
        AlterConfigs = 11, "ALTER_CONFIGS";
        IdempotentWrite = 12, "IDEMPOTENT_WRITE";
        CreateTokens = 13, "CREATE_TOKENS";
        DescribeTokens = 14, "DESCRIBE_TOKENS";
        TwoPhaseCommit = 15, "TWO_PHASE_COMMIT";
    }
}

coded_enum! {
    /// Whether an ACL allows or denies. A denial takes precedence.
    Permission: i8 {
        Deny = 2, "DENY";
        Allow = 3, "ALLOW";
    }
}

impl ResourceType {
    /// Returns the operations that apply to this type of resource, without [`Operation::All`].
    #[must_use]
    pub const fn operations(self) -> &'static [Operation] {
        use Operation::{
            Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs,
            DescribeTokens, IdempotentWrite, Read, TwoPhaseCommit, Write,
        };

        match self {
            Self::Topic => &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
            Self::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::Cluster => &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite],
            Self::TransactionalId => &[Write, Describe, TwoPhaseCommit],
            Self::DelegationToken => &[Describe],
            Self::User => &[CreateTokens, DescribeTokens],
        }
    }
}

/// One access rule. Kafka calls it an ACL binding.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Acl {
    /// The type of the resources.
    pub resource_type: ResourceType,
    /// The resource's name, a prefix, or [`WILDCARD`].
    pub resource_name: String,
    /// How `resource_name` is matched.
    pub pattern_type: PatternType,
    /// `Type:name`, or [`WILDCARD_PRINCIPAL`].
    pub principal: String,
    /// The client's address, in a form that [`HostPattern`] describes.
    pub host: String,
    /// The operation.
    pub operation: Operation,
    /// Whether the operation is allowed or denied.
    pub permission: Permission,
}

impl Acl {
    /// Returns whether this ACL's resource pattern matches a resource of its type.
    #[must_use]
    pub fn matches_name(&self, name: &str) -> bool {
        match self.pattern_type {
            PatternType::Literal => self.resource_name == name || self.resource_name == WILDCARD,
            PatternType::Prefixed => name.starts_with(&self.resource_name),
        }
    }

    /// Returns whether this ACL applies to `operation`. Allowing `Read`, `Write`, `Delete` or `Alter` also allows
    /// `Describe`, and allowing `AlterConfigs` also allows `DescribeConfigs`. Denials do not extend in this way.
    #[must_use]
    pub fn covers(&self, operation: Operation) -> bool {
        use Operation::{All, Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};

        let is_implied = matches!(
            (self.operation, operation),
            (Read | Write | Delete | Alter, Describe) | (AlterConfigs, DescribeConfigs)
        );
        self.operation == All || self.operation == operation || (is_implied && self.permission == Permission::Allow)
    }
}

impl fmt::Display for Acl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { resource_type, resource_name, pattern_type, principal, host, operation, permission } = self;
        write!(f, "{permission} {principal} from {host} to {operation} {resource_type}:{pattern_type}:{resource_name}")
    }
}
