//! Coverage marks: counters on rare branches, which show whether a simulation sweep has tested those branches.
//!
//! The counters belong to the process. No node reads them, so they cannot change the course of a simulation.

use std::sync::atomic::{AtomicU64, Ordering};

/// A rare branch. Each crate declares its marks with [`coverage_marks!`](crate::coverage_marks).
#[derive(Debug)]
pub struct Mark {
    name: &'static str,
    hits: AtomicU64,
}

impl Mark {
    /// Creates a mark that has not been reached.
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        Self { name, hits: AtomicU64::new(0) }
    }

    /// Records that the branch was taken.
    pub fn hit(&self) {
        self.hits.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the name of the mark's static.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// Returns how often this process has taken the branch.
    #[must_use]
    pub fn hits(&self) -> u64 {
        self.hits.load(Ordering::Relaxed)
    }
}

/// Declares a static [`Mark`] for each name, and the list `MARKS` of all of them.
#[macro_export]
macro_rules! coverage_marks {
    ($($name:ident,)*) => {
        $(pub(crate) static $name: $crate::coverage::Mark = $crate::coverage::Mark::new(stringify!($name));)*

        /// The coverage marks of this crate.
        pub static MARKS: &[&$crate::coverage::Mark] = &[$(&$name),*];
    };
}
