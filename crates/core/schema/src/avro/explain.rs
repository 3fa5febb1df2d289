//! Describes a violation, and the change to the new schema that removes it.

use super::resolution::{Pair, Rules, Violation};
use super::tree::{Enum, Field, Kind, Tree, list};
use crate::limits::excerpt;
use crate::{Direction, Incompatibility};

const MISSING_UNION_BRANCH: &str = "MISSING_UNION_BRANCH";

/// A violation, and where it occurs.
pub(super) struct Finding<'a> {
    pub(super) violation: Violation<'a>,
    /// The types that violate the rule.
    pub(super) pair: Pair,
    /// The types of the field at `path`.
    pub(super) declared: Pair,
    pub(super) path: String,
    /// Whether the path passes through a branch of one of the reader's unions.
    pub(super) is_in_branch: bool,
}

pub(super) fn explain(rules: &Rules<'_>, direction: Direction, finding: Finding<'_>) -> Incompatibility {
    let Finding { violation, pair, declared, mut path, is_in_branch } = finding;
    let text = match violation {
        Violation::Type => type_mismatch(rules, pair, declared),
        Violation::Name => name_mismatch(rules, pair),
        Violation::MissingDefault(field) => {
            path = format!("{path}.{}", excerpt(&field.name));
            missing_default(rules.reader, field)
        }
        Violation::MissingSymbols { reader, writer } => missing_symbols(reader, writer),
        Violation::FixedSize { reader, writer } => fixed_size(reader, writer),
        Violation::MissingBranch => missing_branch(rules, pair, declared),
    };

    let (new, old) = direction.orient(Some(text.reader), text.writer);
    let (fix, _) = direction.orient(text.reader_fix, text.writer_fix);

    // As in Java, report any failure inside a union branch as `MISSING_UNION_BRANCH`. `path` and `fix` still describe
    // the underlying cause.
    let rule = if is_in_branch { MISSING_UNION_BRANCH } else { text.rule };
    Incompatibility { rule, path, description: text.description, old, new, fix }
}

/// An explanation in terms of the reader and the writer, either of which can be the new schema.
struct Text {
    rule: &'static str,
    description: String,
    reader: String,
    writer: Option<String>,
    /// The fix if the reader is the new schema.
    reader_fix: String,
    /// The fix if the writer is the new schema.
    writer_fix: String,
}

fn type_mismatch(rules: &Rules<'_>, pair: Pair, declared: Pair) -> Text {
    let reader = rules.reader.describe(declared.reader);
    let writer = rules.writer.describe(declared.writer);

    let read = rules.reader.describe(pair.reader);
    let written = rules.writer.describe(pair.writer);
    Text {
        rule: "TYPE_MISMATCH",
        description: format!("A value written as {written} cannot be read as {read}"),
        reader_fix: format!("Keep the type {writer}, or use a union that also accepts {written}"),
        writer_fix: format!("Keep the type {reader}, and put other values in a new field"),
        reader,
        writer: Some(writer),
    }
}

fn name_mismatch(rules: &Rules<'_>, pair: Pair) -> Text {
    let read = &rules.reader[pair.reader];
    let written = &rules.writer[pair.writer];
    let reader = read.label();
    let writer = written.label();

    // If the writer's name has no namespace, suggest an alias with a leading dot. Without the dot, the alias would
    // inherit the reader's namespace.
    let dot = if reader.contains('.') && !writer.contains('.') { "." } else { "" };
    Text {
        rule: "NAME_MISMATCH",
        description: format!("The type {reader} cannot read {writer}: the names differ, and no alias matches"),
        reader_fix: format!("Add \"{dot}{writer}\" to the aliases of {reader}, or keep the name {writer}"),
        writer_fix: format!("Keep the name {reader}"),
        reader: format!("{} {reader}", read.keyword()),
        writer: Some(format!("{} {writer}", written.keyword())),
    }
}

fn missing_default(tree: &Tree, field: &Field) -> Text {
    let name = excerpt(&field.name);
    let field_type = tree.describe(field.type_id);

    let is_null = |id: &usize| tree[*id].keyword() == "null";
    let is_nullable = is_null(&field.type_id)
        || matches!(&tree[field.type_id].kind, Kind::Union(union) if union.branches.iter().any(is_null));
    let default = if is_nullable { "\"default\": null" } else { "a \"default\"" };
    Text {
        rule: "READER_FIELD_MISSING_DEFAULT_VALUE",
        description: "The reader's field has no default, and the writer does not write it".to_owned(),
        reader_fix: format!("Add {default} to the field {name}, or if it was renamed, add its old name to its aliases"),
        writer_fix: format!("Keep the field {name}; it can be removed only after a version that gives it a default"),
        reader: format!("{name}: {field_type}"),
        writer: None,
    }
}

fn missing_symbols(reader: &Enum, writer: &Enum) -> Text {
    let describe = |it: &Enum| format!("enum {{{}}}", list(it.symbols.iter().map(|symbol| excerpt(symbol))));
    let missing = list(writer.symbols.iter().filter(|it| !reader.positions.contains_key(*it)).map(|it| excerpt(it)));
    Text {
        rule: "MISSING_ENUM_SYMBOLS",
        description: format!("The reader's enum has no default, and lacks symbols that the writer has: {missing}"),
        reader_fix: format!("Keep {missing} in the enum, or add a \"default\" symbol to the enum itself"),
        writer_fix: format!(
            "Remove {missing}; symbols can be added only after a version that gives the enum a default"
        ),
        reader: describe(reader),
        writer: Some(describe(writer)),
    }
}

fn fixed_size(reader: usize, writer: usize) -> Text {
    Text {
        rule: "FIXED_SIZE_MISMATCH",
        description: format!("A fixed type of {writer} bytes cannot be read as one of {reader} bytes"),
        reader_fix: format!("Keep the size {writer}"),
        writer_fix: format!("Keep the size {reader}"),
        reader: format!("fixed({reader})"),
        writer: Some(format!("fixed({writer})")),
    }
}

fn missing_branch(rules: &Rules<'_>, pair: Pair, declared: Pair) -> Text {
    let union = rules.reader.describe(pair.reader);
    let written = rules.writer.describe(pair.writer);
    Text {
        rule: MISSING_UNION_BRANCH,
        description: format!("No branch of the reader's union can read {written}"),
        reader_fix: format!("Add {written} to the union"),
        writer_fix: format!("Remove {written}, and use only types that {union} can read"),
        reader: rules.reader.describe(declared.reader),
        writer: Some(rules.writer.describe(declared.writer)),
    }
}
