//! Decides whether a reader's schema accepts the data of a writer's schema.
//!
//! Like Confluent's check, this compares structure. It does not prove that one set of values contains the other, and it
//! ignores `if`, `then`, `else`, `contains` and `propertyNames`.

mod arrays;
mod combinators;
mod objects;
mod values;
mod view;

use std::collections::{HashMap, HashSet};

use self::view::{Shape, View, ViewKey};
use super::model::{Model, ROOT, Type};
use crate::limits::{MAX_DEPTH, MAX_INCOMPATIBILITIES, excerpt};
use crate::{Budget, Comparison, Incompatibility, TooComplex};

/// The maximum nesting of comparisons, which leaves room for two combinators at each level of a schema.
const MAX_LEVELS: usize = 3 * MAX_DEPTH;
/// The budget steps for looking up and storing the verdict on a pair.
const PAIR_STEPS: usize = 8;

/// Returns the incompatibilities between two schemas. Their paths start with `root_name`.
pub(super) fn compare<'a>(
    new: &'a Model,
    old: &'a Model,
    root_name: &'a str,
    comparison: Comparison,
    budget: &'a mut Budget,
) -> Result<Vec<Incompatibility>, TooComplex> {
    let (reader, writer) = comparison.direction.orient(View::new(new, ROOT), View::new(old, ROOT));
    let mut checker = Checker {
        comparison,
        budget,
        level: 0,
        path: vec![Segment::Name(root_name)],
        is_probing: false,
        violations: 0,
        found: Vec::new(),
        verdicts: HashMap::new(),
        assumed: Vec::new(),
        reported: HashSet::new(),
    };

    checker.check(reader, writer)?;
    Ok(checker.found)
}

type Pair = (ViewKey, ViewKey);

struct Checker<'a> {
    comparison: Comparison,
    budget: &'a mut Budget,
    level: usize,
    path: Vec<Segment<'a>>,
    /// Whether to compute only a verdict and report no violations, for example while trying a branch against several
    /// candidates.
    is_probing: bool,
    /// Grows with every violation, including those that are not reported.
    violations: usize,
    found: Vec<Incompatibility>,
    /// Whether each visited pair is compatible. A pair that is still being compared counts as compatible, so that the
    /// comparison of recursive schemas terminates.
    verdicts: HashMap<Pair, bool>,
    /// The pairs with a positive verdict, in order. Each may rely on earlier ones that are still being compared.
    assumed: Vec<Pair>,
    /// The incompatible pairs whose violations are in `found`. A shared subschema is reported at its first path.
    reported: HashSet<Pair>,
}

#[derive(Clone, Copy)]
enum Segment<'a> {
    Name(&'a str),
    Index(usize),
    AnyIndex,
}

/// A violation. The texts may contain `{}`, which stands for `detail`.
struct Rule<'t> {
    name: &'static str,
    description: &'t str,
    /// The fix if the new schema is the reader.
    backward_fix: &'t str,
    /// The fix if the new schema is the writer.
    forward_fix: &'t str,
    detail: &'t str,
}

impl<'t> Rule<'t> {
    const fn new(name: &'static str, description: &'t str, backward_fix: &'t str, forward_fix: &'t str) -> Self {
        Self { name, description, backward_fix, forward_fix, detail: "" }
    }

    const fn named(self, name: &'static str) -> Self {
        Self { name, ..self }
    }

    const fn about(self, detail: &'t str) -> Self {
        Self { detail, ..self }
    }
}

const TYPE_CHANGED: Rule<'static> = Rule::new(
    "TYPE_CHANGED",
    "The reader's type does not accept the values of the writer's type",
    "Restore the old definition, or make it a branch of an `anyOf`",
    "Restore the old definition, and put the new values in another property",
);
const TYPE_NARROWED: Rule<'static> = Rule::new(
    "TYPE_NARROWED",
    "The reader accepts only integers, but the writer allows any number",
    "Keep the type `number`",
    "Keep the type `integer`",
);
const NOT_TYPE_NARROWED: Rule<'static> = Rule::new(
    "NOT_TYPE_NARROWED",
    "The reader's `not` excludes values that the writer allows",
    "Exclude no more values than the old `not` does",
    "Exclude all values that the old `not` does",
);

impl<'a> Checker<'a> {
    /// Returns whether `reader` reads `writer`, and reports the reasons if it does not.
    fn check(&mut self, reader: View<'a>, writer: View<'a>) -> Result<bool, TooComplex> {
        self.budget.spend(PAIR_STEPS)?;
        let pair = (reader.key(), writer.key());
        match self.verdicts.get(&pair) {
            Some(true) => return Ok(true),
            Some(false) if self.is_probing || self.reported.contains(&pair) => {
                self.violations += 1;
                return Ok(false);
            }
            Some(false) | None => {}
        }

        if self.level == MAX_LEVELS {
            return Err(TooComplex);
        }

        let violations = self.violations;
        let assumed = self.assumed.len();

        // Assume that a new pair is compatible. Keep an existing negative verdict: such a pair is compared again only
        // to report the reasons.
        let is_known = !*self.verdicts.entry(pair).or_insert(true);
        if is_known {
            self.reported.insert(pair);
        }

        self.assumed.push(pair);
        self.level += 1;
        self.check_shapes(reader, writer)?;
        self.level -= 1;

        let is_compatible = self.violations == violations;
        if !is_compatible {
            self.reject(pair, assumed);
        }

        Ok(is_compatible)
    }

    /// Marks `pair` as incompatible. Also discards the verdicts of the pairs in `self.assumed[assumed..]`, because they
    /// may have relied on `pair` being compatible.
    fn reject(&mut self, pair: Pair, assumed: usize) {
        for dependent in self.assumed.drain(assumed..) {
            self.verdicts.remove(&dependent);
        }

        self.verdicts.insert(pair, false);
        if !self.is_probing {
            self.reported.insert(pair);
        }
    }

    /// Like [`Self::check`], but a negative verdict is not a violation.
    fn probe(&mut self, reader: View<'a>, writer: View<'a>) -> Result<bool, TooComplex> {
        let saved = (std::mem::replace(&mut self.is_probing, true), self.violations);
        let verdict = self.check(reader, writer);
        (self.is_probing, self.violations) = saved;
        verdict
    }

    /// Runs `check` with `segment` appended to the current path.
    fn at<T>(&mut self, segment: Segment<'a>, check: impl FnOnce(&mut Self) -> T) -> T {
        self.path.push(segment);
        let result = check(self);
        self.path.pop();
        result
    }

    fn check_shapes(&mut self, reader: View<'a>, writer: View<'a>) -> Result<(), TooComplex> {
        self.budget.spend(reader.node.steps + writer.node.steps)?;
        match (reader.shape, writer.shape) {
            (Shape::Any, _) | (_, Shape::Never) => {}
            _ if reader.combinator().or(writer.combinator()).is_some() => self.check_combinators(reader, writer)?,
            (Shape::Typed(read), Shape::Typed(written)) => self.check_types(reader, writer, (read, written))?,
            (Shape::Enum, Shape::Enum) => self.check_enums(reader, writer),
            (Shape::Const, Shape::Const) => self.check_constants(reader, writer),
            (Shape::Not, Shape::Not) => {
                if let (Some(read), Some(written)) = (reader.subschema(&["not"]), writer.subschema(&["not"]))
                    && !self.probe(written, read)?
                {
                    self.report(NOT_TYPE_NARROWED, Some(reader), Some(writer));
                }
            }
            _ => self.report(TYPE_CHANGED, Some(reader), Some(writer)),
        }

        Ok(())
    }

    fn check_types(&mut self, reader: View<'a>, writer: View<'a>, types: (Type, Type)) -> Result<(), TooComplex> {
        match types {
            (Type::Null, Type::Null) | (Type::Boolean, Type::Boolean) => {}
            (Type::Integer | Type::Number, Type::Integer | Type::Number) => {
                if types == (Type::Integer, Type::Number) {
                    self.report(TYPE_NARROWED, Some(reader), Some(writer));
                }
                self.check_numbers(reader, writer);
            }
            (Type::String, Type::String) => self.check_strings(reader, writer),
            (Type::Array, Type::Array) => self.check_arrays(reader, writer)?,
            (Type::Object, Type::Object) => self.check_objects(reader, writer)?,
            _ => self.report(TYPE_CHANGED, Some(reader), Some(writer)),
        }

        Ok(())
    }

    fn report(&mut self, rule: Rule<'_>, reader: Option<View<'a>>, writer: Option<View<'a>>) {
        self.violations += 1;
        if self.is_probing || self.found.len() == MAX_INCOMPATIBILITIES {
            return;
        }

        let direction = self.comparison.direction;
        let (new, old) = direction.orient(reader, writer);
        let (fix, _) = direction.orient(rule.backward_fix, rule.forward_fix);
        let detail = excerpt(rule.detail);

        let path = self.path.iter().enumerate().map(|(position, segment)| match segment {
            Segment::Name(name) => format!("{}{}", if position == 0 { "" } else { "." }, excerpt(name)),
            Segment::Index(index) => format!("[{index}]"),
            Segment::AnyIndex => "[]".to_owned(),
        });
        self.found.push(Incompatibility {
            rule: rule.name,
            path: path.collect(),
            description: rule.description.replace("{}", &detail),
            old: old.map(|view| view.node.summary.clone()),
            new: new.map(|view| view.node.summary.clone()),
            fix: fix.replace("{}", &detail),
        });
    }
}
