//! Decides what an input means where Avro's own JSON encoding and plain JSON overlap.
//!
//! In a union, `{"email": value}` can name the branch `email`, or be a record or a map with that key. Only the whole
//! value tells which of the two fits. The result for each pair of a type and an object or array is remembered, so that
//! nested unions take linear time.

use ottla_collections::OrdMap;

use super::tree::{Kind, Tree, TypeId, Union};
use super::union::{Origin, accepts, needs_wrapper, plain_branch, unwrap_branch};
use crate::json::Json;
use crate::limits::descend;
use crate::{Budget, TooComplex};

/// Where a value stands in an input. It decides which strings could be a decimal's bytes in Avro's JSON encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// In `{"type": value}`, which is typical of Avro's JSON encoding.
    NamedBranch,
    /// In a union, without the name that Avro's JSON encoding requires.
    PlainBranch,
    OutsideUnion,
}

impl Place {
    /// Returns whether `value` is the ordinary way to put a number in quotes here, whatever its bytes would mean.
    pub(super) fn is_quoted_number(self, value: &Json) -> bool {
        let Some(text) = value.as_str() else { return false };
        let unsigned = text.strip_prefix('-').unwrap_or(text);
        let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
        let is_whole = |part: &str| is_digits(part) && (part == "0" || !part.starts_with('0'));
        let has_fraction = unsigned.split_once('.').is_some_and(|(whole, rest)| is_whole(whole) && is_digits(rest));

        match self {
            Self::NamedBranch => false,
            Self::PlainBranch => has_fraction || is_whole(unsigned),
            Self::OutsideUnion => has_fraction,
        }
    }
}

/// One way to read the value of a union.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading<'a> {
    /// The index of the branch.
    pub(super) position: usize,
    /// The value of the branch.
    pub(super) value: &'a Json,
    pub(super) place: Place,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Choice<'a> {
    /// No branch is named, and none accepts the outermost level.
    None,
    /// The reading to encode. If it does not fit, no other does, and its error is the most helpful one.
    One(Reading<'a>),
    /// Both fit, and the decoder shows neither in this form.
    Both { named: Reading<'a>, plain: Reading<'a> },
}

/// Chooses the readings of one input, which must outlive it.
pub(super) struct Chooser<'a> {
    tree: &'a Tree,
    /// Whether an object or array, identified by its address, fits a type.
    known: OrdMap<(TypeId, *const Json), bool>,
}

impl<'a> Chooser<'a> {
    pub(super) fn new(tree: &'a Tree) -> Self {
        Self { tree, known: OrdMap::new() }
    }

    pub(super) fn choose<'v>(
        &mut self,
        union: &Union,
        value: &'v Json,
        depth: usize,
        budget: &mut Budget,
    ) -> Result<Choice<'v>, TooComplex> {
        let as_plain = |position| Reading { position, value, place: Place::PlainBranch };
        let plain = plain_branch(self.tree, union, value, Origin::Input, budget)?.map(as_plain);
        let Some((position, inner)) = unwrap_branch(union, value) else {
            return Ok(plain.map_or(Choice::None, Choice::One));
        };

        let named = Reading { position, value: inner, place: Place::NamedBranch };
        let is_key = is_key_of_branch(self.tree, union, named);
        let Some(plain) = plain else {
            return Ok(Choice::One(if is_key { as_plain(position) } else { named }));
        };

        let fits_named = self.fits(union.branches[position], inner, depth, budget)?;
        if fits_named && needs_wrapper(self.tree, union, position, inner, budget)? {
            return Ok(Choice::One(named));
        }

        let fits_plain = self.fits(union.branches[plain.position], value, depth, budget)?;
        Ok(match (fits_named, fits_plain) {
            (true, true) => Choice::Both { named, plain },
            (false, true) => Choice::One(plain),
            (false, false) if is_key => Choice::One(plain),
            (_, false) => Choice::One(named),
        })
    }

    /// Returns whether `value` has a reading as the type. An ambiguous value fits, so that the encoder reports it.
    fn fits(&mut self, id: TypeId, value: &Json, depth: usize, budget: &mut Budget) -> Result<bool, TooComplex> {
        let depth = descend(depth)?;
        budget.spend(1 + value.as_str().map_or(0, str::len) / 64)?;
        if !matches!(value, Json::Object(_) | Json::Array(_)) {
            return self.check(id, value, depth, budget);
        }

        let key = (id, std::ptr::from_ref(value));
        if let Some(fits) = self.known.get(&key) {
            return Ok(*fits);
        }

        let fits = self.check(id, value, depth, budget)?;
        self.known.insert(key, fits);
        Ok(fits)
    }

    fn check(&mut self, id: TypeId, value: &Json, depth: usize, budget: &mut Budget) -> Result<bool, TooComplex> {
        let tree = self.tree;
        // A conversion creates no nested object or array, so `known` never has the address of a temporary.
        let Ok(stored) = tree[id].logical.map(|logical| logical.encode(value)).transpose() else { return Ok(false) };
        let value = stored.as_deref().unwrap_or(value);

        let parts: Vec<(TypeId, &Json)> = match (&tree[id].kind, value) {
            (Kind::Union(union), _) => match self.choose(union, value, depth, budget)? {
                Choice::None => return Ok(false),
                Choice::One(reading) => vec![(union.branches[reading.position], reading.value)],
                Choice::Both { .. } => return Ok(true),
            },
            (kind, _) if !accepts(kind, value, budget)? => return Ok(false),
            (Kind::Array(item), Json::Array(items)) => items.iter().map(|part| (*item, part)).collect(),
            (Kind::Map(item), Json::Object(members)) => members.iter().map(|(_, part)| (*item, part)).collect(),
            (Kind::Record(record), Json::Object(members)) => {
                members.iter().filter_map(|(name, part)| Some((record.field(name)?.type_id, part))).collect()
            }
            _ => Vec::new(),
        };

        for (id, part) in parts {
            if !self.fits(id, part, depth, budget)? {
                return Ok(false);
            }
        }

        Ok(true)
    }
}

/// Returns whether the name must be a key in the branch's own value, because what follows the name is not an object.
fn is_key_of_branch(tree: &Tree, union: &Union, named: Reading<'_>) -> bool {
    let branch = &tree[union.branches[named.position]];
    let has_key = match &branch.kind {
        Kind::Record(record) => record.field(&branch.branch_name().to_string()).is_some(),
        Kind::Map(_) => true,
        Kind::Primitive(_) | Kind::Array(_) | Kind::Union(_) | Kind::Enum(_) | Kind::Fixed(_) => false,
    };
    has_key && named.value.as_object().is_none()
}
