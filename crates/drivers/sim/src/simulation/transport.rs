//! Runs the admin clients of the operator's commands in simulation time.
//!
//! A command's futures leave their requests and timers in a [`Transport`]. Its script takes them from there, and
//! [exchanges](Exchange) the requests with the nodes of a cluster.

use std::fmt;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Poll, Waker};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use ottla_admin::{Admin, Environment};
use ottla_client_core::{AdminConfig, Target, VersionedRequest};
use ottla_collections::OrdMap;
use ottla_engine::api::ListenerType;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::ResponseBody;
use ottla_restore::RestoreError;
use ottla_restore::topic::{Completion, Definition, TopicRestore, unused_leader_epoch};

use super::Simulation;
use super::machine::ADMIN;
use super::probes::Purpose;

/// The node that gets a request.
#[derive(Debug, Clone, Copy)]
pub(super) enum Route {
    Client(Target),
    /// The leader of a partition, for a workload, which needs no metadata.
    Leader(&'static str, i32),
}

pub(super) struct Call {
    pub(super) cluster: usize,
    pub(super) route: Route,
    pub(super) client_id: Option<String>,
    pub(super) request: VersionedRequest,
    pub(super) reply: Reply,
}

/// The place for a response, or for `None` if the connection breaks. A timer is a reply without a response.
#[derive(Clone, Default)]
pub(super) struct Reply(Arc<Mutex<Slot>>);

#[derive(Default)]
struct Slot {
    outcome: Option<Option<ResponseBody>>,
    waker: Option<Waker>,
}

/// Collects what the commands wait for.
#[derive(Clone, Default)]
pub(super) struct Transport(Arc<Mutex<Waiting>>);

#[derive(Default)]
pub(super) struct Waiting {
    pub(super) now: u64,
    pub(super) calls: Vec<Call>,
    pub(super) timers: Vec<(u64, Reply)>,
}

/// The connections of one admin client.
struct Link {
    transport: Transport,
    cluster: usize,
    client_id: Option<String>,
}

/// The requests that the nodes of one cluster are working on.
#[derive(Default)]
pub(super) struct Exchange {
    in_flight: OrdMap<u64, InFlight>,
    last_id: u64,
}

struct InFlight {
    machine: usize,
    crashes: u32,
    reply: Reply,
}

impl Reply {
    pub(super) fn complete(&self, response: Option<ResponseBody>) {
        let mut slot = lock(&self.0);
        slot.outcome = Some(response);
        if let Some(waker) = slot.waker.take() {
            waker.wake();
        }
    }

    /// Returns whether its task has stopped waiting.
    pub(super) fn is_abandoned(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }

    fn wait(self) -> impl Future<Output = Option<ResponseBody>> {
        poll_fn(move |cx| {
            let mut slot = lock(&self.0);
            slot.waker = Some(cx.waker().clone());
            slot.outcome.take().map_or(Poll::Pending, Poll::Ready)
        })
    }
}

impl Transport {
    pub(super) fn waiting(&self) -> MutexGuard<'_, Waiting> {
        lock(&self.0)
    }

    pub(super) fn admin(&self, cluster: usize, client_id: Option<String>) -> Admin {
        let mut config = AdminConfig::default();
        if let Some(id) = &client_id {
            config.client.client_id = id.as_str().into();
        }
        Admin::new(Arc::new(Link { transport: self.clone(), cluster, client_id }), config)
    }

    /// Runs the part of `ottla restore --topic` that changes the cluster.
    pub(super) async fn restore_topic(
        &self,
        cluster: usize,
        cluster_id: &str,
        name: &str,
        plan: &TopicRestore,
    ) -> Result<TopicId, RestoreError> {
        let admin = &self.admin(cluster, None);
        let restorer = &self.admin(cluster, Some(plan.id(cluster_id)));

        let first_epoch = unused_leader_epoch(admin, plan, name).await?;
        Definition::new(restorer, plan, name, &[], None, first_epoch).await?.create(restorer).await?;

        let groups = &Vec::from_iter(plan.groups().await?);
        Completion { admin, restorer, name, plan, groups, notify: &|_| {} }.run().await
    }

    pub(super) fn send(
        &self,
        cluster: usize,
        route: Route,
        client_id: Option<String>,
        request: VersionedRequest,
    ) -> impl Future<Output = Option<ResponseBody>> + use<> {
        let reply = Reply::default();
        self.waiting().calls.push(Call { cluster, route, client_id, request, reply: reply.clone() });
        reply.wait()
    }

    pub(super) fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        let reply = Reply::default();
        let mut waiting = self.waiting();
        let until = waiting.now + u64::try_from(duration.as_micros()).expect("a sleep is short");
        waiting.timers.push((until, reply.clone()));
        reply.wait().map(drop).boxed()
    }
}

impl Environment for Link {
    fn call(&self, target: Target, request: VersionedRequest) -> BoxFuture<'_, ottla_admin::Result<ResponseBody>> {
        let response = self.transport.send(self.cluster, Route::Client(target), self.client_id.clone(), request);
        response.map(|response| response.ok_or(ErrorCode::NetworkException.into())).boxed()
    }

    fn uptime(&self) -> Duration {
        Duration::from_micros(self.transport.waiting().now)
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'_, ()> {
        self.transport.sleep(duration)
    }
}

impl fmt::Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Link to cluster {}", self.cluster)
    }
}

impl Exchange {
    /// Hands a request to its node. Returns its reply if that node cannot be reached.
    pub(super) fn deliver(&mut self, cluster: &mut Simulation, call: Call) -> Result<(), Reply> {
        let Some(machine) = route(cluster, call.route) else { return Err(call.reply) };
        let supported = ListenerType::Broker.supported_versions(call.request.api()).expect("a broker serves the API");
        let version = call.request.max_version().min(*supported.end());

        self.last_id += 1;
        let crashes = cluster.machines[machine].crashes();
        self.in_flight.insert(self.last_id, InFlight { machine, crashes, reply: call.reply });

        cluster.probes.client_id = call.client_id;
        cluster.probe(machine, ADMIN, Purpose::Call(self.last_id), version, &call.request.build(version));
        cluster.probes.client_id = None;
        cluster.finish_event();
        Ok(())
    }

    /// Takes the requests that have ended: with a response, or without one because their node has stopped.
    pub(super) fn collect(&mut self, cluster: &mut Simulation) -> Vec<(Reply, Option<ResponseBody>)> {
        let mut ended = Vec::new();
        for (id, response) in std::mem::take(&mut cluster.probes.replies) {
            ended.extend(self.in_flight.remove(&id).map(|call| (call.reply, Some(response))));
        }

        self.in_flight.retain(|_, call| {
            let machine = &cluster.machines[call.machine];
            let is_alive = machine.is_running() && machine.crashes() == call.crashes;
            if !is_alive {
                ended.push((call.reply.clone(), None));
            }
            is_alive
        });
        ended
    }
}

fn route(cluster: &mut Simulation, route: Route) -> Option<usize> {
    let machine = match route {
        Route::Client(Target::Any) => return cluster.pick_reachable(),
        Route::Client(Target::Broker(node)) => cluster.machines.iter().position(|machine| machine.node_id() == node)?,
        Route::Leader(topic, index) => {
            let (log, ..) = cluster.metadata.partitions().find(|(_, name, _)| *name == topic)?;
            cluster.leader_of(log.topic_id, index)?
        }
    };
    cluster.is_reachable(machine).then_some(machine)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("a panic ends the simulation")
}
