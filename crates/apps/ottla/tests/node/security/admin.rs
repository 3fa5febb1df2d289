//! Creates topics, users, ACLs and quotas as the super user.

use bytes::Bytes;
use ottla_access::acl::{Operation, PatternType, Permission, ResourceType};
use ottla_access::scram::ScramMechanism;
use ottla_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use ottla_protocol::messages::{
    AlterClientQuotasRequest, AlterUserScramCredentialsRequest, CreateAclsRequest, CreateTopicsRequest,
    DescribeAclsRequest, RequestBody,
};

use super::cluster::{MUTUAL, Secured, TlsClient};
use super::credentials::password;
use crate::testkit::{call, error_codes, eventually, fetch_request, wait_until};

impl Secured {
    /// Creates a topic with one partition, and waits until the first node leads it.
    pub(super) fn create_topic(&self, name: &str, broker_ids: &[i32]) {
        let mut admin = self.admin();
        succeed(&mut admin, 5, create_topic_request(name, broker_ids));
        let fetch = fetch_request(name, 0, 0);
        wait_until(|| error_codes(&admin.request(12, &fetch).unwrap()).is_empty());
    }

    pub(super) fn create_user(&self, name: &str) {
        let mechanism = ScramMechanism::Sha256;
        let salt = Bytes::from_static(b"a salt for tests");
        let upsertions = vec![ScramCredentialUpsertion {
            name: name.to_owned(),
            mechanism: mechanism.code(),
            iterations: 4096,
            salted_password: mechanism.salted_password(password(name).as_bytes(), &salt, 4096).into(),
            salt,
            ..Default::default()
        }];
        succeed(&mut self.admin(), 0, AlterUserScramCredentialsRequest { upsertions, ..Default::default() });
    }

    pub(super) fn delete_user(&self, name: &str) {
        let name = name.to_owned();
        let mechanism = ScramMechanism::Sha256.code();
        let deletions = vec![ScramCredentialDeletion { name, mechanism, ..Default::default() }];
        succeed(&mut self.admin(), 0, AlterUserScramCredentialsRequest { deletions, ..Default::default() });
    }

    pub(super) fn allow(&self, user: &str, operation: Operation, topic: &str) {
        self.create_acl(Permission::Allow, user, operation, (ResourceType::Topic, topic));
    }

    /// Creates an ACL, and waits until every node has applied it, and therefore all earlier changes too.
    pub(super) fn create_acl(
        &self,
        permission: Permission,
        user: &str,
        operation: Operation,
        (resource_type, name): (ResourceType, &str),
    ) {
        let acl = AclCreation {
            resource_type: resource_type.code(),
            resource_name: name.to_owned(),
            resource_pattern_type: PatternType::Literal.code(),
            principal: format!("User:{user}"),
            host: "*".to_owned(),
            operation: operation.code(),
            permission_type: permission.code(),
            ..Default::default()
        };
        let filter = DescribeAclsRequest {
            resource_type_filter: acl.resource_type,
            resource_name_filter: Some(acl.resource_name.clone()),
            pattern_type_filter: acl.resource_pattern_type,
            principal_filter: Some(acl.principal.clone()),
            host_filter: None,
            operation: acl.operation,
            permission_type: acl.permission_type,
            ..Default::default()
        };
        succeed(&mut self.admin(), 3, CreateAclsRequest { creations: vec![acl], ..Default::default() });
        for node in 0..self.nodes.len() {
            let mut admin = self.certified(node, MUTUAL, "admin");
            eventually(|| call!(admin, DescribeAcls, 3, filter.clone()).resources.pop());
        }
    }
}

/// Sets a quota of an entity, given by its type and name. `None` removes it.
pub(super) fn set_quota(admin: &mut TlsClient, (entity_type, name): (&str, &str), key: &str, value: Option<f64>) {
    let entity_type = entity_type.to_owned();
    let entity_name = Some(name.to_owned());
    let entity = vec![EntityData { entity_type, entity_name, ..Default::default() }];
    let remove = value.is_none();
    let value = value.unwrap_or_default();
    let ops = vec![OpData { key: key.to_owned(), value, remove, ..Default::default() }];
    let entries = vec![EntryData { entity, ops, ..Default::default() }];
    succeed(admin, 1, AlterClientQuotasRequest { entries, ..Default::default() });
}

/// Returns a request for a topic with one partition. The first replica is the leader.
pub(super) fn create_topic_request(name: &str, broker_ids: &[i32]) -> RequestBody {
    // The test records have old timestamps, so disable retention.
    let retention =
        CreatableTopicConfig { name: "retention.ms".to_owned(), value: Some("-1".to_owned()), ..Default::default() };
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![CreatableReplicaAssignment { broker_ids: broker_ids.to_vec(), ..Default::default() }],
        configs: vec![retention],
        ..Default::default()
    };
    CreateTopicsRequest { topics: vec![topic], timeout_ms: 30_000, ..Default::default() }.into()
}

/// Sends a request whose response must have no error.
#[track_caller]
pub(super) fn succeed(client: &mut TlsClient, version: i16, request: impl Into<RequestBody>) {
    let response = client.request(version, &request.into()).unwrap();
    assert!(error_codes(&response).is_empty(), "{response:?}");
}
