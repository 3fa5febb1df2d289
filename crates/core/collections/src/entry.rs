//! The result of [`OrdMap::entry`](crate::OrdMap::entry).

use crate::chunks::{Chunks, Position};

/// The place of a key in a map.
pub enum Entry<'a, K, V> {
    /// The map contains the key.
    Occupied(OccupiedEntry<'a, K, V>),
    /// The map does not contain the key.
    Vacant(VacantEntry<'a, K, V>),
}

/// The place of a key that the map contains.
pub struct OccupiedEntry<'a, K, V> {
    pub(crate) chunks: &'a mut Chunks<K, V>,
    pub(crate) position: Position,
}

/// The place of a key that the map does not contain.
pub struct VacantEntry<'a, K, V> {
    pub(crate) chunks: &'a mut Chunks<K, V>,
    pub(crate) position: Position,
    pub(crate) key: K,
}

impl<'a, K, V> Entry<'a, K, V> {
    /// Returns the value, after inserting `default` if there is none.
    pub fn or_insert(self, default: V) -> &'a mut V {
        self.or_insert_with(|| default)
    }

    /// Returns the value, after inserting the result of `default` if there is none.
    pub fn or_insert_with(self, default: impl FnOnce() -> V) -> &'a mut V {
        match self {
            Self::Occupied(entry) => entry.into_mut(),
            Self::Vacant(entry) => entry.insert(default()),
        }
    }

    /// Returns the value, after inserting the default value if there is none.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }

    /// Calls `modify` with the value, if there is one.
    pub fn and_modify(mut self, modify: impl FnOnce(&mut V)) -> Self {
        if let Self::Occupied(entry) = &mut self {
            modify(entry.get_mut());
        }
        self
    }
}

impl<'a, K, V> OccupiedEntry<'a, K, V> {
    /// Returns the key.
    pub fn key(&self) -> &K {
        self.chunks.get(self.position).0
    }

    /// Returns the value.
    pub fn get(&self) -> &V {
        self.chunks.get(self.position).1
    }

    /// Returns the value, for as long as the entry is borrowed.
    pub fn get_mut(&mut self) -> &mut V {
        self.chunks.value_mut(self.position)
    }

    /// Returns the value, for as long as the map is borrowed.
    pub fn into_mut(self) -> &'a mut V {
        self.chunks.value_mut(self.position)
    }

    /// Removes the entry from the map, and returns its value.
    pub fn remove(self) -> V {
        self.remove_entry().1
    }

    /// Removes the entry from the map, and returns it.
    pub fn remove_entry(self) -> (K, V) {
        self.chunks.remove(self.position)
    }
}

impl<'a, K, V> VacantEntry<'a, K, V> {
    /// Inserts the key with `value`.
    pub fn insert(self, value: V) -> &'a mut V {
        self.chunks.insert(self.position, self.key, value)
    }
}
