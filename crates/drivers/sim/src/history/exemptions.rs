//! Counts the operations that the checkers excuse, so that an exemption cannot grow unnoticed until it hides a bug.

use ottla_collections::OrdMap;

/// The highest share of its operations that any checker may exempt, in percent.
const MAX_PERCENT: f64 = 5.0;
/// A shorter sweep has no limits, because one seed can dominate its shares.
const MIN_SEEDS: u64 = 40;
/// From this many seeds on, the shares are steady enough for [`LIMITS`].
const LONG_SWEEP_SEEDS: u64 = 400;
/// Each checker's limit in a long sweep, in percent. A checker that is not listed may exempt nothing.
const LIMITS: [(&str, f64); 10] = [
    ("stale-end", 2.0),
    ("watermark-regress", 2.0),
    ("lost-commit", 2.0),
    ("double-owner", 0.2),
    ("resurrected", 2.0),
    ("double-acquire", 0.5),
    ("timestamp-lookup", 2.0),
    ("lost-acknowledgement", 0.1),
    ("start-offset-regress", 0.1),
    ("epoch-regress", 2.0),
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

    /// Returns each checker's name and tally.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, Tally)> {
        self.0.iter().map(|(name, tally)| (*name, *tally))
    }

    /// Returns the highest share that the checker `name` may exempt in a sweep of this many seeds, in percent.
    #[must_use]
    pub fn limit(name: &str, seeds: u64) -> f64 {
        match seeds {
            ..MIN_SEEDS => 100.0,
            MIN_SEEDS..LONG_SWEEP_SEEDS => MAX_PERCENT,
            LONG_SWEEP_SEEDS.. => LIMITS.iter().find(|(listed, _)| *listed == name).map_or(0.0, |(_, limit)| *limit),
        }
    }
}
