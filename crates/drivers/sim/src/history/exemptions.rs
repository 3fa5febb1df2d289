//! Counts the operations that the checkers excuse, so that an exemption cannot grow unnoticed until it hides a bug.

use std::cell::RefCell;

use ottla_collections::OrdMap;

/// The highest share of its operations that any checker may exempt, in percent.
const MAX_PERCENT: f64 = 5.0;
/// A shorter sweep has no limits, because one seed can dominate its shares.
const MIN_SEEDS: u64 = 40;
/// From this many seeds on, the shares are steady enough for [`LEADER_CHANGE_LIMITS`].
const LONG_SWEEP_SEEDS: u64 = 400;
/// Each checker's limit for [`Excuse::LeaderChange`] in a long sweep, in percent. A checker that is not listed may not
/// use that excuse.
const LEADER_CHANGE_LIMITS: [(&str, f64); 13] = [
    ("stale-end", 2.0),
    ("watermark-regress", 2.0),
    ("lost-commit", 2.0),
    ("new-partition-skipped", 0.5),
    ("double-owner", 0.2),
    ("resurrected", 2.0),
    ("double-acquire", 0.5),
    ("lost-acknowledgement", 0.1),
    ("start-offset-regress", 0.1),
    ("epoch-regress", 2.0),
    ("wrong-response", 0.5),
    ("wrong-validation", 0.5),
    ("wrong-deletion", 2.0),
];

/// Why a check accepts an operation that may violate its property.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Excuse {
    /// A leader or a coordinator had been replaced.
    LeaderChange,
    /// The ISR has shrunk since the operation took effect.
    IsrShrink,
    /// A node was down or isolated.
    Outage,
    /// A disk was full, failed or hung, or remote storage failed.
    StorageFault,
    /// A disk has lost data that it had reported as flushed.
    DroppedFsync,
    /// A node has lost power while flushes were off.
    PowerLoss,
    /// With flushes off, an `acks=1` write was acknowledged before its commit.
    LeaderOnlyAck,
    /// The files of a log were damaged.
    Damage,
    /// A broker's wall clock was ahead.
    WrongClock,
    /// A request took effect after its sender had given up on it.
    LateRequest,
    /// The request had only the name of a topic that was re-created.
    AmbiguousTopic,
    /// A node did not know a new topic or partition yet.
    NewPartition,
    /// A replica was reassigned away and back.
    NewReplica,
    /// A replica no longer had the earlier batches of a producer.
    ForgottenProducer,
    /// A leader has deleted records that its successor still has.
    UndoneDeletion,
    /// Retention has counted records that were truncated later.
    UncommittedRecords,
    /// An operator has replaced a reassignment in progress.
    ReplacedMove,
    /// The controller has made a change of its own.
    SelfHealing,
}

/// The operations for which one checker has considered one excuse.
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

/// The tallies of one or more simulations, by excuse and checker name. Checks count through a shared reference.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Exemptions(RefCell<OrdMap<(Excuse, &'static str), Tally>>);

impl Exemptions {
    /// Counts an operation that `check` examines, and returns `is_exempt`.
    #[must_use]
    pub fn exempts(&self, check: &'static str, excuse: Excuse, is_exempt: bool) -> bool {
        self.add(check, excuse, Tally { examined: 1, exempted: is_exempt.into() });
        is_exempt
    }

    /// Adds to the tally of one excuse of `check`.
    pub fn add(&self, check: &'static str, excuse: Excuse, tally: Tally) {
        let mut tallies = self.0.borrow_mut();
        let total = tallies.entry((excuse, check)).or_default();
        total.examined += tally.examined;
        total.exempted += tally.exempted;
    }

    /// Adds all tallies of `other`.
    pub fn merge(&self, other: &Self) {
        for (&(excuse, check), tally) in other.0.borrow().iter() {
            self.add(check, excuse, *tally);
        }
    }

    /// Returns the excuses that each checker has used.
    #[must_use]
    pub fn used(&self) -> Vec<(&'static str, Vec<(Excuse, Tally)>)> {
        let mut by_check: OrdMap<&'static str, Vec<(Excuse, Tally)>> = OrdMap::new();
        for (&(excuse, check), tally) in self.0.borrow().iter().filter(|(_, tally)| tally.exempted > 0) {
            by_check.entry(check).or_default().push((excuse, *tally));
        }
        by_check.into_iter().collect()
    }

    /// Describes each limit that a sweep of this many seeds has exceeded.
    ///
    /// A checker's share is the sum of the shares of its excuses. Each has its own number of examined operations, so
    /// that a common operation cannot dilute the excuse for a rare one.
    #[must_use]
    pub fn exceeded_limits(&self, seeds: u64) -> Vec<String> {
        let mut exceeded = Vec::new();
        for (check, tallies) in self.used() {
            let percent: f64 = tallies.iter().map(|(_, tally)| tally.percent()).sum();
            if seeds >= MIN_SEEDS && percent > MAX_PERCENT {
                exceeded.push(format!("{check} may exempt at most {MAX_PERCENT}% of its operations"));
            }

            let listed = LEADER_CHANGE_LIMITS.iter().find(|(listed, _)| *listed == check);
            let limit = listed.map_or(0.0, |(_, limit)| *limit);
            let is_above = tallies.iter().any(|(it, tally)| *it == Excuse::LeaderChange && tally.percent() > limit);
            if seeds >= LONG_SWEEP_SEEDS && is_above {
                exceeded.push(format!("{check} may exempt at most {limit}% of its operations for leader changes"));
            }
        }

        exceeded
    }
}
