//! No command locks out its caller or a super user, however the caller logs in.

use std::fs;

use ottla_access::acl::{CLUSTER_NAME, Operation, Permission, ResourceType};

use super::cluster::{CLEAR, MUTUAL, Secured};
use super::credentials::{SigningKey, issue, key_store, password};
use super::login::SCRAM;
use crate::testkit::{command, exit};

const CLUSTER: (ResourceType, &str) = (ResourceType::Cluster, CLUSTER_NAME);

#[derive(Debug, Clone, Copy)]
enum Login {
    Password,
    Certificate,
    Token,
}

/// Runs commands as one user.
struct Operator<'a> {
    cluster: &'a Secured,
    flags: Vec<String>,
}

impl<'a> Operator<'a> {
    fn new(cluster: &'a Secured, user: &str, login: Login) -> Self {
        let secret = cluster.dir.join(&format!("{user}.{login:?}"));
        let mut flags = vec![format!("-b{}", cluster.address(0, CLEAR)), "-Xsecurity.protocol=SASL_PLAINTEXT".into()];
        match login {
            Login::Password => flags.extend([
                format!("-Xsasl.mechanism={SCRAM}"),
                format!("-Xsasl.username={user}"),
                format!("-Xsasl.password={}", password(user)),
            ]),
            Login::Token => {
                fs::write(&secret, SigningKey::FIRST.token(user)).unwrap();
                flags.push("-Xsasl.mechanism=OAUTHBEARER".into());
                flags.push(format!("-Xsasl.oauthbearer.token.endpoint.url=file://{secret}"));
            }
            Login::Certificate => {
                fs::write(&secret, key_store(&issue(&cluster.authority, user))).unwrap();
                flags = vec![
                    format!("-b{}", cluster.address(0, MUTUAL)),
                    "-Xsecurity.protocol=SSL".into(),
                    "-Xssl.keystore.type=PEM".into(),
                    format!("-Xssl.keystore.location={secret}"),
                    "-Xssl.truststore.type=PEM".into(),
                    format!("-Xssl.truststore.location={}", cluster.dir.join("ca.pem")),
                ];
            }
        }
        Self { cluster, flags }
    }

    /// Asserts the exit code, and returns all that the command has printed.
    #[track_caller]
    fn run(&self, code: i32, line: &str) -> String {
        let mut command = command(&Vec::from_iter(line.split_whitespace()));
        command.args(&self.flags).current_dir(self.cluster.dir.join("")).env("NEW", "new");
        let output = command.output().unwrap();

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{:?}: {text}", self.flags);
        text
    }

    #[track_caller]
    fn apply(&self, code: i32, flags: &str, file: &str) -> String {
        self.cluster.replace("cluster.yaml", file);
        self.run(code, &format!("apply cluster.yaml {flags}"))
    }
}

/// Starts a cluster in which `ci` may do everything on the cluster resource, but is no super user.
fn with_pipeline() -> Secured {
    let cluster = Secured::start(&[]);
    cluster.create_user("ci");
    cluster.create_acl(Permission::Allow, "ci", Operation::All, CLUSTER);
    cluster
}

#[test]
fn pruning_keeps_the_caller_and_the_super_users() {
    let cluster = with_pipeline();
    for login in [Login::Certificate, Login::Token, Login::Password] {
        cluster.create_user("app");
        cluster.allow("app", Operation::Read, "orders");

        let ci = Operator::new(&cluster, "ci", login);
        ci.apply(exit::SUCCESS, "--prune users=* --prune acls=* --yes", "{users: [], acls: []}");

        assert_eq!(ci.run(exit::SUCCESS, "user list -o name"), "admin\nci\n");
        assert_eq!(ci.run(exit::SUCCESS, "acl list -o name"), "User:ci\n");
    }
}

#[test]
fn acls_that_lock_out_the_caller_are_rejected() {
    let cluster = with_pipeline();
    for login in [Login::Certificate, Login::Token, Login::Password] {
        let ci = Operator::new(&cluster, "ci", login);
        for denial in [
            "principal: '*', operations: [alter]",
            "principal: ci, operations: [describe]",
            "principal: '*', host: 127.0.0.0/8, operations: [all]",
        ] {
            let file = format!("acls: [{{{denial}, cluster: true, deny: true}}]");
            assert!(ci.apply(exit::UNSAFE, "--yes", &file).contains("lock out User:ci"));
        }
    }

    cluster.create_acl(Permission::Allow, "*", Operation::Alter, CLUSTER);
    Operator::new(&cluster, "guest", Login::Token).apply(exit::UNSAFE, "--prune acls=* --yes", "acls: []");

    let file = "acls: [{principal: '*', host: 10.0.0.1, cluster: true, deny: true, operations: [all]}]";
    Operator::new(&cluster, "ci", Login::Token).apply(exit::SUCCESS, "--yes", file);
    Operator::new(&cluster, "admin", Login::Token).apply(exit::SUCCESS, "--yes", &file.replace("10.", "127."));
}

#[test]
fn the_first_acl_of_an_open_resource_must_include_the_caller() {
    let cluster = Secured::start(&["--set=allow.everyone.if.no.acl.found=true"]);
    let ci = Operator::new(&cluster, "ci", Login::Certificate);
    for resource in ["topic: orders", "cluster: true"] {
        let mut file =
            format!("topics: [{{name: orders}}]\nacls:\n- {{principal: app, {resource}, operations: [all]}}\n");
        assert!(ci.apply(exit::UNSAFE, "--yes", &file).contains("lock out User:ci"));

        file += &format!("- {{principal: ci, {resource}, operations: [all]}}\n");
        assert!(ci.apply(exit::UNSAFE, "", &file).contains("every other principal"));
        ci.apply(exit::SUCCESS, "--yes", &file);
        ci.apply(exit::SUCCESS, "--check", &file);
    }
    assert!(!ci.run(exit::SUCCESS, "export --only topics").contains("incomplete"));

    cluster.create_topic("hidden", &[1]);
    cluster.allow("app", Operation::Read, "hidden");
    assert!(ci.run(exit::SUCCESS, "export --only topics").contains("incomplete"));
    assert!(ci.apply(exit::CONFLICT, "", "topics: [{name: hidden}]").contains("needs DESCRIBE"));
}

#[test]
fn taking_access_away_needs_a_confirmation() {
    let cluster = with_pipeline();
    cluster.create_user("app");
    cluster.allow("app", Operation::Read, "orders");
    let ci = Operator::new(&cluster, "ci", Login::Password);

    ci.apply(exit::SUCCESS, "", "acls: [{principal: app, topic: other, deny: true, operations: [read]}]");
    ci.apply(exit::SUCCESS, "", "quotas: [{user: app, limits: {request_percentage: 50}}]");
    for file in [
        "acls: [{principal: '*', topic: ord, prefix: true, deny: true, operations: [read]}]",
        "users: [{name: app, password_env: NEW}]",
        "quotas: [{user: admin, limits: {request_percentage: 50}}]",
        "quotas: [{ip: <default>, limits: {connection_creation_rate: 500}}]",
    ] {
        assert!(ci.apply(exit::UNSAFE, "", file).contains("needs confirmation"));
        ci.apply(exit::SUCCESS, "--yes", file);
    }
}

#[test]
fn the_password_of_an_operator_changes_only_on_request() {
    let cluster = with_pipeline();
    let ci = Operator::new(&cluster, "ci", Login::Password);
    for user in ["admin", "ci"] {
        let file = format!("users: [{{name: {user}, password_env: NEW}}]");
        ci.apply(exit::CHECK_FAILED, "--check", &file);
        ci.apply(exit::UNSAFE, "--yes", &file);
        ci.apply(exit::SUCCESS, "--yes --reset-passwords", &file);
    }
    ci.run(exit::AUTHENTICATION, "user list");
}

#[test]
fn a_missing_permission_is_found_before_the_first_change() {
    let cluster = Secured::start(&[]);
    cluster.create_topic("old", &[1]);
    cluster.create_acl(Permission::Allow, "dev", Operation::Create, CLUSTER);
    cluster.create_acl(Permission::Allow, "dev", Operation::Describe, CLUSTER);
    cluster.allow("dev", Operation::Describe, "*");
    let dev = Operator::new(&cluster, "dev", Login::Token);

    for (flags, file) in [
        ("", "{topics: [{name: new}], users: [{name: app, password_env: NEW}]}"),
        ("", "{topics: [{name: new}], acls: [{principal: app, topic: new, operations: [read]}]}"),
        ("", "topics: [{name: new, records: [{value: a}]}]"),
        ("--prune topics=* --yes", "topics: [{name: new}]"),
    ] {
        dev.apply(exit::NOT_AUTHORIZED, flags, file);
    }
    assert!(!dev.run(exit::SUCCESS, "topic list -o name").contains("new"));
}

#[test]
fn single_commands_do_not_lock_out_an_operator() {
    let cluster = with_pipeline();
    let ci = Operator::new(&cluster, "ci", Login::Password);
    for line in [
        "user delete admin --yes",
        "user delete ci --yes",
        "acl remove --principal ci --yes",
        "acl add --principal * --cluster --operation alter --deny",
    ] {
        ci.run(exit::UNSAFE, line);
    }

    let admin = Operator::new(&cluster, "admin", Login::Certificate);
    assert!(admin.run(exit::SUCCESS, "acl remove --principal ci --yes").contains("User:ci loses"));
    admin.run(exit::SUCCESS, "user delete admin --yes");
}
