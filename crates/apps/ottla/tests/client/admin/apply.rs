//! `ottla apply` and `ottla export`. `security.rs` tests their users, ACLs and quotas.

use ottla_client::Admin;
use ottla_client::access::scram::ScramMechanism;
use ottla_client::admin::ScramUser;
use serde_json::{Value, json};

use crate::harness::{Outcome, unique};
use crate::testkit::{Client, Cluster, exit, http};

impl Cluster {
    pub(super) fn apply(&self, flags: &str, file: &str) -> Outcome {
        let outcome =
            self.ottla_with_input(&Vec::from_iter(["apply", "-"].into_iter().chain(flags.split_whitespace())), file);
        self.await_metadata();
        outcome
    }

    /// Sends a request that must succeed. `line` has the method and the path.
    #[track_caller]
    pub(super) fn call_registry(&self, line: &str, body: &Value) -> Value {
        let stream = Client::connect(self.registries[0]).stream;
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let (status, _, response) = http::exchange(stream, line, &[http::JSON], &body).unwrap();
        assert_eq!(status, 200, "{line} {body}: {response}");
        serde_json::from_str(&response).unwrap()
    }

    #[track_caller]
    pub(super) fn read_registry(&self, path: &str) -> Value {
        self.call_registry(&format!("GET {path}"), &Value::Null)
    }

    fn exported_topics(&self, prefix: &str) -> Vec<Value> {
        let mut topics = self.run("export --only topics -o json").json()["topics"].as_array().unwrap().clone();
        topics.retain(|topic| topic["name"].as_str().unwrap().starts_with(prefix));
        topics
    }
}

#[test]
fn topics_match_the_file_and_a_second_run_changes_nothing() {
    let cluster = Cluster::start();
    let name = unique("apply");
    let file = |partitions: u32, retention: &str| {
        format!(
            "topics:\n  - name: {name}\n    partitions: {partitions}\n    replication_factor: 1\n    configs:\n      \
             retention.ms: {retention}\n      min.cleanable.dirty.ratio: '0.50'\n      \
             cleanup.policy: [compact, delete]\n    records: [{{key: k, value: first}}]\n"
        )
    };
    assert!(cluster.apply("--check", &file(2, "2d")).failure(exit::CHECK_FAILED).contains("to match"));
    cluster.apply("--dry-run", &file(2, "2d")).success();
    assert_eq!(cluster.exported_topics(&name), [Value::Null; 0]);
    assert!(cluster.apply("", &file(2, "2d")).success().contains("172800000"));
    assert_eq!(cluster.apply("--check -o json", &file(2, "2d")).json()["items"], json!([]));

    cluster.apply("", &file(2, "3d")).success();
    let shortened = cluster.apply("", &file(2, "1d"));
    shortened.failure(exit::UNSAFE);
    assert!(shortened.text().contains("259200000"), "the diff comes first: {shortened:?}");
    cluster.apply("", &file(3, "3d")).failure(exit::UNSAFE);
    cluster.apply("--yes", &file(3, "1d")).success();
    assert!(cluster.apply("--yes", &file(2, "1d")).failure(exit::CONFLICT).contains("line 2"));
    let exported = &cluster.exported_topics(&name)[0];
    assert_eq!((&exported["partitions"], &exported["configs"]["retention.ms"]), (&json!(3), &json!("86400000")));
    assert_eq!(cluster.run(&format!("consume {name} --from earliest -e")).success(), "first\n");
    cluster.apply("--check", &json!({ "topics": [exported] }).to_string()).success();
}

#[test]
fn an_invalid_file_changes_nothing_and_the_error_names_the_line() {
    let cluster = Cluster::start();
    let name = unique("invalid");
    for mistake in [
        "{name: 'a b'}",
        "{name: NAME-1}",
        "{name: NAME-2, partitons: 1}",
        "{name: NAME-2, replication_factor: 99}",
        "{name: NAME-2, configs: {retention.mss: 1}}",
        "{name: NAME-2, configs: {retention.ms: 1GiB}}",
        "{name: NAME-2, partitions: 1, records: [{partition: 1}]}",
        "{name: NAME-2, configs: {cleanup.policy: compact}, records: [{value: keyless}]}",
        "{name: NAME-2, configs: {max.message.bytes: 4}, records: [{value: large}]}",
    ] {
        let outcome = cluster.apply("", &format!("topics:\n  - name: NAME-1\n  - {mistake}\n").replace("NAME", &name));
        assert!(outcome.code != exit::SUCCESS && outcome.stderr.contains("line 3"), "{mistake}: {outcome:?}");
    }
    for mistake in
        ["users: [{name: NAME, password_env: UNSET}]", "quotas: [{ip: 192.0.2.1, limits: {producer_byte_rate: 1}}]"]
    {
        let outcome = cluster.apply("", &format!("topics:\n  - name: NAME-1\n{mistake}\n").replace("NAME", &name));
        assert!(outcome.code != exit::SUCCESS && outcome.stderr.contains("line 3"), "{mistake}: {outcome:?}");
    }
    assert_eq!(cluster.exported_topics(&name), [Value::Null; 0]);
}

#[tokio::test]
async fn a_user_name_that_is_too_long_is_rejected_by_itself() {
    let cluster = Cluster::start();
    let names = [unique("short"), "x".repeat(ScramUser::MAX_NAME_BYTES + 1)];

    let outcome = cluster.apply("", &format!("users:\n  - {{name: {}, password_env: UNSET}}\n", names[1]));
    assert!(outcome.stderr.contains("line 2") && outcome.stderr.contains("32768 bytes"), "{outcome:?}");

    let admin = Admin::builder(cluster.bootstrap()).connect().await.unwrap();
    let user = |name| ScramUser { name, credentials: vec![(ScramMechanism::ALL[0], 4096)] };
    let results = admin.set_passwords(names.clone().map(|name| (user(name), "secret".to_owned())).into()).await;
    assert_eq!(names.map(|name| results[&name].is_ok()), [true, false]);
}

#[test]
fn only_what_is_within_the_scope_is_deleted() {
    let cluster = Cluster::start();
    let name = unique("prune");
    let topics = "topics: [{name: NAME.a.1, configs: {segment.ms: 1d}}, \
                  {name: NAME.a.2, records: [{value: x}]}, {name: NAME.b}]";
    cluster.apply("", &topics.replace("NAME", &name)).success();
    let fewer = format!("topics: [{{name: {name}.a.1}}]");
    assert!(cluster.apply("--check", &fewer).stderr.contains("segment.ms, which is not in the file"));
    let prune = format!("--prune topics={name}.a.* --prune topic-configs=*");
    cluster.apply(&format!("{prune} --yes"), "quotas: []").failure(exit::USAGE);
    let unconfirmed = cluster.apply(&prune, &fewer);
    unconfirmed.failure(exit::UNSAFE);
    assert!(unconfirmed.text().contains("all records: up to 1 "), "{unconfirmed:?}");
    cluster.apply(&format!("{prune} --yes"), &fewer).success();
    let remaining = cluster.exported_topics(&name);
    assert_eq!(
        Vec::from_iter(remaining.iter().map(|it| &it["name"])),
        [&json!(format!("{name}.a.1")), &json!(format!("{name}.b"))]
    );
    assert_eq!(remaining[0]["configs"], Value::Null);
}

#[test]
fn an_export_recreates_schemas_and_configs_in_another_cluster() {
    let [source, copy] = [(); 2].map(|()| Cluster::own(1));
    let record = |name: &str, fields: Value| json!({ "type": "record", "name": name, "fields": fields }).to_string();
    let order = |fields| {
        let references = json!([{ "name": "Money", "subject": "z-money", "version": 1 }]);
        json!({ "subject": "orders-value", "schema": record("Order", fields), "references": references })
    };
    let total = json!({ "name": "total", "type": "Money" });
    let file = |added: Value| {
        let money = json!({ "subject": "z-money", "schema": record("Money", json!([])), "compatibility": "FULL" });
        let schemas = [money, order(json!([total])), order(json!([total, added]))];
        json!({ "cluster_configs": { "message.max.bytes": "2MiB" }, "schemas": schemas }).to_string()
    };
    let incompatible = source.apply("", &file(json!({ "name": "note", "type": "string" })));
    assert!(incompatible.failure(exit::CONFLICT).contains("Order.note"));
    assert_eq!(source.run("export --only schemas -o json").json()["schemas"], json!([]));

    source.apply("", &file(json!({ "name": "note", "type": "string", "default": "" }))).success();
    let exported = source.run("export").success();
    source.apply("--check", &exported).success();
    copy.apply("", &exported).success();
    assert_eq!(copy.run("export").success(), exported);
    copy.apply("--prune schemas=* --yes", "schemas: []").success();
    assert_eq!(copy.run("export --only schemas -o json").json()["schemas"], json!([]));
}

#[test]
fn retention_does_not_change_for_the_cluster_and_for_a_topic_in_one_run() {
    let cluster = Cluster::own(1);
    let file = |default: &str, configs: &str| {
        format!("cluster_configs: {{log.retention.ms: {default}}}\ntopics: [{{name: kept, configs: {{{configs}}}}}]")
    };
    cluster.apply("--yes", &file("60d", "retention.ms: 30d")).success();
    for changed in [file("1d", "retention.ms: 60d"), file("1d", ""), file("90d", "")] {
        assert!(cluster.apply("--yes --prune topic-configs=*", &changed).failure(exit::UNSAFE).contains("in one run"));
    }
    cluster.apply("--check", &file("60d", "retention.ms: 30d")).success();
}

#[test]
fn more_partitions_are_validated_before_the_first_change() {
    let cluster = Cluster::own(1);
    cluster.apply("", "topics: [{name: old}]").success();

    for flags in ["--dry-run", "--yes"] {
        let outcome = cluster.apply(flags, "topics:\n- {name: new}\n- {name: old, partitions: 600000}");
        assert!(outcome.code != exit::SUCCESS && outcome.stderr.contains("line 3"), "{outcome:?}");
    }
    assert_eq!(cluster.exported_topics("new"), [Value::Null; 0]);
}

#[test]
fn topics_are_validated_against_the_defaults_in_the_file() {
    let cluster = Cluster::own(1);
    let file = |lag: &str| {
        let topic = json!({ "name": "new", "configs": { "max.compaction.lag.ms": "1h" } });
        json!({ "cluster_configs": { "log.cleaner.min.compaction.lag.ms": lag }, "topics": [topic] }).to_string()
    };

    cluster.apply("--yes", &file("2h")).failure(exit::USAGE);
    assert!(!cluster.run("config get --cluster").success().contains("compaction"));

    cluster.apply("", "cluster_configs: {log.cleaner.min.compaction.lag.ms: 2h}").success();
    cluster.apply("--yes", &file("30m")).success();
}

#[test]
fn a_size_of_minus_one_means_the_default_in_every_run() {
    let cluster = Cluster::start();
    let name = unique("default");
    let file =
        format!("topics: [{{name: {name}, partitions: -1, replication_factor: -1, records: [{{partition: 0}}]}}]");
    cluster.apply("", &file).success();
    cluster.apply("--check", &file).success();
}

#[test]
fn the_next_run_produces_the_records_that_were_rejected() {
    let cluster = Cluster::start();
    let name = unique("refill");
    let file = format!("topics: [{{name: {name}, configs: {{max.message.bytes: LIMIT}}, records: [{{value: a}}]}}]");
    cluster.apply("", &file.replace("LIMIT", "10")).failure(exit::PARTIAL);

    let file = file.replace("LIMIT", "1000");
    cluster.apply("", &file).success();
    let longer = cluster.apply("", &file.replace("{value: a}", "{value: a}, {value: b}"));
    assert_eq!(cluster.run(&format!("consume {name} --from earliest -e")).success(), "a\n");
    assert!(longer.stderr.contains("1 of 2 declared records"), "{longer:?}");
}

#[test]
fn the_registry_must_belong_to_the_cluster() {
    let cluster = Cluster::own(1);
    let other = Cluster::own(1);
    let url = other.registry().unwrap();
    let file = r#"{schemas: [{subject: a, schema: '"int"'}], topics: [{name: a}]}"#;

    assert!(cluster.apply(&format!("--registry {url} --yes"), file).failure(exit::UNSAFE).contains(&url));
    cluster.run(&format!("export --registry {url}")).failure(exit::UNSAFE);
    assert_eq!(other.read_registry("/subjects"), json!([]));
    assert_eq!(cluster.exported_topics("a"), [Value::Null; 0]);

    let shared = cluster.apply(&format!("--registry {url} --shared-registry"), file);
    assert!(shared.stderr.contains(&url) && shared.stderr.contains(cluster.bootstrap()), "{shared:?}");
    assert_eq!(other.read_registry("/subjects"), json!(["a"]));
}

/// Returns an entry of `schemas` for a record with one field.
fn record_schema(subject: &str, field: &Value, references: &Value) -> Value {
    let schema = json!({ "type": "record", "name": subject, "fields": [field] });
    json!({ "subject": subject, "schema": schema.to_string(), "references": references })
}

#[test]
fn what_the_registry_would_reject_changes_nothing() {
    let cluster = Cluster::own(1);
    let number = json!({ "name": "n", "type": "int" });
    let bad_default = json!({ "name": "n", "type": "int", "default": "text" });
    let [money, gone, first] =
        ["money", "gone", "first"].map(|name| json!({ "name": name, "subject": name, "version": 1 }));
    let schemas = [
        record_schema("gone", &number, &json!([])),
        record_schema("money", &number, &json!([])),
        record_schema("order", &number, &json!([money])),
        record_schema("money", &json!({ "name": "n", "type": "long" }), &json!([])),
    ];
    cluster.apply("", &json!({ "schemas": schemas }).to_string()).success();
    cluster.call_registry("DELETE /subjects/gone", &Value::Null);
    cluster.call_registry("PUT /mode/frozen", &json!({ "mode": "READONLY" }));

    for (flags, mistake) in [
        ("", record_schema("frozen", &number, &json!([]))),
        ("", record_schema("new", &bad_default, &json!([]))),
        ("", record_schema("new", &bad_default, &json!([first]))),
        ("", record_schema("new", &number, &json!([gone]))),
        ("", record_schema("new", &number, &json!([first, gone]))),
        ("", record_schema("new", &number, &json!([{ "name": "first", "subject": "first", "label": "missing" }]))),
        ("--prune schemas=money --yes", record_schema("new", &number, &json!([]))),
        ("--prune schemas=* --yes", record_schema("new", &number, &json!([money]))),
    ] {
        let file = json!({ "schemas": [record_schema("first", &number, &json!([])), mistake] });
        assert_ne!(cluster.apply(flags, &file.to_string()).code, exit::SUCCESS, "{file}");
        assert_eq!(cluster.read_registry("/subjects"), json!(["money", "order"]), "{file}");
    }

    // The referenced subject has the newest schema.
    cluster.apply("--prune schemas=* --yes", "schemas: []").success();
}

#[test]
fn weakening_the_compatibility_of_existing_subjects_needs_a_confirmation() {
    let cluster = Cluster::own(1);
    cluster.apply("", r#"{schema_compatibility: full, schemas: [{subject: a, schema: '"int"'}]}"#).success();

    for file in [r#"schemas: [{subject: a, schema: '"string"', breaking: true}]"#, "schema_compatibility: none"] {
        cluster.apply("", file).failure(exit::UNSAFE);
        assert_eq!(cluster.read_registry("/config/a?defaultToGlobal=true")["compatibilityLevel"], "FULL");
        cluster.apply("--yes", file).success();
    }
    assert_eq!(cluster.read_registry("/subjects/a/versions"), json!([1, 2]));

    // An interruption could have left any config that has ever been written for the subject.
    let log = cluster.run("consume _schemas --from earliest -e --key-sep =").success();
    assert_eq!(log.lines().filter(|line| line.contains("\"CONFIG\"")).count(), 2, "only the global ones: {log}");
}

#[test]
fn a_copy_has_what_protects_records_or_the_export_names_it() {
    let source = Cluster::own_with(1, &["log.retention.hours=2400", "offsets.retention.minutes=99999"]);
    let copy = Cluster::own(1);
    let old = json!({ "name": "n", "type": "int", "default": "invalid" });
    let mut schema = record_schema("ledger", &old, &json!([]));
    schema["breaking"] = true.into();
    schema["mode"] = "readonly".into();
    let file = json!({
        "schema_mode": "readonly",
        "schemas": [schema],
        "topics": [{ "name": "_audit" }, { "name": "__tool" }],
        "groups": [{ "name": "workers", "configs": { "errors.deadletterqueue.topic.name": "dlq.jobs" } }],
    });
    source.apply("", &file.to_string()).success();

    let export = source.run("export");
    assert!(export.stderr.contains("offsets.retention.minutes") && export.stderr.contains("__tool"), "{export:?}");
    let exported = export.success();
    source.apply("--check", &exported).success();
    copy.apply("--yes", &exported).success();

    assert!(copy.run("config get --topic _audit retention.ms -o tsv").success().contains("8640000000"));
    assert!(copy.run("config get --group workers").success().contains("dlq.jobs"));
    assert_eq!(copy.read_registry("/subjects/ledger/versions"), json!([1]));
    for path in ["/mode", "/mode/ledger"] {
        assert_eq!(copy.read_registry(path)["mode"], "READONLY");
    }

    let reopening = r#"schemas: [{subject: new, schema: '"int"', mode: readwrite}]"#;
    copy.apply("", reopening).failure(exit::UNSAFE);
    copy.apply("--yes", reopening).success();
}

#[test]
fn a_file_without_a_section_matches_no_cluster() {
    let cluster = Cluster::start();
    for file in ["", "\u{feff}# nothing yet\r\n", "{}", "topics:"] {
        assert!(cluster.apply("--check", file).failure(exit::USAGE).contains("declares nothing"), "{file}");
    }
}

#[test]
fn more_acls_than_one_request_can_change_are_created_and_pruned() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let cluster = Cluster::own_with(1, &[authorizer, "super.users=User:ANONYMOUS"]);
    let operations = ["read", "write", "describe", "create", "delete"];
    let grant = |index| json!({ "principal": format!("u{index}"), "topic": "t", "operations": operations });
    let file = |grants: std::ops::Range<u32>| json!({ "acls": Vec::from_iter(grants.map(grant)) }).to_string();

    cluster.apply("--yes", &file(0..2_001)).success();
    cluster.apply("--yes --prune acls=*", &file(200..2_001)).success();

    assert_eq!(cluster.run("acl list -o ndjson").success().lines().count(), 9_005);
}
