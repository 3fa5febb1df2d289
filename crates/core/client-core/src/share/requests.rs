//! Decides what each share session sends next.
//!
//! The consumer fetches only while the application waits for records. A record that was fetched ahead would spend its
//! lock in the buffer, and use up a delivery attempt if the consumer closed.

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiKey, ShareFetchRequest};

use super::config::AcquireMode;
use super::session::Partitions;
use super::{Request, ShareConsumer};
use crate::clock::add_ms;
use crate::network::{Call, Peer, UNRESPONSIVE_MS};

/// The first version of ShareFetch and ShareAcknowledge with acquire modes and renewals.
pub(super) const FIRST_VERSION_WITH_RENEWALS: i16 = 2;

/// With [`AcquireMode::RecordLimit`], the brokers take turns. Concurrent fetches could each acquire the whole limit.
#[derive(Debug, Clone, Default)]
pub(super) struct Turns {
    /// The broker of the last fetch.
    last: Option<NodeId>,
    /// Until then, that fetch keeps the other brokers waiting.
    until_us: u64,
    /// The number of fetches since one acquired records.
    pub(super) empty_fetches: u32,
}

impl Turns {
    pub(super) fn end(&mut self, broker: NodeId) {
        if self.last == Some(broker) {
            self.until_us = 0;
        }
    }
}

impl ShareConsumer {
    pub(super) fn send_requests(&mut self) {
        if let Some(max_records) = self.demand {
            self.send_fetches(max_records);
        }

        let Self { network, sessions, config, commits, .. } = self;
        let is_closing = self.closing_since_us.is_some();
        let now_us = network.clock.now_us();
        for (broker, session) in sessions.iter_mut().filter(|(_, it)| it.is_open() && it.in_flight.is_none()) {
            let is_due = session.flush_us.is_some_and(|at_us| commits.is_waiting() || network.clock.is_due(at_us));
            if (is_due || is_closing) && network.connect(*broker) {
                // The application's acknowledgements go first, so that a failed release cannot fail them too.
                if is_closing && !session.has_unsent() {
                    session.close(now_us);
                }

                let request = session.acknowledge(config.group_id.clone(), self.member_id.clone(), now_us);
                let call = Call::new(Peer::Broker(*broker), ApiKey::ShareAcknowledge);
                network.send(call, Request::Session(*broker), |_| request);
            }
        }
    }

    fn send_fetches(&mut self, max_records: u32) {
        let mut wanted = self.fetchable_partitions();
        let broker_count = u32::try_from(wanted.len()).unwrap_or(u32::MAX);

        let now_us = self.network.clock.now_us();
        let network = &mut self.network;
        wanted.retain(|broker, partitions| {
            let session = self.sessions.entry(*broker).or_default();
            if session.in_flight.is_some() || !network.clock.is_due(session.retry_us) || !network.connect(*broker) {
                return false;
            }

            // A commit does not wait for a long poll, and neither does a fetch for the acknowledgements' linger time.
            let must_flush =
                session.has_unsent() && (self.commits.is_waiting() || !session.can_piggyback(partitions, now_us));
            if must_flush {
                session.flush_us = Some(now_us);
            }

            !must_flush
        });

        if self.config.acquire_mode == AcquireMode::BatchOptimized {
            let max_records = self.config.max_poll_records;
            let wait_ms = self.config.fetch_max_wait_ms;
            return wanted.into_iter().for_each(|(broker, it)| self.send_fetch(broker, it, max_records, wait_ms));
        }

        let next = wanted.keys().copied().min_by_key(|broker| Some(*broker) <= self.turns.last);
        if let Some((broker, partitions)) = next.and_then(|broker| wanted.remove_entry(&broker))
            && self.network.clock.is_due(self.turns.until_us)
        {
            // Do not wait at one broker while another may have records.
            let is_idle = self.turns.empty_fetches >= broker_count - 1;
            let wait_ms = if is_idle { self.config.fetch_max_wait_ms / broker_count } else { 0 };
            self.turns.last = Some(broker);
            self.turns.until_us = self.network.clock.schedule_after(wait_ms + UNRESPONSIVE_MS);
            self.turns.empty_fetches = self.turns.empty_fetches.saturating_add(1);
            self.send_fetch(broker, partitions, max_records, wait_ms);
        }
    }

    /// Returns the assigned partitions that are not backing off, by leader.
    fn fetchable_partitions(&mut self) -> OrdMap<NodeId, Partitions> {
        let mut brokers: OrdMap<_, Partitions> = OrdMap::new();
        for (key, partition) in &self.member.assigned {
            if let Some(name) = partition.name.as_ref().filter(|it| self.subscription.contains(&it.topic))
                && self.network.clock.is_due(partition.retry_us)
                && let Some(leader) = self.network.metadata.find_leader(name).filter(|it| it.topic_id == key.0)
            {
                brokers.entry(leader.node).or_default().insert(*key, name.clone());
            }
        }

        brokers
    }

    fn send_fetch(&mut self, broker: NodeId, partitions: Partitions, max_records: u32, wait_ms: u32) {
        let peer = Peer::Broker(broker);
        let is_limited = self.config.acquire_mode == AcquireMode::RecordLimit;

        // An older version would silently ignore the acquire mode.
        if is_limited && !self.network.supports(peer, ApiKey::ShareFetch, FIRST_VERSION_WITH_RENEWALS) {
            return self.fail_session(broker, ErrorCode::UnsupportedVersion);
        }

        let Self { config, network, .. } = self;
        let request = ShareFetchRequest {
            group_id: Some(config.group_id.clone()),
            member_id: Some(self.member_id.clone()),
            max_wait_ms: wait_ms.cast_signed(),
            min_bytes: config.fetch_min_bytes.cast_signed(),
            max_bytes: config.fetch_max_bytes.cast_signed(),
            max_records: max_records.cast_signed(),
            batch_size: max_records.cast_signed(),
            share_acquire_mode: is_limited.into(),
            ..Default::default()
        };

        let session = self.sessions.entry(broker).or_default();
        let now_us = network.clock.now_us();

        // Wait at least 1 ms between empty fetches, so that immediate responses cannot cause a busy loop.
        session.retry_us = add_ms(now_us, 1);

        let request = session.fetch(partitions, request, now_us);
        let call =
            Call::new(peer, ApiKey::ShareFetch).with_timeout(config.client.request_timeout_ms.saturating_add(wait_ms));
        network.send(call, Request::Session(broker), |_| request);
    }
}
