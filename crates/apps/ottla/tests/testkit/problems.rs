//! Reads the lists of problems that the commands and the console return.

use serde_json::Value;

/// Returns the problems in `list`, each followed by its effects.
pub(crate) fn with_effects(list: &Value) -> Vec<&Value> {
    let mut problems = Vec::new();
    for root in list.as_array().unwrap() {
        problems.push(root);
        problems.extend(root["effects"].as_array().unwrap());
    }
    problems
}

/// Returns the kind of each problem in `list`, including the effects.
pub(crate) fn problem_kinds(list: &Value) -> Vec<&str> {
    with_effects(list).into_iter().map(|problem| problem["kind"].as_str().unwrap()).collect()
}
