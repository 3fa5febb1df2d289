//! Finds the owner that holds the most of a resource.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::hash::Hash;

use ottla_collections::OrdSet;

/// Numbered items and their owners. A lower number means an older item. Every operation takes logarithmic time.
#[derive(Debug)]
pub(crate) struct Holdings<O> {
    owners: HashMap<u64, O>,
    items: HashMap<O, OrdSet<u64>>,
    /// Each owner's number of items, and its oldest item.
    ranking: OrdSet<(usize, Reverse<u64>)>,
}

impl<O> Default for Holdings<O> {
    fn default() -> Self {
        Self { owners: HashMap::new(), items: HashMap::new(), ranking: OrdSet::new() }
    }
}

impl<O: Clone + Eq + Hash> Holdings<O> {
    pub(crate) fn insert(&mut self, item: u64, owner: O) {
        self.edit(owner.clone(), |items| items.insert(item));
        assert!(self.owners.insert(item, owner).is_none(), "item {item} has two owners");
    }

    /// Returns the item's owner, or `None` if the item is unknown.
    pub(crate) fn remove(&mut self, item: u64) -> Option<O> {
        let owner = self.owners.remove(&item)?;
        self.edit(owner.clone(), |items| items.remove(&item));
        Some(owner)
    }

    pub(crate) fn len(&self) -> usize {
        self.owners.len()
    }

    pub(crate) fn count_of(&self, owner: &O) -> usize {
        self.items.get(owner).map_or(0, OrdSet::len)
    }

    /// Returns the oldest item of the owner with the most items, and the number of that owner's items.
    pub(crate) fn oldest_of_largest(&self) -> Option<(u64, usize)> {
        self.ranking.last().map(|(count, Reverse(item))| (*item, *count))
    }

    fn edit(&mut self, owner: O, edit: impl FnOnce(&mut OrdSet<u64>) -> bool) {
        let rank = |items: &OrdSet<u64>| Some((items.len(), Reverse(*items.first()?)));
        let mut items = self.items.remove(&owner).unwrap_or_default();
        rank(&items).map(|old| self.ranking.remove(&old));
        edit(&mut items);

        if let Some(new) = rank(&items) {
            self.ranking.insert(new);
            self.items.insert(owner, items);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn largest_owner_loses_its_oldest_item_first_and_nothing_is_left_behind() {
        let mut holdings = Holdings::default();
        (0..).zip("abbbac".chars()).for_each(|(item, owner)| holdings.insert(item, owner));
        assert_eq!((holdings.len(), holdings.count_of(&'a'), holdings.oldest_of_largest()), (6, 2, Some((1, 3))));
        let evict = || holdings.oldest_of_largest().and_then(|(item, _)| holdings.remove(item));
        assert_eq!(std::iter::from_fn(evict).collect::<String>(), "babbac");
        assert!(holdings.items.is_empty() && holdings.remove(0).is_none());
    }
}
