//! A map from resource patterns to values, which finds the patterns that match a resource.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use core::ops::Bound;

use super::{Acl, PatternType, ResourceType, WILDCARD};

/// One value for each resource pattern.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Patterns<T>(BTreeMap<(ResourceType, PatternType), BTreeMap<Box<str>, T>>);

impl<T: Default + PartialEq> Patterns<T> {
    /// Changes the value for an ACL's pattern. A pattern is stored only while its value differs from the default.
    pub(super) fn update(&mut self, acl: &Acl, change: impl FnOnce(&mut T)) {
        let kind = (acl.resource_type, acl.pattern_type);
        let name = acl.resource_name.as_str();
        let by_name = self.0.entry(kind).or_default();
        let value = by_name.entry(name.into()).or_default();
        change(value);

        if *value == T::default() {
            by_name.remove(name);
        }
        if by_name.is_empty() {
            self.0.remove(&kind);
        }
    }
}

impl<T> Patterns<T> {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn get(&self, resource_type: ResourceType, pattern_type: PatternType, name: &str) -> Option<&T> {
        self.0.get(&(resource_type, pattern_type))?.get(name)
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &T> {
        self.0.values().flat_map(BTreeMap::values)
    }

    /// Returns the values of all patterns for one type of resource.
    pub(super) fn of_type(&self, resource_type: ResourceType) -> impl Iterator<Item = &T> {
        self.0.iter().filter(move |((it, _), _)| *it == resource_type).flat_map(|(_, by_name)| by_name.values())
    }

    /// Returns the value of each pattern that matches a resource, from the most specific pattern to the wildcard.
    pub(super) fn matching<'a>(&'a self, resource_type: ResourceType, name: &str) -> impl Iterator<Item = &'a T> {
        let literal = move |name| self.get(resource_type, PatternType::Literal, name);
        literal(name).into_iter().chain(self.prefixes_of(resource_type, name)).chain(literal(WILDCARD))
    }

    /// Returns the value of each prefix of `name`, longest first.
    pub(super) fn prefixes_of<'a>(&'a self, kind: ResourceType, name: &str) -> impl Iterator<Item = &'a T> {
        let prefixed = self.0.get(&(kind, PatternType::Prefixed));
        let mut upper = Bound::Included(name);
        core::iter::from_fn(move || {
            loop {
                let (candidate, value) = prefixed?.range::<str, _>((Bound::Unbounded, upper)).next_back()?;
                if name.starts_with(&**candidate) {
                    upper = Bound::Excluded(&name[..candidate.len()]);
                    return Some(value);
                }

                // Continue the search at the common prefix of `name` and `candidate`. This skips no match, because
                // every longer prefix of `name` sorts after `candidate`.
                let common = candidate.chars().zip(name.chars()).take_while(|(one, other)| one == other);
                upper = Bound::Included(&name[..common.map(|(it, _)| it.len_utf8()).sum()]);
            }
        })
    }
}
