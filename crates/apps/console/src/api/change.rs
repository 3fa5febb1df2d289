//! What every change goes through: the access policy, the preview of its plan, the confirmation and the audit log.

use std::any::TypeId;

use futures_util::future::join;
use ottla_access::Principal;
use ottla_access::acl::Operation;
use ottla_client::Admin;
use ottla_operations::plan::{Approved, ChangePlan};
use ottla_operations::registry::Registry;
use ottla_operations::responsive::{controller_outage, missing_brokers, missing_controller};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{ApiError, Code, Command, Needs as _, Result, User};

const AUDIT_TARGET: &str = "ottla::audit";
const MAX_AUDITED_CHARS: usize = 4096;

/// The body of a request that modifies something.
pub(super) trait Change: DeserializeOwned + JsonSchema + Send + Sync + 'static {
    type Plan: ChangePlan<Client: PlanClient, Error: Into<ApiError> + Send> + 'static;
    /// What was changed or, in a dry run, what would be.
    type Output: Clone + Serialize + JsonSchema + Send + 'static;

    /// Returns request bodies for the OpenAPI description. A test passes each example's equivalent command to the real
    /// CLI parser, so together the examples should use every option.
    fn examples() -> Vec<serde_json::Value>;

    /// Returns the equivalent command.
    fn command(&self) -> Command;

    /// Returns the command with its connection flags and with whatever else depends on the console's settings.
    fn command_line(&self, user: &User) -> String {
        self.command().render(&user.session.clients.flags)
    }

    /// Returns the command for the audit log, which must contain neither secrets nor records.
    fn audited(&self) -> Command {
        self.command()
    }

    /// Returns the name that the user must type, if the change is destructive.
    fn confirmation(&self) -> Option<&str> {
        None
    }

    /// Returns the required permission, such as "DELETE on topic orders". It is used only in the error message of a
    /// denial.
    fn permission(&self) -> String;

    /// Checks the permissions that no broker checks. They may have been revoked since the preview.
    fn authorize(&self, _: &User) -> Result<()> {
        Ok(())
    }

    /// Returns the size of the records that a plan holds.
    fn held_bytes(_: &Self::Plan) -> usize {
        0
    }

    /// Returns the plan and its preview. It validates as much as the cluster can without changing anything.
    fn plan(&self, user: &User) -> impl Future<Output = Result<(Self::Plan, Self::Output)>> + Send;

    /// Carries out the plan, and adds to its `preview` what is known only afterwards.
    fn apply(
        self,
        user: &User,
        plan: Approved<Self::Plan>,
        preview: Self::Output,
    ) -> impl Future<Output = Result<Self::Output>> + Send;
}

/// A client with which a plan checks its facts.
pub(super) trait PlanClient: Sized {
    fn of(user: &User) -> Result<Self>;
}

impl PlanClient for Admin {
    fn of(user: &User) -> Result<Self> {
        Ok(user.admin().clone())
    }
}

impl PlanClient for Registry {
    fn of(user: &User) -> Result<Self> {
        user.registry()
    }
}

#[derive(Deserialize, JsonSchema)]
// Reject unknown fields. Otherwise a request with a misspelled `dry_run` would apply the change.
#[serde(deny_unknown_fields)]
pub(super) struct Options {
    /// Validates the change and returns its command, without applying it.
    #[serde(default)]
    dry_run: bool,
    /// For a destructive change, the name that the dry run returns as `confirm`.
    confirm: Option<String>,
    /// Applies exactly what the dry run with this `plan` has shown, and only once. It needs that dry run's body. By
    /// default, the change is planned anew.
    plan: Option<String>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
pub(super) struct Outcome<T> {
    /// The equivalent command, for a POSIX shell.
    command: String,
    /// The name with which a destructive change must be confirmed.
    confirm: Option<String>,
    /// In a dry run, the id of its plan.
    plan: Option<String>,
    /// False in a dry run.
    applied: bool,
    /// In a dry run, the parts of the cluster that are missing, and that the change may have to wait for.
    warnings: Vec<String>,
    result: T,
}

pub(super) async fn execute<C: Change>(
    user: User,
    options: Options,
    change: C,
    body: Vec<u8>,
) -> Result<Outcome<C::Output>> {
    user.require_changes()?;

    let user = user.with_own_connections().await?;
    let command = change.command_line(&user);

    let permission = change.permission();
    let confirm = change.confirmation().map(str::to_owned);
    let request = (TypeId::of::<C>(), user.principal().map(Principal::to_string), &body);
    if options.dry_run {
        let (planned, outage) = join(preview(&user, &change), Box::pin(outage(&user))).await;
        let (plan, result) = planned.needs(&permission)?;
        let held_bytes = C::held_bytes(&plan) + body.len();
        let id = user.api.plans.keep(user.owner(), request, held_bytes, Box::new((plan, result.clone())))?;
        return Ok(Outcome {
            command,
            confirm,
            plan: Some(id),
            applied: false,
            warnings: Vec::from_iter(outage),
            result,
        });
    }

    if let Some(name) = &confirm
        && confirm != options.confirm
    {
        return Err(ApiError::new(Code::ConfirmationRequired, format!("confirm this change with the name \"{name}\"")));
    }

    let user = user.applying();
    let audited = change.audited();

    // The permission names the resource, so this orders the changes of one kind to one resource.
    let _turn = user.api.plans.take_turn((TypeId::of::<C>(), &permission)).await;
    let previewed = options.plan.map(|id| user.api.plans.take(&id, request)).transpose()?;
    let previewed = previewed.map(|plan| *plan.downcast().expect("the request includes the type of its change"));

    let result = Box::pin(apply(&user, change, previewed)).await.needs(&permission);
    audit(&user, &audited, result.as_ref().err().map(|error| error.code));
    Ok(Outcome { command, confirm, plan: None, applied: true, warnings: Vec::new(), result: result? })
}

/// Runs a dry run, but gives up soon if it needs the controller and none responds.
async fn preview<C: Change>(user: &User, change: &C) -> Result<(C::Plan, C::Output)> {
    change.authorize(user)?;

    tokio::select! {
        result = Box::pin(change.plan(user)) => result,
        message = controller_outage(user.admin()) => Err(ApiError::no_controller(message)),
    }
}

async fn apply<C: Change>(user: &User, change: C, previewed: Option<(C::Plan, C::Output)>) -> Result<C::Output> {
    change.authorize(user)?;

    let (plan, preview) = if let Some((plan, preview)) = previewed {
        let mut client = PlanClient::of(user)?;
        (Approved::after_review::<ApiError>(plan, &mut client).await?, preview)
    } else {
        let (plan, preview) = Box::pin(change.plan(user)).await?;
        (Approved::without_review(plan), preview)
    };
    Box::pin(change.apply(user, plan, preview)).await
}

/// Names the brokers and the controller that do not respond.
async fn outage(user: &User) -> Option<String> {
    let mut error = None;
    if user.may_on_cluster(Operation::Describe) {
        error = user.forwarder().describe_quorum().await.err();
    }
    error.and_then(|error| missing_controller(user.forwarder(), &error)).or_else(|| missing_brokers(user.admin()))
}

/// Writes a change to the audit log. For a failed change, logs only the error's class, because the error message may
/// quote a record or a secret.
fn audit(user: &User, command: &Command, error: Option<Code>) {
    let principal = user.principal().cloned().unwrap_or_else(Principal::anonymous);
    let command: String = command.render("").chars().take(MAX_AUDITED_CHARS).collect();

    let principal = principal.as_str();
    let host = user.address;
    match error {
        None => tracing::info!(target: AUDIT_TARGET, principal, %host, command, "console change applied"),
        Some(error) => tracing::warn!(target: AUDIT_TARGET, principal, %host, command, ?error, "console change failed"),
    }
}
