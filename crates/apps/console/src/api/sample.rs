//! Sample traffic, which lets a newcomer watch their own cluster work.
//!
//! The clients run in the console's process, with the identity of the user who has started them. Their topic and groups
//! have fixed names, so that they can still be found and removed after this process has restarted.

use std::time::Duration;

use futures_util::future::join_all;
use ottla_access::acl::{Operation, ResourceType};
use ottla_client::admin::TopicDescription;
use ottla_client::{Admin, AdminBuilder};
use ottla_health::own::SAMPLE_PREFIX;
use ottla_operations::changes::{SampleRemoval, TopicCreation};
use ottla_operations::groups;
use ottla_operations::plan::Approved;
use ottla_operations::sample::{self, Client, Workload};
use ottla_protocol::ids::TopicId;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::{ApiError, Change, Command, NoQuery, Result, Routes, User, all_succeeded};

/// Traffic that has been forgotten stops after this long. Its topic and groups stay until someone removes them.
const MAX_DURATION: Duration = Duration::from_secs(3600);

/// How often the traffic checks that its user's credentials are still valid, and that its topic still exists.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A producer that has stopped keeps retrying its last record for this long if the topic has been deleted. It must
/// outlast a failover.
const DELIVERY_TIMEOUT_MS: &str = "20000";

pub(super) fn routes(routes: &mut Routes) {
    routes.report("sample", "Describes the sample traffic", status);
    routes.change::<StartSample>("sample/start", "Creates a sample topic, and starts clients that use it");
    routes.change::<StopSample>("sample/stop", "Stops the sample traffic, and deletes its topic and groups");
}

/// The sample traffic of this console. Dropping it stops the clients.
#[derive(Default)]
pub(super) struct Traffic {
    run: Mutex<Option<Run>>,
    /// Held while the traffic starts or stops, so that two such requests cannot interleave.
    changing: tokio::sync::Mutex<()>,
}

struct Run {
    /// The id of the topic that was created for this run. `None` before Kafka 2.8.
    topic_id: Option<TopicId>,
    state: watch::Sender<State>,
    /// Ends when all clients have.
    clients: JoinHandle<()>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum State {
    Running,
    Stopped,
    /// A client has failed, which stops the others too.
    Failed(String),
}

#[derive(Serialize, JsonSchema)]
struct SampleStatus {
    topic: String,
    /// Whether the topic exists, and the user may see it.
    exists: bool,
    /// Whether this console runs the clients.
    is_running: bool,
    /// Why they have stopped, if one has failed.
    error: Option<String>,
    /// Why the user may not start the sample or, if it exists, remove it.
    restriction: Option<String>,
}

async fn status(user: User, _: NoQuery) -> Result<SampleStatus> {
    let topic = sample::topic(SAMPLE_PREFIX);
    let current = find_topic(user.admin()).await?;

    let run = user.api.sample.run.lock();
    let run = run.as_ref().filter(|run| current.as_ref().is_some_and(|topic| topic.id == run.topic_id));
    let (is_running, error) = match run.map(|run| run.state.borrow().clone()) {
        Some(State::Running) => (true, None),
        Some(State::Failed(error)) => (false, Some(error)),
        Some(State::Stopped) | None => (false, None),
    };

    let permitted = if current.is_some() { require_removal(&user) } else { require_start(&user) };
    let restriction = user.require_changes().and(permitted).err().map(|error| error.to_string());
    Ok(SampleStatus { topic, exists: current.is_some(), is_running, error, restriction })
}

/// Returns the sample's topic, or `None` if it does not exist or the user may not see it.
///
/// This lists all topics, because the brokers would record a request for that one as an error or a denial.
async fn find_topic(admin: &Admin) -> ottla_client::Result<Option<TopicDescription>> {
    Ok(admin.metadata().await?.topic(&sample::topic(SAMPLE_PREFIX)).cloned())
}

impl Run {
    fn start(workload: Workload, topic_id: Option<TopicId>, user: &User) -> Self {
        // The task must not own the API, which owns the task.
        let admin = user.session.clients.admin.clone();
        let state = watch::Sender::new(State::Running);
        let shared = state.clone();
        let clients = tokio::spawn(async move {
            let clients = workload.clients();
            let all = join_all(clients.iter().map(|client| Box::pin(run_client(&workload, client, &shared))));

            tokio::select! {
                _ = all => {
                    if let Err(error) = clean_up(admin.clone()).await {
                        tracing::warn!(%error, "cannot delete the groups of the sample traffic");
                    }
                }
                error = supervise(&admin, topic_id, &shared) => {
                    shared.send_replace(State::Failed(format!("the sample's clients can no longer log in: {error}")));
                }
            }
        });

        Self { topic_id, state, clients }
    }

    /// Waits until the consumers have left their groups.
    async fn stop(mut self) {
        self.state.send_replace(State::Stopped);
        let _ = (&mut self.clients).await;
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        self.clients.abort();
    }
}

/// Stops the clients once their topic has been deleted. Logs in for each check, and returns the first error of that,
/// because an open connection would not notice that a password has changed.
async fn supervise(
    builder: &AdminBuilder,
    topic_id: Option<TopicId>,
    state: &watch::Sender<State>,
) -> ottla_client::Error {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let admin = match builder.clone().connect().await {
            Ok(admin) => admin,
            Err(error) => return error,
        };

        if let Ok(current) = find_topic(&admin).await
            && current.is_none_or(|topic| topic.id != topic_id)
        {
            state.send_replace(State::Stopped);
        }
    }
}

/// Deletes the groups if the topic has been deleted, because the Overview then no longer offers to remove the sample.
async fn clean_up(builder: AdminBuilder) -> Result<()> {
    let admin = builder.connect().await?;
    if find_topic(&admin).await?.is_none() {
        let removal = Approved::without_review(SampleRemoval { topic: None });
        all_succeeded(Box::pin(removal.apply(&admin)).await?)?;
    }
    Ok(())
}

async fn run_client(workload: &Workload, client: &Client, state: &watch::Sender<State>) {
    let mut changes = state.subscribe();
    let stop = async move {
        let _ = tokio::time::timeout(MAX_DURATION, changes.wait_for(|state| *state != State::Running)).await;
    };

    let end = match workload.run(client, stop).await {
        Ok(()) => State::Stopped,
        Err(error) => State::Failed(format!("the client {} has failed: {error}", client.id)),
    };

    // The first client to end determines the state.
    state.send_if_modified(|state| {
        let is_first = *state == State::Running;
        if is_first {
            *state = end;
        }
        is_first
    });
}

/// Nobody creates what they could not use, or could not remove again.
fn require_start(user: &User) -> Result<()> {
    if !user.may_on_cluster(Operation::Create) {
        require(user, &[Operation::Create])?;
    }
    require(user, &[Operation::Write, Operation::Read, Operation::Delete])
}

fn require_removal(user: &User) -> Result<()> {
    require(user, &[Operation::Delete])
}

/// Fails unless the user may do `operations` to the sample's topic, and may read and delete its groups.
fn require(user: &User, operations: &[Operation]) -> Result<()> {
    let topic = sample::topic(SAMPLE_PREFIX);
    for operation in operations {
        if !user.may(*operation, ResourceType::Topic, &topic) {
            return Err(ApiError::missing_permission(format_args!("{operation} on topic {topic}")));
        }
    }

    for group in sample::groups(SAMPLE_PREFIX) {
        for operation in [Operation::Read, Operation::Delete] {
            if !user.may(operation, ResourceType::Group, &group) {
                return Err(ApiError::missing_permission(format_args!("{operation} on group {group}")));
            }
        }
    }

    Ok(())
}

/// Fails if an application has joined one of the sample's groups.
async fn require_only_sample_members(admin: &Admin) -> Result<()> {
    for (id, group) in groups::describe_each(admin, sample::groups(SAMPLE_PREFIX)).await? {
        let Ok(mut group) = group else { continue };
        group.members.retain(|member| !member.client_id.starts_with(SAMPLE_PREFIX));
        groups::require_empty(&id, &group)?;
    }
    Ok(())
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StartSample {}

fn workload(user: &User) -> Workload {
    let clients = &user.session.clients;
    Workload {
        prefix: SAMPLE_PREFIX,
        producer: clients.producer.clone().set("delivery.timeout.ms", DELIVERY_TIMEOUT_MS),
        consumer: clients.consumer.clone(),
        schema: None,
    }
}

impl Change for StartSample {
    type Plan = TopicCreation;
    type Output = ();

    fn examples() -> Vec<Value> {
        vec![json!({})]
    }

    /// No command runs the clients, so this names only what they leave in the cluster.
    fn command(&self) -> Command {
        Command::new("topic create").arg(sample::topic(SAMPLE_PREFIX))
    }

    fn permission(&self) -> String {
        format!("CREATE on topic {}", sample::topic(SAMPLE_PREFIX))
    }

    fn authorize(&self, user: &User) -> Result<()> {
        require_start(user)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let brokers = user.admin().describe_cluster().await?.brokers.len();
        let mut plan = TopicCreation::new(workload(user).new_topic(brokers));
        plan.preview(user.admin()).await?;
        Ok((plan, ()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, (): Self::Output) -> Result<Self::Output> {
        let traffic = &user.api.sample;
        let _changing = traffic.changing.lock().await;
        let created = plan.apply(user.admin()).await?;
        *traffic.run.lock() = Some(Run::start(workload(user), created.id, user));
        Ok(())
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StopSample {}

impl Change for StopSample {
    type Plan = SampleRemoval;
    type Output = ();

    fn examples() -> Vec<Value> {
        vec![json!({})]
    }

    fn command(&self) -> Command {
        let mut delete_groups = Command::new("group delete");
        for group in sample::groups(SAMPLE_PREFIX) {
            delete_groups = delete_groups.arg(group);
        }
        delete_groups.then(Command::new("topic delete").arg(sample::topic(SAMPLE_PREFIX)))
    }

    fn permission(&self) -> String {
        format!("DELETE on the topics and groups that start with {SAMPLE_PREFIX}")
    }

    fn authorize(&self, user: &User) -> Result<()> {
        require_removal(user)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        Ok((SampleRemoval { topic: find_topic(user.admin()).await? }, ()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, (): Self::Output) -> Result<Self::Output> {
        let traffic = &user.api.sample;
        let _changing = traffic.changing.lock().await;
        require_only_sample_members(user.admin()).await?;

        let run = traffic.run.lock().take();
        if let Some(run) = run {
            run.stop().await;
        }

        all_succeeded(Box::pin(plan.apply(user.admin())).await?)?;
        user.api.groups.invalidate(user).await;
        Ok(())
    }
}
