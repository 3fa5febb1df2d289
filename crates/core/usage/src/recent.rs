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
}

impl<T, const N: usize> Default for Recent<T, N> {
    fn default() -> Self {
        Self { entries: Vec::new(), replaced_ms: None }
    }
}

impl<T: PartialEq + Clone, const N: usize> Recent<T, N> {
    /// Counts a value, and returns when it was seen before. The list grows only if `may_grow` agrees.
    pub(crate) fn see(&mut self, value: &T, now_ms: i64, may_grow: impl FnOnce() -> bool) -> Option<i64> {
        if let Some(entry) = self.entries.iter_mut().find(|it| it.value == *value) {
            entry.count += 1;
            return Some(std::mem::replace(&mut entry.last_ms, now_ms));
        }
        let entry = Seen { value: value.clone(), count: 1, last_ms: now_ms };
        if self.entries.len() < N && may_grow() {
            self.entries.reserve_exact(1);
            self.entries.push(entry);
        } else if let Some(oldest) = self.entries.iter_mut().min_by_key(|it| it.last_ms) {
            self.replaced_ms = Some(oldest.last_ms);
            *oldest = entry;
        }
        None
    }

    pub(crate) fn since(&self, since_ms: i64) -> impl Iterator<Item = &Seen<T>> {
        self.entries.iter().filter(move |it| it.last_ms >= since_ms)
    }

    pub(crate) fn is_complete_since(&self, since_ms: i64) -> bool {
        self.replaced_ms.is_none_or(|replaced_ms| replaced_ms < since_ms)
    }
}
