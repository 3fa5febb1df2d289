//! The ordered map.

use core::borrow::Borrow;
use core::cmp::Ordering;
use core::ops::{Index, RangeBounds};
use core::{fmt, mem};

use crate::chunks::Chunks;
use crate::entry::{Entry, OccupiedEntry, VacantEntry};
use crate::iter::{Entries, Exclusive, IntoIter, IntoKeys, IntoValues, Iter, IterMut, Keys, Shared, Values, ValuesMut};

/// A map that iterates in ascending order of its keys.
///
/// A lookup takes two binary searches. An insertion or a removal also moves up to one chunk of entries, which is about
/// 4 KiB. If it adds or removes a chunk, it moves up to 24 bytes for each other chunk too.
#[derive(Clone)]
pub struct OrdMap<K, V>(pub(crate) Chunks<K, V>);

impl<K, V> OrdMap<K, V> {
    /// Returns an empty map, without allocating.
    pub const fn new() -> Self {
        Self(Chunks::new())
    }

    /// Returns the number of entries.
    pub const fn len(&self) -> usize {
        self.0.len
    }

    /// Returns whether the map has no entries.
    pub const fn is_empty(&self) -> bool {
        self.0.len == 0
    }

    /// Removes all entries, and releases their memory.
    pub fn clear(&mut self) {
        *self = Self::new();
    }

    /// Returns the entry with the lowest key.
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        Some(self.0.get(self.0.first()?))
    }

    /// Returns the entry with the highest key.
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        Some(self.0.get(self.0.last()?))
    }

    /// Returns the place of the lowest key.
    pub fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        Some(OccupiedEntry { position: self.0.first()?, chunks: &mut self.0 })
    }

    /// Removes the entry with the lowest key, and returns it.
    #[inline]
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        Some(self.0.remove(self.0.first()?))
    }

    /// Removes the entry with the highest key, and returns it.
    pub fn pop_last(&mut self) -> Option<(K, V)> {
        Some(self.0.remove(self.0.last()?))
    }

    /// Removes the entries for which `keep` returns false. Visits the entries in order.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.0.retain(&mut keep);
    }

    /// Iterates over the entries.
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter(Entries::all(self.0.list.iter()))
    }

    /// Iterates over the entries, with mutable values.
    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        IterMut(Entries::all(self.0.list.iter_mut()))
    }

    /// Iterates over the keys.
    pub fn keys(&self) -> Keys<'_, K, V> {
        Keys(self.iter().0)
    }

    /// Iterates over the values.
    pub fn values(&self) -> Values<'_, K, V> {
        Values(self.iter().0)
    }

    /// Iterates over the values, mutably.
    pub fn values_mut(&mut self) -> ValuesMut<'_, K, V> {
        ValuesMut(self.iter_mut().0)
    }

    /// Converts the map into its keys.
    pub fn into_keys(self) -> IntoKeys<K, V> {
        IntoKeys(self.into_iter().0)
    }

    /// Converts the map into its values.
    pub fn into_values(self) -> IntoValues<K, V> {
        IntoValues(self.into_iter().0)
    }
}

impl<K: Ord, V> OrdMap<K, V> {
    /// Returns the value of `key`.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(self.get_key_value(key)?.1)
    }

    /// Returns the entry of `key`.
    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        Some(self.0.get(self.0.search(key).ok()?))
    }

    /// Returns the value of `key`, mutably.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        Some(self.0.value_mut(self.0.search(key).ok()?))
    }

    /// Returns the stored key that equals `key`, and its value mutably.
    pub fn get_key_value_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(&K, &mut V)>
    where
        K: Borrow<Q>,
    {
        Some(self.0.get_mut(self.0.search(key).ok()?))
    }

    /// Like [`Self::get_key_value_mut`], but first inserts the entry that `create` returns if `key` is missing. Unlike
    /// [`Self::entry`], this needs no owned key for an entry that exists.
    ///
    /// # Panics
    /// The created key does not equal `key`.
    pub fn get_or_insert_with<Q: Ord + ?Sized>(&mut self, key: &Q, create: impl FnOnce() -> (K, V)) -> (&K, &mut V)
    where
        K: Borrow<Q>,
    {
        match self.0.search(key) {
            Ok(at) => self.0.get_mut(at),
            Err(gap) => {
                let (owned, value) = create();
                self.0.insert(gap, owned, value);
                self.get_key_value_mut(key).expect("the created key equals the requested one")
            }
        }
    }

    /// Returns whether the map contains `key`.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.0.search(key).is_ok()
    }

    /// Returns the place of `key`, to insert, change or remove its value.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.0.search(&key) {
            Ok(position) => Entry::Occupied(OccupiedEntry { chunks: &mut self.0, position }),
            Err(position) => Entry::Vacant(VacantEntry { chunks: &mut self.0, position, key }),
        }
    }

    /// Sets the value of `key`, and returns the previous one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.0.search(&key) {
            Ok(position) => Some(mem::replace(self.0.value_mut(position), value)),
            Err(position) => {
                self.0.insert(position, key, value);
                None
            }
        }
    }

    /// Removes the entry of `key`, and returns its value.
    #[inline]
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        Some(self.remove_entry(key)?.1)
    }

    /// Removes the entry of `key`, and returns it.
    #[inline]
    pub fn remove_entry<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        Some(self.0.remove(self.0.search(key).ok()?))
    }

    /// Removes the entries whose keys are at least `key`, and returns them.
    pub fn split_off<Q: Ord + ?Sized>(&mut self, key: &Q) -> Self
    where
        K: Borrow<Q>,
    {
        let (Ok(position) | Err(position)) = self.0.search(key);
        Self(self.0.split_off(position))
    }

    /// Iterates over the entries whose keys are in `range`. Unlike in `BTreeMap`, a reversed range is empty.
    pub fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, range: R) -> Iter<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let span = self.0.span(range.start_bound(), range.end_bound());
        Iter(span.map(|span| Shared::between(&self.0.list, span)).unwrap_or_default())
    }

    /// Like [`Self::range`], with mutable values.
    pub fn range_mut<Q: Ord + ?Sized, R: RangeBounds<Q>>(&mut self, range: R) -> IterMut<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let span = self.0.span(range.start_bound(), range.end_bound());
        IterMut(span.map(|span| Exclusive::between(&mut self.0.list, span)).unwrap_or_default())
    }
}

impl<K, V> Default for OrdMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for OrdMap<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_map().entries(self).finish()
    }
}

// Equal maps can be divided into chunks differently, so the comparisons cannot be derived.
impl<K: PartialEq, V: PartialEq> PartialEq for OrdMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for OrdMap<K, V> {}

impl<K: PartialOrd, V: PartialOrd> PartialOrd for OrdMap<K, V> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.iter().partial_cmp(other)
    }
}

impl<K: Ord, V: Ord> Ord for OrdMap<K, V> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other)
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for OrdMap<K, V> {
    type Output = V;

    /// Panics if the map does not contain `key`.
    #[track_caller]
    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the caller checked that the map contains the key")
    }
}

impl<K: Ord, V> Extend<(K, V)> for OrdMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for OrdMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for OrdMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        Self::from_iter(entries)
    }
}

impl<K, V> IntoIterator for OrdMap<K, V> {
    type Item = (K, V);
    type IntoIter = IntoIter<K, V>;

    fn into_iter(self) -> Self::IntoIter {
        IntoIter(Entries::all(self.0.list.into_iter()))
    }
}

impl<'a, K, V> IntoIterator for &'a OrdMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut OrdMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}
