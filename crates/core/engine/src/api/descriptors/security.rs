//! The APIs for authentication, ACLs, SCRAM credentials and client quotas.

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::messages::alter_client_quotas_response::{EntityData, EntryData};
use ottla_protocol::messages::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use ottla_protocol::messages::create_acls_response::AclCreationResult;
use ottla_protocol::messages::delete_acls_response::DeleteAclsFilterResult;
use ottla_protocol::messages::describe_user_scram_credentials_response::DescribeUserScramCredentialsResult;
use ottla_protocol::messages::{
    AlterClientQuotasRequest, AlterUserScramCredentialsRequest, CreateAclsRequest, DeleteAclsRequest,
    DescribeClientQuotasRequest, DescribeUserScramCredentialsRequest,
};

use crate::api::lists::nested;
use crate::api::{Api, ApiError, Size};

small_apis! {
    DescribeAclsRequest with error_message,
    SaslAuthenticateRequest with error_message,
    SaslHandshakeRequest,
}

impl Api for CreateAclsRequest {
    const SIZE: Size<Self> = Size::Atomic { cost: |request| request.creations.len() };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let error_message = error.to_message();
        let failed = AclCreationResult { error_code, error_message, ..Default::default() };
        Self::Response { results: alloc::vec![failed; self.creations.len()], ..Default::default() }
    }
}

impl Api for DeleteAclsRequest {
    const SIZE: Size<Self> = Size::Atomic { cost: |request| request.filters.len() };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let error_message = error.to_message();
        let failed = DeleteAclsFilterResult { error_code, error_message, ..Default::default() };
        Self::Response { filter_results: alloc::vec![failed; self.filters.len()], ..Default::default() }
    }
}

impl Api for DescribeUserScramCredentialsRequest {
    const SIZE: Size<Self> = Size::Atomic { cost: |request| request.users.as_ref().map_or(0, Vec::len) };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let error_message = error.to_message();
        let failed =
            DescribeUserScramCredentialsResult { error_code, error_message: error.to_message(), ..Default::default() };
        let results = alloc::vec![failed; self.users.as_ref().map_or(0, Vec::len)];
        Self::Response { error_code, error_message, results, ..Default::default() }
    }
}

impl Api for AlterUserScramCredentialsRequest {
    const SIZE: Size<Self> = Size::Atomic { cost: |request| request.deletions.len() + request.upsertions.len() };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let deleted = self.deletions.iter().map(|it| &it.name);
        let users: OrdSet<_> = deleted.chain(self.upsertions.iter().map(|it| &it.name)).collect();
        let results = users.into_iter().map(|user| AlterUserScramCredentialsResult {
            user: user.clone(),
            error_code: error.code.code(),
            error_message: error.to_message(),
            ..Default::default()
        });
        Self::Response { results: results.collect(), ..Default::default() }
    }
}

impl Api for DescribeClientQuotasRequest {
    const SIZE: Size<Self> = Size::Atomic { cost: |request| request.components.len() };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let error_message = error.to_message();
        Self::Response { error_code, error_message, entries: None, ..Default::default() }
    }
}

impl Api for AlterClientQuotasRequest {
    const SIZE: Size<Self> =
        Size::Atomic { cost: |request| nested(request.entries.iter().map(|it| it.ops.len().max(it.entity.len()))) };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let entries = self.entries.iter().map(|entry| {
            let entity = entry.entity.iter().map(|part| EntityData {
                entity_type: part.entity_type.clone(),
                entity_name: part.entity_name.clone(),
                ..Default::default()
            });

            let error_code = error.code.code();
            let error_message = error.to_message();
            EntryData { error_code, error_message, entity: entity.collect(), ..Default::default() }
        });
        Self::Response { entries: entries.collect(), ..Default::default() }
    }
}
