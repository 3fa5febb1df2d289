//! `ottla apply` and `ottla export`. `security.rs` tests their users, ACLs and quotas.

use serde_json::{Value, json};

use crate::harness::{Outcome, unique};
use crate::testkit::{Cluster, exit};

impl Cluster {
    fn apply(&self, flags: &str, file: &str) -> Outcome {
        let outcome =
            self.ottla_with_input(&Vec::from_iter(["apply", "-"].into_iter().chain(flags.split_whitespace())), file);
        self.await_metadata();
        outcome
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
    assert_eq!(source.run("export --only schemas -o json").json(), json!({ "schemas": [] }));

    source.apply("", &file(json!({ "name": "note", "type": "string", "default": "" }))).success();
    let exported = source.run("export").success();
    source.apply("--check", &exported).success();
    copy.apply("", &exported).success();
    assert_eq!(copy.run("export").success(), exported);
    copy.apply("--prune schemas=* --yes", "schemas: []").success();
    assert_eq!(copy.run("export --only schemas -o json").json(), json!({ "schemas": [] }));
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
