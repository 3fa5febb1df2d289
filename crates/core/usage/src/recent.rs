//! A short list of the most recently seen values.

/// At most `N` values. A further one replaces the least recently seen.
#[derive(Debug, Clone)]
pub(crate) struct Recent<T, const N: usize> {
    entries: Vec<Seen<T>>,
    /// When the last value that was replaced had been seen.
    replaced_ms: Option<i64>,
}

#[derive(Debug, Clone)]
pub(crate) struct Seen<T> {
    pub(crate) value: T,
    pub(crate) count: u64,
    pub(crate) last_ms: i64,
    /// The largest size that came with the value, if such values have one.
    pub(crate) max_bytes: Option<u32>,
}

impl<T, const N: usize> Default for Recent<T, N> {
    fn default() -> Self {
        Self { entries: Vec::new(), replaced_ms: None }
    }
}

impl<T: PartialEq + Clone, const N: usize> Recent<T, N> {
    /// Counts a value, and returns when it was seen before. The list grows only if `may_grow` agrees.
    pub(crate) fn see(&mut self, value: &T, now_ms: i64, may_grow: impl FnOnce() -> bool) -> Option<i64> {
        if let Some(entry) = self.find_mut(value) {
            entry.count += 1;
            return Some(std::mem::replace(&mut entry.last_ms, now_ms));
        }

        let entry = Seen { value: value.clone(), count: 1, last_ms: now_ms, max_bytes: None };
        if self.entries.len() < N && may_grow() {
            self.entries.reserve_exact(1);
            self.entries.push(entry);
        } else if let Some(oldest) = self.entries.iter_mut().min_by_key(|it| it.last_ms) {
            self.replaced_ms = Some(oldest.last_ms);
            *oldest = entry;
        }

        None
    }

    pub(crate) fn find_mut(&mut self, value: &T) -> Option<&mut Seen<T>> {
        self.entries.iter_mut().find(|entry| entry.value == *value)
    }

    /// Removes the values that `keep` rejects, and returns their number.
    pub(crate) fn retain(&mut self, keep: impl Fn(&T) -> bool) -> usize {
        let count_before = self.entries.len();
        self.entries.retain(|entry| keep(&entry.value));
        self.entries.shrink_to_fit();
        count_before - self.entries.len()
    }

    pub(crate) fn since(&self, since_ms: i64) -> impl Iterator<Item = &Seen<T>> {
        self.entries.iter().filter(move |it| it.last_ms >= since_ms)
    }

    pub(crate) fn is_complete_since(&self, since_ms: i64) -> bool {
        self.replaced_ms.is_none_or(|replaced_ms| replaced_ms < since_ms)
    }
}
