//! The filters with which DescribeAcls and DeleteAcls select ACLs.

use alloc::string::String;

use super::{Acl, Operation, PatternType, Permission, ResourceType};

coded_enum! {
    /// How a filter's resource name selects ACLs.
    PatternFilter: i8 {
        /// ACLs of either pattern type with exactly this name.
        Any = 1, "ANY";
        /// All ACLs that apply to a resource of this name: literal, wildcard and prefixed.
        Match = 2, "MATCH";
        /// Literal ACLs with exactly this name.
        Literal = 3, "LITERAL";
        /// Prefixed ACLs with exactly this prefix.
        Prefixed = 4, "PREFIXED";
    }
}

/// Selects ACLs. A field that is `None` matches anything. A field that is set must match the same field of the ACL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AclFilter {
    /// The resource type.
    pub resource_type: Option<ResourceType>,
    /// The resource name, matched as `pattern` specifies.
    pub resource_name: Option<String>,
    /// The pattern type, and how `resource_name` is matched.
    pub pattern: PatternFilter,
    /// The principal, as `Type:name`.
    pub principal: Option<String>,
    /// The host.
    pub host: Option<String>,
    /// The operation.
    pub operation: Option<Operation>,
    /// The permission.
    pub permission: Option<Permission>,
}

impl AclFilter {
    /// The wire code that stands for `None` in the enum fields.
    pub const ANY_CODE: i8 = 1;

    /// The filter that selects every ACL.
    pub const ALL: Self = Self {
        resource_type: None,
        resource_name: None,
        pattern: PatternFilter::Any,
        principal: None,
        host: None,
        operation: None,
        permission: None,
    };

    /// Returns whether the filter selects `acl`.
    #[must_use]
    pub fn matches(&self, acl: &Acl) -> bool {
        let has_name = || self.resource_name.as_ref().is_none_or(|name| *name == acl.resource_name);
        let has_pattern = match self.pattern {
            PatternFilter::Any => has_name(),
            PatternFilter::Match => self.resource_name.as_ref().is_none_or(|name| acl.matches_name(name)),
            PatternFilter::Literal => acl.pattern_type == PatternType::Literal && has_name(),
            PatternFilter::Prefixed => acl.pattern_type == PatternType::Prefixed && has_name(),
        };
        has_pattern
            && self.resource_type.is_none_or(|it| it == acl.resource_type)
            && self.principal.as_ref().is_none_or(|it| *it == acl.principal)
            && self.host.as_ref().is_none_or(|it| *it == acl.host)
            && self.operation.is_none_or(|it| it == acl.operation)
            && self.permission.is_none_or(|it| it == acl.permission)
    }
}
