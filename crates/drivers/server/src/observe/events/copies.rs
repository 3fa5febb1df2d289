//! Sends this node's events to the next two brokers, so that they can be read while the node is down. Clients cannot
//! reach a dedicated controller at all.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use ottla_collections::OrdMap;
use ottla_engine::metadata::Image;
use ottla_engine::peer::Endpoint;
use ottla_extension::report::{Report as _, StoreEventsRequest};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, NodeId};
use ottla_protocol::messages::ResponseBody;
use tokio::task::spawn_blocking;

use super::log::EventLog;
use crate::driver::Driver;
use crate::peers::{EVENTS_CLIENT_ID, Endpoints, Reconnecting};

const COPIES: usize = 2;
/// A request ends with the record that exceeds this size. That keeps it cheap to decode.
const REQUEST_BYTES: usize = 32 * 1024;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// One incarnation of a broker. The next may have lost its copies, so it gets all events again.
type Target = (NodeId, BrokerEpoch);

pub(super) struct Copies {
    log: Arc<EventLog>,
    driver: Arc<Driver>,
    endpoints: Endpoints,
    /// The history's position up to which each target has the events.
    positions: OrdMap<Target, u64>,
}

impl Copies {
    pub(super) const fn new(log: Arc<EventLog>, driver: Arc<Driver>, endpoints: Endpoints) -> Self {
        Self { log, driver, endpoints, positions: OrdMap::new() }
    }

    /// Sends each target the events that it lacks.
    pub(super) async fn send(&mut self) -> Result<(), String> {
        let targets = self.driver.with_image(|image| self.targets(image));
        self.positions.retain(|known, _| targets.iter().any(|(target, _)| target == known));

        let positions = join_all(targets.iter().map(|(target, endpoint)| self.send_to(*target, endpoint))).await;
        let mut result = Ok(());
        for ((target, _), position) in targets.into_iter().zip(positions) {
            match position {
                Ok(position) => _ = self.positions.insert(target, position),
                Err(error) => result = Err(format!("cannot copy events to broker {}: {error}", target.0)),
            }
        }

        result
    }

    fn targets(&self, image: &Image) -> Vec<(Target, Endpoint)> {
        let own = NodeId::new(self.log.node());
        let higher = image.brokers.iter().filter(|(id, _)| **id > own);
        let lower = image.brokers.iter().filter(|(id, _)| **id < own);
        let usable = higher.chain(lower).filter(|(_, broker)| !broker.is_fenced && broker.runs_ottla());
        let targets =
            usable.filter_map(|(&id, broker)| Some(((id, broker.epoch), self.endpoints.for_broker(id, broker)?)));
        targets.take(COPIES).collect()
    }

    /// Returns the target's new position.
    async fn send_to(&self, target: Target, endpoint: &Endpoint) -> Result<u64, String> {
        let position = self.positions.get(&target).copied().unwrap_or(0);
        let log = Arc::clone(&self.log);
        let read = spawn_blocking(move || log.lines(position, Some(log.node())));
        let (lines, end) = read.await.map_err(|error| error.to_string())?;

        let mut connection = Reconnecting::new(EVENTS_CLIENT_ID, &self.endpoints);
        let mut batch = String::new();
        for (index, line) in lines.iter().enumerate() {
            batch.push_str(line);
            batch.push('\n');

            if batch.len() < REQUEST_BYTES && index + 1 < lines.len() {
                continue;
            }

            let request = StoreEventsRequest { lines: std::mem::take(&mut batch) }.to_request();
            let response = connection.send(endpoint, &request.into(), REQUEST_TIMEOUT).await;
            let ResponseBody::DescribeCluster(response) = response.map_err(|error| error.to_string())? else {
                return Err("the response does not match the request".to_owned());
            };

            match StoreEventsRequest::read(&response) {
                Ok(_) => {}
                // The broker keeps no history, which readers learn from the broker itself.
                Err(ErrorCode::UnsupportedVersion) => break,
                Err(error) => return Err(error.name().to_owned()),
            }
        }

        Ok(end)
    }
}
