//! DescribeAcls (KIP-140), and the checks that it shares with CreateAcls and DeleteAcls.

use alloc::vec::Vec;

use ottla_access::acl::{AclFilter, Operation, PatternFilter, Permission, ResourceType};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::delete_acls_request::DeleteAclsFilter;
use ottla_protocol::messages::describe_acls_request::DescribeAclsRequest;
use ottla_protocol::messages::describe_acls_response::{AclDescription, DescribeAclsResource, DescribeAclsResponse};

use super::View;
use crate::api::{Api as _, ApiError};
use crate::config::NodeConfig;

/// Handles DescribeAcls: returns the matching ACLs, grouped by resource pattern.
pub(super) fn describe(view: View<'_>, request: &DescribeAclsRequest) -> DescribeAclsResponse {
    let requested = DeleteAclsFilter {
        resource_type_filter: request.resource_type_filter,
        resource_name_filter: request.resource_name_filter.clone(),
        pattern_type_filter: request.pattern_type_filter,
        principal_filter: request.principal_filter.clone(),
        host_filter: request.host_filter.clone(),
        operation: request.operation,
        permission_type: request.permission_type,
        ..Default::default()
    };

    let filter = match require_authorizer(view.config).and_then(|()| acl_filter(&requested)) {
        Ok(filter) => filter,
        Err(error) => return request.error_response(view.request.version, &error),
    };

    let mut by_pattern: OrdMap<_, Vec<AclDescription>> = OrdMap::new();
    for (_, acl) in view.image.security.acls().iter().filter(|(_, acl)| filter.matches(acl)) {
        by_pattern.entry((acl.resource_type, &acl.resource_name, acl.pattern_type)).or_default().push(AclDescription {
            principal: acl.principal.clone(),
            host: acl.host.clone(),
            operation: acl.operation.code(),
            permission_type: acl.permission.code(),
            ..Default::default()
        });
    }

    let resources = by_pattern.into_iter().map(|((resource_type, name, pattern_type), acls)| DescribeAclsResource {
        resource_type: resource_type.code(),
        resource_name: name.clone(),
        pattern_type: pattern_type.code(),
        acls,
        ..Default::default()
    });
    DescribeAclsResponse { resources: resources.collect(), ..Default::default() }
}

/// Fails with `SECURITY_DISABLED` if this node has no authorizer.
pub(crate) fn require_authorizer(config: &NodeConfig) -> Result<(), ApiError> {
    if config.security.authorizer.is_some() {
        return Ok(());
    }
    let message = "No Authorizer is configured: set authorizer.class.name on every node.";
    Err(ApiError::new(ErrorCode::SecurityDisabled, message))
}

/// Converts a filter from its wire form. Fails with `INVALID_REQUEST` if a code is unknown.
pub(crate) fn acl_filter(filter: &DeleteAclsFilter) -> Result<AclFilter, ApiError> {
    Ok(AclFilter {
        resource_type: any_or(filter.resource_type_filter, ResourceType::from_code)?,
        resource_name: filter.resource_name_filter.clone(),
        pattern: any_or(filter.pattern_type_filter, PatternFilter::from_code)?.unwrap_or(PatternFilter::Any),
        principal: filter.principal_filter.clone(),
        host: filter.host_filter.clone(),
        operation: any_or(filter.operation, Operation::from_code)?,
        permission: any_or(filter.permission_type, Permission::from_code)?,
    })
}

fn any_or<T>(code: i8, from_code: fn(i8) -> Option<T>) -> Result<Option<T>, ApiError> {
    if code == AclFilter::ANY_CODE {
        return Ok(None);
    }
    let message = "The filter has an unknown resource type, pattern type, operation or permission.";
    from_code(code).map(Some).ok_or_else(|| ApiError::new(ErrorCode::InvalidRequest, message))
}
