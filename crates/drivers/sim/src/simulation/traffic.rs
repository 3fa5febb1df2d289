//! Lets the code that drives a manual simulation see the messages on the network, and break their connections.

use bytes::Bytes;
use ottla_protocol::messages::ApiKey;

use super::connections::Packet;
use super::host::Host;
use super::{ConnectionId, ScheduledEvent, Simulation};

/// A request or response that was sent.
#[derive(Debug, Clone)]
pub struct SentFrame {
    /// The connection that carries the frame.
    pub connection: ConnectionId,
    /// The sender.
    pub from: Host,
    /// The receiver.
    pub to: Host,
    /// The API and version of a response. A request names its own in its header.
    pub response_to: Option<(ApiKey, i16)>,
    /// The frame, without the length prefix.
    pub bytes: Bytes,
    /// When the frame is due at the receiver.
    pub arrives_at: u64,
    /// Whether the link was blocked when the frame was sent.
    pub is_blocked: bool,
}

impl Simulation {
    /// In a manual simulation, reports a packet if it is a request or a response.
    pub(super) fn report_sent(&mut self, connection: ConnectionId, link: (Host, Host), packet: &Packet, at: u64) {
        let (bytes, response_to) = match packet {
            _ if !self.plan.is_manual => return,
            Packet::Request(frame) => (frame.clone(), None),
            Packet::Response { api, version, frame } => (frame.clone(), Some((*api, *version))),
            Packet::Reset | Packet::Close => return,
        };

        let (from, to) = link;
        let is_blocked = self.link_faults.is_blocked(link);
        self.sent_frames.push(SentFrame { connection, from, to, response_to, bytes, arrives_at: at, is_blocked });
    }

    /// Resets a connection ahead of all its frames in flight, which are lost.
    pub(super) fn break_connection(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(id) {
            connection.drops_requests = true;
            self.queue.push(self.now, ScheduledEvent::Arrival { connection: id, packet: Packet::Reset });
        }
    }
}
