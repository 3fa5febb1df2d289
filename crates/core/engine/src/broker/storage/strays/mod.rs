//! Deletes the stray logs whose records the partition's replicas have (ADR 0034).
//!
//! The metadata cannot prove that. After an unclean election, a restore or a loss of metadata, a partition can be fully
//! replicated although a stray has the only copy of some records. So the broker waits until the partition is fully
//! replicated, and then [compares](comparison) the stray with the leader's log. It does so for one stray at a time.
//! A stray that it cannot prove redundant stays for the operator, but is trimmed to the start of its partition.

mod comparison;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{BrokerEpoch, Offset};
use ottla_protocol::messages::ResponseBody;
use ottla_storage_api::log::{DiskJob, StrayId, StrayLog, StrayPart};

use self::comparison::{Query, Step};
use crate::broker::shared::{BrokerState, Shared};
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::peer::{Call, CallId, Link};
use crate::metadata::Partition;

/// The pause between two rounds over the strays that are still undecided.
const ROUND_INTERVAL_MS: i64 = 5_000;
/// The pause if all of them only follow the start of their partitions.
const TRIM_INTERVAL_MS: i64 = 20_000;
const TIMEOUT_MS: i64 = 10_000;

#[derive(Debug, Default)]
pub(crate) struct Strays {
    /// Whether the storage may have strays from `next_inspected` on.
    has_uninspected: bool,
    next_inspected: StrayId,
    is_inspecting: bool,
    undecided: OrdMap<StrayId, StrayLog>,
    /// Those of them that stay until their partition's start passes them, each with the start that it is trimmed to.
    kept: OrdMap<StrayId, Offset>,
    /// Where the current round continues.
    next_compared: StrayId,
    in_flight: Option<InFlight>,
    last_call: u64,
    is_timer_set: bool,
}

#[derive(Debug)]
struct InFlight {
    call: CallId,
    stray: StrayLog,
    query: Query,
}

impl Strays {
    pub(crate) const fn start(&mut self, has_strays: bool) {
        self.has_uninspected = has_strays;
    }

    pub(crate) fn on_marked(&mut self, shared: &Shared, cx: &mut Context<'_>) {
        self.has_uninspected = true;
        self.advance(shared, cx);
    }

    pub(crate) fn on_inspected(&mut self, stray: Option<StrayLog>, shared: &Shared, cx: &mut Context<'_>) {
        self.is_inspecting = false;
        if let Some(stray) = stray {
            self.has_uninspected = true;
            self.next_inspected = StrayId(stray.id.0 + 1);
            self.undecided.insert(stray.id, stray);
        }

        self.advance(shared, cx);
    }

    pub(crate) fn on_timer(&mut self, shared: &Shared, cx: &mut Context<'_>) {
        self.is_timer_set = false;
        self.next_compared = StrayId::default();
        self.advance(shared, cx);
    }

    /// Handles a leader's response, or the request's failure (`None`).
    pub(crate) fn on_response(
        &mut self,
        call: CallId,
        body: Option<&ResponseBody>,
        shared: &Shared,
        cx: &mut Context<'_>,
    ) {
        let Some(InFlight { stray, query, .. }) = self.in_flight.take_if(|it| it.call == call) else { return };
        if let Some(step) = body.and_then(|body| query.judge(&stray, body)) {
            self.take_step(stray, step, shared, cx);
        }
        self.advance(shared, cx);
    }

    /// Starts the next inspection and the next comparison, unless they are running.
    pub(crate) fn advance(&mut self, shared: &Shared, cx: &mut Context<'_>) {
        if shared.state != BrokerState::Serving {
            return;
        }

        if self.has_uninspected && !self.is_inspecting {
            self.has_uninspected = false;
            self.is_inspecting = true;
            cx.effects.push(Effect::Disk(DiskJob::InspectStray(self.next_inspected)));
        }

        while self.in_flight.is_none()
            && let Some(stray) = self.undecided.range(self.next_compared..).next().map(|(_, stray)| *stray)
        {
            self.next_compared = StrayId(stray.id.0 + 1);
            let step = if self.kept.contains_key(&stray.id) { Step::Send(Query::Start) } else { Step::first(&stray) };
            self.take_step(stray, step, shared, cx);
        }

        if self.in_flight.is_none() && !self.undecided.is_empty() && !self.is_timer_set {
            self.is_timer_set = true;
            let interval_ms =
                if self.kept.len() == self.undecided.len() { TRIM_INTERVAL_MS } else { ROUND_INTERVAL_MS };
            cx.timers.set(cx.now.mono.plus_ms(interval_ms), Timer::Strays);
        }
    }

    /// Leaves a comparison to the next round unless the partition is fully replicated.
    fn take_step(&mut self, stray: StrayLog, step: Step, shared: &Shared, cx: &mut Context<'_>) {
        let image = cx.image;
        let (Some(topic), Some(partition)) = (image.topics.by_id(stray.log.topic_id), image.partition(stray.log))
        else {
            // The topic may have been deleted, but it may also have been lost with the metadata.
            return self.forget(stray.id);
        };
        if !is_fully_replicated(partition) && !self.kept.contains_key(&stray.id) {
            return;
        }

        match step {
            Step::Keep => {
                self.kept.insert(stray.id, Offset::ZERO);
            }
            Step::Delete(part) => self.delete(stray.id, part, cx),
            Step::Send(query) => {
                let leader = partition.leader.and_then(|leader| image.brokers.get(&leader));
                let Some(listener) = leader.and_then(|it| it.listener_for_brokers(&cx.config.replication.listener))
                else {
                    return;
                };

                self.last_call += 1;
                let id = CallId { link: Link::Strays, number: self.last_call };
                let broker_epoch = shared.epoch.map_or(0, BrokerEpoch::get);
                let body = query.request(stray.log, &topic.name, partition.leader_epoch, broker_epoch);
                cx.effects.push(Effect::Call(Call { id, to: listener.to_peer(), timeout_ms: TIMEOUT_MS, body }.into()));
                self.in_flight = Some(InFlight { call: id, stray, query });
            }
        }
    }

    fn delete(&mut self, id: StrayId, part: StrayPart, cx: &mut Context<'_>) {
        match part {
            StrayPart::All => self.forget(id),
            StrayPart::EarlierSegments => _ = self.kept.insert(id, Offset::ZERO),
            StrayPart::Below(start) if self.kept.get(&id) >= Some(&start) => return,
            StrayPart::Below(start) => _ = self.kept.insert(id, start),
        }
        cx.effects.push(Effect::Disk(DiskJob::DeleteStray(id, part)));
    }

    fn forget(&mut self, id: StrayId) {
        self.undecided.remove(&id);
        self.kept.remove(&id);
    }
}

/// Replicas that are being added do not count. One of them may be waiting for the stray's space.
fn is_fully_replicated(partition: &Partition) -> bool {
    let is_missing = |node| !partition.isr.contains(node) && !partition.adding.contains(node);
    partition.leader.is_some() && !partition.replicas.iter().any(is_missing)
}
