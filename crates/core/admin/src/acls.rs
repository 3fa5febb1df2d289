//! Access control lists (KIP-140).

use futures_util::future::BoxFuture;
use ottla_access::acl::{Acl, AclFilter, Operation, PatternType, Permission, ResourceType};
use ottla_client_core::Target;
use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::delete_acls_request::DeleteAclsFilter;
use ottla_protocol::messages::delete_acls_response::DeleteAclsMatchingAcl;
use ottla_protocol::messages::describe_acls_response::{AclDescription, DescribeAclsResource};
use ottla_protocol::messages::{CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest};

use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::operation::omitted;

impl Admin {
    /// Creates ACLs. An ACL that already exists is not an error.
    ///
    /// # Errors
    /// Returns the error of the first ACL that failed. The other ACLs may still have been created.
    /// Fails with SECURITY_DISABLED if the cluster has no authorizer.
    pub fn create_acls<'a>(&'a self, acls: &'a [Acl]) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("creating ACLs");
            let request = &CreateAclsRequest { creations: acls.iter().map(creation).collect(), ..Default::default() };
            let attempt = |_| async move {
                let results = operation.call(Target::Any, request.clone()).await?.results;
                results.iter().try_for_each(|it| Error::check(it.error_code, it.error_message.as_deref()))?;
                if results.len() == acls.len() { Ok(()) } else { Err(omitted()) }
            };
            operation.retry(attempt).await
        })
    }

    /// Returns the ACLs that match a filter, sorted.
    ///
    /// # Errors
    /// SECURITY_DISABLED if the cluster has no authorizer.
    pub fn describe_acls<'a>(&'a self, filter: &'a AclFilter) -> BoxFuture<'a, Result<Vec<Acl>>> {
        Box::pin(async move {
            let operation = self.operation("describing ACLs");
            let filter = wire_filter(filter);
            let request = &DescribeAclsRequest {
                resource_type_filter: filter.resource_type_filter,
                resource_name_filter: filter.resource_name_filter,
                pattern_type_filter: filter.pattern_type_filter,
                principal_filter: filter.principal_filter,
                host_filter: filter.host_filter,
                operation: filter.operation,
                permission_type: filter.permission_type,
                ..Default::default()
            };

            let attempt = |_| async move {
                let response = operation.call(Target::Any, request.clone()).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;

                sorted(
                    response
                        .resources
                        .iter()
                        .flat_map(|resource| resource.acls.iter().map(move |acl| described(resource, acl))),
                )
            };
            operation.retry(attempt).await
        })
    }

    /// Deletes the ACLs that match any of the filters, and returns them sorted. If a response was lost and the request
    /// was repeated, the result omits the ACLs that the first request deleted.
    ///
    /// # Errors
    /// Returns the error of the first filter that failed. The other filters may still have been applied.
    /// Fails with SECURITY_DISABLED if the cluster has no authorizer.
    pub fn delete_acls<'a>(&'a self, filters: &'a [AclFilter]) -> BoxFuture<'a, Result<Vec<Acl>>> {
        Box::pin(async move {
            let operation = self.operation("deleting ACLs");
            let request =
                &DeleteAclsRequest { filters: filters.iter().map(wire_filter).collect(), ..Default::default() };
            let attempt = |_| async move {
                let results = operation.call(Target::Any, request.clone()).await?.filter_results;
                results.iter().try_for_each(|it| Error::check(it.error_code, it.error_message.as_deref()))?;

                if results.len() != filters.len() {
                    return Err(omitted());
                }

                let acls: Vec<_> = results.into_iter().flat_map(|it| it.matching_acls).collect();
                acls.iter().try_for_each(|it| Error::check(it.error_code, it.error_message.as_deref()))?;
                sorted(acls.into_iter().map(deleted))
            };
            operation.retry(attempt).await
        })
    }
}

fn creation(acl: &Acl) -> AclCreation {
    AclCreation {
        resource_type: acl.resource_type.code(),
        resource_name: acl.resource_name.clone(),
        resource_pattern_type: acl.pattern_type.code(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
        ..Default::default()
    }
}

fn wire_filter(filter: &AclFilter) -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: filter.resource_type.map_or(AclFilter::ANY_CODE, ResourceType::code),
        resource_name_filter: filter.resource_name.clone(),
        pattern_type_filter: filter.pattern.code(),
        principal_filter: filter.principal.clone(),
        host_filter: filter.host.clone(),
        operation: filter.operation.map_or(AclFilter::ANY_CODE, Operation::code),
        permission_type: filter.permission.map_or(AclFilter::ANY_CODE, Permission::code),
        ..Default::default()
    }
}

fn described(resource: &DescribeAclsResource, acl: &AclDescription) -> Option<Acl> {
    Some(Acl {
        resource_type: ResourceType::from_code(resource.resource_type)?,
        resource_name: resource.resource_name.clone(),
        pattern_type: PatternType::from_code(resource.pattern_type)?,
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: Operation::from_code(acl.operation)?,
        permission: Permission::from_code(acl.permission_type)?,
    })
}

fn deleted(acl: DeleteAclsMatchingAcl) -> Option<Acl> {
    Some(Acl {
        resource_type: ResourceType::from_code(acl.resource_type)?,
        resource_name: acl.resource_name,
        pattern_type: PatternType::from_code(acl.pattern_type)?,
        principal: acl.principal,
        host: acl.host,
        operation: Operation::from_code(acl.operation)?,
        permission: Permission::from_code(acl.permission_type)?,
    })
}

/// Sorts the ACLs. Fails if any is `None` (it had an unknown code), because omitting an ACL would misstate who has
/// access.
fn sorted(acls: impl Iterator<Item = Option<Acl>>) -> Result<Vec<Acl>> {
    let mut acls: Vec<_> = acls.collect::<Option<_>>().ok_or_else(|| Error::Broker {
        code: ErrorCode::UnsupportedVersion,
        message: Some("an ACL has a resource type, pattern type or operation that this client does not know".into()),
    })?;
    acls.order();
    acls.dedup();
    Ok(acls)
}
