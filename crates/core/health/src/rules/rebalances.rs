//! The rules for a group's history of rebalances.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_extension::rebalance::Rebalance;

use crate::findings::rebalances::{PollTimeouts, RepeatedRebalances};
use crate::problem::Problem;

/// How long a rebalance counts as recent.
const RECENT_MS: i64 = 600_000;
/// A trigger is reported once it has caused this many recent rebalances. One poll timeout is enough.
const MIN_REPEATS: usize = 3;
/// A series of rebalances is over after this many of its periods without one, and at least [`MIN_QUIET_MS`].
const QUIET_PERIODS: i64 = 3;
const MIN_QUIET_MS: i64 = 30_000;

/// Returns the main cause of a group's recent rebalances, unless they are unremarkable. `history` is oldest first, and
/// `now_ms` is the Unix time.
#[must_use]
pub fn of_rebalances(group: &Arc<str>, history: &[Rebalance], now_ms: i64) -> Option<Problem> {
    let mut timeouts = Vec::new();
    let mut by_trigger = OrdMap::<_, Vec<_>>::new();
    for rebalance in history {
        let age_ms = age_ms(rebalance, now_ms);
        if let Some(timeout) = &rebalance.poll_timeout {
            // A long interval makes the timeouts rare, even if every poll is late.
            if age_ms <= RECENT_MS.max(QUIET_PERIODS * i64::from(timeout.max_poll_interval_ms)) {
                timeouts.push(rebalance);
            }
        } else if age_ms <= RECENT_MS && rebalance.trigger != "member_joined" {
            // Joins are left out, because they follow departures of every kind.
            by_trigger.entry(&rebalance.trigger).or_default().push(rebalance);
        }
    }

    let repeated = by_trigger.into_values().filter(|series| series.len() >= MIN_REPEATS && !is_over(series, now_ms));
    if is_over(&timeouts, now_ms) {
        timeouts.clear();
    }

    let group = Arc::clone(group);
    if let Some(series) = repeated.max_by_key(Vec::len)
        && series.len() > timeouts.len()
    {
        let Rebalance { trigger, leave_reason, .. } = (*series.last()?).clone();
        return Some(Problem::new(RepeatedRebalances { group, trigger, count: series.len(), leave_reason }));
    }

    let last = timeouts.last()?.poll_timeout.clone()?;
    Some(Problem::new(PollTimeouts { group, last, period_ms: period_ms(&timeouts) }))
}

/// Members that keep stalling can hold one rebalance open for a long time, so the age counts from its end.
fn age_ms(rebalance: &Rebalance, now_ms: i64) -> i64 {
    let end_ms = rebalance.duration_ms.map_or(now_ms, |duration_ms| rebalance.began_at_ms.saturating_add(duration_ms));
    now_ms.saturating_sub(end_ms)
}

fn period_ms(series: &[&Rebalance]) -> Option<i64> {
    let [first, between @ .., last] = series else { return None };
    Some(last.began_at_ms.saturating_sub(first.began_at_ms) / i64::try_from(between.len() + 1).ok()?)
}

/// A single rebalance has no period, so it counts for as long as it is recent.
fn is_over(series: &[&Rebalance], now_ms: i64) -> bool {
    let (Some(last), Some(period_ms)) = (series.last(), period_ms(series)) else { return false };
    age_ms(last, now_ms) > period_ms.saturating_mul(QUIET_PERIODS).max(MIN_QUIET_MS)
}
