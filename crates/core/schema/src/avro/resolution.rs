//! Avro's rules of schema resolution, applied to one pair of types at a time.

use ottla_collections::{OrdMap, OrdSet};

use super::name::Name;
use super::tree::{Enum, Field, Kind, Primitive, Record, Tree, TypeId, Union};
use crate::{Budget, TooComplex};

/// A type of the reader, and the type of the writer that it has to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    pub(super) reader: TypeId,
    pub(super) writer: TypeId,
}

/// A rule that a pair violates by itself.
#[derive(Debug, Clone, Copy)]
pub(super) enum Violation<'a> {
    Type,
    Name,
    /// The writer lacks this field of the reader.
    MissingDefault(&'a Field),
    MissingSymbols {
        reader: &'a Enum,
        writer: &'a Enum,
    },
    FixedSize {
        reader: usize,
        writer: usize,
    },
    MissingBranch,
}

/// A pair that another pair depends on.
#[derive(Debug, Clone, Copy)]
pub(super) struct Dependency<'a> {
    pub(super) pair: Pair,
    /// The reader's field that has this type, if the dependent pair is a record.
    pub(super) field: Option<&'a str>,
}

/// What decides whether a pair is compatible.
#[derive(Debug, Default)]
pub(super) struct Conditions<'a> {
    pub(super) violations: Vec<Violation<'a>>,
    pub(super) dependencies: Vec<Dependency<'a>>,
    /// Whether the dependencies are branches of the reader's union. If so, one compatible dependency is enough.
    /// Otherwise, all dependencies must be compatible.
    pub(super) is_choice: bool,
}

pub(super) struct Rules<'a> {
    pub(super) reader: &'a Tree,
    pub(super) writer: &'a Tree,
    /// The reader's types by their names without namespace. This avoids a scan over the branches of a union.
    by_simple_name: OrdMap<&'a str, Vec<TypeId>>,
    by_alias: OrdMap<&'a Name, OrdSet<TypeId>>,
}

impl<'a> Rules<'a> {
    pub(super) fn new(reader: &'a Tree, writer: &'a Tree, budget: &mut Budget) -> Result<Self, TooComplex> {
        let mut rules = Self { reader, writer, by_simple_name: OrdMap::new(), by_alias: OrdMap::new() };
        for (name, &id) in &reader.by_name {
            budget.spend(1)?;
            rules.by_simple_name.entry(&*name.simple).or_default().push(id);

            for alias in reader[id].named.iter().flat_map(|named| &named.aliases) {
                budget.spend(1)?;
                rules.by_alias.entry(alias).or_default().insert(id);
            }
        }

        Ok(rules)
    }

    pub(super) fn conditions(&self, pair: Pair, budget: &mut Budget) -> Result<Conditions<'a>, TooComplex> {
        let reader_tree = self.reader;
        let writer_tree = self.writer;
        let mut found = Conditions::default();
        match (&reader_tree[pair.reader].kind, &writer_tree[pair.writer].kind) {
            (_, Kind::Union(union)) => {
                found.dependencies.extend(union.branches.iter().map(|branch| unnamed(pair.reader, *branch)));
            }
            (Kind::Union(union), _) => return self.choose_branch(union, pair.writer, budget),
            (Kind::Primitive(reader), Kind::Primitive(writer)) if readers_of(*writer).contains(reader) => {}
            (Kind::Array(reader), Kind::Array(writer)) | (Kind::Map(reader), Kind::Map(writer)) => {
                found.dependencies.push(unnamed(*reader, *writer));
            }
            (Kind::Record(reader), Kind::Record(writer)) => {
                found.violations.extend(self.check_name(pair));
                match_fields(reader, writer, &mut found, budget)?;
            }
            (Kind::Enum(reader), Kind::Enum(writer)) => {
                found.violations.extend(self.check_name(pair));
                budget.spend(writer.symbols.len())?;
                if reader.default.is_none() && writer.symbols.iter().any(|it| !reader.positions.contains_key(it)) {
                    found.violations.push(Violation::MissingSymbols { reader, writer });
                }
            }
            (&Kind::Fixed(reader), &Kind::Fixed(writer)) => {
                found.violations.extend(self.check_name(pair));
                if reader != writer {
                    found.violations.push(Violation::FixedSize { reader, writer });
                }
            }
            _ => found.violations.push(Violation::Type),
        }

        Ok(found)
    }

    fn check_name(&self, pair: Pair) -> Option<Violation<'a>> {
        let reader = self.reader[pair.reader].named.as_ref()?;
        let writer = self.writer[pair.writer].named.as_ref()?;
        let is_alias = self.by_alias.get(&writer.name).is_some_and(|ids| ids.contains(&pair.reader));
        (reader.name.simple != writer.name.simple && !is_alias).then_some(Violation::Name)
    }

    /// Finds the branches whose name or kind allows them to read `writer`. A branch with the same full name comes
    /// first.
    fn choose_branch(&self, union: &Union, writer: TypeId, budget: &mut Budget) -> Result<Conditions<'a>, TooComplex> {
        let written = &self.writer[writer];
        let mut names = vec![written.branch_name()];
        if let Kind::Primitive(primitive) = written.kind {
            names.extend(readers_of(primitive).iter().map(|reader| Name::full(reader.keyword())));
        } else if let Some(named) = &written.named {
            let same_name = self.by_simple_name.get(&*named.name.simple).into_iter().flatten();
            let aliased = self.by_alias.get(&named.name).into_iter().flatten();
            names.extend(same_name.chain(aliased).map(|id| self.reader[*id].branch_name()));
        }

        budget.spend(names.len())?;

        let mut seen = OrdSet::new();
        let positions =
            names.iter().filter_map(|name| union.positions.get(name).copied()).filter(|at| seen.insert(*at));
        let dependencies: Vec<_> = positions.map(|at| unnamed(union.branches[at], writer)).collect();
        let violations = if dependencies.is_empty() { vec![Violation::MissingBranch] } else { Vec::new() };
        Ok(Conditions { violations, dependencies, is_choice: true })
    }
}

fn match_fields<'a>(
    reader: &'a Record,
    writer: &Record,
    found: &mut Conditions<'a>,
    budget: &mut Budget,
) -> Result<(), TooComplex> {
    for field in &reader.fields {
        budget.spend(1 + field.aliases.len())?;
        match std::iter::once(&field.name).chain(&field.aliases).find_map(|name| writer.field(name)) {
            Some(written) => {
                let pair = Pair { reader: field.type_id, writer: written.type_id };
                found.dependencies.push(Dependency { pair, field: Some(field.name.as_str()) });
            }
            None if field.default.is_none() => found.violations.push(Violation::MissingDefault(field)),
            None => {}
        }
    }

    Ok(())
}

/// Returns the types that can read `writer`.
const fn readers_of(writer: Primitive) -> &'static [Primitive] {
    match writer {
        Primitive::Null => &[Primitive::Null],
        Primitive::Boolean => &[Primitive::Boolean],
        Primitive::Int => &[Primitive::Int, Primitive::Long, Primitive::Float, Primitive::Double],
        Primitive::Long => &[Primitive::Long, Primitive::Float, Primitive::Double],
        Primitive::Float => &[Primitive::Float, Primitive::Double],
        Primitive::Double => &[Primitive::Double],
        Primitive::Bytes | Primitive::String => &[Primitive::Bytes, Primitive::String],
    }
}

const fn unnamed(reader: TypeId, writer: TypeId) -> Dependency<'static> {
    Dependency { pair: Pair { reader, writer }, field: None }
}
