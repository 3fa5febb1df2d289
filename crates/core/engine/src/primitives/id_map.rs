//! A hash map for the replicas, and for the state of requests and jobs in flight.

use core::hash::Hash;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

/// A map that is faster than an `OrdMap`, but offers no iteration. Iteration order differs between platforms, which
/// would make the engine nondeterministic.
///
/// The hash function has a fixed seed, so the keys must be ids that the cluster assigns, not values from a client.
#[derive(Debug)]
pub(crate) struct IdMap<K, V>(HashMap<K, V, FixedState>);

impl<K, V> Default for IdMap<K, V> {
    fn default() -> Self {
        Self(HashMap::default())
    }
}

impl<K: Eq + Hash, V> IdMap<K, V> {
    pub(crate) fn get(&self, id: &K) -> Option<&V> {
        self.0.get(id)
    }

    pub(crate) fn get_mut(&mut self, id: &K) -> Option<&mut V> {
        self.0.get_mut(id)
    }

    pub(crate) fn insert(&mut self, id: K, value: V) -> Option<V> {
        self.0.insert(id, value)
    }

    pub(crate) fn remove(&mut self, id: &K) -> Option<V> {
        self.0.remove(id)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
