//! Measures groups periodically, because verdicts and charts need a history from before a page was opened.
//!
//! A node already has a lag monitor, whose measurements are shared by all users and must be redacted for each of them.
//! `ottla console` has only one identity, and measures lag as a Kafka client, starting at the first request.

use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use ottla_client::Admin;
use ottla_client::access::acl::{Operation, ResourceType};
use ottla_collections::OrdSet;
use ottla_lag::Measurement;
use ottla_operations::Listing;
use ottla_operations::lag::{GroupHistory, GroupLag, History, LagClient};
use ottla_server::http::NodeView;
use tokio::runtime::Handle;

use crate::api::{ApiError, Code, Result, User};

const CLIENT_INTERVAL: Duration = Duration::from_secs(10);
/// How long `ottla console` reuses a measurement for later requests.
const CLIENT_MAX_AGE: Duration = Duration::from_secs(1);
pub(super) const TRUNCATED: &str = "some groups are not listed, because they exceed ottla.group.lag.max.empty.groups \
    or the lag monitor's memory; the command `ottla group list` shows them all";

/// The source of lag measurements, and their history.
#[derive(Debug)]
pub(crate) struct GroupMonitor {
    history: parking_lot::Mutex<History>,
    /// The last periodic measurement of all monitored groups, with the Unix time of its start.
    periodic: parking_lot::Mutex<Option<(i64, Arc<Listing<GroupLag>>)>>,
    /// The runtime that the node's lag monitor and its connections belong to.
    runtime: Handle,
    client: tokio::sync::Mutex<Option<ClientMonitor>>,
}

#[derive(Debug)]
struct ClientMonitor {
    monitor: LagClient,
    last: Option<(Instant, ottla_client::Result<Listing<GroupLag>>)>,
}

impl GroupMonitor {
    /// Creates a monitor that records each periodic measurement of `node`, if there is one.
    pub(crate) fn start(node: Option<&Arc<NodeView>>) -> Arc<Self> {
        let (history, periodic, client) = Default::default();
        let monitor = Arc::new(Self { history, periodic, runtime: Handle::current(), client });
        if let Some(node) = node {
            tokio::spawn(follow_node(Arc::downgrade(&monitor), Arc::downgrade(node), node.lag.subscribe()));
        }
        monitor
    }

    /// Measures the groups and topics that `user` may describe, or only one of those groups.
    pub(super) async fn measure(self: &Arc<Self>, user: &User, only: Option<String>) -> Result<Listing<GroupLag>> {
        let this = Arc::clone(self);
        let sender = user.clone();

        // Measure in a separate task. Otherwise a client could bypass the rate limit by disconnecting, which would
        // cancel the measurement.
        let task = self.runtime.spawn(async move {
            if let Some(node) = sender.node() {
                let measurement = node.lag.measure_with_time_lag(only.as_deref()).await;
                return this.record_from_node(measurement, only).await;
            }

            let mut groups = this.measure_as_client(sender.admin()).await?;
            groups.items.retain(|item| only.as_ref().is_none_or(|only| **only == *item.group.id));
            Ok(groups)
        });
        Ok(redact(task.await.map_err(|_| shutting_down())??, user))
    }

    /// Returns whether there has been a periodic measurement since the last change to a group.
    pub(super) fn has_periodic(&self) -> bool {
        self.periodic.lock().is_some()
    }

    /// Like [`Self::measure`], but returns the last periodic measurement and its Unix time. Returns `None` if there is
    /// none, or if it lacks the only group.
    pub(super) fn periodic(&self, user: &User, only: Option<&str>) -> Option<(i64, Listing<GroupLag>)> {
        let (time_ms, all) = self.periodic.lock().clone()?;
        let items =
            Vec::from_iter(all.items.iter().filter(|item| only.is_none_or(|id| *id == *item.group.id)).cloned());
        let is_found = only.is_none() || !items.is_empty();
        is_found.then(|| (time_ms, redact(Listing { items, warnings: all.warnings.clone() }, user)))
    }

    /// Discards the cached measurement, so that the next request sees a change to a group.
    pub(in crate::api) async fn invalidate(&self, user: &User) {
        if let Some(node) = user.node() {
            node.lag.invalidate().await;
        } else if let Some(client) = &mut *self.client.lock().await {
            client.last = None;
        }

        self.periodic.lock().take();
    }

    /// Returns a group's history, which is not redacted.
    pub(super) fn history(&self, group: &str) -> Option<GroupHistory> {
        self.history.lock().get(group).cloned()
    }

    async fn record_from_node(
        self: Arc<Self>,
        measurement: Measurement,
        only: Option<String>,
    ) -> Result<Listing<GroupLag>> {
        let warning = match &only {
            Some(id) => (!measurement.covers(id)).then_some("the group's coordinator is unavailable"),
            None => (!measurement.has_all_monitored())
                .then_some("a group coordinator is unavailable, so its groups are missing or their lag is unknown"),
        };

        let is_monitored = only.is_none() || measurement.is_of_monitored();
        let is_whole_cluster = only.is_none() && !measurement.is_partial();
        let is_truncated = only.is_none() && measurement.unmonitored() > 0;
        let groups = Listing { items: measurement.groups, warnings: Vec::from_iter(warning.map(str::to_owned)) };
        if !is_monitored {
            return Ok(groups);
        }

        // Record on a blocking thread. With thousands of groups, this would delay the Kafka requests on this thread.
        let recording = tokio::task::spawn_blocking(move || {
            self.record(&groups, is_whole_cluster);
            groups
        });

        let mut groups = recording.await.map_err(|_| shutting_down())?;
        if is_truncated {
            groups.warnings.push(TRUNCATED.to_owned());
        }

        Ok(groups)
    }

    async fn measure_as_client(self: &Arc<Self>, admin: &Admin) -> ottla_client::Result<Listing<GroupLag>> {
        let mut client = self.client.lock().await;
        let client = client.get_or_insert_with(|| self.start_client(admin));
        if let Some((_, last)) = client.last.as_ref().filter(|(at, _)| at.elapsed() < CLIENT_MAX_AGE) {
            return last.clone();
        }

        let groups = Box::pin(client.monitor.measure_all()).await.inspect(|groups| self.record(groups, true));
        client.last = Some((Instant::now(), groups.clone()));
        groups
    }

    fn start_client(self: &Arc<Self>, admin: &Admin) -> ClientMonitor {
        tokio::spawn(poll_cluster(Arc::downgrade(self), admin.clone()));
        ClientMonitor { monitor: LagClient::new(admin.clone()), last: None }
    }

    fn record(&self, groups: &Listing<GroupLag>, is_whole_cluster: bool) {
        let now_ms = ottla_operations::now_ms();
        let mut history = self.history.lock();

        // Drop the history of deleted groups only after a complete measurement. A group may also be missing because its
        // coordinator is down.
        if is_whole_cluster && groups.warnings.is_empty() {
            let ids: OrdSet<_> = groups.items.iter().map(|it| &*it.group.id).collect();
            history.retain(|id| ids.contains(id));
        }

        groups.items.iter().for_each(|group| history.record(group, now_ms));
    }
}

async fn follow_node(
    monitor: Weak<GroupMonitor>,
    node: Weak<NodeView>,
    mut measured: tokio::sync::watch::Receiver<Arc<Measurement>>,
) {
    while measured.changed().await.is_ok() {
        let Some((monitor, node)) = monitor.upgrade().zip(node.upgrade()) else { return };
        let time_ms = ottla_operations::now_ms();
        let measurement = measured.borrow_and_update().select(|_| true);
        let is_partial = measurement.is_partial();

        let measurement = node.lag.add_time_lag(measurement).await;
        let Ok(groups) = Arc::clone(&monitor).record_from_node(measurement, None).await else { return };
        if !is_partial {
            *monitor.periodic.lock() = Some((time_ms, Arc::new(groups)));
        }
    }
}

async fn poll_cluster(monitor: Weak<GroupMonitor>, admin: Admin) {
    loop {
        tokio::time::sleep(CLIENT_INTERVAL).await;
        let Some(monitor) = monitor.upgrade() else { return };

        let time_ms = ottla_operations::now_ms();
        match monitor.measure_as_client(&admin).await {
            Ok(groups) => *monitor.periodic.lock() = Some((time_ms, Arc::new(groups))),
            Err(error) => tracing::debug!(%error, "Cannot measure the consumer lag; its history will have a gap"),
        }
    }
}

/// Removes what `user` may not see.
fn redact(mut groups: Listing<GroupLag>, user: &User) -> Listing<GroupLag> {
    ottla_lag::redact(&mut groups.items, |resource_type, name| user.may(Operation::Describe, resource_type, name));
    // DescribeProducers, which finds a blocking transaction, requires READ.
    for lag in groups.items.iter_mut().flat_map(|group| &mut group.partitions) {
        lag.blocked_by.take_if(|_| !user.may(Operation::Read, ResourceType::Topic, &lag.partition.topic));
    }
    groups
}

fn shutting_down() -> ApiError {
    ApiError::new(Code::Unavailable, "the server is shutting down")
}
