//! An event as a line of the log.

use core::fmt;

use super::field::FieldValue;
use super::kind::EventKind;

/// Formats the event as a log line: the name, the subject, and `field=value` pairs.
impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = self.subject();
        if is_one_word(&subject) {
            write!(f, "{} {subject}", self.name())?;
        } else {
            write!(f, "{} {subject:?}", self.name())?;
        }

        let mut result = Ok(());
        self.fields(&mut |name, value| {
            if result.is_ok() {
                result = match value {
                    FieldValue::Null => write!(f, " {name}=none"),
                    FieldValue::Integer(number) => write!(f, " {name}={number}"),
                    FieldValue::Boolean(yes) => write!(f, " {name}={yes}"),
                    FieldValue::Text(text) if is_one_word(text) => write!(f, " {name}={text}"),
                    // Quote and escape the text, since clients control parts of it.
                    FieldValue::Text(text) => write!(f, " {name}={text:?}"),
                };
            }
        });

        result
    }
}

fn is_one_word(text: &str) -> bool {
    !text.is_empty() && !text.contains(|c: char| c.is_whitespace() || c.is_control() || c == '"')
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;
    use alloc::vec::Vec;

    use ottla_protocol::ids::{NodeId, Offset, PartitionId};

    use super::*;
    use crate::interface::event::{Level, PartitionName};

    #[test]
    fn event_has_a_name_subject_fields_and_display_form() {
        let part = PartitionName { topic: "orders".into(), partition: PartitionId::new(2) };
        let kind = EventKind::LogAppended {
            part,
            node: NodeId::new(1),
            base: Offset::new(5),
            last: Offset::new(6),
            leo: Offset::new(7),
            bytes: 90,
            segment: Offset::ZERO,
            producer_id: None,
            is_fetched: false,
        };
        assert_eq!(
            (kind.name(), kind.subject().as_str(), kind.level()),
            ("log.appended", "rep:orders/2@1", Level::Trace)
        );
        let mut names = Vec::new();
        kind.fields(&mut |name, _| names.push(name));
        assert_eq!(names, ["base", "last", "leo", "bytes", "segment", "pid"]);
        assert_eq!(kind.to_string(), "log.appended rep:orders/2@1 base=5 last=6 leo=7 bytes=90 segment=0 pid=none");
    }

    #[test]
    fn text_with_whitespace_is_quoted_and_escaped() {
        let kind = EventKind::InvariantViolated { name: "lost-wakeup", detail: "two \"words\"\nERROR".into() };
        assert_eq!(
            kind.to_string(),
            r#"invariant.violated invariant:lost-wakeup name=lost-wakeup detail="two \"words\"\nERROR""#
        );
    }
}
