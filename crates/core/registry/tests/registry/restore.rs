//! The ids that a registry issues after a restore from a backup, or after a copy of another registry.

use std::collections::BTreeSet;

use ottla_registry::IssuedSchemaIds;
use serde_json::json;

use crate::harness::{Record, Registry, Tombstones, primitive};

fn restore(backup: &[Record]) -> Registry {
    let mut registry = Registry::default();
    let mut issued = IssuedSchemaIds::default();
    for (key, value) in backup {
        registry.append(key, value.as_deref());
        issued.add(key.as_bytes(), value.as_deref().map(str::as_bytes));
    }
    for record in issued.into_records() {
        registry.append(str::from_utf8(&record.key).unwrap(), str::from_utf8(&record.value.unwrap()).ok());
    }
    registry.compact(usize::MAX, Tombstones::Expire);
    registry
}

#[test]
fn no_context_issues_an_id_again_or_runs_out_of_them_after_restores_of_restores() {
    let mut registry = Registry::default();
    registry.register("s", &primitive("int")).unwrap();
    registry.append_version(":.high:s", 1, 5_000_000, primitive("int"));
    registry.append_version(":.hostile:s", 1, i32::MAX - 1000, primitive("int"));
    let contexts = registry.get("/contexts");
    let mut issued = BTreeSet::new();
    for _ in 0..4 {
        let backup = registry.log.clone();
        for subject in ["lost", ":.high:lost", ":.hostile:lost", ":.unknown:lost"] {
            assert!(issued.insert((subject, registry.register(subject, &primitive("long")).unwrap())), "{subject}");
        }
        registry = restore(&backup);
        assert_eq!(registry.get("/contexts"), contexts);
    }
}

#[test]
fn the_ids_of_another_registry_are_skipped_once_and_for_good() {
    let mut registry = Registry::default();
    let skip = |registry: &mut Registry, id: i32| registry.put("/ottla/issued-ids/:.high:", &json!({ "maxId": id }));
    skip(&mut registry, 5_000_000).unwrap();

    let log = registry.log.clone();
    for id in [5_000_000, 7, -1] {
        skip(&mut registry, id).unwrap();
    }
    assert_eq!(registry.log, log);

    registry.compact(usize::MAX, Tombstones::Expire);
    assert_eq!(registry.register(":.high:s", &primitive("int")), Ok(5_100_001));
    assert_eq!(registry.register(":.unknown:s", &primitive("int")), Ok(100_001));
}
