//! Finds the transactional ids that a node can drop when its memory is short (ADR 0033).
//!
//! Some applications, such as Flink, take a new id for each transaction. Their ids form a *series*: they differ only in
//! a number or a UUID at the end. The application may need its latest ids to recover, but never returns to older ones.
//!
//! A series follows from the ids alone. So it survives a failover, and it keeps apart the jobs of one user or host.
//!
//! A fleet of workers may have such ids too. So a connection *holds* the id that it has used last, which then stays.

use alloc::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::Timestamp;

use crate::interface::input::ConnectionId;

/// The number of its latest ids that each series keeps.
pub(super) const KEPT_PER_SERIES: usize = 8;
/// The length of a UUID in its usual text form.
const UUID_CHARS: usize = 36;

/// The ids that have had at most one transaction, and have none open.
#[derive(Debug, Default)]
pub(super) struct DisposableIds {
    /// Each id with its series and the time of its last change.
    by_age: OrdSet<(Arc<str>, Timestamp, Arc<str>)>,
    sizes: OrdMap<Arc<str>, usize>,
    /// The series that have more ids than they keep, with their sizes.
    by_size: OrdSet<(usize, Arc<str>)>,
    /// The number of ids beyond those that their series keep.
    surplus: usize,
    /// The latest time that any id was inserted with.
    latest: Option<Timestamp>,
    held_by_connection: OrdMap<ConnectionId, Arc<str>>,
    held: OrdMap<Arc<str>, Held>,
}

/// An id that connections hold.
#[derive(Debug, Default)]
struct Held {
    connections: usize,
    /// Its time, if [`DisposableIds::pop`] has passed over it. It then returns to its series when it is released.
    set_aside: Option<Timestamp>,
}

impl DisposableIds {
    pub(super) fn insert(&mut self, id: &Arc<str>, updated_at: Timestamp) {
        let Some(name) = series_of(id) else { return };
        let (series, size) = self.find(name).unwrap_or_else(|| (name.into(), 0));

        self.latest = self.latest.max(Some(updated_at));
        if self.by_age.insert((series.clone(), updated_at, id.clone())) {
            self.resize(series, size, size + 1);
        }
    }

    /// Returns the time with which to insert an id that has just changed. It must not pass for an old one if the clock
    /// has been set back, or if that of an earlier coordinator was ahead.
    pub(super) fn time_of_change(&self, updated_at: Timestamp) -> Timestamp {
        match self.latest {
            Some(latest) if latest > updated_at => Timestamp::new(latest.get().saturating_add(1)),
            Some(_) | None => updated_at,
        }
    }

    /// Removes an id, if it was inserted with this time.
    pub(super) fn remove(&mut self, id: &Arc<str>, updated_at: Timestamp) {
        if let Some(held) = self.held.get_mut(id) {
            held.set_aside = None;
        }
        let Some((series, size)) = series_of(id).and_then(|name| self.find(name)) else { return };

        if self.by_age.remove(&(series.clone(), updated_at, id.clone())) {
            self.resize(series, size, size - 1);
        }
    }

    /// Notes that `id` is the one that a connection has used last.
    pub(super) fn hold(&mut self, connection: ConnectionId, id: &Arc<str>) {
        if self.held_by_connection.get(&connection) == Some(id) {
            return;
        }

        self.release(connection);
        self.held_by_connection.insert(connection, id.clone());
        self.held.entry(id.clone()).or_default().connections += 1;
    }

    /// Notes that a connection no longer holds an id.
    pub(super) fn release(&mut self, connection: ConnectionId) {
        let Some(id) = self.held_by_connection.remove(&connection) else { return };
        let held = self.held.get_mut(&id).expect("both maps change together");

        held.connections -= 1;
        if held.connections == 0
            && let Some(updated_at) = self.held.remove(&id).and_then(|held| held.set_aside)
        {
            self.insert(&id, updated_at);
        }
    }

    /// Returns the number of ids beyond those that their series keep.
    pub(super) const fn surplus(&self) -> usize {
        self.surplus
    }

    /// Removes and returns the oldest id of the largest series. Returns `None` if a connection holds that id, or if
    /// there is no surplus.
    pub(super) fn pop(&mut self) -> Option<Arc<str>> {
        let (_, series) = self.by_size.last()?;
        let first = (series.clone(), Timestamp::new(i64::MIN), Arc::from(""));
        let (_, updated_at, id) = self.by_age.range(first..).next()?.clone();

        self.remove(&id, updated_at);
        match self.held.get_mut(&id) {
            Some(held) => {
                held.set_aside = Some(updated_at);
                None
            }
            None => Some(id),
        }
    }

    fn find(&self, name: &str) -> Option<(Arc<str>, usize)> {
        self.sizes.get_key_value(name).map(|(series, size)| (series.clone(), *size))
    }

    fn resize(&mut self, series: Arc<str>, from: usize, to: usize) {
        self.surplus = self.surplus + to.saturating_sub(KEPT_PER_SERIES) - from.saturating_sub(KEPT_PER_SERIES);

        self.by_size.remove(&(from, series.clone()));
        if to > KEPT_PER_SERIES {
            self.by_size.insert((to, series.clone()));
        }

        if to == 0 {
            self.sizes.remove(&series);
        } else {
            self.sizes.insert(series, to);
        }
    }
}

/// Returns an id without the UUID or the number at its end, or `None` if it has neither.
fn series_of(id: &str) -> Option<&str> {
    if let Some((series, end)) = id.len().checked_sub(UUID_CHARS).and_then(|at| id.split_at_checked(at))
        && is_uuid(end)
    {
        return Some(series);
    }

    let series = id.trim_end_matches(|it: char| it.is_ascii_digit());
    (series.len() < id.len()).then_some(series)
}

fn is_uuid(text: &str) -> bool {
    let lengths = text.split('-').map(str::len);
    lengths.eq([8, 4, 4, 4, 12]) && text.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::vec::Vec;

    use super::*;

    #[test]
    fn a_series_is_an_id_without_its_last_number_or_uuid() {
        for (id, series) in [
            ("totals-3-1742", Some("totals-3-")),
            ("job7", Some("job")),
            ("tx-3fa85f64-5717-4562-b3fc-2c963f66afa6", Some("tx-")),
            ("3FA85F64-5717-4562-B3FC-2C963F66AFAB", Some("")),
            ("ääääääääääääääääääx", None),
            ("billing", None),
        ] {
            assert_eq!(series_of(id), series, "{id}");
        }
    }

    #[test]
    fn the_largest_series_loses_its_oldest_ids_and_every_series_keeps_its_latest() {
        let mut ids = DisposableIds::default();
        for (series, count, first_ms) in [("stopped", 10, 0), ("running", 13, 100), ("few", 8, 0)] {
            // The names sort differently than the times.
            (0..count).for_each(|n| ids.insert(&format!("{series}-{}", n + 8).into(), Timestamp::new(first_ms + n)));
        }
        assert_eq!(ids.surplus(), 7);

        let popped: Vec<_> = core::iter::from_fn(|| ids.pop()).collect();
        let expected = ["running-8", "running-9", "running-10", "stopped-8", "running-11", "stopped-9", "running-12"];
        assert_eq!(popped, expected.map(Arc::from));
        assert_eq!((ids.surplus(), ids.by_age.len()), (0, 3 * KEPT_PER_SERIES));
    }

    #[test]
    fn an_id_stays_until_no_connection_holds_it() {
        let mut ids = DisposableIds::default();
        let id = |number: i64| Arc::from(format!("worker-{number}"));
        (0..12).for_each(|number| ids.insert(&id(number), Timestamp::new(number)));
        let [first, second] = [1, 2].map(ConnectionId);
        ids.hold(first, &id(0));
        ids.hold(second, &id(0));
        assert_eq!([ids.pop(), ids.pop()], [None, Some(id(1))]);

        ids.release(first);
        assert_eq!(ids.pop(), Some(id(2)));
        ids.hold(second, &id(11));
        assert_eq!(ids.pop(), Some(id(0)));
    }
}
