//! The web console has the permissions of its user, and never those of the node, which is a super user.

use std::io::Read as _;

use ottla_access::acl::{Operation, Permission, ResourceType};
use ottla_extension::report::{DenialsRequest, RebalancesRequest, Report as _, SharePartitionsRequest};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::offset_commit_request::OffsetCommitRequestTopic;
use ottla_protocol::messages::share_fetch_request::FetchTopic;
use ottla_protocol::messages::{
    FindCoordinatorRequest, MetadataRequest, OffsetCommitRequest, ResponseBody, ShareFetchRequest,
    ShareGroupHeartbeatRequest,
};
use serde_json::{Value, json};

use super::cluster::{Secured, TlsClient};
use super::credentials::{SigningKey, basic, issue, password};
use crate::testkit::{CSRF, Console, http, item, socket_address, wait_until};

/// A user of the console, with the value of their `Authorization` header.
struct Visitor<'a>(&'a Secured, String);

impl<'a> Visitor<'a> {
    fn new(cluster: &'a Secured, user: &str) -> Self {
        Self(cluster, basic(user, &password(user)))
    }

    fn get(&self, path: &str) -> (u16, Value) {
        self.send("http", &format!("GET /api/v1/console/{path}"), "")
    }

    fn post(&self, path: &str, body: &Value) -> (u16, Value) {
        self.send("http", &format!("POST /api/v1/console/{path}"), &body.to_string())
    }

    fn send(&self, port: &str, line: &str, body: &str) -> (u16, Value) {
        let (status, _, body) =
            self.0.https(port, line, &[format!("Authorization: {}", self.1), CSRF.to_owned()], body);
        (status, serde_json::from_str(&body).unwrap_or_default())
    }
}

#[test]
fn acls_apply_to_passwords_and_tokens() {
    let cluster = Secured::start(&[]);
    let admin = Visitor::new(&cluster, "admin");
    assert_eq!(admin.post("users/create", &json!({ "name": "alice", "password": password("alice") })).0, 200);
    for topic in ["orders", "secret"] {
        cluster.create_topic(topic, &[1]);
        let line = format!("POST /subjects/{topic}-value/versions");
        wait_until(|| admin.send("registry", &line, r#"{"schema": "\"int\""}"#).0 == 200);
    }
    cluster.allow("alice", Operation::Read, "orders");
    assert_eq!(cluster.https("http", "GET /api/v1/console/topics", &[], "").0, 401);
    assert_eq!(Visitor(&cluster, basic("admin", "wrong")).get("topics").0, 401);
    assert_eq!(["overview", "topics", "delays"].map(|path| Visitor::new(&cluster, "alice").get(path).0), [200; 3]);
    assert_eq!(admin.get("denials").1["items"], json!([]), "polling must not cause denials");

    for alice in
        [Visitor::new(&cluster, "alice"), Visitor(&cluster, format!("Bearer {}", SigningKey::FIRST.token("alice")))]
    {
        let topics = alice.get("topics").1;
        assert_eq!(Vec::from_iter(topics["items"].as_array().unwrap().iter().map(|it| &it["name"])), ["orders"]);
        assert_eq!(alice.get("subjects").1["items"], json!(["orders-value"]));
        assert_eq!(alice.get("overview").1["topics"], 1);
        for path in ["topic?name=secret", "schema?subject=secret-value", "acls", "users", "denials", "connectors"] {
            assert_eq!(alice.get(path).0, 403, "{path}");
        }
        assert_eq!(alice.post("connectors/control", &json!({ "name": "a", "action": "pause" })).0, 403);
        let (status, response) = alice.post("topics/delete?confirm=orders", &json!({ "name": "orders" }));
        assert!(status == 403 && response.to_string().contains("DELETE on topic orders"), "{response}");
    }
    assert_eq!(cluster.process.lines.find("console change failed").unwrap()["principal"], "User:alice");
    let denials = admin.get("denials").1;
    let denial = item(&denials["items"], "resource_name", "orders");
    assert_eq!([&denial["principal"], &denial["operation"]], ["User:alice", "DELETE"]);

    assert_eq!(admin.post("users/set-password?confirm=alice", &json!({ "name": "alice", "password": "new" })).0, 200);
    assert_eq!(Visitor::new(&cluster, "alice").get("topics").0, 401);
    let alice = Visitor(&cluster, basic("alice", "new"));
    assert_eq!(alice.get("topics").0, 200);
    assert_eq!(admin.post("users/delete?confirm=alice", &json!({ "name": "alice" })).0, 200);
    assert_eq!(alice.get("topics").0, 401);
}

fn acl(principal: &str, permission: &str, operation: &str, resource: (&str, &str)) -> Value {
    json!({
        "principal": principal, "host": "*", "permission": permission, "operation": operation,
        "resource_type": resource.0, "pattern_type": "LITERAL", "resource_name": resource.1,
    })
}

#[test]
fn no_change_locks_out_its_user_or_the_last_super_user() {
    let cluster = Secured::start(&[]);
    cluster.create_user("alice");
    let [admin, alice] = ["admin", "alice"].map(|user| Visitor::new(&cluster, user));
    let grant = acl("User:alice", "ALLOW", "ALTER", ("CLUSTER", "kafka-cluster"));
    assert_eq!(admin.post("acls/create", &grant).0, 200);

    let mut from_elsewhere = acl("User:alice", "ALLOW", "READ", ("TOPIC", "orders"));
    from_elsewhere["host"] = "10.0.0.1".into();
    for (visitor, path, body) in [
        (&admin, "users/delete?confirm=admin", json!({ "name": "admin" })),
        (&alice, "users/delete?confirm=admin", json!({ "name": "admin" })),
        (&alice, "users/delete?confirm=alice", json!({ "name": "alice" })),
        (&alice, "acls/delete?confirm=User:alice", grant.clone()),
        (&alice, "acls/create?", acl("User:*", "DENY", "ALL", ("CLUSTER", "kafka-cluster"))),
        (&alice, "acls/create?", from_elsewhere),
    ] {
        for path in [format!("{path}&dry_run=true"), path.to_owned()] {
            let (status, response) = visitor.post(&path, &body);
            assert_eq!(status, 409, "{path} {response}");
        }
    }

    assert_eq!(admin.post("acls/delete?confirm=User:alice", &grant).0, 200);
}

#[test]
fn ambiguous_names_are_rejected_and_an_overridden_grant_names_its_deny_acl() {
    let cluster = Secured::start(&[]);
    let admin = Visitor::new(&cluster, "admin");
    for name in ["kim ", "  ", "*", "ottla-node", "User:lee"] {
        assert_eq!(admin.post("users/create", &json!({ "name": name, "password": "secret" })).0, 400, "{name}");
    }
    for (principal, topic) in [("User:nora ", "orders"), ("User: nora", "orders"), ("User:nora", "orders ")] {
        assert_eq!(admin.post("acls/create", &acl(principal, "ALLOW", "READ", ("TOPIC", topic))).0, 400);
    }

    // Another tool has created these.
    cluster.create_user("kim ");
    cluster.allow("kim ", Operation::Read, "orders ");
    assert_eq!(admin.post("users/delete?confirm=kim%20", &json!({ "name": "kim " })).0, 200);
    let odd = acl("User:kim ", "ALLOW", "READ", ("TOPIC", "orders "));
    assert_eq!(admin.post("acls/delete?confirm=User:kim%20", &odd).0, 200);

    cluster.create_user("alice");
    let deny = acl("User:*", "DENY", "ALL", ("TOPIC", "*"));
    assert_eq!(admin.post("acls/create", &deny).0, 200);
    assert_eq!(Visitor::new(&cluster, "alice").get("topic?name=orders").0, 403);
    assert_eq!(item(&admin.get("denials").1["items"], "resource_name", "orders")["blocked_by"], deny);
    let (_, response) = admin.post("acls/create", &acl("User:alice", "ALLOW", "READ", ("TOPIC", "orders")));
    assert!(response["result"]["warnings"][0].as_str().unwrap().contains("takes precedence"), "{response}");
}

#[test]
fn sample_traffic_and_quotas_need_their_acls_and_polling_causes_no_denial() {
    let cluster = Secured::start(&[]);
    cluster.create_user("alice");
    cluster.create_topic("orders", &[1]);
    cluster.allow("alice", Operation::Read, "orders");
    let [admin, alice] = ["admin", "alice"].map(|user| Visitor::new(&cluster, user));

    assert_eq!(admin.post("sample/start", &json!({})).0, 200);
    wait_until(|| admin.get("sample").1["is_running"] == true);
    assert_eq!(alice.get("sample").1["exists"], false);
    assert_eq!(alice.get("topics/last-writes").1["items"], json!([{ "name": "orders", "last_write_ms": null }]));
    assert_eq!(admin.get("denials").1["items"], json!([]));

    let quota = json!({ "entity": { "user": "alice" }, "key": "producer_byte_rate", "value": "1GiB" });
    for (path, body) in [("sample/start", json!({})), ("sample/stop", json!({})), ("quotas/set", quota)] {
        assert_eq!(alice.post(path, &body).0, 403, "{path}");
    }
    assert_eq!(alice.get("quotas").0, 403);
    assert_eq!(alice.post("partitions/elect", &json!({})).0, 403);
    assert_eq!([&admin, &alice].map(|user| user.get("sample").1["restriction"].is_string()), [false, true]);
    assert_eq!([&admin, &alice].map(|user| user.get("session").1["has_topology"].clone()), [true, false]);
    assert_eq!(admin.get("sample").1["is_running"], true);

    let (status, response) = admin.post("sample/stop", &json!({}));
    assert_eq!(status, 200, "{response}");
    wait_until(|| admin.get("sample").1["exists"] == false);
}

#[test]
fn sample_traffic_ends_when_its_credentials_are_revoked() {
    let cluster = Secured::start(&["--set=allow.everyone.if.no.acl.found=true"]);
    cluster.create_user("alice");
    let [admin, alice] = ["admin", "alice"].map(|user| Visitor::new(&cluster, user));
    assert_eq!(alice.post("sample/start", &json!({})).0, 200);
    wait_until(|| admin.get("sample").1["is_running"] == true);

    assert_eq!(admin.post("users/delete?confirm=alice", &json!({ "name": "alice" })).0, 200);
    wait_until(|| admin.get("sample").1["error"].is_string());

    let (status, response) = admin.post("sample/stop", &json!({}));
    assert_eq!(status, 200, "{response}");
}

#[test]
fn user_is_rejected_if_the_console_could_bypass_their_host_acls() {
    let cluster = Secured::start(&[]);
    cluster.create_user("alice");
    let [admin, alice] = ["admin", "alice"].map(|user| Visitor::new(&cluster, user));
    for (principal, permission, host, status) in [
        ("User:alice", "ALLOW", "127.0.0.1", 200),
        ("User:alice", "ALLOW", "10.0.0.1", 403),
        ("User:bob", "ALLOW", "10.0.0.1", 200),
        ("User:*", "DENY", "127.0.0.1", 403),
        ("User:alice", "DENY", "10.0.0.1", 200),
        ("User:alice", "DENY", "*", 200),
    ] {
        let acl = json!({
            "principal": principal, "host": host, "permission": permission, "operation": "READ",
            "resource_type": "TOPIC", "pattern_type": "LITERAL", "resource_name": "orders",
        });
        assert_eq!(admin.post("acls/create", &acl).0, 200);
        assert_eq!(admin.get("acls").1["items"], json!([acl]));
        assert_eq!(alice.get("topics").0, status, "{acl}");
        assert_eq!(admin.post(&format!("acls/delete?confirm={principal}"), &acl).0, 200);
    }
}

#[test]
fn live_tail_ends_when_a_host_acl_revokes_its_access() {
    let cluster = Secured::start(&["--set=ottla.http.security.protocol=SASL_PLAINTEXT"]);
    cluster.create_user("alice");
    cluster.create_topic("orders", &[1]);
    cluster.allow("alice", Operation::Read, "orders");
    let console = Console(socket_address(&cluster.nodes[0]["http"]));
    let [admin, alice] = ["admin", "alice"].map(|user| format!("Authorization: {}", basic(user, &password(user))));
    let body = json!({ "topic": "orders", "mode": "tail" }).to_string();
    let (status, mut tail) =
        http::open(console.0, "POST /api/v1/console/records/scan HTTP/1.0", &[CSRF, &alice], &body);
    assert_eq!(status, 200);
    // This ACL does not apply to the console's own connections, which come from this machine.
    let acl = json!({
        "principal": "User:alice", "host": "10.0.0.1", "permission": "ALLOW", "operation": "READ",
        "resource_type": "TOPIC", "pattern_type": "LITERAL", "resource_name": "orders",
    });
    for (path, body) in [("acls/create", acl), ("records/produce", json!({ "topic": "orders", "value": "s3cret" }))] {
        assert_eq!(console.send(path, &[CSRF, &admin], Some(&body)).0, 200);
    }
    let mut updates = String::new();
    tail.read_to_string(&mut updates).unwrap();
    assert!(updates.contains("host") && !updates.contains("s3cret"), "{updates}");
}

#[test]
fn user_with_only_a_certificate_is_not_impersonated() {
    let cluster = Secured::start(&["--set=ottla.http.security.protocol=SSL"]);
    let address = socket_address(&cluster.nodes[0]["http"]);
    let stream = cluster.try_connect(address, Some(&issue(&cluster.authority, "alice"))).unwrap().stream;
    let (status, _, body) = http::exchange(stream, "GET /api/v1/console/topics HTTP/1.0", &[], "").unwrap();
    assert!(status == 403 && body.contains("cannot act as you"), "{status} {body}");
}

#[test]
fn open_http_port_gives_no_access_to_secured_listeners() {
    let cluster = Secured::start(&["--set=ottla.http.security.protocol=PLAINTEXT"]);
    let console = Console(socket_address(&cluster.nodes[0]["http"]));
    assert_eq!(console.send("topics", &[], None).0, 403);
}

#[test]
fn records_and_lag_are_limited_to_what_the_user_may_see() {
    let cluster = Secured::start(&[]);
    cluster.create_user("alice");
    let [admin, alice] = ["admin", "alice"].map(|user| Visitor::new(&cluster, user));
    for topic in ["orders", "secret"] {
        cluster.create_topic(topic, &[1]);
        assert_eq!(admin.post("records/produce", &json!({ "topic": topic, "value": "a" })).0, 200);
    }
    // This request only serves to create the offsets topic, as a side effect of its coordinator lookup.
    let reset = json!({ "group": "billing", "to": "latest" });
    assert_eq!(admin.post("groups/reset?dry_run=true", &reset).0, 404);
    let topic = |name: &str| OffsetCommitRequestTopic {
        name: name.to_owned(),
        partitions: vec![Default::default()],
        ..Default::default()
    };
    let commit = OffsetCommitRequest {
        group_id: "billing".to_owned(),
        topics: vec![topic("orders"), topic("secret")],
        ..Default::default()
    };
    cluster.admin().request(8, &commit.into()).unwrap();
    wait_until(|| admin.get("group?id=billing").1["history"][0]["lag_records"] == 2);
    cluster.allow("alice", Operation::Describe, "orders");
    let (status, response) = alice.post("records/scan", &json!({ "topic": "orders" }));
    assert!(status == 403 && response.to_string().contains("READ on topic orders"), "{response}");
    assert_eq!((alice.get("groups").1["items"].clone(), alice.get("group?id=billing").0), (json!([]), 403));
    assert_eq!([&admin, &alice].map(|user| user.get("topic/keys?topic=orders").0), [200, 403]);
    let record = "record/status?topic=orders&partition=0&offset=0";
    wait_until(|| admin.get(record).1["groups"][0]["consumption"] == "not_passed");
    assert_eq!(alice.get(record).1["groups"], json!([]));
    assert_eq!(alice.get(&record.replace("orders", "secret")).0, 403);

    let acl = json!({
        "principal": "User:alice", "host": "*", "permission": "ALLOW", "operation": "DESCRIBE",
        "resource_type": "GROUP", "pattern_type": "LITERAL", "resource_name": "billing",
    });
    assert_eq!(admin.post("acls/create", &acl).0, 200);
    let group = alice.get("group?id=billing").1;
    assert_eq!([&group["lag_records"], &group["history"]], [&json!(1), &json!([])]);
    assert!(!group.to_string().contains("secret"), "{group}");
    assert_eq!(alice.post("groups/reset?confirm=billing", &reset).0, 403);
}

#[test]
fn diagnostic_reports_require_authorization() {
    let cluster = Secured::start(&[]);
    cluster.create_user("alice");
    for (request, requested_tag, error) in [
        (DenialsRequest.to_request(), 20_300, ErrorCode::ClusterAuthorizationFailed),
        (RebalancesRequest { group: "billing".to_owned() }.to_request(), 20_301, ErrorCode::GroupAuthorizationFailed),
    ] {
        let response = cluster.log_in(0, "alice").request(0, &request.into()).unwrap();
        let ResponseBody::DescribeCluster(response) = response else { panic!("unexpected response type") };
        let (tag, data) = response.unknown_tagged_fields.iter().next().unwrap();
        assert_eq!((tag, &data[..]), (requested_tag, &error.code().to_be_bytes()[..]));
    }
}

#[test]
fn share_partitions_are_reported_only_with_describe_on_their_group_and_topic() {
    let cluster = Secured::start(&["--set", "share.coordinator.state.topic.num.partitions=1"]);
    cluster.create_topic("jobs", &[1]);
    let mut worker = cluster.admin();
    let response = worker.request(12, &MetadataRequest { topics: None, ..Default::default() }.into()).unwrap();
    let ResponseBody::Metadata(metadata) = response else { panic!("unexpected response type") };
    let topic_id = metadata.topics.iter().find(|it| it.name.as_deref() == Some("jobs")).unwrap().topic_id;
    let join = ShareGroupHeartbeatRequest {
        group_id: "workers".into(),
        member_id: "AAAAAAAAAAAAAAAAAAAAAg".into(),
        subscribed_topic_names: Some(vec!["jobs".into()]),
        ..Default::default()
    };
    let fetch = ShareFetchRequest {
        group_id: Some("workers".into()),
        member_id: Some("AAAAAAAAAAAAAAAAAAAAAg".into()),
        max_records: 1,
        batch_size: 1,
        topics: vec![FetchTopic { topic_id, partitions: vec![Default::default()], ..Default::default() }],
        ..Default::default()
    };
    let report = |client: &mut TlsClient| {
        let request = SharePartitionsRequest { group: None }.to_request();
        let response = client.request(0, &request.into()).unwrap();
        let ResponseBody::DescribeCluster(response) = response else { panic!("unexpected response type") };
        SharePartitionsRequest::read(&response).unwrap()
    };
    let find = FindCoordinatorRequest { key: "workers".into(), ..Default::default() };
    wait_until(|| {
        worker.request(0, &find.clone().into()).unwrap();
        worker.request(1, &join.clone().into()).unwrap();
        worker.request(1, &fetch.clone().into()).unwrap();
        !report(&mut worker).is_empty()
    });
    let group = (ResourceType::Group, "workers");
    let topic = (ResourceType::Topic, "jobs");
    for (user, first, second) in [("alice", group, topic), ("bob", topic, group)] {
        cluster.create_user(user);
        cluster.create_acl(Permission::Allow, user, Operation::Describe, first);
        let mut client = cluster.log_in(0, user);
        assert!(report(&mut client).is_empty());
        cluster.create_acl(Permission::Allow, user, Operation::Describe, second);
        assert!(!report(&mut client).is_empty());
    }
}
