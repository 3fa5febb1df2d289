//! The types of a schema, in an arena. Types refer to each other by index, so cycles and long chains need no recursion
//! to build or drop.

use std::ops::Index;

use ottla_collections::OrdMap;

use super::name::Name;
use crate::Logical;
use crate::json::Json;
use crate::limits::excerpt;

/// A position in [`Tree::types`].
pub(super) type TypeId = usize;

/// The JSON members that Avro does not interpret, such as `logicalType`, in their original order.
pub(super) type Attributes = Vec<(String, Json)>;

#[derive(Debug, Default)]
pub(super) struct Tree {
    /// The types that the references define, followed by the schema's own.
    pub(super) types: Vec<Type>,
    /// The number of entries at the start of `types` that come from referenced schemas.
    pub(super) referenced_count: usize,
    pub(super) by_name: OrdMap<Name, TypeId>,
    pub(super) root: TypeId,
}

impl Tree {
    /// Returns a short form of a type for messages, such as `array<int>` or `[null, geo.Depot]`.
    pub(super) fn describe(&self, id: TypeId) -> String {
        excerpt(&self.outline(id, 3))
    }

    fn outline(&self, id: TypeId, levels: usize) -> String {
        let Some(levels) = levels.checked_sub(1) else { return self[id].label() };
        match &self[id].kind {
            Kind::Array(inner) | Kind::Map(inner) => {
                format!("{}<{}>", self[id].keyword(), self.outline(*inner, levels))
            }
            Kind::Union(union) => format!("[{}]", list(union.branches.iter().map(|it| self.outline(*it, levels)))),
            Kind::Primitive(_) | Kind::Record(_) | Kind::Enum(_) | Kind::Fixed(_) => self[id].label(),
        }
    }

    /// Returns whether a payload is a bare `bytes` value, which serializers write without a length.
    pub(super) fn is_raw_bytes(&self) -> bool {
        matches!(self[self.root].kind, Kind::Primitive(Primitive::Bytes))
    }
}

impl Index<TypeId> for Tree {
    type Output = Type;

    fn index(&self, id: TypeId) -> &Type {
        &self.types[id]
    }
}

#[derive(Debug)]
pub(super) struct Type {
    pub(super) kind: Kind,
    /// `Some` if and only if the type is a record, an enum or a fixed.
    pub(super) named: Option<Box<Named>>,
    pub(super) attributes: Attributes,
    /// What the attributes say about the meaning of a value. Only the conversions to and from JSON depend on it.
    pub(super) logical: Option<Logical>,
}

impl Type {
    /// Returns the value of `type` in the definition, or `union`.
    pub(super) fn keyword(&self) -> &'static str {
        match &self.kind {
            Kind::Primitive(primitive) => primitive.keyword(),
            Kind::Array(_) => "array",
            Kind::Map(_) => "map",
            Kind::Union(_) => "union",
            Kind::Record(Record { is_error: true, .. }) => "error",
            Kind::Record(_) => "record",
            Kind::Enum(_) => "enum",
            Kind::Fixed(_) => "fixed",
        }
    }

    /// Returns the name that identifies this type in a union: its full name if it has one, or else its keyword.
    pub(super) fn branch_name(&self) -> Name {
        self.named.as_ref().map_or_else(|| Name::full(self.keyword()), |named| named.name.clone())
    }

    /// Returns [`Self::branch_name`], shortened for messages.
    pub(super) fn label(&self) -> String {
        excerpt(&self.branch_name().to_string())
    }
}

#[derive(Debug)]
pub(super) struct Named {
    pub(super) name: Name,
    pub(super) doc: Option<String>,
    pub(super) aliases: Vec<Name>,
}

#[derive(Debug)]
pub(super) enum Kind {
    Primitive(Primitive),
    Array(TypeId),
    Map(TypeId),
    Union(Union),
    Record(Record),
    Enum(Enum),
    /// The size in bytes.
    Fixed(usize),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Primitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

impl Primitive {
    pub(super) fn from_keyword(keyword: &str) -> Option<Self> {
        [Self::Null, Self::Boolean, Self::Int, Self::Long, Self::Float, Self::Double, Self::Bytes, Self::String]
            .into_iter()
            .find(|primitive| primitive.keyword() == keyword)
    }

    pub(super) const fn keyword(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes => "bytes",
            Self::String => "string",
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Union {
    /// No branch is itself a union.
    pub(super) branches: Vec<TypeId>,
    /// The index of each branch, by its [`Type::branch_name`].
    pub(super) positions: OrdMap<Name, usize>,
}

#[derive(Debug, Default)]
pub(super) struct Record {
    /// Whether the definition says `error` instead of `record`. Only printing depends on it.
    pub(super) is_error: bool,
    pub(super) fields: Vec<Field>,
    /// The index of each field, by its name.
    pub(super) positions: OrdMap<String, usize>,
}

impl Record {
    pub(super) fn field(&self, name: &str) -> Option<&Field> {
        self.positions.get(name).map(|position| &self.fields[*position])
    }

    /// Returns the value that `members` has for each field, in field order. Unknown members are skipped.
    pub(super) fn arrange<'a>(&self, members: &'a [(String, Json)]) -> Vec<Option<&'a Json>> {
        let mut values = vec![None; self.fields.len()];
        for (name, value) in members {
            if let Some(position) = self.positions.get(name) {
                values[*position] = Some(value);
            }
        }
        values
    }
}

#[derive(Debug)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) type_id: TypeId,
    pub(super) doc: Option<String>,
    /// `"default":null` is `Some(Json::Null)`, which differs from having no default.
    pub(super) default: Option<Json>,
    /// `descending` or `ignore`, or `None` for ascending.
    pub(super) order: Option<&'static str>,
    pub(super) aliases: Vec<String>,
    pub(super) attributes: Attributes,
}

#[derive(Debug)]
pub(super) struct Enum {
    pub(super) symbols: Vec<String>,
    /// The index of each symbol.
    pub(super) positions: OrdMap<String, usize>,
    /// The symbol that a reader substitutes for one that it does not know.
    pub(super) default: Option<String>,
}

/// Joins the first few items for a message.
pub(super) fn list(mut items: impl Iterator<Item = String>) -> String {
    let mut shown: Vec<_> = items.by_ref().take(8).collect();
    shown.extend(items.next().map(|_| "...".to_owned()));
    shown.join(", ")
}
