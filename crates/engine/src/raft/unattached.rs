//! A member that knows of no leader: it asks others, and, if it votes, stands for election after a while.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::peers::Ask;
use super::{Raft, Role, messages};
use crate::effect::Effects;
use crate::peer::{CallId, Endpoint};
use crate::time::{Mono, Now};

/// What it waits for.
#[derive(Debug)]
pub(super) struct Unattached {
    /// When it stands for election, if it votes.
    pub(super) election_at: Mono,
    /// The question who leads.
    ask: Ask,
    /// Who is still to be asked in this round, the next one last.
    not_asked: Vec<Endpoint>,
}

impl Unattached {
    pub(super) const fn new(election_at: Mono, ask_at: Mono) -> Self {
        Self { election_at, ask: Ask::Due(ask_at), not_asked: Vec::new() }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        Some(self.ask.due().map_or(self.election_at, |due| due.min(self.election_at)))
    }
}

impl Raft {
    pub(super) fn tick_unattached(&mut self, now: Now, effects: &mut Effects) {
        let Role::Unattached(it) = &self.role else { return };
        if it.election_at <= now.mono {
            if self.may_stand() && self.stands_from <= now.mono {
                return self.stand(now, effects);
            }
            self.wait_as_observer(now);
        }
        self.ask_for_leader(now, effects);
    }

    /// Asks somebody for more of the log: who does not lead says who does.
    fn ask_for_leader(&mut self, now: Now, effects: &mut Effects) {
        let Role::Unattached(it) = &self.role else { return };
        if !it.ask.is_due(now.mono) {
            return;
        }
        // Who is asked may be the leader, and counts what it hears of this log.
        let is_held = self.is_held(self.log.end_offset());
        if !is_held && self.must_flush() {
            self.log.flush(effects);
        }
        let ask = match is_held.then(|| self.anybody()).flatten() {
            Some(endpoint) => {
                let position = self.position();
                Ask::Sent(self.calls.send(&endpoint, messages::fetch(&self.setup.cluster_id, position)))
            }
            None => Ask::Due(now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms)),
        };
        if let Role::Unattached(it) = &mut self.role {
            it.ask = ask;
        }
    }

    /// The answer did not bring a leader, or did not come.
    pub(super) fn on_nobody_found(&mut self, now: Now, id: CallId) {
        let again = now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms);
        if let Role::Unattached(it) = &mut self.role
            && it.ask == Ask::Sent(id)
        {
            it.ask = Ask::Due(again);
        }
    }

    /// One of those that may know the leader. Each is asked once before any is asked again, and the leader that was missed comes last: a silent
    /// node costs a whole time-out, and a broker has only its session to find the new controller.
    fn anybody(&mut self) -> Option<Endpoint> {
        let Role::Unattached(it) = &mut self.role else { return None };
        if it.not_asked.is_empty() {
            let voters = self.voters.current().iter().filter(|voter| voter.key.id != self.setup.node);
            let known: BTreeSet<&Endpoint> =
                voters.filter_map(|voter| voter.endpoint.as_ref()).chain(&self.setup.bootstrap).collect();
            it.not_asked = known.into_iter().cloned().collect();
            let missed = self.standing.endpoint.as_ref();
            it.not_asked.sort_by_cached_key(|endpoint| (Some(endpoint) != missed, self.random.next_u64()));
        }
        it.not_asked.pop()
    }
}
