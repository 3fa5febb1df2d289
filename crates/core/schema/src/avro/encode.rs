//! Converts JSON to a binary payload. A union's value may be plain or wrapped as `{"type": value}`.

use prost::encoding::encode_varint;

use super::number::{float_literal, integer};
use super::tree::{Field, Kind, Primitive, Record, Tree, TypeId, Union};
use super::union::{as_bytes, as_float, plain_branch, unwrap_branch};
use crate::json::Json;
use crate::limits::{descend, excerpt};
use crate::{Budget, PayloadError};

pub(super) fn encode(tree: &Tree, text: &str, budget: &mut Budget) -> Result<Vec<u8>, PayloadError> {
    let value =
        Json::parse(text).map_err(|error| PayloadError::new(format!("the input is not valid JSON: {error}")))?;
    if tree.is_raw_bytes() {
        return as_bytes(&value).ok_or_else(|| mismatch(tree, tree.root, &value));
    }
    let mut encoder = Encoder { tree, budget, out: Vec::new(), is_in_default: false };
    encoder.write_value(tree.root, &value, 0)?;
    Ok(encoder.out)
}

struct Encoder<'a> {
    tree: &'a Tree,
    budget: &'a mut Budget,
    out: Vec<u8>,
    /// Whether the current value is part of a field's default. A default never wraps the value of a union, and may
    /// have unknown members.
    is_in_default: bool,
}

impl Encoder<'_> {
    fn write_value(&mut self, id: TypeId, value: &Json, depth: usize) -> Result<(), PayloadError> {
        let (tree, depth) = (self.tree, descend(depth)?);
        // Text costs a step per byte, because a short input can repeat a long default.
        self.budget.spend(1 + value.as_str().or_else(|| float_literal(value)).map_or(0, str::len))?;
        let written = match (&tree[id].kind, value) {
            (Kind::Union(union), _) => return self.write_union(id, union, value, depth),
            (Kind::Record(record), Json::Object(members)) => return self.write_record(record, members, depth),
            (Kind::Array(item), Json::Array(items)) => return self.write_array(*item, items, depth),
            (Kind::Map(item), Json::Object(members)) => return self.write_map(*item, members, depth),
            (Kind::Primitive(primitive), _) => self.write_primitive(*primitive, value),
            (Kind::Enum(it), Json::String(symbol)) => it.positions.get(symbol).map(|at| self.write_count(*at)),
            (Kind::Fixed(size), _) => as_bytes(value).filter(|it| it.len() == *size).map(|it| self.out.extend(it)),
            _ => None,
        };
        written.ok_or_else(|| mismatch(tree, id, value))
    }

    /// Returns `None` if the value does not fit.
    fn write_primitive(&mut self, primitive: Primitive, value: &Json) -> Option<()> {
        match (primitive, value) {
            (Primitive::Null, Json::Null) => {}
            (Primitive::Boolean, Json::Bool(value)) => self.out.push(u8::from(*value)),
            (Primitive::Int, _) => self.write_long(integer::<i32>(value)?.into()),
            (Primitive::Long, _) => self.write_long(integer(value)?),
            (Primitive::Float, _) => self.out.extend(as_float(value)?.to_le_bytes()),
            (Primitive::Double, _) => self.out.extend(float_literal(value)?.parse::<f64>().ok()?.to_le_bytes()),
            (Primitive::Bytes, _) => self.write_bytes(&as_bytes(value)?),
            (Primitive::String, Json::String(text)) => self.write_bytes(text.as_bytes()),
            _ => return None,
        }
        Some(())
    }

    fn write_union(&mut self, id: TypeId, union: &Union, value: &Json, depth: usize) -> Result<(), PayloadError> {
        let (position, value) = match unwrap_branch(union, value).filter(|_| !self.is_in_default) {
            Some(wrapped) => wrapped,
            None => {
                let plain = plain_branch(self.tree, union, value, self.budget)?;
                let position = plain.or_else(|| value.as_object().and_then(|_| only_record(self.tree, union)));
                (position.ok_or_else(|| mismatch(self.tree, id, value))?, value)
            }
        };
        self.write_count(position);
        self.write_value(union.branches[position], value, depth)
    }

    fn write_record(&mut self, record: &Record, members: &[(String, Json)], depth: usize) -> Result<(), PayloadError> {
        self.budget.spend(members.len())?;
        if let Some((name, _)) = members.iter().find(|(name, _)| !self.is_in_default && record.field(name).is_none()) {
            return Err(PayloadError::new("the schema has no such field").in_field(name));
        }
        for (field, value) in record.fields.iter().zip(record.arrange(members)) {
            let result = match value {
                Some(value) => self.write_value(field.type_id, value, depth),
                None => self.write_default(field, depth),
            };
            result.map_err(|error| error.in_field(&field.name))?;
        }
        Ok(())
    }

    fn write_default(&mut self, field: &Field, depth: usize) -> Result<(), PayloadError> {
        let default = field.default.as_ref().ok_or_else(|| PayloadError::new("it is missing, and has no default"))?;
        let was_in_default = std::mem::replace(&mut self.is_in_default, true);
        let result = self.write_value(field.type_id, default, depth);
        self.is_in_default = was_in_default;
        result
    }

    fn write_array(&mut self, item: TypeId, items: &[Json], depth: usize) -> Result<(), PayloadError> {
        self.start_block(items.len());
        for (index, value) in items.iter().enumerate() {
            self.write_value(item, value, depth).map_err(|error| error.at_index(index))?;
        }
        self.write_count(0);
        Ok(())
    }

    fn write_map(&mut self, item: TypeId, members: &[(String, Json)], depth: usize) -> Result<(), PayloadError> {
        self.start_block(members.len());
        for (key, value) in members {
            self.budget.spend(key.len())?;
            self.write_bytes(key.as_bytes());
            self.write_value(item, value, depth).map_err(|error| error.in_field(key))?;
        }
        self.write_count(0);
        Ok(())
    }

    /// Writes a block's item count, unless it is 0. An empty collection has no block, only the final count of zero.
    fn start_block(&mut self, count: usize) {
        if count > 0 {
            self.write_count(count);
        }
    }

    fn write_bytes(&mut self, bytes: &[u8]) {
        self.write_count(bytes.len());
        self.out.extend_from_slice(bytes);
    }

    fn write_count(&mut self, count: usize) {
        encode_varint((count as u64) << 1, &mut self.out);
    }

    fn write_long(&mut self, value: i64) {
        encode_varint(((value << 1) ^ (value >> 63)).cast_unsigned(), &mut self.out);
    }
}

/// Returns the position of a union's only record. An object that fits no branch is encoded as that record, so that the
/// error names the field that is unknown or missing.
fn only_record(tree: &Tree, union: &Union) -> Option<usize> {
    let mut records = (0..union.branches.len()).filter(|at| matches!(tree[union.branches[*at]].kind, Kind::Record(_)));
    let first = records.next()?;
    records.next().is_none().then_some(first)
}

fn mismatch(tree: &Tree, id: TypeId, value: &Json) -> PayloadError {
    let hint = match &tree[id].kind {
        Kind::Fixed(size) => format!(" (a string of {size} code points from 0 to 255)"),
        Kind::Primitive(Primitive::Bytes) => " (a string of code points from 0 to 255)".to_owned(),
        Kind::Primitive(_) | Kind::Array(_) | Kind::Map(_) | Kind::Union(_) | Kind::Record(_) | Kind::Enum(_) => {
            String::new()
        }
    };
    PayloadError::new(format!("{} is not a value of type {}{hint}", excerpt(&value.to_string()), tree.describe(id)))
}
