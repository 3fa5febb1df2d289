//! Responses that wait for several results.

use ottla_collections::OrdMap;

/// Partly built responses by key, each with the number of results that it still waits for.
#[derive(Debug)]
pub(crate) struct PartialResponses<K, R> {
    pending: OrdMap<K, (R, usize)>,
}

impl<K, R> Default for PartialResponses<K, R> {
    fn default() -> Self {
        Self { pending: OrdMap::new() }
    }
}

impl<K: Ord, R> PartialResponses<K, R> {
    /// Adds a response that waits for `results` results. If `results` is zero, returns the response instead.
    #[must_use]
    pub(crate) fn insert(&mut self, key: K, response: R, results: usize) -> Option<R> {
        if results == 0 {
            return Some(response);
        }
        self.pending.insert(key, (response, results));
        None
    }

    /// Records one result. Returns the response once all of its results have arrived.
    #[must_use]
    pub(crate) fn add_result(&mut self, key: &K, record: impl FnOnce(&mut R)) -> Option<R> {
        let (response, remaining) = self.pending.get_mut(key)?;
        record(response);
        *remaining -= 1;
        if *remaining == 0 { self.remove(key) } else { None }
    }

    /// Stops waiting, and returns the response as it is.
    pub(crate) fn remove(&mut self, key: &K) -> Option<R> {
        self.pending.remove(key).map(|(response, _)| response)
    }
}
