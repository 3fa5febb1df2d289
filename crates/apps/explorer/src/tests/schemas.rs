//! The schema registry, and the serializers and deserializers that use it.

use super::*;
use crate::contract::{OrderSchema, Registry};

fn spec_with_schemas() -> Value {
    let mut spec = spec_with("/registry", json!({}));
    spec["topics"].as_array_mut().unwrap().push(json!({ "id": "dlq", "partitions": 1, "rf": 3 }));
    spec["producers"][0]["schema"] = "base".into();
    spec["groups"][0]["schema"] = "base".into();
    spec["groups"][0]["members"] = 1.into();
    spec["groups"][0]["dead_letters"] = "dlq".into();
    spec
}

fn registry(player: &Player) -> &Registry {
    player.state().registry.as_ref().unwrap()
}

fn send_value(field: &str, value: impl Into<Value>) -> Value {
    let mut command = send(1);
    command[field] = value.into();
    command
}

#[test]
fn compatibility_level_decides_whether_the_producer_or_the_consumer_fails() {
    for (level, schema, is_accepted, is_readable) in [
        ("BACKWARD", "optional_field", true, true),
        ("BACKWARD", "required_field", false, true),
        ("BACKWARD", "removed_field", true, false),
        ("FULL", "removed_field", false, true),
        ("FORWARD", "required_field", true, true),
        ("FULL", "changed_type", false, true),
        ("NONE", "changed_type", true, false),
    ] {
        let mut player = player(spec_with_schemas());
        let upgrade = set("prod:shop", "schema", schema);
        player.execute_slowly([send(1), set("registry", "compatibility", level), upgrade, send(1)]);
        let registry = registry(&player);
        let name = format!("{level} {schema}");
        assert_eq!(registry.subjects[0].versions.len(), 1 + usize::from(is_accepted), "{name}");
        assert_eq!(registry.rejection.is_none(), is_accepted, "{name}");
        assert_eq!(player.state().producers[0].error, (!is_accepted).then_some("INCOMPATIBLE_SCHEMA"), "{name}");
        assert_eq!(player.group("billing").deserialization_errors == 0, is_readable, "{name}");
    }
}

#[test]
fn serializer_rejects_a_value_that_does_not_match() {
    let mut player = player(spec_with_schemas());
    player.execute_slowly([r#"{"id":"a","amount":1}"#, r#"{"id":"a"}"#, "{"].map(|it| send_value("value", it)));
    assert_eq!((player.state().ledger.acked, player.state().ledger.rejected), (1, 2));
}

#[test]
fn only_clients_without_a_cached_schema_need_the_registry() {
    let mut player = player(spec_with_schemas());
    player.execute_slowly([send(1), fault("crash", "registry"), send(1)]);
    assert_eq!(player.group("billing").processed, 2);

    // A restart empties the cache.
    player.execute_slowly([set("group:billing", "max.poll.records", 5), send(1)]);
    player.run_for(5 * SECOND);
    let billing = player.group("billing");
    assert_eq!((billing.processed, billing.members[0].error), (2, Some("REGISTRY_UNAVAILABLE")));
    player.execute_slowly([set("prod:shop", "linger.ms", 1), send(1)]);
    assert_eq!(player.state().producers[0].error, Some("REGISTRY_UNAVAILABLE"));

    player.execute_slowly([heal("registry"), send(1)]);
    assert_eq!((player.group("billing").processed, player.count("schema.registered")), (4, 1));
}

#[test]
fn schemas_survive_the_loss_of_the_schemas_topic_leader() {
    let mut player = player(spec_with_schemas());
    player.execute_slowly([send(1)]);
    let leader = format!("broker:{}", registry(&player).leader.unwrap());
    player.execute_slowly([fault("wipe", &leader), fault("crash", "registry"), heal("registry")]);
    player.execute_slowly([set("prod:shop", "schema", "optional_field"), send(1)]);
    let ids: Vec<_> = registry(&player).subjects[0].versions.iter().map(|version| version.id).collect();
    assert_eq!(ids, [1, 2]);
}

#[test]
fn error_policy_determines_how_a_poison_pill_is_handled() {
    for (policy, processed, lag, dead_letters) in [("crash", 1, 2, 0), ("skip", 2, 0, 0), ("dead_letter", 2, 0, 1)] {
        let mut player = player(spec_with_schemas());
        player.execute_slowly([set("group:billing", "on_error", policy)]);
        [send(1), send_value("is_raw", true), send(1)].into_iter().for_each(|command| player.execute(command));
        player.run_for(20 * SECOND);
        let billing = player.group("billing");
        assert_eq!((billing.processed, billing.lag), (processed, Some(lag)), "{policy}");
        assert_eq!(billing.deserialization_errors > 1, policy == "crash", "{policy}");
        assert_eq!(player.state().topics[1].partitions[0].records, dead_letters, "{policy}");
    }
}

#[test]
fn a_schema_requires_a_registry() {
    let mut player = player(spec());
    for target in ["prod:shop", "group:billing"] {
        assert!(player.command(serde_json::from_value(set(target, "schema", "base")).unwrap()).is_err(), "{target}");
    }
}

#[test]
fn a_value_with_an_unknown_schema_id_is_a_poison_pill() {
    for process_us in [0, 5_000] {
        let mut player = player(spec_with_schemas());
        let mut pill = send_value("value", "\0\0\0\0cx");
        pill["is_raw"] = true.into();
        let settings = [set("group:billing", "on_error", "skip"), set("group:billing", "process_us", process_us)];
        player.execute_slowly(settings.into_iter().chain([pill, send(1)]));
        assert_eq!((player.group("billing").discarded, player.group("billing").processed), (1, 1), "{process_us}");
    }
}

#[test]
fn registry_recovers_when_every_replica_of_its_topic_is_lost() {
    let mut player = player(spec_with_schemas());
    player.execute_slowly([send(1)]);
    (1..=3).for_each(|broker| player.execute(fault("wipe", &format!("broker:{broker}"))));
    player.execute(heal("cluster"));
    player.run_for(20 * SECOND);
    player.execute_slowly([set("prod:shop", "schema", "changed_type"), send(1)]);
    let versions: Vec<_> = registry(&player).subjects[0].versions.iter().map(|it| it.schema).collect();
    assert_eq!(versions, [OrderSchema::ChangedType]);
}
