//! Counts the operations that the checkers excuse, so that an exemption cannot grow unnoticed until it hides a bug.

use ottla_collections::OrdMap;

/// The highest share of its operations that each checker may exempt in a sweep, in percent. Each limit is about a
/// quarter above the share in clusters with three replicas, or more where exemptions are rare and their share varies
/// widely. A checker that is not listed may exempt nothing.
const LIMITS: [(&str, f64); 10] = [
    ("stale-end", 34.0),
    ("watermark-regress", 32.0),
    ("lost-commit", 30.0),
    ("double-owner", 0.2),
    ("resurrected", 28.0),
    ("double-acquire", 0.5),
    ("timestamp-lookup", 23.0),
    ("lost-acknowledgement", 0.1),
    ("start-offset-regress", 0.1),
    ("epoch-regress", 27.0),
];

/// The operations of one checker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Tally {
    /// The operations that its property applies to.
    pub examined: u64,
    /// Those that it did not check, or checked less strictly.
    pub exempted: u64,
}

impl Tally {
    /// Returns the exempted share, from 0 to 100.
    #[must_use]
    pub fn percent(self) -> f64 {
        100.0 * self.exempted as f64 / self.examined.max(1) as f64
    }
}

/// The tallies of one or more simulations, by checker name.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Exemptions(OrdMap<&'static str, Tally>);

impl Exemptions {
    /// Adds to the tally of the checker `name`.
    pub fn add(&mut self, name: &'static str, tally: Tally) {
        let total = self.0.entry(name).or_default();
        total.examined += tally.examined;
        total.exempted += tally.exempted;
    }

    /// Returns each checker's name and tally, and the highest share that it may exempt, in percent.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, Tally, f64)> {
        let limit = |name| LIMITS.iter().find(|(listed, _)| *listed == name).map_or(0.0, |(_, limit)| *limit);
        self.0.iter().map(move |(name, tally)| (*name, *tally, limit(*name)))
    }
}
