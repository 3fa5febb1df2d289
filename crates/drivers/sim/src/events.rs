//! Formats node events as JSON lines.

use ottla_engine::Event;
use ottla_engine::event::FieldValue;
use ottla_protocol::ids::NodeId;
use serde_json::{Map, Value};

/// Formats one event with its node (in clusters only), incarnation, sequence number, times, kind, subject, cause and
/// fields.
#[must_use]
pub fn line(node: Option<NodeId>, incarnation: u32, now_us: u64, event: &Event) -> String {
    let mut out = Map::new();
    if let Some(node) = node {
        out.insert("of_node".to_owned(), node.get().into());
    }

    out.insert("incarnation".to_owned(), incarnation.into());
    out.insert("seq".to_owned(), event.seq.into());
    out.insert("t_us".to_owned(), now_us.into());
    out.insert("wall_ms".to_owned(), event.wall.get().into());
    out.insert("kind".to_owned(), event.kind.name().into());

    out.insert("subject".to_owned(), event.kind.subject().into());
    out.insert("cause".to_owned(), event.describe_cause().into());
    event.kind.fields(&mut |name, value| {
        let value = match value {
            FieldValue::Null => Value::Null,
            FieldValue::Integer(number) => number.into(),
            FieldValue::Boolean(yes) => yes.into(),
            FieldValue::Text(text) => text.into(),
        };
        out.insert(name.to_owned(), value);
    });

    Value::Object(out).to_string()
}
