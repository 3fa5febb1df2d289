//! Shows a leader that this broker can reach it while there is nothing to fetch (ADR 0032).
//!
//! A leader whose followers all fall silent concludes that it is unreachable, and hands its partitions over. So a
//! follower whose disk hangs must not fall silent. And after a handover, only probes tell the former leader that it is
//! reachable again. A probe is a Fetch request without partitions.
//!
//! A follower probes until one probe succeeds, and also for as long as the other broker has a withdrawn replica. A
//! broker with outdated metadata misses followers that have moved on to its successor, and that have seen no failure.

use ottla_collections::OrdSet;
use ottla_protocol::ids::{BrokerEpoch, LogId, NodeId};
use ottla_protocol::messages::fetch_request::ReplicaState;
use ottla_protocol::messages::{FetchRequest, RequestBody};

use crate::context::{Context, Timer};
use crate::interface::peer::FetcherId;
use crate::metadata::Image;
use crate::primitives::time::Mono;

/// The probes of one fetcher.
#[derive(Debug, Default)]
pub(super) struct Probes {
    /// When the latest request of any kind was sent.
    sent_at: Mono,
    /// Whether that request has failed, or has taken so long that the leader has missed this follower.
    is_link_in_doubt: bool,
    /// The partitions from which the other broker has withdrawn. It may have returned to some of them.
    withdrawn: OrdSet<LogId>,
    /// When the first request was sent that has had no response since.
    unanswered_since: Option<Mono>,
    /// The deadline of the most recently set timer.
    timer: Mono,
}

impl Probes {
    pub(super) fn on_sent(&mut self, now: Mono) {
        self.sent_at = now;
        self.unanswered_since.get_or_insert(now);
    }

    pub(super) fn on_result(&mut self, has_response: bool, cx: &Context<'_>) {
        let is_late = self.sent_at.plus_ms(cx.config.replication.stall_timeout_ms) <= cx.now.mono;
        self.is_link_in_doubt = !has_response || is_late;
        if has_response {
            self.unanswered_since = None;
        }
    }

    /// Returns whether the leader's response is a stall timeout overdue.
    pub(super) fn has_lost_contact(&self, cx: &Context<'_>) -> bool {
        let config = &cx.config.replication;
        let limit_ms = config.stall_timeout_ms + i64::from(config.fetch_wait_max_ms);
        self.unanswered_since.is_some_and(|since| since.plus_ms(limit_ms) <= cx.now.mono)
    }

    pub(super) const fn is_link_in_doubt(&self) -> bool {
        self.is_link_in_doubt
    }

    pub(super) fn on_withdrawn(&mut self, log: LogId) {
        self.withdrawn.insert(log);
    }

    /// Returns whether the other broker, `node`, still has a withdrawn replica.
    pub(super) fn awaits_return(&mut self, node: NodeId, image: &Image) -> bool {
        while let Some(log) = self.withdrawn.first() {
            if image.partition(*log).is_some_and(|partition| partition.is_lost(node)) {
                return true;
            }
            self.withdrawn.pop_first();
        }
        false
    }

    /// Returns whether it is time for a probe. If not, makes sure that the fetcher is woken by then.
    pub(super) fn is_due(&mut self, id: FetcherId, cx: &mut Context<'_>) -> bool {
        let now = cx.now.mono;
        let due = self.sent_at.plus_ms(cx.config.replication.stall_timeout_ms / 2);
        if now < due && self.timer <= now {
            self.timer = due;
            cx.timers.set(due, Timer::Fetcher(id));
        }
        due <= now
    }
}

pub(super) fn request(node: NodeId, epoch: BrokerEpoch) -> RequestBody {
    let replica_state = ReplicaState { replica_id: node.get(), replica_epoch: epoch.get(), ..Default::default() };
    FetchRequest { replica_state, session_epoch: -1, ..Default::default() }.into()
}
