//! What the active controller remembers about the failures of one broker (ADR 0040).
//!
//! An *outage* lasts while the broker is down or stalled. Outages form a *series* as long as the broker is suspect
//! between them, and a series that lasts for the node timeout makes the broker gone. A broker that crashes again and
//! again is suspect for longer each time, so its outages end up in one series.

use ottla_extension::status::BrokerCondition;

use crate::primitives::cluster_clock::Origin;
use crate::primitives::hold_down::HoldDown;
use crate::primitives::time::Mono;

/// The failures of one broker, as far as this controller has seen them.
#[derive(Debug, Clone)]
pub(super) struct History {
    /// Whether the broker is unfenced, and not shutting down.
    is_active: bool,
    /// The condition in its last heartbeat.
    reported: BrokerCondition,
    /// Whether it has crashed or lost its session since it was last active.
    pub(super) has_crashed: bool,
    /// Whether its last heartbeat named a failed log directory.
    pub(super) has_failed_log_dir: bool,
    /// Whether its last heartbeat said that a follower has yet to reach it.
    pub(super) awaits_followers: bool,
    /// The memory in its pool besides the metadata, as of its last heartbeat.
    pub(super) state_bytes: u64,
    /// Its wall clock, as of its last heartbeat.
    pub(super) clock: ReportedClock,
    /// Keeps it suspect after repeated crashes.
    hold_down: HoldDown,
    /// When the first outage of the latest series began.
    series_began: Mono,
    /// When the latest outage began.
    outage_began: Mono,
}

/// What a broker has said about its wall clock.
#[derive(Debug, Clone, Copy)]
pub(super) enum ReportedClock {
    /// This controller has had no heartbeat from it yet.
    Awaited,
    /// Nothing, as with Apache Kafka.
    Untold,
    At(Origin),
}

impl History {
    /// Starts the history of a broker that this controller sees for the first time.
    pub(super) fn new(is_active: bool, now: Mono) -> Self {
        Self {
            is_active,
            reported: BrokerCondition::Up,
            has_crashed: false,
            has_failed_log_dir: false,
            awaits_followers: false,
            state_bytes: 0,
            clock: ReportedClock::Awaited,
            hold_down: HoldDown::default(),
            series_began: now,
            outage_began: now,
        }
    }

    pub(super) fn condition(&self, now: Mono) -> BrokerCondition {
        if !self.is_active {
            BrokerCondition::Down
        } else if self.hold_down.is_running(now) {
            self.reported.max(BrokerCondition::Suspect)
        } else {
            self.reported
        }
    }

    /// Returns until when the broker is suspect because of its crashes, if it is.
    pub(super) fn suspect_until(&self, now: Mono) -> Option<Mono> {
        self.hold_down.end(now)
    }

    /// Returns whether the broker has been failing for `node_timeout_ms`.
    pub(super) fn is_overdue(&self, now: Mono, node_timeout_ms: i64) -> bool {
        let deadline = self.series_began.plus_ms(node_timeout_ms);
        let condition = self.condition(now);
        if condition.is_outage() {
            return deadline <= now;
        }

        // A broker that is back from one long outage gets its chance.
        condition == BrokerCondition::Suspect && deadline <= self.outage_began
    }

    /// Follows a change of the broker's registration. `crash_backoff_ms` is the first hold-down time.
    pub(super) fn set_active(&mut self, is_active: bool, now: Mono, crash_backoff_ms: i64) {
        let before = self.condition(now);
        self.is_active = is_active;

        if is_active && core::mem::take(&mut self.has_crashed) {
            self.hold_down.recover(now, crash_backoff_ms);
        }
        self.track_outage(before, now);
    }

    /// Takes the condition from a heartbeat.
    pub(super) fn set_reported(&mut self, reported: BrokerCondition, now: Mono) {
        let before = self.condition(now);
        self.reported = reported;
        self.track_outage(before, now);
    }

    fn track_outage(&mut self, before: BrokerCondition, now: Mono) {
        if before.is_outage() || !self.condition(now).is_outage() {
            return;
        }

        self.outage_began = now;
        if before != BrokerCondition::Suspect {
            self.series_began = now;
        }
    }
}
