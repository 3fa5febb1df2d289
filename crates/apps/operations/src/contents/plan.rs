//! The changes that make a cluster match a file, and their execution.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use ottla_client::access::acl::Acl;
use ottla_client::access::quota::{QuotaEntity, QuotaKey};
use ottla_client::admin::{ConfigResource, NewTopic, ScramUser};
use ottla_client::{Admin, Builder, Producer, ProducerConfig};
use ottla_collections::OrdSet;
use ottla_protocol::ids::TopicId;
use serde::Serialize;

use super::error::{Error, Result};
use super::file::{ClusterFile, Topic};
use super::input::Input;
use super::located::Located;
use super::records::{self, Encoders};
use super::registration::Registration;
use super::schema_mode::Mode;
use crate::access::Caller;
use crate::acls::exactly;
use crate::configs::ConfigChange;
use crate::failure::Failure;
use crate::impact::Impact;
use crate::plan::{Approved, ChangePlan, Facts};
use crate::registry::{Deletion, Registry};

/// Bounds the time between two reports of progress, because each password takes milliseconds to hash.
const PASSWORDS_PER_REQUEST: usize = 100;

/// The clients of the cluster that a file is applied to.
pub struct Target {
    pub(super) admin: Admin,
    registry: Option<Registry>,
    /// Only if the file has records.
    pub(super) producer: Option<Producer>,
    /// `None` in test mode, which applies its file without safeguards.
    pub(super) caller: Option<Caller>,
}

/// One change of a plan.
pub(super) enum Action<'a> {
    SetCompatibility { subject: Option<&'a str>, level: String },
    SetMode { subject: Option<String>, mode: Mode },
    RegisterSchema(Registration),
    DeleteSubject(Deletion),
    AlterConfigs { resource: ConfigResource, values: Vec<(String, Option<String>)>, effects: Vec<ConfigChange> },
    CreateTopic(NewTopic),
    ProduceRecords(&'a Topic),
    AddPartitions { topic: &'a str, total: i32, is_new_topic: bool },
    DeleteTopic(String),
    SetPassword { user: ScramUser, password: String },
    DeleteUser(ScramUser),
    AlterQuotas { entity: QuotaEntity, values: Vec<(QuotaKey, Option<f64>)> },
    CreateAcls(Vec<Acl>),
    DeleteAcls(Vec<Acl>),
}

pub(super) struct Step<'a> {
    pub(super) action: Action<'a>,
    /// The words after "cannot" in its error.
    pub(super) task: String,
    pub(super) line: Option<u64>,
}

/// One line of the diff.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Difference {
    /// The kind of thing, such as `topic`.
    pub kind: &'static str,
    /// The thing's name.
    pub name: String,
    /// What differs, unless it is the whole thing.
    pub field: Option<String>,
    /// `None` if the cluster lacks it.
    pub old_value: Option<String>,
    /// `None` if it is deleted.
    pub new_value: Option<String>,
}

/// The validated changes that make a cluster match a file.
pub struct Plan<'a> {
    path: &'a Path,
    pub(super) input: Input,
    pub(super) steps: Vec<Step<'a>>,
    /// The changes, for the user to review.
    pub differences: Vec<Difference>,
    /// What the plan leaves undone, or cannot verify.
    pub warnings: Vec<String>,
    /// The warnings that need a confirmation.
    pub risks: Vec<String>,
    /// Why the plan must not be executed. It can still be shown.
    pub(super) lockouts: Vec<Error>,
    pub(super) caller: Option<Caller>,
    pub(super) encoders: Encoders,
    /// The topic configs whose default the plan changes, with their new values.
    pub(super) new_defaults: Vec<(String, String)>,
    pub(super) deleted_topic_ids: Vec<Option<TopicId>>,
    declared: OrdSet<String>,
}

impl Target {
    pub(super) fn new(
        file: &ClusterFile,
        admin: Admin,
        registry: Option<Registry>,
        producer: Builder<ProducerConfig>,
    ) -> Result<Self> {
        let has_records = file.topics.iter().flatten().any(|topic| !topic.records.is_empty());
        let producer = has_records.then(|| producer.set("allow.auto.create.topics", "false").build()).transpose()?;
        Ok(Self { admin, registry, producer, caller: None })
    }

    /// Makes the next plan check the permissions of `caller`.
    pub fn set_caller(&mut self, caller: Caller) {
        self.caller = Some(caller);
    }

    pub(super) fn registry(&mut self) -> Result<&mut Registry> {
        self.registry.as_mut().ok_or_else(|| Error::invalid("schemas need the schema registry"))
    }
}

impl Action<'_> {
    /// Returns the user whose password this sets, and that password.
    pub(super) fn password(&self) -> Option<(&ScramUser, &str)> {
        let Self::SetPassword { user, password } = self else { return None };
        Some((user, password))
    }
}

impl<'a> Plan<'a> {
    pub(super) const fn new(path: &'a Path, input: Input, caller: Option<Caller>) -> Self {
        Self {
            path,
            input,
            steps: Vec::new(),
            differences: Vec::new(),
            warnings: Vec::new(),
            risks: Vec::new(),
            lockouts: Vec::new(),
            caller,
            encoders: Encoders::new(),
            new_defaults: Vec::new(),
            deleted_topic_ids: Vec::new(),
            declared: OrdSet::new(),
        }
    }

    pub(super) fn push(&mut self, line: Option<u64>, task: String, action: Action<'a>) {
        self.steps.push(Step { action, task, line });
    }

    /// Adds a line to the diff. `values` are the old and the new one.
    pub(super) fn show(&mut self, kind: &'static str, name: &str, field: Option<&str>, values: [Option<String>; 2]) {
        let [old_value, new_value] = values;
        let field = field.map(str::to_owned);
        self.differences.push(Difference { kind, name: name.to_owned(), field, old_value, new_value });
    }

    /// Fails if `thing` has been declared before, because the two entries might contradict each other.
    pub(super) fn declare<T>(&mut self, entry: &Located<T>, thing: String) -> Result<()> {
        let error = self.invalid(entry.line, format!("{thing} is declared twice"));
        if self.declared.insert(thing) { Ok(()) } else { Err(error) }
    }

    /// Returns the error for a mistake in this line of the file.
    pub(super) fn invalid(&self, line: Option<u64>, problem: impl Display) -> Error {
        Error::invalid(self.locate(line, problem))
    }

    /// Returns the error for a line of the file that the cluster's state rules out.
    pub(super) fn conflict(&self, line: Option<u64>, problem: impl Display) -> Error {
        Error::new(Failure::Conflict, self.locate(line, problem))
    }

    /// Explains why the `task` for this line of the file fails.
    pub(super) fn failed(&self, line: Option<u64>, task: &str, error: impl Into<Error>) -> Error {
        error.into().context(self.locate(line, format_args!("cannot {task}")))
    }

    fn locate(&self, line: Option<u64>, text: impl Display) -> String {
        line.map_or_else(|| text.to_string(), |line| format!("{}, line {line}: {text}", self.path.display()))
    }

    /// Resolves a path in the file.
    pub(super) fn resolve(&self, path: &Path) -> PathBuf {
        self.path.parent().unwrap_or(self.path).join(path)
    }

    /// Returns the number of steps that the plan takes.
    #[must_use]
    pub const fn step_count(&self) -> usize {
        self.steps.len()
    }

    /// Returns the password that the plan sets for `user`, if any.
    #[must_use]
    pub fn new_password_of(&self, user: &str) -> Option<String> {
        let mut passwords = self.steps.iter().filter_map(|step| step.action.password());
        passwords.find(|(changed, _)| changed.name == user).map(|(_, password)| password.to_owned())
    }

    /// Measures what the changed configs and the deleted topics would remove.
    ///
    /// # Errors
    /// The cluster does not respond.
    pub async fn impacts(&self, admin: &Admin) -> ottla_client::Result<Vec<Impact>> {
        let mut impacts = Vec::new();
        let mut deleted = Vec::new();
        for step in &self.steps {
            if let Action::DeleteTopic(name) = &step.action {
                deleted.push(name.as_str());
            } else if let Action::AlterConfigs { resource, effects, .. } = &step.action
                && let Some(mut impact) = Impact::of_configs(admin, resource, effects).await?
            {
                impact.summary.insert(0, format!("For {resource}:"));
                impacts.push(impact);
            }
        }

        if !deleted.is_empty() {
            impacts.push(Impact::of_deletion(admin, &deleted).await?);
        }
        Ok(impacts)
    }

    pub(super) async fn execute(mut self, target: &mut Target, on_progress: impl Fn(u64)) -> Result<()> {
        let steps = std::mem::take(&mut self.steps);
        let mut done = 0;
        for batch in self.batches(&steps) {
            let results = match batch {
                [step] if step.action.password().is_none() => vec![self.perform(&step.action, target).await],
                _ => set_passwords(batch, &target.admin).await,
            };
            done += results.iter().filter(|result| result.is_ok()).count();

            if let Some((step, error)) = batch.iter().zip(results).find_map(|(step, it)| Some((step, it.err()?))) {
                let error = self.failed(step.line, &step.task, error);
                let hint = "the earlier changes have been made; apply the file again to continue";
                return Err(if done == 0 { error } else { Error { is_partial: true, ..error.hint(hint) } });
            }
            on_progress(done as u64);
        }

        Ok(())
    }

    /// Groups the steps that set the passwords of others. The caller's own changes only after those have succeeded.
    fn batches<'s>(&self, steps: &'s [Step<'a>]) -> Vec<&'s [Step<'a>]> {
        let can_share = |step: &Step<'_>| step.action.password().is_some() && !self.sets_own_password(step);
        let runs = steps.chunk_by(|step, next| can_share(step) && can_share(next));
        runs.flat_map(|run| run.chunks(PASSWORDS_PER_REQUEST)).collect()
    }

    async fn perform(&mut self, action: &Action<'_>, target: &mut Target) -> Result<()> {
        let admin = target.admin.clone();
        match action {
            Action::SetCompatibility { subject, level } => {
                target.registry()?.set_compatibility(*subject, level).await?;
            }
            Action::SetMode { subject, mode } => mode.set(target.registry()?, subject.as_deref()).await?,
            Action::RegisterSchema(registration) => {
                let id = registration.execute(target.registry()?).await?;
                let Registration { subject, definition, .. } = registration;
                if let Some(encoder) = self.encoders.get_mut(subject).filter(|it| it.text == definition.text) {
                    encoder.id = id;
                }
            }
            Action::DeleteSubject(deletion) => deletion.execute(target.registry()?).await?,
            Action::AlterConfigs { resource, values, .. } => admin.alter_configs(resource, values).await?,
            Action::CreateTopic(topic) => _ = admin.create_topic(topic.clone()).await?,
            Action::ProduceRecords(topic) => {
                let producer = target.producer.as_ref().expect("a file with records has a producer");
                let result = records::produce(topic, producer, &self.encoders).await;
                result.map_err(|error| error.hint(records::refill_hint(&topic.name)))?;
            }
            Action::AddPartitions { topic, total, .. } => admin.create_partitions(topic, *total).await?,
            Action::DeleteTopic(name) => admin.delete_topic(name).await?,
            Action::SetPassword { .. } => unreachable!("passwords are set in batches"),
            Action::DeleteUser(user) => {
                for (mechanism, _) in &user.credentials {
                    admin.delete_credential(&user.name, *mechanism).await?;
                }
            }
            Action::AlterQuotas { entity, values } => admin.alter_quotas(entity, values).await?,
            Action::CreateAcls(acls) => admin.create_acls(acls).await?,
            Action::DeleteAcls(acls) => _ = admin.delete_acls(&Vec::from_iter(acls.iter().map(exactly))).await?,
        }

        Ok(())
    }

    /// Returns whether the plan deletes something, or makes a change that cannot be undone.
    #[must_use]
    pub fn is_destructive(&self) -> bool {
        let is_final = |step: &Step<'_>| {
            matches!(&step.action, Action::AddPartitions { is_new_topic: false, .. })
                || matches!(&step.action, Action::AlterConfigs { effects, .. }
                    if effects.iter().any(ConfigChange::is_destructive))
        };
        self.differences.iter().any(|it| it.new_value.is_none()) || self.steps.iter().any(is_final)
    }
}

impl ChangePlan for Plan<'_> {
    /// A new plan for the same file, which has read all facts again.
    type Client = Self;
    type Error = Error;

    async fn check_facts(&self, current: &mut Self, facts: &mut Facts) -> Result<()> {
        let remaining = OrdSet::from_iter(&current.differences);
        for difference @ Difference { kind, name, .. } in &self.differences {
            facts.require(remaining.contains(difference), || format!("{kind} {name} has changed"));
        }

        let are_same_topics = self.deleted_topic_ids.iter().all(|id| current.deleted_topic_ids.contains(id));
        facts.require(are_same_topics, || "a topic to delete has been re-created".to_owned());
        facts.require(current.risks.iter().all(|risk| self.risks.contains(risk)), || "it has new risks".to_owned());
        current.check_access()
    }
}

impl Approved<Plan<'_>> {
    /// Makes the changes, and stops after the first request that fails. `on_progress` receives the number of completed
    /// steps.
    ///
    /// # Errors
    /// Names the line of the first change that failed.
    pub async fn apply(self, target: &mut Target, on_progress: impl Fn(u64)) -> Result<()> {
        self.0.execute(target, on_progress).await
    }
}

/// Returns the result of each step. All of them must set a password.
async fn set_passwords(steps: &[Step<'_>], admin: &Admin) -> Vec<Result<()>> {
    let mut changes = Vec::new();
    for step in steps {
        let (user, password) = step.action.password().expect("a batch has only passwords");
        changes.push((user.clone(), password.to_owned()));
    }

    let results = admin.set_passwords(changes.clone()).await;
    changes.iter().map(|(user, _)| results[&user.name].clone().map_err(Error::from)).collect()
}
