//! The clients of one broker, within a memory limit.
//!
//! A connected client is never forgotten. Those that have left make room for new ones: first those that have used no
//! topic, and then the oldest. Times are milliseconds on a monotonic clock.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

use foldhash::fast::FixedState;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::messages::ApiKey;

use crate::activity::{Activity, Rejection};
use crate::catalog::{Catalog, compare_with_topics};
use crate::report::{Client, IDENTITY_WINDOW_MS, Report};
use crate::request::{Detail, Outcome, RequestSummary};

/// The estimated memory of a client without its names and lists, including its share of the maps.
const CLIENT_BYTES: usize = size_of::<Snapshot>() + 640;
/// One client may use the limit divided by this. As much is kept free, so that any client can grow.
const CLIENT_SHARE_DIVISOR: usize = 8;
/// How often a connection renews its client's address and library.
const IDENTIFY_INTERVAL_MS: i64 = 10_000;

/// Tracks what the clients of one broker do.
#[derive(Debug)]
pub struct Tracker {
    max_bytes: usize,
    used_bytes: usize,
    /// The broker assigns the keys, so a client cannot make them collide.
    connections: HashMap<u64, Connection, FixedState>,
    /// The clients, by a number that increases.
    clients: OrdMap<u64, Box<Snapshot>>,
    numbers: OrdMap<Arc<Names>, u64>,
    next_number: u64,
    /// The clients without connections, in the order in which they are forgotten.
    departed: OrdSet<(bool, i64, u64)>,
    /// The last activity of a forgotten client that had used a topic.
    forgotten_ms: i64,
    /// When a client last found no room.
    full_ms: Option<i64>,
}

/// The sender of a request.
#[derive(Debug, Clone, Copy)]
pub struct Sender<'a> {
    /// The connection's id, as passed to [`Tracker::open`].
    pub connection: u64,
    /// The principal.
    pub user: &'a str,
    /// The client's address.
    pub address: IpAddr,
}

/// The size of a tracker.
#[derive(Debug, Clone, Copy, Default)]
pub struct TrackerStats {
    /// The number of tracked clients with an open connection.
    pub connected: usize,
    /// The estimated memory of all tracked clients.
    pub used_bytes: usize,
}

/// The state of one client. A copy can be described without holding the tracker.
#[derive(Debug, Clone)]
pub struct Snapshot {
    names: Arc<Names>,
    connections: u32,
    activity: Activity,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Names {
    user: String,
    client_id: String,
}

#[derive(Debug, Default)]
struct Connection {
    library: Option<String>,
    /// The sender of the last request. Each request has its own `client.id`.
    client: Option<(u64, Arc<Names>)>,
    identify_at_ms: i64,
}

impl Tracker {
    /// Creates a tracker that uses about `max_bytes` at most, and a little for each open connection.
    #[must_use]
    pub fn new(max_bytes: usize) -> Self {
        Self {
            max_bytes,
            used_bytes: 0,
            connections: HashMap::default(),
            clients: OrdMap::new(),
            numbers: OrdMap::new(),
            next_number: 0,
            departed: OrdSet::new(),
            forgotten_ms: 0,
            full_ms: None,
        }
    }

    /// Starts tracking the requests of a connection.
    pub fn open(&mut self, connection: u64) {
        self.connections.insert(connection, Connection::default());
    }

    /// Stops tracking a connection. Requests that complete later are ignored.
    pub fn close(&mut self, connection: u64) {
        if let Some((number, _)) = self.connections.remove(&connection).and_then(|it| it.client) {
            self.detach(number);
        }
    }

    /// Counts a completed request, which a quota has delayed by `throttle_time_ms`. Returns a rejection that should be
    /// logged: the same one at most once a minute.
    pub fn record(
        &mut self,
        sender: Sender<'_>,
        request: &RequestSummary,
        outcome: Outcome<'_>,
        throttle_time_ms: u64,
        now_ms: i64,
    ) -> Option<Rejection> {
        let mut connection = self.connections.get_mut(&sender.connection)?;
        // ApiVersions precedes authentication, so its user is not known yet.
        if request.api == ApiKey::ApiVersions {
            if let Detail::Library(library) = &request.detail {
                connection.library = Some(library.clone());
            }
            return None;
        }

        if connection.client.as_ref().is_none_or(|(_, names)| names.client_id != request.client_id) {
            if let Some((number, _)) = connection.client.take() {
                self.detach(number);
            }

            let names = Names { user: sender.user.to_owned(), client_id: request.client_id.clone() };
            let client = self.attach(names, now_ms);
            connection = self.connections.get_mut(&sender.connection)?;
            connection.client = client;
            connection.identify_at_ms = now_ms;
        }

        let (number, _) = connection.client.as_ref()?;
        let activity = &mut self.clients.get_mut(number).expect("a connected client is not forgotten").activity;
        let other_bytes = self.used_bytes - activity.memory.used_bytes;
        activity.memory.max_bytes = (self.max_bytes - other_bytes).min(self.max_bytes / CLIENT_SHARE_DIVISOR);

        if now_ms >= connection.identify_at_ms {
            connection.identify_at_ms = now_ms + IDENTIFY_INTERVAL_MS;
            activity.identify(sender.address, connection.library.as_ref(), now_ms);
        }

        if throttle_time_ms > 0 {
            activity.count_throttling(throttle_time_ms, now_ms);
        }

        let rejection = activity.count(request, outcome, now_ms);
        self.used_bytes = other_bytes + activity.memory.used_bytes;
        self.make_room();
        rejection
    }

    /// Returns the client with the highest number below `before`, and that number. To list the clients while the
    /// tracker is in use, start at `u64::MAX`. Clients that arrive meanwhile are left out, so the listing ends.
    #[must_use]
    pub fn client_before(&self, before: u64) -> Option<(u64, Snapshot)> {
        let (number, client) = self.clients.range(..before).next_back()?;
        Some((*number, Snapshot::clone(client)))
    }

    /// Returns a report without clients. `epoch_ms` is the wall-clock time at which the tracker's clock was 0.
    #[must_use]
    pub fn empty_report(&self, now_ms: i64, epoch_ms: i64) -> Report {
        let is_full = self.full_ms >= Some(now_ms - IDENTITY_WINDOW_MS);
        let since_ms = self.forgotten_ms.max(self.full_ms.unwrap_or(0));
        Report { tracked_since_ms: epoch_ms + since_ms, is_full, ..Report::default() }
    }

    /// Returns the tracker's size.
    #[must_use]
    pub fn stats(&self) -> TrackerStats {
        TrackerStats { connected: self.clients.len() - self.departed.len(), used_bytes: self.used_bytes }
    }

    /// Adds a connection to a client. Returns `None` if the client is new and there is no room.
    fn attach(&mut self, names: Names, now_ms: i64) -> Option<(u64, Arc<Names>)> {
        if let Some(&number) = self.numbers.get(&names) {
            let client = self.clients.get_mut(&number).expect("both maps have the same clients");
            self.departed.remove(&client.rank(number));
            client.connections += 1;
            client.activity.last_connected_ms = now_ms;
            return Some((number, Arc::clone(&client.names)));
        }

        self.make_room();
        let names = Arc::new(names);
        let mut client = Snapshot { names: Arc::clone(&names), connections: 1, activity: Activity::default() };
        client.activity.last_connected_ms = now_ms;

        if self.used_bytes + client.size_bytes() > self.max_bytes {
            self.full_ms = Some(now_ms);
            return None;
        }

        let number = self.next_number;
        self.next_number += 1;
        self.used_bytes += client.size_bytes();
        self.clients.insert(number, Box::new(client));
        self.numbers.insert(Arc::clone(&names), number);
        Some((number, names))
    }

    fn detach(&mut self, number: u64) {
        let client = self.clients.get_mut(&number).expect("a connected client is not forgotten");
        client.connections -= 1;
        if client.connections == 0 {
            self.departed.insert(client.rank(number));
        }
    }

    fn make_room(&mut self) {
        while self.used_bytes > self.max_bytes - self.max_bytes / CLIENT_SHARE_DIVISOR {
            let Some((has_topics, last_seen_ms, number)) = self.departed.pop_first() else { return };
            let client = self.clients.remove(&number).expect("a client that has left is still known");
            self.numbers.remove(&client.names);
            self.used_bytes -= client.size_bytes();

            if has_topics {
                self.forgotten_ms = self.forgotten_ms.max(last_seen_ms);
            }
        }
    }
}

impl Snapshot {
    /// Describes the client of `broker`. `epoch_ms` is the wall-clock time at which the tracker's clock was 0.
    #[must_use]
    pub fn describe(&self, broker: i32, catalog: &dyn Catalog, now_ms: i64, epoch_ms: i64) -> Client {
        let mut client = Client {
            user: self.names.user.clone(),
            client_id: self.names.client_id.clone(),
            connections: self.connections,
            brokers: [broker].into(),
            ..self.activity.describe(broker, catalog, now_ms, epoch_ms)
        };
        compare_with_topics(&mut client, catalog);
        client
    }

    fn size_bytes(&self) -> usize {
        CLIENT_BYTES + self.names.user.len() + self.names.client_id.len() + self.activity.memory.used_bytes
    }

    /// Returns the key in [`Tracker::departed`].
    fn rank(&self, number: u64) -> (bool, i64, u64) {
        (self.activity.has_topics(), self.activity.last_seen_ms, number)
    }
}
