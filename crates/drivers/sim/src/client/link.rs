//! Connects a `client-core` client to the simulation and inspects its requests and responses, because the history needs
//! each node's responses and their timing.

use std::sync::Arc;

use ottla_client_core::{Address, Client, ClientConfig, ConnectionId, Effect, Input};
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::frame::decode_request;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};

use super::{ClientEvent, ClientIo};
use crate::history::Tp;

/// The first Metadata version that can disable automatic topic creation.
const FIRST_METADATA_WITHOUT_CREATION: i16 = 4;

/// A request that a client has sent.
#[derive(Debug)]
pub(super) struct SentRequest {
    pub(super) connection: ConnectionId,
    pub(super) correlation: i32,
    pub(super) invoked: u64,
    pub(super) body: RequestBody,
}

/// The connections of one client.
#[derive(Debug, Default)]
pub(super) struct Link {
    /// Added to the client's connection ids, so that they differ from those of another client in the same process.
    id_base: u64,
    open: OrdSet<ConnectionId>,
    /// Topic names by id, from the Metadata responses that the client received.
    names: OrdMap<TopicId, Arc<str>>,
}

impl Link {
    /// Returns a link for the second client of a process.
    pub(super) fn second() -> Self {
        Self { id_base: 1 << 32, ..Self::default() }
    }

    /// Returns whether the event is about one of this link's connections.
    pub(super) fn is_recipient(&self, event: &ClientEvent) -> bool {
        match event {
            ClientEvent::Frame { connection, .. } | ClientEvent::Disconnected(connection) => self.is_open(*connection),
            _ => false,
        }
    }

    /// Converts a simulation event to a client input.
    pub(super) fn input(&mut self, event: &ClientEvent) -> Input {
        match event {
            ClientEvent::Frame { connection, frame, body, .. } => {
                if let ResponseBody::Metadata(response) = &**body {
                    self.names.extend(
                        response.topics.iter().filter_map(|it| Some((it.topic_id, it.name.as_deref()?.into()))),
                    );
                }
                Input::Frame { connection: ConnectionId(connection.0 - self.id_base), frame: frame.clone() }
            }
            ClientEvent::Disconnected(connection) => {
                self.open.remove(connection);
                Input::Closed { connection: ConnectionId(connection.0 - self.id_base) }
            }
            _ => Input::Tick,
        }
    }

    /// Passes the client's effects to the simulation, and returns the requests that the client sent.
    pub(super) fn execute(&mut self, client: &mut dyn Client, io: &mut ClientIo<'_>) -> Vec<SentRequest> {
        let mut sent = Vec::new();
        while let Some(mut effect) = client.poll_effect() {
            let (Effect::Connect { connection, .. } | Effect::Send { connection, .. } | Effect::Close { connection }) =
                &mut effect;
            connection.0 += self.id_base;

            match &effect {
                Effect::Connect { connection, .. } => self.open.extend([connection]),
                Effect::Close { connection } => self.open.retain(|open| open != connection),
                // An undecodable request is reported as an anomaly when it reaches the node.
                Effect::Send { connection, frame } => {
                    sent.extend(decode_request(frame.to_bytes().slice(4..)).map(|request| SentRequest {
                        connection: *connection,
                        correlation: request.header.correlation_id,
                        invoked: io.now,
                        body: request.body,
                    }))
                }
            }

            io.effects.push(effect);
        }

        sent
    }

    pub(super) fn is_open(&self, connection: ConnectionId) -> bool {
        self.open.contains(&connection)
    }

    /// Closes all sockets, as the OS does when a process exits.
    pub(super) fn close(&mut self, io: &mut ClientIo<'_>) {
        io.effects.extend(std::mem::take(&mut self.open).into_iter().map(|connection| Effect::Close { connection }));
    }

    /// Returns the partition that a message refers to. The result has a topic id only if the message has one.
    pub(super) fn tp(&self, name: &str, id: TopicId, partition: i32) -> Tp {
        let id = (!id.is_zero()).then_some(id);
        let topic = id.and_then(|id| self.names.get(&id)).map_or_else(|| name.into(), Arc::clone);
        Tp { topic, partition, id }
    }
}

/// Generates a random client config with short timeouts, to match those of the simulated nodes. For each API the client
/// uses either the latest version or a random version no lower than its entry in `min_versions`.
pub(super) fn random_config(
    process: u32,
    bootstrap: &[Address],
    min_versions: &[(ApiKey, i16)],
    io: &mut ClientIo<'_>,
) -> ClientConfig {
    let common = [(ApiKey::ApiVersions, 0), (ApiKey::Metadata, FIRST_METADATA_WITHOUT_CREATION)];
    let min_versions: OrdMap<_, _> = common.iter().chain(min_versions).copied().collect();
    let mut max_versions = std::collections::BTreeMap::new();
    for (api, first) in min_versions {
        if io.random.chance(2, 3) {
            max_versions.insert(api, io.version(api, first));
        }
    }

    ClientConfig {
        max_versions,
        bootstrap_servers: bootstrap.to_vec(),
        client_id: format!("process-{process}"),
        request_timeout_ms: *io.random.pick(&[700, 2_500, 10_000]),
        metadata_max_age_ms: *io.random.pick(&[2_000, 10_000]),
        retry_backoff_ms: *io.random.pick(&[20, 100]),
        retry_backoff_max_ms: 400,
        reconnect_backoff_max_ms: 300,
        allow_auto_create_topics: false,
        ..ClientConfig::default()
    }
}
