//! Changes to the subjects of the schema registry.

use ottla_operations::changes::{NewVersion, SettingsEdit, SubjectState};
use ottla_operations::plan::Approved;
use ottla_operations::registry::{Deletion, LEVELS, Normalize, Registry, SubjectVersion, Version, if_found};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::schemas::Candidate;
use super::{ApiError, Change, Code, Command, Result, Routes, User};

pub(super) fn routes(routes: &mut Routes) {
    routes.change::<Candidate>("schemas/register", "Adds a schema to a subject");
    routes.change::<DeleteSchemas>("schemas/delete", "Soft-deletes a subject or one of its versions");
    routes.change::<SetCompatibility>("schemas/compatibility", "Sets a subject's compatibility level");
}

/// Renders a command with the address of the node's registry, which may not be on the default port.
fn with_registry(command: Command, user: &User) -> String {
    let clients = &user.session.clients;
    let url = user.node().and_then(|node| {
        let scheme = if node.addresses.registry_protocol.uses_tls() { "https" } else { "http" };
        let (host, _) = clients.bootstrap.rsplit_once(':')?;
        Some(format!("{scheme}://{host}:{}", node.addresses.registry.first()?.port()))
    });
    command.options("--registry", url).render(&clients.flags)
}

#[derive(Clone, Default, Serialize, JsonSchema)]
pub(super) struct Registration {
    /// The id of the schema. Null in a dry run.
    id: Option<i32>,
    /// Whether the subject has had no versions.
    is_new_subject: bool,
    /// The version that has the schema already, so that nothing is added.
    existing_version: Option<i32>,
}

impl Change for Candidate {
    type Plan = NewVersion;
    type Output = Registration;

    fn examples() -> Vec<Value> {
        let references = json!([{ "name": "Order", "subject": "orders-value", "version": 1 }]);
        vec![json!({ "subject": "refunds-value", "format": "AVRO", "text": "\"Order\"", "references": references })]
    }

    fn command(&self) -> Command {
        let references = self.references.iter().map(|it| format!("{}={}:{}", it.name, it.subject, it.version));
        Command::new("schema register")
            .arg("FILE")
            .option("--format", self.format.to_lowercase())
            .option("--subject", &self.subject)
            .options("--reference", references)
    }

    fn command_line(&self, user: &User) -> String {
        with_registry(self.command(), user)
    }

    fn permission(&self) -> String {
        format!("permission to write subject {}", self.subject)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let (subject, schema) = self.parse()?;
        if subject.is_empty() {
            return Err(ApiError::invalid("the subject is empty"));
        }

        let registry = &mut user.registry()?;
        let previewed = SubjectState::read(registry, &subject).await?;
        let plan = NewVersion { subject, schema, normalize: Normalize::AsConfigured, previewed };
        let preview = Box::pin(check(registry, &plan)).await?;
        Ok((plan, preview))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        Ok(Registration { id: Some(plan.apply(&mut user.registry()?).await?), ..preview })
    }
}

/// Finds out what a registration would do, unless the user may not read the subject.
async fn check(registry: &mut Registry, plan: &NewVersion) -> Result<Registration> {
    let NewVersion { subject, schema, normalize, previewed } = plan;
    let Some(state) = previewed else { return Ok(Registration::default()) };

    let is_new_subject = state.versions.is_empty();
    if is_new_subject && subject.trim() != subject {
        let error = ApiError::invalid(format!("the subject \"{subject}\" starts or ends with a space"));
        return Err(error.hint("remove the space, because it would make this a different subject"));
    }

    if let Some(entry) = if_found(registry.look_up(subject, schema, *normalize).await)? {
        return Ok(Registration { existing_version: entry.version, ..Registration::default() });
    }

    let verdict =
        registry.check(&SubjectVersion { subject: subject.clone(), version: None }, schema, *normalize).await?;
    if verdict.is_compatible {
        return Ok(Registration { is_new_subject, ..Registration::default() });
    }

    let reasons = verdict.incompatibilities.into_iter().map(|it| it.description);
    Err(reasons.fold(ApiError::new(Code::Conflict, "the schema is not compatible"), ApiError::hint))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DeleteSchemas {
    subject: String,
    /// By default, all versions are deleted.
    version: Option<i32>,
}

impl Change for DeleteSchemas {
    type Plan = Deletion;
    /// The deleted versions.
    type Output = Vec<i32>;

    fn examples() -> Vec<Value> {
        vec![json!({ "subject": "orders-value" }), json!({ "subject": "orders-value", "version": 1 })]
    }

    fn command(&self) -> Command {
        let name = SubjectVersion { subject: self.subject.clone(), version: self.version.map(Version::Number) };
        Command::new("schema delete").arg(name)
    }

    fn command_line(&self, user: &User) -> String {
        with_registry(self.command(), user)
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.subject)
    }

    fn permission(&self) -> String {
        format!("permission to delete subject {}", self.subject)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let name = SubjectVersion { subject: self.subject.clone(), version: self.version.map(Version::Number) };
        let deletion = Deletion::plan(&mut user.registry()?, name, false).await?;
        let versions = deletion.versions.clone();
        Ok((deletion, versions))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(&mut user.registry()?).await?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SetCompatibility {
    subject: String,
    /// Such as `BACKWARD` or `FULL_TRANSITIVE`.
    level: String,
}

impl Change for SetCompatibility {
    type Plan = SettingsEdit;
    type Output = ();

    fn examples() -> Vec<Value> {
        vec![json!({ "subject": "orders-value", "level": "FULL_TRANSITIVE" })]
    }

    fn command(&self) -> Command {
        Command::new("schema config").arg(&self.subject).option("--compatibility", self.level.to_lowercase())
    }

    fn command_line(&self, user: &User) -> String {
        with_registry(self.command(), user)
    }

    fn permission(&self) -> String {
        format!("permission to configure subject {}", self.subject)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        // An empty subject would address the global level.
        if self.subject.is_empty() || !LEVELS.contains(&&*self.level.to_lowercase()) {
            return Err(ApiError::invalid(format!("expected a subject, and one of the levels {}", LEVELS.join(", "))));
        }

        let edit = SettingsEdit {
            previewed: SubjectState::read(&mut user.registry()?, &self.subject).await?,
            subject: Some(self.subject.clone()),
            level: Some(self.level.clone()),
            ..SettingsEdit::default()
        };
        Ok((edit, ()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, (): Self::Output) -> Result<Self::Output> {
        Ok(plan.apply(&mut user.registry()?).await?)
    }
}
