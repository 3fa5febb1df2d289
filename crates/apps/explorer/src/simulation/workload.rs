//! Generates the records that a producer sends automatically.

use ottla_collections::OrdSet;
use ottla_sim::random::Random;

use crate::contract::{Keys, Name, ProducerSpec, Rec};

/// How often a source connector stores its source offset (`offset.flush.interval.ms`). Kafka Connect's default is 60 s.
const STORE_INTERVAL_US: u64 = 2_000_000;

/// A producer's records. The workload survives a restart of the client.
///
/// For a source connector, the records are the rows of an external table. New rows appear whether or not the connector
/// is running, and the connector can reread old rows.
#[derive(Clone)]
pub(super) struct Workload {
    pub(super) spec: ProducerSpec,
    cursor: Cursor,
    /// A source connector's stored position, and when it was stored.
    stored: (Cursor, u64),
    /// The position to store next, and the last record that must be acknowledged first.
    storing: Option<(Cursor, Option<Rec>)>,
    /// For each row of a source connector, the record that first carried the row.
    rows: Vec<Rec>,
}

/// A position in the sequence of records.
#[derive(Clone)]
struct Cursor {
    random: Random,
    /// Number of keys generated so far.
    keys: u64,
    /// Number of records sent automatically so far.
    sent: u32,
    /// When the previous record was due.
    previous_at: Option<u64>,
    next_at: Option<u64>,
}

impl Workload {
    pub(super) fn new(spec: ProducerSpec, seed: u64) -> Self {
        let cursor =
            Cursor { random: Random::stream(seed, &spec.id), keys: 0, sent: 0, previous_at: None, next_at: None };
        Self { spec, stored: (cursor.clone(), 0), storing: None, cursor, rows: Vec::new() }
    }

    /// Applies the rate, keys and schema of a new spec.
    pub(super) fn update_spec(&mut self, spec: ProducerSpec) {
        self.spec = spec;
        self.cursor.previous_at = None;
        self.cursor.next_at = None;
    }

    /// Returns the number of records sent automatically.
    pub(super) const fn sent(&self) -> u32 {
        self.cursor.sent
    }

    /// Returns when the next record is due. Intervals are uniform between 0.5 and 1.5 times the mean.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the rate has been range-checked")]
    pub(super) fn next_due(&mut self, now: u64) -> Option<u64> {
        let Cursor { random, sent, previous_at, next_at, .. } = &mut self.cursor;
        if self.spec.rate == 0.0 || self.spec.limit.is_some_and(|limit| *sent >= limit) {
            return None;
        }

        let mean_us = (1e6 / self.spec.rate) as u64;
        let from = if self.spec.source.is_some() { previous_at.unwrap_or(now) } else { now };
        Some(*next_at.get_or_insert_with(|| from + mean_us / 2 + random.below(mean_us)))
    }

    /// Moves past the record that is due. If a row is being resent, returns the record that first carried the row.
    pub(super) fn advance(&mut self) -> Option<Rec> {
        self.cursor.sent += 1;
        self.cursor.previous_at = self.cursor.next_at.take();
        self.rows.get(self.cursor.sent as usize - 1).copied()
    }

    /// Notes that a new row was sent as `rec`.
    pub(super) fn add_row(&mut self, rec: Rec) {
        self.rows.push(rec);
    }

    /// Returns the time at which a source connector should next store its position, or `None` if the position has not
    /// changed.
    pub(super) fn store_due(&self) -> Option<u64> {
        let (stored, at) = &self.stored;
        (self.spec.source.is_some() && stored.sent != self.cursor.sent).then_some(at + STORE_INTERVAL_US)
    }

    /// Captures the current position when a store is due, and stores it once all earlier records are acknowledged.
    /// Returns the stored row count if it has changed.
    pub(super) fn store(&mut self, now: u64, unacknowledged: &OrdSet<Rec>) -> Option<u32> {
        if self.storing.is_none() && self.store_due()? <= now {
            self.storing = Some((self.cursor.clone(), unacknowledged.last().copied()));
        }

        let (cursor, _) =
            self.storing.take_if(|(_, last)| unacknowledged.first().is_none_or(|it| Some(*it) > *last))?;
        self.stored = (cursor, now);
        Some(self.stored.0.sent)
    }

    /// Rewinds a source connector to its stored position.
    pub(super) fn rewind(&mut self) {
        self.cursor = self.stored.0.clone();
        self.storing = None;
    }

    pub(super) fn next_key(&mut self) -> Option<Name> {
        self.cursor.keys += 1;
        let key = match &self.spec.keys {
            Keys::None => return None,
            Keys::Counter { prefix, from } => format!("{prefix}{}", u64::from(*from) + self.cursor.keys - 1),
            Keys::Hot { key, percent, salts, .. } if self.cursor.random.chance((*percent).into(), 100) => match salts {
                0 | 1 => key.to_string(),
                _ => format!("{key}-{}", 1 + self.cursor.random.below((*salts).into())),
            },
            Keys::Uniform { prefix, n } | Keys::Hot { prefix, n, .. } => {
                format!("{prefix}{}", 1 + self.cursor.random.below((*n).into()))
            }
        };
        Some(key.into())
    }
}
