//! Sends items to the leaders of partitions, in batches.
//!
//! Calls to a remote broker are sent in rounds, and the items that arrive during a round share the next one. If an
//! item's partition gets a new leader, the item is sent to the new leader without waiting for the call in flight. The
//! old leader may have failed without closing its connections, in which case the call ends only when it times out.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, NodeId};
use ottla_protocol::messages::RequestBody;

use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::peer::{Call, CallId, Endpoint, Link};
use crate::metadata::Image;

/// Something that the leader of a partition must handle. Handling it twice must be harmless.
pub(crate) trait CallItem: Sized {
    const LINK: Link;
    /// The timer that `LeaderCalls` sets. When it fires, [`LeaderCalls::on_timer`] must be called.
    const TIMER: Timer;
    const TIMEOUT_MS: i64;
    /// The maximum number of calls in a round.
    const MAX_CALLS: usize = 1;

    /// The delay before a retry, and the interval between checks for leader changes.
    fn retry_backoff_ms(config: &NodeConfig) -> i64;

    /// Returns the partition whose leader gets the item, or `None` if it does not exist.
    fn log(&self, image: &Image) -> Option<LogId>;

    /// Takes the items for the next request from a broker's queue. Must take at least one item.
    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self>;

    fn request(batch: &[Self]) -> RequestBody;
}

/// The items that are waiting or in flight. Each item is in exactly one of the collections.
#[derive(Debug)]
pub(crate) struct LeaderCalls<T> {
    /// Items to assign to a broker at the next [`Self::send`].
    unrouted: Vec<T>,
    /// Items that wait for the timer.
    delayed: Vec<T>,
    /// Items that wait for their broker's call to complete. Empty queues are removed from the map.
    queued: OrdMap<NodeId, VecDeque<T>>,
    in_flight: OrdMap<u64, (NodeId, Vec<T>)>,
    /// The remote brokers with calls in flight, each with their number.
    busy: OrdMap<NodeId, usize>,
    last_call: u64,
    is_timer_set: bool,
}

impl<T> Default for LeaderCalls<T> {
    fn default() -> Self {
        Self {
            unrouted: Vec::new(),
            delayed: Vec::new(),
            queued: OrdMap::new(),
            in_flight: OrdMap::new(),
            busy: OrdMap::new(),
            last_call: 0,
            is_timer_set: false,
        }
    }
}

impl<T: CallItem> LeaderCalls<T> {
    /// Queues an item for the next [`Self::send`].
    pub(crate) fn push(&mut self, item: T) {
        self.unrouted.push(item);
    }

    /// Queues an item to be sent again after the backoff.
    pub(crate) fn retry(&mut self, item: T, cx: &mut Context<'_>) {
        self.delayed.push(item);
        self.set_timer(cx);
    }

    /// Returns whether any item waits for [`Self::send`].
    pub(crate) fn has_unsent(&self) -> bool {
        !self.unrouted.is_empty() || !self.queued.is_empty()
    }

    /// Sends the queued items, except to brokers that already have a call in flight. Returns the items whose partition
    /// has no reachable leader.
    pub(crate) fn send(&mut self, cx: &mut Context<'_>) -> Vec<T> {
        let mut leaderless = Vec::new();
        for item in core::mem::take(&mut self.unrouted) {
            match leader_of(&item, cx) {
                Some(leader) => self.queued.entry(leader).or_default().push_back(item),
                None => leaderless.push(item),
            }
        }

        let idle: Vec<NodeId> = self.queued.keys().copied().filter(|node| !self.busy.contains_key(node)).collect();
        for node in idle {
            let mut queue = self.queued.remove(&node).unwrap_or_default();
            if node == cx.config.node_id {
                while !queue.is_empty() {
                    let (id, body) = self.begin_call(node, &mut queue, cx);
                    cx.requests.call_locally(id, body);
                }
            } else if let Some(to) = endpoint(node, cx) {
                let mut calls = 0;
                while calls < T::MAX_CALLS && !queue.is_empty() {
                    let (id, body) = self.begin_call(node, &mut queue, cx);
                    cx.effects.push(Effect::Call(Call { id, to: to.clone(), timeout_ms: T::TIMEOUT_MS, body }.into()));
                    calls += 1;
                }

                self.busy.insert(node, calls);
                if !queue.is_empty() {
                    self.queued.insert(node, queue);
                }
            } else {
                leaderless.extend(queue);
            }
        }

        leaderless
    }

    fn begin_call(&mut self, node: NodeId, queue: &mut VecDeque<T>, cx: &mut Context<'_>) -> (CallId, RequestBody) {
        let batch = T::take_batch(queue);
        let body = T::request(&batch);
        self.last_call += 1;
        self.in_flight.insert(self.last_call, (node, batch));
        self.set_timer(cx);
        (CallId { link: T::LINK, number: self.last_call }, body)
    }

    /// Ends a call, and returns its items.
    pub(crate) fn complete(&mut self, call: CallId) -> Vec<T> {
        let Some((node, items)) = self.in_flight.remove(&call.number) else { return Vec::new() };
        if let Some(calls @ 2..) = self.busy.remove(&node) {
            self.busy.insert(node, calls - 1);
        }
        items
    }

    /// Makes the next `send` look up the leader again for all delayed and queued items, and for the in-flight items
    /// whose partition has changed its leader.
    pub(crate) fn on_timer(&mut self, cx: &mut Context<'_>) {
        self.is_timer_set = false;
        self.unrouted.append(&mut self.delayed);
        self.unrouted.extend(core::mem::take(&mut self.queued).into_values().flatten());

        for (node, items) in self.in_flight.values_mut() {
            self.unrouted.extend(items.extract_if(.., |item| leader_of(item, cx) != Some(*node)));
        }

        if !self.in_flight.is_empty() {
            self.set_timer(cx);
        }
    }

    /// Removes and returns the items for which `is_removed` returns `true`.
    pub(crate) fn remove_where(&mut self, is_removed: impl Fn(&T) -> bool) -> Vec<T> {
        self.unrouted.extend(core::mem::take(&mut self.queued).into_values().flatten());
        let in_flight = self.in_flight.values_mut().map(|(_, items)| items);
        let lists = [&mut self.unrouted, &mut self.delayed].into_iter().chain(in_flight);
        lists.flat_map(|items| items.extract_if(.., |item| is_removed(item))).collect()
    }

    /// Makes sure that the timer fires after the backoff.
    pub(crate) fn set_timer(&mut self, cx: &mut Context<'_>) {
        if !core::mem::replace(&mut self.is_timer_set, true) {
            cx.timers.set(cx.now.mono.plus_ms(T::retry_backoff_ms(cx.config)), T::TIMER);
        }
    }
}

fn leader_of(item: &impl CallItem, cx: &Context<'_>) -> Option<NodeId> {
    let log = item.log(cx.image)?;
    cx.image.partition(log)?.leader
}

fn endpoint(node: NodeId, cx: &Context<'_>) -> Option<Endpoint> {
    cx.image.brokers.get(&node)?.endpoint_for_brokers(&cx.config.replication.listener)
}
