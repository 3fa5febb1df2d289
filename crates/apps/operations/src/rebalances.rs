//! Explains why a group keeps rebalancing, from the history that its coordinator reports.

use std::collections::BTreeMap;

use ottla_client::{Admin, ErrorCode};
use ottla_lag::GroupLag;
use schemars::JsonSchema;
use serde::Serialize;

use crate::diagnostics::{self, PollTimeout, Rebalance};
use crate::text::{format_count, plural};

/// How long a rebalance counts as recent.
const RECENT_MINUTES: i64 = 10;
const RECENT_MS: i64 = RECENT_MINUTES * 60_000;
/// A trigger is reported once it has caused this many recent rebalances. One poll timeout is enough.
const REPEATS_MIN: usize = 3;

/// Why a group has rebalanced recently.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RebalanceFinding {
    /// `poll_timeout`, or the trigger of the rebalances, such as `session_expired`.
    pub trigger: String,
    /// Whether the cause is inferred.
    pub is_guess: bool,
    /// The Unix time of the last such rebalance.
    pub last_at_ms: i64,
    /// What was observed, in full sentences. It may quote text from a client.
    pub cause: String,
    /// What to do about it.
    pub advice: &'static str,
}

/// Lists a group's recent rebalances, oldest first.
///
/// # Errors
/// Returns why the coordinator has not reported them. Apache Kafka never does.
pub async fn list(admin: &Admin, GroupLag { group, coordinator, .. }: &GroupLag) -> Result<Vec<Rebalance>, String> {
    let coordinator = coordinator.ok_or("the group has no coordinator")?;
    diagnostics::rebalances(admin, coordinator, &group.id).await.map_err(|error| {
        if error.code() == Some(ErrorCode::UnsupportedVersion) {
            format!("the coordinator, broker {coordinator}, does not report rebalances")
        } else {
            format!("cannot read the rebalances from broker {coordinator}: {error}")
        }
    })
}

/// Returns the main cause of the recent rebalances, unless they are unremarkable. `history` is oldest first, and
/// `now_ms` is the Unix time.
#[must_use]
pub fn explain(history: &[Rebalance], now_ms: i64) -> Option<RebalanceFinding> {
    let mut timeouts = Vec::new();
    let mut by_trigger = BTreeMap::<_, Vec<_>>::new();
    for rebalance in history {
        // Members that keep stalling can hold one rebalance open for a long time.
        let end_ms = rebalance.duration_ms.map_or(now_ms, |ms| rebalance.began_at_ms.saturating_add(ms));
        let age_ms = now_ms.saturating_sub(end_ms);
        if let Some(timeout) = &rebalance.poll_timeout {
            // A long interval makes the timeouts rare, even if every poll is late.
            if age_ms <= RECENT_MS.max(3 * i64::from(timeout.max_poll_interval_ms)) {
                timeouts.push((rebalance.began_at_ms, timeout));
            }
        } else if age_ms <= RECENT_MS && rebalance.trigger != "member_joined" {
            // Joins are left out, because they follow departures of every kind.
            by_trigger.entry(&rebalance.trigger).or_default().push(rebalance);
        }
    }
    let commonest = by_trigger.into_values().max_by_key(Vec::len).unwrap_or_default();
    if commonest.len() >= REPEATS_MIN && commonest.len() > timeouts.len() {
        repeated_trigger(&commonest)
    } else {
        poll_timeouts(&timeouts)
    }
}

/// `timeouts` come with the Unix times of their rebalances.
fn poll_timeouts(timeouts: &[(i64, &PollTimeout)]) -> Option<RebalanceFinding> {
    let &(last_at_ms, PollTimeout { client_id, host, max_poll_interval_ms, is_guess, .. }) = timeouts.last()?;
    let consumer = format!("Consumer {client_id:?} on {host}");
    let limit = format!("max.poll.interval.ms ({} ms)", format_count(*max_poll_interval_ms));
    let mut cause = if *is_guess {
        format!(
            "{consumer} probably exceeded {limit}. This is a guess: it left without giving a reason, and rejoined \
             without restarting."
        )
    } else {
        format!("{consumer} left the group, and reported that it exceeded {limit}.")
    };
    if let [(first_at_ms, _), later @ ..] = timeouts
        && !later.is_empty()
    {
        let period_s = last_at_ms.abs_diff(*first_at_ms) as f64 / 1000.0 / later.len() as f64;
        cause += &format!(" The group has lost a member this way about every {period_s:.0} s.");
    }
    let advice = "Process fewer records between polls (max.poll.records), or raise max.poll.interval.ms. Records that \
                  were not committed in time are delivered again.";
    Some(RebalanceFinding { trigger: "poll_timeout".to_owned(), is_guess: *is_guess, last_at_ms, cause, advice })
}

fn repeated_trigger(rebalances: &[&Rebalance]) -> Option<RebalanceFinding> {
    let last = rebalances.last()?;
    let other = format!("of the trigger {}", last.trigger);
    let (because, advice) = match &*last.trigger {
        "member_left" => (
            "a member left",
            "This is normal during a deployment. Otherwise, check whether the application keeps restarting.",
        ),
        "session_expired" => (
            "a member stopped sending heartbeats",
            "Look for consumers that crash, pause or lose their network for longer than the session timeout.",
        ),
        "sync_missed" | "rebalance_missed" => {
            ("a member did not complete a rebalance in time", "Look for slow processing, or a slow rebalance listener.")
        }
        _ => (&*other, "Check what keeps changing in the members or their topics."),
    };
    let times = plural(rebalances.len(), "time");
    let mut cause =
        format!("In the last {RECENT_MINUTES} minutes, the group rebalanced at least {times} because {because}.");
    if let Some(reason) = &last.leave_reason {
        cause += &format!(" The last reason given was {reason:?}.");
    }
    Some(RebalanceFinding {
        trigger: last.trigger.clone(),
        is_guess: false,
        last_at_ms: last.began_at_ms,
        cause,
        advice,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rebalance(trigger: &str) -> Rebalance {
        Rebalance { trigger: trigger.to_owned(), duration_ms: Some(0), ..Rebalance::default() }
    }

    fn timeout(began_at_ms: i64, is_guess: bool) -> Rebalance {
        let timeout = PollTimeout { max_poll_interval_ms: 6000, is_guess, ..PollTimeout::default() };
        Rebalance { began_at_ms, poll_timeout: Some(timeout), ..rebalance("member_left") }
    }

    #[test]
    fn recent_poll_timeouts_are_named_and_a_guess_is_marked() {
        for is_guess in [false, true] {
            let history = [timeout(0, is_guess), rebalance("member_joined"), timeout(10_000, is_guess)];
            let cause = explain(&history, 10_000).unwrap().cause;
            assert!(cause.contains("max.poll.interval.ms (6,000 ms)") && cause.contains("every 10 s"), "{cause}");
            assert_eq!(cause.contains("guess"), is_guess);
            assert_eq!(explain(&history, 2 * RECENT_MS), None);
            let unfinished = Rebalance { duration_ms: None, ..timeout(0, is_guess) };
            assert!(explain(&[unfinished], 2 * RECENT_MS).is_some());
        }
    }

    #[test]
    fn other_triggers_are_named_only_if_they_repeat() {
        let mut history = vec![rebalance("member_joined"); 5];
        history.extend(["session_expired"; 2].map(rebalance));
        assert_eq!(explain(&history, 0), None);
        history.extend([rebalance("session_expired"), timeout(0, true)]);
        assert_eq!(explain(&history, 0).unwrap().trigger, "session_expired");
    }
}
