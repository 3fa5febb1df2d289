//! The narration of a step, before its values are filled in.

use ottla_collections::OrdMap;
use serde_json::Value;

/// The narration template of a step that has started.
#[derive(Debug, PartialEq, Eq)]
pub struct Script {
    pub(crate) text: [String; 2],
    pub(crate) requires: Vec<String>,
    /// The values of the paths that start with `event.` or `then.`, which are fixed when the step starts.
    pub(crate) bindings: OrdMap<String, Value>,
}
