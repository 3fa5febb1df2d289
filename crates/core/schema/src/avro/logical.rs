//! Recognizes Avro's logical types, and those that Kafka Connect's converters name in `connect.name`.

use super::tree::{Kind as Stored, Primitive, Tree, Type};
use crate::json::Json;
use crate::logical::{Binary, Kind, Logical, Unit, integer};

/// Limits the padding that a short number can expand to.
const MAX_FIXED_DECIMAL_BYTES: usize = 512;

/// Sets [`Type::logical`]. As the specification requires, a logical type that is unknown, or that does not suit its
/// underlying type, is ignored.
pub(super) fn annotate(mut tree: Tree) -> Tree {
    for id in 0..tree.types.len() {
        let kind = standard(&tree[id]).or_else(|| from_connect(&tree, &tree[id]));
        tree.types[id].logical = kind.map(|kind| Logical { kind, binary: Binary::CodePoints });
    }
    tree
}

fn standard(node: &Type) -> Option<Kind> {
    let decimal = |size_bytes| {
        let scale = attribute(node, "scale").map_or(Some(0), integer)?;
        Some(Kind::Decimal { scale, precision: attribute(node, "precision").and_then(integer), size_bytes })
    };
    Some(match (attribute(node, "logicalType")?.as_str()?, &node.kind) {
        ("decimal", Stored::Primitive(Primitive::Bytes)) => decimal(None)?,
        ("decimal", Stored::Fixed(size @ 1..=MAX_FIXED_DECIMAL_BYTES)) => decimal(Some(*size))?,
        ("big-decimal", Stored::Primitive(Primitive::Bytes)) => Kind::BigDecimal,
        ("uuid", Stored::Primitive(Primitive::String)) => Kind::Uuid,
        ("uuid", Stored::Fixed(16)) => Kind::BinaryUuid,
        ("duration", Stored::Fixed(12)) => Kind::Duration,
        ("date", Stored::Primitive(Primitive::Int)) => Kind::Date,
        ("time-millis", Stored::Primitive(Primitive::Int)) => Kind::Time(Unit::Millis),
        (name, Stored::Primitive(Primitive::Long)) => match name {
            "time-micros" => Kind::Time(Unit::Micros),
            "timestamp-millis" => Kind::Timestamp(Unit::Millis),
            "timestamp-micros" => Kind::Timestamp(Unit::Micros),
            "timestamp-nanos" => Kind::Timestamp(Unit::Nanos),
            "local-timestamp-millis" => Kind::LocalTimestamp(Unit::Millis),
            "local-timestamp-micros" => Kind::LocalTimestamp(Unit::Micros),
            "local-timestamp-nanos" => Kind::LocalTimestamp(Unit::Nanos),
            _ => return None,
        },
        _ => return None,
    })
}

fn from_connect(tree: &Tree, node: &Type) -> Option<Kind> {
    let name = attribute(node, "connect.name").and_then(Json::as_str).map(str::to_owned);
    let name = name.or_else(|| node.named.as_ref().map(|named| named.name.to_string()))?;
    let kind = Kind::from_connect(&name, attribute(node, "connect.parameters"))?;
    let is_suitable = match (kind, &node.kind) {
        (Kind::Decimal { .. }, stored) => matches!(stored, Stored::Primitive(Primitive::Bytes)),
        (Kind::ScaledDecimal { .. }, Stored::Record(record)) => {
            let fields = record.fields.iter().map(|field| (field.name.as_str(), tree[field.type_id].keyword()));
            fields.eq([("scale", "int"), ("value", "bytes")])
        }
        (Kind::ScaledDecimal { .. }, _) => false,
        (_, stored) => matches!(stored, Stored::Primitive(Primitive::Int | Primitive::Long)),
    };
    is_suitable.then_some(kind)
}

fn attribute<'a>(node: &'a Type, name: &str) -> Option<&'a Json> {
    node.attributes.iter().find(|(key, _)| key == name).map(|(_, value)| value)
}
