//! Selects the least loaded broker and schedules metadata refreshes.

use alloc::vec::Vec;

use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiKey, MetadataRequest, MetadataResponse};

use super::connection::{Purpose, UNRESPONSIVE_MS};
use super::{Call, Network, Peer};
use crate::clock::add_ms;

/// If the metadata is still stale after this many consecutive responses, the client assumes that the brokers it is
/// connected to are isolated from the cluster, and connects to another broker.
const UNCHANGED_RESPONSES_MAX: u32 = 2;
/// The first Metadata version that can opt out of topic auto-creation.
const FIRST_VERSION_WITH_AUTO_CREATION: i16 = 4;

#[derive(Debug, Clone, Default)]
pub(super) struct Refresh {
    /// When the cached metadata was requested.
    requested_us: u64,
    not_before_us: u64,
    /// Whether the last request has had its response.
    is_answered: bool,
    /// The number of consecutive responses that changed nothing although the cached metadata was stale.
    unchanged: u32,
}

impl<T> Network<T> {
    /// Returns the least loaded broker that is ready and responsive. If there is none, starts connecting to one.
    pub(crate) fn any_broker(&mut self) -> Option<Peer> {
        let brokers = self.metadata.brokers.keys().copied().map(Peer::Broker);
        let peers: Vec<_> = brokers.chain((0..self.config.bootstrap_servers.len()).map(Peer::Bootstrap)).collect();
        let connected = peers.iter().filter_map(|peer| {
            let connection = self.connections.get(peer).filter(|it| !it.is_unresponsive(&mut self.clock))?;
            let chosen_us = self.peers.get(peer).and_then(|state| state.chosen_us);
            Some((!connection.can_send(&mut self.clock), connection.in_flight.len(), chosen_us, *peer))
        });

        match connected.min() {
            Some((false, .., peer)) => {
                self.peers.entry(peer).or_default().chosen_us = Some(self.clock.now_us());
                return Some(peer);
            }
            // Wait for a connecting or throttled peer, unless its last connection failed. Without that exception,
            // endless reconnects to a dead leader would keep the client from trying other brokers.
            Some((true, .., peer)) if !self.is_failing(peer) => {}
            _ => self.connect_one(peers),
        }

        None
    }

    /// Returns whether a broker that was needed at `since_us` is missing from metadata that is recent enough to have a
    /// broker that had just joined by then.
    pub(crate) fn is_absent(&self, node: NodeId, since_us: u64) -> bool {
        !self.metadata.brokers.contains_key(&node) && self.refresh.requested_us >= add_ms(since_us, UNRESPONSIVE_MS)
    }

    pub(super) fn refresh_metadata(&mut self) {
        self.close_bootstrap();

        let is_needed = self.metadata.needs_update()
            || self.clock.has_elapsed(self.refresh.requested_us, self.config.metadata_max_age_ms);

        // The backoff separates repeated questions. As in Kafka's client, the first one about a topic does not wait.
        let is_new = self.metadata.has_new_topic && self.refresh.is_answered;
        if !is_needed || !(is_new || self.clock.is_due(self.refresh.not_before_us)) {
            return;
        }
        let Some(peer) = self.any_broker() else { return };

        // If this broker is unresponsive, try another one long before the request times out.
        self.refresh.not_before_us = self.clock.schedule_after(UNRESPONSIVE_MS);
        self.metadata.has_new_topic = false;
        self.refresh.is_answered = false;

        let topics = self.metadata.topics_to_request();
        let may_create = self.config.allow_auto_create_topics;
        self.send_for(Call::new(peer, ApiKey::Metadata), Purpose::Metadata, |version| MetadataRequest {
            topics: Some(topics),
            allow_auto_topic_creation: may_create || version < FIRST_VERSION_WITH_AUTO_CREATION,
            ..Default::default()
        });
    }

    pub(super) fn handle_metadata(&mut self, requested_us: u64, response: MetadataResponse) {
        if requested_us < self.refresh.requested_us {
            return;
        }

        let was_needed = self.metadata.needs_update();
        let has_changed = self.metadata.apply(response);
        let unchanged = if was_needed && !has_changed { self.refresh.unchanged.saturating_add(1) } else { 0 };
        let not_before_us = add_ms(self.clock.now_us(), self.retry_backoff_ms(unchanged));
        self.refresh = Refresh { requested_us, not_before_us, is_answered: true, unchanged };

        if unchanged >= UNCHANGED_RESPONSES_MAX {
            let brokers = self.metadata.brokers.keys().copied().map(Peer::Broker);
            // Skip failing brokers. Each failed connection triggers a metadata update, whose response leads back here,
            // so the client would reconnect to a dead broker forever.
            self.connect_one(brokers.filter(|peer| !self.is_failing(*peer)).collect());
        }
    }

    pub(super) fn handle_metadata_failure(&mut self) {
        self.refresh.not_before_us = self.retry_at(1);
    }

    /// Connects to the peer whose reconnect backoff expires first. Brokers are preferred to bootstrap addresses.
    fn connect_one(&mut self, mut peers: Vec<Peer>) {
        peers.retain(|peer| !self.is_connected(*peer));
        let rank = |peer: &Peer| (self.state(*peer).reconnect_us, matches!(peer, Peer::Bootstrap(_)));
        let best = peers.iter().map(rank).min();
        peers.retain(|peer| Some(rank(peer)) == best);

        if let Some(peer) = self.random.pick(&peers)
            && let Some(address) = self.address_of(peer)
        {
            self.connect_at(peer, &address);
        }
    }

    /// Closes an idle bootstrap connection once a broker responds at its advertised address.
    fn close_bootstrap(&mut self) {
        let mut bootstrap = self.connections.range(Peer::Bootstrap(0)..);
        let Some((&idle, _)) = bootstrap.find(|(_, it)| it.in_flight.is_empty()) else { return };

        let mut brokers = self.metadata.brokers.keys().filter_map(|node| self.connections.get(&Peer::Broker(*node)));
        if brokers.any(|it| it.versions.is_some() && !it.is_unresponsive(&mut self.clock)) {
            self.disconnect(idle);
        }
    }
}
