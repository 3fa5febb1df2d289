//! CreateAcls and DeleteAcls (KIP-140, KIP-801).

use alloc::format;
use alloc::vec::Vec;
use core::slice;

use ottla_access::Principal;
use ottla_access::acl::{Acl, CLUSTER_NAME, HostPattern, ResourceType};
use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::create_acls_request::{AclCreation, CreateAclsRequest};
use ottla_protocol::messages::create_acls_response::{AclCreationResult, CreateAclsResponse};
use ottla_protocol::messages::delete_acls_request::{DeleteAclsFilter, DeleteAclsRequest};
use ottla_protocol::messages::delete_acls_response::{
    DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsResponse,
};
use ottla_protocol::messages::{AccessControlEntryRecord, RemoveAccessControlEntryRecord};

use super::Controller;
use super::configs::outcome_to_wire;
use crate::api::{Api as _, ApiError, MAX_RECORDS_PER_OPERATION};
use crate::describe::{acl_filter, require_authorizer};
use crate::metadata::image::acl_of;
use crate::metadata::{METADATA, MetadataCause};

/// The `metadata.version` from which an ACL's host may be a CIDR range (4.4-IV1, KIP-1276).
const CIDR_METADATA_VERSION: i16 = 32;
/// The maximum number of comparisons (filters multiplied by ACLs) in one DeleteAcls request.
const MAX_COMPARISONS: usize = 10_000_000;

impl Controller {
    /// Handles CreateAcls. ACLs succeed or fail independently, and creating an existing ACL succeeds.
    pub(super) fn create_acls(
        &mut self,
        request: &CreateAclsRequest,
        version: i16,
        cause: &MetadataCause,
    ) -> CreateAclsResponse {
        if let Err(error) = require_authorizer(&self.config) {
            return request.error_response(version, &error);
        }

        let results = request.creations.iter().map(|creation| {
            let (error_code, error_message) = outcome_to_wire(self.create_acl(creation, cause));
            AclCreationResult { error_code, error_message, ..Default::default() }
        });
        CreateAclsResponse { results: results.collect(), ..Default::default() }
    }

    fn create_acl(&mut self, creation: &AclCreation, cause: &MetadataCause) -> Result<(), ApiError> {
        let record = AccessControlEntryRecord {
            resource_type: creation.resource_type,
            resource_name: creation.resource_name.clone(),
            pattern_type: creation.resource_pattern_type,
            principal: creation.principal.clone(),
            host: creation.host.clone(),
            operation: creation.operation,
            permission_type: creation.permission_type,
            ..Default::default()
        };

        let message = "The resource type, pattern type, operation and permission must be known, and not ANY or MATCH.";
        let acl = acl_of(&record).ok_or_else(|| ApiError::new(ErrorCode::InvalidRequest, message))?;
        self.check_acl(&acl)?;

        if !self.image.security.acls().contains(&acl) {
            self.check_record_limit(1)?;
            let id = self.ids.next(|id| self.image.security.acls().get(id).is_some());
            let record = AccessControlEntryRecord { id, ..record }.into();
            self.admit_security_records(slice::from_ref(&record), cause)?;
            self.emit(record);
        }

        Ok(())
    }

    fn check_acl(&self, acl: &Acl) -> Result<(), ApiError> {
        let invalid = |message: &str| Err(ApiError::new(ErrorCode::InvalidRequest, message));
        if acl.resource_name.is_empty() {
            return invalid("The resource name must not be empty.");
        }
        if acl.resource_type == ResourceType::Cluster && acl.resource_name != CLUSTER_NAME {
            return invalid(&format!("The name of the CLUSTER resource must be {CLUSTER_NAME}."));
        }

        let Acl { principal, host, .. } = acl;
        if Principal::parse(principal).is_none() {
            return invalid(&format!(
                "The principal '{principal}' is invalid: expected Type:name, such as User:alice."
            ));
        }

        let is_range = host.contains('/');
        if is_range && self.image.feature_level(METADATA.name) < CIDR_METADATA_VERSION {
            let message = "A host in CIDR notation requires metadata.version 4.4-IV1 or later.";
            return Err(ApiError::new(ErrorCode::UnsupportedVersion, message));
        }
        if host.is_empty() || (is_range && HostPattern::parse(host) == HostPattern::Unmatchable) {
            return invalid(&format!("The host '{host}' is invalid: expected *, an IP address or a CIDR range."));
        }

        Ok(())
    }

    /// Handles DeleteAcls. Filters succeed or fail independently, and each reports all ACLs that it matches, even if
    /// another filter also matches them.
    pub(super) fn delete_acls(&mut self, request: &DeleteAclsRequest, version: i16) -> DeleteAclsResponse {
        if let Err(error) = require_authorizer(&self.config).and_then(|()| self.check_filter_count(request)) {
            return request.error_response(version, &error);
        }

        let mut budget = MAX_RECORDS_PER_OPERATION;
        let mut deleted = OrdSet::new();
        let mut filter_results = Vec::new();
        for filter in &request.filters {
            let (selected, outcome) = match self.select_acls(filter, budget) {
                Ok(selected) => (selected, Ok(())),
                Err(error) => (Vec::new(), Err(error)),
            };
            budget -= selected.len();
            deleted.extend(selected.iter().map(|(id, _)| *id));

            let matching_acls = selected.into_iter().map(|(_, acl)| matching_acl(acl)).collect();
            let (error_code, error_message) = outcome_to_wire(outcome);
            let result = DeleteAclsFilterResult { error_code, error_message, matching_acls, ..Default::default() };
            filter_results.push(result);
        }

        for id in deleted {
            self.emit(RemoveAccessControlEntryRecord { id, ..Default::default() });
        }

        DeleteAclsResponse { filter_results, ..Default::default() }
    }

    /// Rejects a request with too many filters. A filter may scan all ACLs, and the controller handles no heartbeats
    /// during the scan.
    fn check_filter_count(&self, request: &DeleteAclsRequest) -> Result<(), ApiError> {
        let count = self.image.security.acls().len();
        let max_filters = (MAX_COMPARISONS / count.max(1)).max(1);
        if request.filters.len() <= max_filters {
            return Ok(());
        }

        let message = format!("With {count} ACLs, a request may have at most {max_filters} filters: split it.");
        Err(ApiError::new(ErrorCode::PolicyViolation, message))
    }

    fn select_acls(&self, filter: &DeleteAclsFilter, limit: usize) -> Result<Vec<(Uuid, &Acl)>, ApiError> {
        let filter = acl_filter(filter)?;
        let matching = self.image.security.acls().selected_by(&filter);
        let selected: Vec<_> = matching.take(limit + 1).collect();
        if selected.len() > limit {
            let message = format!("A request may delete at most {MAX_RECORDS_PER_OPERATION} ACLs: narrow the filter.");
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
        Ok(selected)
    }
}

fn matching_acl(acl: &Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_message: None,
        resource_type: acl.resource_type.code(),
        resource_name: acl.resource_name.clone(),
        pattern_type: acl.pattern_type.code(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
        ..Default::default()
    }
}
