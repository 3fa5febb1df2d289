//! Compaction and replay must not change what clients observe.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::{Value, json};

use crate::harness::{Registry, Tombstones, primitive};
use crate::modes::import;

const SUBJECTS: &[&str] = &["a", "b", ":.c:a"];
const TYPES: &[&str] = &["int", "long", "float", "double", "string"];

#[derive(Debug, Clone)]
enum Operation {
    Register { subject: &'static str, name: &'static str },
    Import { subject: &'static str, name: &'static str, id: i64, version: i64, force: bool },
    Request(String, Value),
    Compact(Index, Tombstones),
}

fn operation() -> impl Strategy<Value = Operation> {
    let versions = select(vec!["", "", "/versions/1", "/versions/2", "/versions/latest"]);
    let scopes = || select(vec!["", "/a", "/:.c:", "/:.c:a"]);
    prop_oneof![
        6 => (select(SUBJECTS), select(TYPES)).prop_map(|(subject, name)| Operation::Register { subject, name }),
        2 => (select(SUBJECTS), select(TYPES), 1..9_i64, 1..4_i64, any::<bool>())
            .prop_map(|(subject, name, id, version, force)| Operation::Import { subject, name, id, version, force }),
        8 => (select(SUBJECTS), versions, any::<bool>()).prop_map(|(subject, version, permanent)| {
            Operation::Request(format!("DELETE /subjects/{subject}{version}?permanent={permanent}"), Value::Null)
        }),
        1 => (scopes(), select(vec!["NONE", "BACKWARD"])).prop_map(|(scope, level)| {
            Operation::Request(format!("PUT /config{scope}"), json!({"compatibility": level}))
        }),
        1 => scopes().prop_map(|scope| Operation::Request(format!("DELETE /config{scope}"), Value::Null)),
        3 => (any::<Index>(), select(vec![Tombstones::Keep, Tombstones::Expire]))
            .prop_map(|(end, tombstones)| Operation::Compact(end, tombstones)),
    ]
}

/// Two registries that get the same requests. Only one of them is ever compacted.
struct Pair {
    complete: Registry,
    compacted: Registry,
    /// The schema of every id that was ever used, by context and id.
    issued: BTreeMap<(bool, i64), &'static str>,
}

impl Pair {
    fn execute(&mut self, operation: Operation) {
        match operation {
            Operation::Register { subject, name } => {
                if let Some(key) = self.register(subject, &primitive(name)) {
                    assert_eq!(*self.issued.entry(key).or_insert(name), name, "{key:?} was issued twice");
                }
            }
            Operation::Import { subject, name, id, version, force } => {
                self.call(&format!("PUT /mode/{subject}?force={force}"), &json!({"mode": "IMPORT"}));
                // Do not check for id reuse here: an import may choose an id that was permanently deleted.
                if let Some(key) = self.register(subject, &import(name, id, version)) {
                    self.issued.insert(key, name);
                }
                self.call(&format!("DELETE /mode/{subject}"), &Value::Null);
            }
            Operation::Request(line, body) => {
                self.call(&line, &body);
            }
            Operation::Compact(end, tombstones) => self.compact(end.index(self.compacted.log.len() + 1), tombstones),
        }
    }

    fn compact(&mut self, count: usize, tombstones: Tombstones) {
        self.compacted.compact(count, tombstones);
        let mut paths = vec!["/contexts".to_owned(), "/config".to_owned(), "/subjects?deleted=true".to_owned()];
        for subject in SUBJECTS {
            paths.push(format!("/schemas?deleted=true&subjectPrefix={subject}"));
            paths.push(format!("/config/{subject}?defaultToGlobal=true"));
            paths.push(format!("/mode/{subject}"));
        }
        for (is_qualified, id) in self.issued.keys() {
            let context = if *is_qualified { "/contexts/.c" } else { "" };
            paths.push(format!("{context}/schemas/ids/{id}?fetchMaxId=true"));
        }
        for path in paths {
            self.call(&format!("GET {path}"), &Value::Null);
        }
    }

    fn register(&mut self, subject: &str, body: &Value) -> Option<(bool, i64)> {
        let entry = self.call(&format!("POST /subjects/{subject}/versions"), body)?;
        Some((subject.starts_with(':'), entry["id"].as_i64().unwrap()))
    }

    fn call(&mut self, line: &str, body: &Value) -> Option<Value> {
        let expected = self.complete.call(line, body);
        assert_eq!(self.compacted.call(line, body), expected, "{line} {body}");
        expected.ok()
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn compaction_is_invisible_and_no_id_is_issued_twice(operations in prop::collection::vec(operation(), 1..60)) {
        let [complete, compacted] = [(); 2].map(|()| Registry::unchecked());
        let mut pair = Pair { complete, compacted, issued: BTreeMap::new() };
        for operation in operations {
            pair.execute(operation);
        }
        pair.compact(usize::MAX, Tombstones::Expire);
    }
}
