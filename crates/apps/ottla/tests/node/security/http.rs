//! The HTTP port and the schema registry have the users and ACLs of the Kafka listeners.

use ottla_access::acl::{CLUSTER_NAME, Operation, Permission, ResourceType};

use super::cluster::Secured;
use super::credentials::{SigningKey, basic, now_seconds, password};
use crate::testkit::poll_until;

const REGISTER: &str = "POST /subjects/orders-value/versions";
const SCHEMA: &str = r#"{"schema": "\"string\""}"#;

#[test]
fn only_probes_and_the_sign_in_page_are_open_and_acls_apply() {
    let cluster = Secured::start(&[]);
    cluster.create_user("alice");
    cluster.create_user("mallory");
    cluster.allow("alice", Operation::Write, "orders");
    anonymous_visitors(&cluster);
    invalid_credentials(&cluster);
    metrics_need_describe_on_the_cluster(&cluster);
    subjects_need_the_acls_of_their_topic(&cluster);
}

fn anonymous_visitors(cluster: &Secured) {
    for line in ["GET /healthz", "GET /readyz", "GET /", "GET /docs/operate/security", "GET /docs/?q=login"] {
        assert_eq!(cluster.https("http", line, &[], "").0, 200, "{line}");
    }
    let http = ["/metrics", "/api/v1/groups", "/api/v1/groups/g", "/api/v1/state", "/api/v1/sim", "/api/v1/other"];
    let registry = ["/", "/subjects", "/schemas/ids/1", "/config"];
    for (port, paths) in [("http", &http[..]), ("registry", &registry)] {
        for path in paths {
            let (status, head, _) = cluster.https(port, &format!("GET {path}"), &[], "");
            assert_eq!(status, 401, "{port} {path}");
            assert!(head.to_lowercase().contains("www-authenticate: basic"), "{head}");
        }
    }
    assert_eq!(cluster.https("registry", REGISTER, &[], SCHEMA).0, 401);

    let upgrade = [
        "Connection: Upgrade",
        "Upgrade: websocket",
        "Sec-WebSocket-Version: 13",
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
    ];
    assert_eq!(cluster.https("http", "GET /api/v1/sim", &upgrade.map(str::to_owned), "").0, 401);
}

fn invalid_credentials(cluster: &Secured) {
    let expired = SigningKey::FIRST.token_with("admin", "exp", now_seconds() - 1);
    for value in [basic("admin", "wrong"), basic("stranger", ""), format!("Bearer {expired}"), "Basic !".to_owned()] {
        for (port, line) in [("http", "GET /metrics"), ("registry", "GET /subjects")] {
            assert_eq!(cluster.https(port, line, &[format!("Authorization: {value}")], "").0, 401, "{port} {value}");
        }
    }
}

fn metrics_need_describe_on_the_cluster(cluster: &Secured) {
    let token = [format!("Authorization: Bearer {}", SigningKey::FIRST.token("alice"))];
    let statuses = || [login("alice"), token.clone()].map(|it| cluster.https("http", "GET /metrics", &it, "").0);
    assert_eq!(statuses(), [403, 403]);
    assert_eq!(cluster.https("http", "GET /api/v1/state", &login("alice"), "").0, 403);
    cluster.create_acl(Permission::Allow, "alice", Operation::Describe, (ResourceType::Cluster, CLUSTER_NAME));
    assert_eq!(statuses(), [200, 200]);
}

fn subjects_need_the_acls_of_their_topic(cluster: &Secured) {
    // The registry is unavailable until it has created and read its topic.
    let send = |user: &str, line: &str, body: &str| {
        let attempt = || cluster.https("registry", line, &login(user), body);
        let (status, _, body) = poll_until(attempt, |it| it.0 < 500);
        (status, body)
    };
    assert_eq!(send("mallory", REGISTER, SCHEMA).0, 403);
    assert_eq!(send("alice", REGISTER, SCHEMA).0, 200);
    assert_eq!(send("alice", "GET /subjects", ""), (200, r#"["orders-value"]"#.to_owned()));
    assert_eq!(send("mallory", "GET /subjects", ""), (200, "[]".to_owned()));
    assert_eq!(send("mallory", "GET /subjects/orders-value/versions/1", "").0, 403);
    assert_ne!(send("mallory", "GET /schemas/ids/1", "").0, 200);
    assert_eq!(send("alice", "DELETE /subjects/orders-value", "").0, 403);
    assert_eq!(send("alice", "PUT /config", r#"{"compatibility": "NONE"}"#).0, 403);
}

fn login(user: &str) -> [String; 1] {
    [format!("Authorization: {}", basic(user, &password(user)))]
}
