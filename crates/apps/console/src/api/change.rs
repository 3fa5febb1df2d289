//! What every change goes through: the access policy, the dry run, the confirmation and the audit log.

use futures_util::future::join;
use ottla_access::Principal;
use ottla_access::acl::Operation;
use ottla_operations::responsive::{controller_outage, missing_brokers, missing_controller};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{ApiError, Code, Command, Needs as _, Result, User};

const AUDIT_TARGET: &str = "ottla::audit";
const MAX_AUDITED_CHARS: usize = 4096;

/// The body of a request that modifies something.
pub(super) trait Change: DeserializeOwned + JsonSchema + Send + 'static {
    /// What was changed or, in a dry run, what would be.
    type Output: Serialize + JsonSchema + Send;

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

    fn run(self, user: &User, mode: Mode) -> impl Future<Output = Result<Self::Output>> + Send;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// Validates as much as the cluster can without changing anything.
    DryRun,
    Apply,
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
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
pub(super) struct Outcome<T> {
    /// The equivalent command, for a POSIX shell.
    command: String,
    /// The name with which a destructive change must be confirmed.
    confirm: Option<String>,
    /// False in a dry run.
    applied: bool,
    /// In a dry run, the parts of the cluster that are missing, and that the change may have to wait for.
    warnings: Vec<String>,
    result: T,
}

pub(super) async fn execute<C: Change>(user: User, options: Options, change: C) -> Result<Outcome<C::Output>> {
    user.require_changes()?;

    let user = user.with_own_connections().await?;
    let command = change.command_line(&user);

    let permission = change.permission();
    let confirm = change.confirmation().map(str::to_owned);
    if options.dry_run {
        let (result, outage) = join(preview(&user, change), Box::pin(outage(&user))).await;
        let result = result.needs(&permission)?;
        let warnings = Vec::from_iter(outage);
        return Ok(Outcome { command, confirm, applied: false, warnings, result });
    }

    if let Some(name) = &confirm
        && confirm != options.confirm
    {
        return Err(ApiError::new(Code::ConfirmationRequired, format!("confirm this change with the name \"{name}\"")));
    }

    let user = user.applying();
    let audited = change.audited();
    let result = Box::pin(change.run(&user, Mode::Apply)).await.needs(&permission);
    audit(&user, &audited, result.as_ref().err().map(|error| error.code));
    Ok(Outcome { command, confirm, applied: true, warnings: Vec::new(), result: result? })
}

/// Runs a dry run, but gives up soon if it needs the controller and none responds.
async fn preview<C: Change>(user: &User, change: C) -> Result<C::Output> {
    tokio::select! {
        result = Box::pin(change.run(user, Mode::DryRun)) => result,
        message = controller_outage(user.admin()) => Err(ApiError::no_controller(message)),
    }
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
