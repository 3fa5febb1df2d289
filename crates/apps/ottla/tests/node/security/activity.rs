//! Who may see which clients and events.

use ottla_access::acl::{CLUSTER_NAME, Operation, Permission, ResourceType};
use ottla_extension::report::ReportKind;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::DescribeClusterRequest;

use super::admin::set_quota;
use super::cluster::Secured;
use crate::testkit::{batch, call};

#[test]
fn clients_and_events_obey_acls() {
    let cluster = Secured::start(&[]);
    cluster.create_user("alice");
    cluster.allow("alice", Operation::All, "open");
    for topic in ["open", "secret"] {
        cluster.create_topic(topic, &[1]);
        assert_eq!(cluster.admin().produce(topic, batch(&["a"])).unwrap(), Ok(0));
    }
    set_quota(&mut cluster.admin(), ("user", "bob"), "producer_byte_rate", Some(1.0));
    let mut alice = cluster.log_in(0, "alice");
    let mut read = |report: ReportKind, argument: &'static str| {
        let mut request = DescribeClusterRequest::default();
        request.unknown_tagged_fields.push(report.tag(), argument.into());
        let response = call!(alice, DescribeCluster, 0, request);
        Ok(String::from_utf8(report.read_json(&response)?.to_vec()).unwrap())
    };
    let grant =
        |operation| cluster.create_acl(Permission::Allow, "alice", operation, (ResourceType::Cluster, CLUSTER_NAME));

    assert_eq!(read(ReportKind::Events, "{}"), Err(ErrorCode::ClusterAuthorizationFailed));
    let own = read(ReportKind::Clients, "{}").unwrap();
    assert!(own.contains("User:alice") && own.matches("User:").count() == 1, "{own}");

    grant(Operation::Describe);
    for report in [ReportKind::Clients, ReportKind::Events] {
        let json = read(report, "{}").unwrap();
        assert!(json.contains("\"open\"") && !json.contains("secret") && !json.contains("quota.changed"), "{json}");
    }
    grant(Operation::DescribeConfigs);
    assert!(read(ReportKind::Events, "{}").unwrap().contains("quota.changed"));
    assert_eq!(read(ReportKind::Events, "["), Err(ErrorCode::InvalidRequest));
    assert_eq!(read(ReportKind::StoreEvents, ""), Err(ErrorCode::ClusterAuthorizationFailed));
}
