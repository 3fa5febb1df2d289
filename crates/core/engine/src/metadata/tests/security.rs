//! Tests of ACLs, SCRAM credentials and quotas: their APIs, records and events.

use alloc::format;
use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;

use ottla_access::scram::{ScramCredential, ScramMechanism};
use ottla_protocol::ErrorCode::{self, InvalidRequest};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::alter_client_quotas_request::{AlterClientQuotasRequest, EntityData, EntryData, OpData};
use ottla_protocol::messages::alter_user_scram_credentials_request::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_protocol::messages::create_acls_request::{AclCreation, CreateAclsRequest};
use ottla_protocol::messages::create_topics_request::CreateTopicsRequest;
use ottla_protocol::messages::delete_acls_request::{DeleteAclsFilter, DeleteAclsRequest};
use ottla_protocol::messages::delete_topics_request::DeleteTopicsRequest;
use ottla_protocol::messages::describe_acls_request::DescribeAclsRequest;
use ottla_protocol::messages::describe_client_quotas_request::{ComponentData, DescribeClientQuotasRequest};
use ottla_protocol::messages::describe_user_scram_credentials_request::DescribeUserScramCredentialsRequest;
use ottla_protocol::messages::{DelegationTokenRecord, ResponseBody};

use super::create;
use super::driver::Node;
use crate::api::MAX_RECORDS_PER_OPERATION;
use crate::config::STANDARD_AUTHORIZER;
use crate::interface::effect::SecurityChange;
use crate::metadata::{Change, Image, MetadataCause, MetadataEventKind};
use crate::quorum::publisher::snapshot_changes::changes_between;

const OK: i16 = 0;

/// Sends a request and returns the response, which must be of the same API.
macro_rules! call {
    ($node:expr, $api:ident, $version:expr, $request:expr) => {
        match $node.request($version, $request) {
            ResponseBody::$api(response) => response,
            other => panic!("{other:?}"),
        }
    };
}

fn with_authorizer() -> Node {
    Node::with(&[("authorizer.class.name", STANDARD_AUTHORIZER), ("super.users", "User:ANONYMOUS")])
}

/// Returns an ACL that allows the user `ann` to read `topic`.
fn acl(topic: &str) -> AclCreation {
    AclCreation {
        resource_type: 2,
        resource_name: topic.into(),
        resource_pattern_type: 3,
        principal: "User:ann".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
        ..Default::default()
    }
}

fn create_acls(node: &mut Node, creations: Vec<AclCreation>) -> Vec<i16> {
    let response = call!(node, CreateAcls, 3, CreateAclsRequest { creations, ..Default::default() });
    response.results.iter().map(|result| result.error_code).collect()
}

/// Returns each filter's error code and number of matches.
fn delete_acls(node: &mut Node, topics: &[Option<&str>]) -> Vec<(i16, usize)> {
    let filters = topics.iter().map(|topic| DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: topic.map(Into::into),
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
        ..Default::default()
    });
    let response = call!(node, DeleteAcls, 3, DeleteAclsRequest { filters: filters.collect(), ..Default::default() });
    response.filter_results.iter().map(|result| (result.error_code, result.matching_acls.len())).collect()
}

fn upsertion(name: &str, mechanism: i8, iterations: i32) -> ScramCredentialUpsertion {
    let name = name.into();
    let salt = "salt".into();
    let salted_password = vec![0; if mechanism == 2 { 64 } else { 32 }].into();
    ScramCredentialUpsertion { name, mechanism, iterations, salt, salted_password, ..Default::default() }
}

fn alter_users(node: &mut Node, deleted: &[(&str, i8)], upsertions: Vec<ScramCredentialUpsertion>) -> Vec<i16> {
    let deletion = |&(name, mechanism): &(&str, i8)| ScramCredentialDeletion {
        name: name.into(),
        mechanism,
        ..Default::default()
    };
    let deletions = deleted.iter().map(deletion).collect();
    let request = AlterUserScramCredentialsRequest { deletions, upsertions, ..Default::default() };
    call!(node, AlterUserScramCredentials, 0, request).results.iter().map(|result| result.error_code).collect()
}

fn set_quota(node: &mut Node, entity: &[(&str, Option<&str>)], key: &str, value: f64) -> i16 {
    let parts = entity.iter().map(|&(entity_type, name)| EntityData {
        entity_type: entity_type.into(),
        entity_name: name.map(Into::into),
        ..Default::default()
    });
    let ops = vec![OpData { key: key.into(), value, ..Default::default() }];
    let entries = vec![EntryData { entity: parts.collect(), ops, ..Default::default() }];
    call!(node, AlterClientQuotas, 1, AlterClientQuotasRequest { entries, ..Default::default() }).entries[0].error_code
}

#[test]
fn acls_are_validated_described_deleted_and_audited() {
    let mut node = with_authorizer();
    let range = |host: &str| AclCreation { host: host.into(), ..acl("b") };
    assert_eq!(create_acls(&mut node, vec![acl("a"), acl("a"), range("10.0.0.0/8")]), [OK; 3]);
    let invalid = vec![
        acl(""),
        range(""),
        range("10.0.0.0/33"),
        AclCreation { principal: "ann".into(), ..acl("c") },
        AclCreation { resource_type: 4, ..acl("c") },
        AclCreation { resource_pattern_type: 2, ..acl("c") },
    ];
    assert_eq!(create_acls(&mut node, invalid), [InvalidRequest.code(); 6]);
    let all = DescribeAclsRequest {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
        ..Default::default()
    };
    let resources = call!(node, DescribeAcls, 3, all).resources;
    assert_eq!(
        resources.iter().map(|it| (&*it.resource_name, it.acls.len())).collect::<Vec<_>>(),
        [("a", 1), ("b", 1)]
    );

    assert_eq!(delete_acls(&mut node, &[Some("a"), Some("a"), Some("z")]), [(OK, 1), (OK, 1), (OK, 0)]);
    assert_eq!(node.image().security.acls().len(), 1);
    let event = node.events.last().unwrap();
    assert!(matches!(&event.kind, MetadataEventKind::AclDeleted(acl) if acl.resource_name == "a"), "{event:?}");
    assert!(matches!(event.cause, MetadataCause::Request(_)));
}

#[test]
fn acl_requests_are_bounded() {
    let mut node = with_authorizer();
    let codes = create_acls(&mut node, (0..MAX_RECORDS_PER_OPERATION).map(|n| acl(&format!("t{n}"))).collect());
    assert!(codes.iter().all(|code| *code == OK));
    assert_eq!(create_acls(&mut node, vec![acl("one more")]), [OK]);
    assert_eq!(delete_acls(&mut node, &[Some("t1"); 1000])[0], (ErrorCode::PolicyViolation.code(), 0));
    assert_eq!(delete_acls(&mut node, &[None]), [(InvalidRequest.code(), 0)]);
    assert_eq!(node.image().security.acls().len(), MAX_RECORDS_PER_OPERATION + 1);
}

#[test]
fn node_without_an_authorizer_warns_once_of_existing_acls() {
    let mut node = with_authorizer();
    create_acls(&mut node, vec![acl("a")]);
    node.config.security.authorizer = None;
    node.crash(false);
    assert_eq!(create_acls(&mut node, vec![acl("b")]), [ErrorCode::SecurityDisabled.code()]);
    let warnings = node.events.iter().filter(|it| matches!(it.kind, MetadataEventKind::AclsNotEnforced { .. }));
    assert_eq!((warnings.count(), node.is_ready), (1, true));
}

#[test]
fn a_credential_needs_a_whole_digest_and_a_short_salt() {
    let short = ScramCredentialUpsertion { salted_password: "short".into(), ..upsertion("a", 1, 4096) };
    let long = ScramCredentialUpsertion { salt: vec![0; 1025].into(), ..upsertion("b", 1, 4096) };
    assert_eq!(alter_users(&mut Node::new(), &[], vec![short, long]), [ErrorCode::UnacceptableCredential.code(); 2]);
}

#[test]
fn credentials_are_validated_and_deleting_the_last_credential_deletes_the_user() {
    use ErrorCode::{DuplicateResource, ResourceNotFound, UnacceptableCredential, UnsupportedSaslMechanism};
    let mut node = Node::new();
    let upsertions = [("a", 1, 4096), ("b", 1, 4095), ("c", 3, 4096), ("d", 1, 4096), ("d", 2, 4096)];
    let codes = alter_users(&mut node, &[("e", 1)], upsertions.map(|(a, b, c)| upsertion(a, b, c)).into());
    let errors = [UnacceptableCredential, UnsupportedSaslMechanism, DuplicateResource, ResourceNotFound];
    assert_eq!((codes[0], &codes[1..]), (OK, &errors.map(ErrorCode::code)[..]));
    assert!(node.security_changes.is_empty(), "a new user has no connections");
    alter_users(&mut node, &[], vec![upsertion("a", 1, 4096)]);
    assert!(node.security_changes.is_empty(), "the same credential is no change");
    alter_users(&mut node, &[], vec![upsertion("a", 2, 8192)]);
    let all = DescribeUserScramCredentialsRequest { users: None, ..Default::default() };
    let results = call!(node, DescribeUserScramCredentials, 0, all).results;
    let described = results.iter().flat_map(|user| &user.credential_infos).map(|it| (it.mechanism, it.iterations));
    assert_eq!(described.collect::<Vec<_>>(), [(1, 4096), (2, 8192)]);

    alter_users(&mut node, &[("a", 1)], Vec::new());
    let changes = core::mem::take(&mut node.security_changes);
    assert!(matches!(&changes[..], [SecurityChange::CredentialsChanged(_), SecurityChange::CredentialsChanged(_)]));
    alter_users(&mut node, &[("a", 2)], Vec::new());
    assert!(matches!(&node.security_changes[..], [SecurityChange::UserDeleted(user)] if user == "a"));
}

#[test]
fn credentials_keep_the_order_in_which_they_were_set() {
    let mut node = Node::new();
    for (mechanism, expected) in [(2, &[2][..]), (1, &[2, 1]), (2, &[1, 2])] {
        alter_users(&mut node, &[], vec![upsertion("a", mechanism, 4096)]);
        node.crash(false);
        let stored = node.image().security.credentials("a").iter().map(|it| it.mechanism.code());
        assert_eq!(stored.collect::<Vec<_>>(), expected);
    }
}

#[test]
fn bootstrap_credentials_are_written_only_if_the_cluster_has_none() {
    let mut node = Node::new();
    for user in ["first", "second"] {
        let credential = ScramCredential::from_salted_password(ScramMechanism::Sha512, b"salted", "salt".into(), 4096);
        node.config.security.bootstrap_credentials = vec![(user.to_string(), credential)];
        node.crash(false);
        assert_eq!(node.image().security.users().collect::<Vec<_>>(), ["first"]);
    }
}

#[test]
fn last_user_cannot_be_deleted_if_the_cluster_uses_bootstrap_credentials() {
    let mut node = Node::with(&[("ottla.sasl.scram.bootstrap.credentials", "")]);
    let rejected = ErrorCode::PolicyViolation.code();
    assert_eq!(alter_users(&mut node, &[], vec![upsertion("a", 1, 4096), upsertion("b", 1, 4096)]), [OK, OK]);
    assert_eq!(alter_users(&mut node, &[("a", 1), ("b", 1)], Vec::new()), [OK, rejected]);
    assert_eq!(alter_users(&mut node, &[], vec![upsertion("b", 2, 4096)]), [OK]);
    node.crash(false);
    assert_eq!(alter_users(&mut node, &[("b", 1)], Vec::new()), [rejected]);
    assert_eq!(node.image().security.users().collect::<Vec<_>>(), ["b"]);
}

#[test]
fn spellings_of_an_address_name_one_quota_entity() {
    let mut node = Node::new();
    for (name, value) in [("0:0:0:0:0:0:0:1", 1.0), ("::1", 2.0)] {
        assert_eq!(set_quota(&mut node, &[("ip", Some(name))], "connection_creation_rate", value), OK);
    }
    assert_eq!(node.image().security.quotas().iter().count(), 1);
    let ip =
        ComponentData { entity_type: "ip".into(), match_type: 0, r#match: Some("::1".into()), ..Default::default() };
    let request = DescribeClientQuotasRequest { components: vec![ip], ..Default::default() };
    assert_eq!(call!(node, DescribeClientQuotas, 1, request).entries.unwrap()[0].values[0].value, 2.0);
}

#[test]
fn quotas_are_validated_described_and_announced_after_a_restart() {
    let mut node = Node::new();
    let ann = ("user", Some("ann"));
    let any_client = ("client-id", None);
    let ip = ("ip", Some("10.0.0.1"));
    let bytes = "producer_byte_rate";
    let connections = "connection_creation_rate";
    for (entity, key) in [(&[ann][..], bytes), (&[ann, any_client], bytes), (&[ip], connections)] {
        assert_eq!(set_quota(&mut node, entity, key, 10.0), OK);
    }
    for (entity, key, value) in [
        (&[][..], bytes, 1.0),
        (&[ann, ip], bytes, 1.0),
        (&[ann], connections, 1.0),
        (&[ann], bytes, 1.5),
        (&[ann], bytes, 0.0),
        (&[ann], "request_percentage", f64::NAN),
        (&[("ip", Some("localhost"))], connections, 1.0),
        (&[("ip", Some("::0001"))], connections, 1.0),
    ] {
        assert_eq!(set_quota(&mut node, entity, key, value), InvalidRequest.code(), "{entity:?} {key} {value}");
    }
    for (strict, count) in [(false, 2), (true, 1)] {
        let user = ComponentData { entity_type: "user".into(), match_type: 2, r#match: None, ..Default::default() };
        let request = DescribeClientQuotasRequest { components: vec![user], strict, ..Default::default() };
        assert_eq!(call!(node, DescribeClientQuotas, 1, request).entries.unwrap().len(), count);
    }
    assert_eq!(core::mem::take(&mut node.security_changes).len(), 3);
    node.crash(false);
    let quotas = node.image().security.quotas();
    assert!(matches!(node.security_changes.last(), Some(SecurityChange::Quotas(announced)) if announced == quotas));
}

#[test]
fn snapshot_preserves_security_records_and_yields_their_changes() {
    let mut node = with_authorizer();
    create_acls(&mut node, vec![acl("a")]);
    alter_users(&mut node, &[], vec![upsertion("ann", 1, 4096)]);
    set_quota(&mut node, &[("user", None)], "request_percentage", 0.5);
    let mut image = node.image().clone();
    image.replay(&DelegationTokenRecord { token_id: "token".into(), ..Default::default() }.into()).unwrap();
    let mut loaded = Image::default();
    image.to_records().iter().for_each(|record| loaded.replay(record).unwrap());
    assert_eq!(loaded.security, image.security);
    assert_ne!(loaded.security, node.image().security);

    alter_users(&mut node, &[], vec![upsertion("ann", 1, 8192)]);
    assert_eq!(changes_between(&image, node.image(), NodeId::new(1)), [Change::CredentialsChanged("ann".into())]);

    loaded.security = Image::default().security;
    let changes = changes_between(&image, &loaded, NodeId::new(1));
    assert_eq!(changes, [Change::AclsChanged, Change::QuotasChanged, Change::UserDeleted("ann".into())]);
}

#[test]
fn exceeded_mutation_quota_rejects_new_request_versions_and_delays_old_ones() {
    let mut node = Node::new();
    set_quota(&mut node, &[("user", None)], "controller_mutation_rate", 1.0);
    // Returns the error code and the throttle time in seconds.
    let mut create_topic = |version, request| {
        let response = call!(node, CreateTopics, version, request);
        (response.topics[0].error_code, (response.throttle_time_ms + 500) / 1000)
    };
    let exceeded = ErrorCode::ThrottlingQuotaExceeded.code();
    // The quota allows a burst of 11 partitions. The first request is admitted, and exceeds the burst by 10.
    assert_eq!(create_topic(7, create("a", 21)), (OK, 0));
    assert_eq!(create_topic(7, create("b", 5)), (exceeded, 10));
    assert_eq!(create_topic(7, CreateTopicsRequest { validate_only: true, ..create("b", 5) }), (exceeded, 10));
    assert_eq!(create_topic(5, create("b", 5)), (OK, 15));
    let delete = || DeleteTopicsRequest { topic_names: vec!["a".into()], ..Default::default() };
    assert_eq!(call!(node, DeleteTopics, 5, delete()).responses[0].error_code, exceeded);
    node.advance_with_ticks(16_000);
    assert_eq!(call!(node, DeleteTopics, 5, delete()).responses[0].error_code, OK);
}

#[test]
fn registrations_report_the_security_protocol_of_each_listener() {
    let map = ("listener.security.protocol.map", "SSL:SSL,CONTROLLER:SSL");
    let node = Node::with(&[("listeners", "SSL://localhost:9092,CONTROLLER://localhost:9093"), map]);
    let image = node.image();
    let id = NodeId::new(1);
    assert_eq!(image.brokers[&id].endpoints["SSL"].security_protocol, 1);
    assert_eq!(image.controllers[&id].end_points[0].security_protocol, 1);
}
