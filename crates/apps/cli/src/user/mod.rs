//! `ottla user`: the SCRAM credentials in the cluster's metadata (KIP-554).

mod password;

use clap::{Args, Subcommand};
use ottla_access::Principal;
use ottla_access::scram::{ITERATIONS, ScramMechanism};
use ottla_client::admin::ScramUser;
use ottla_collections::Order as _;
use ottla_operations::access::{AdminFiles, check_new_user, check_user_deletion, logs_in_with_password_of};
use ottla_operations::changes::{PasswordChange, UserDeletion};
use ottla_operations::plan::Approved;
use ottla_operations::shell;
use serde::Serialize;

use self::password::PasswordArgs;
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::units::plural;
use crate::watch::Watch;

#[derive(Debug, Args)]
pub(crate) struct UserArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the users that have SCRAM credentials.
    #[command(alias = "ls", after_help = examples(&["ottla user list"]))]
    List {
        #[command(flatten)]
        watch: Watch,
    },
    /// Create a user. Prompts for the password, unless an option supplies it.
    #[command(after_help = examples(&[
        "ottla user create alice --generate",
        "echo 'correct horse' | ottla user create bob --password-stdin",
    ]))]
    Create(CredentialArgs),
    /// Change a user's password. Its connections end within seconds.
    #[command(after_help = examples(&["ottla user create alice --generate", "ottla user password alice --generate"]))]
    Password(CredentialArgs),
    /// Delete a user. Its ACLs and quotas remain.
    #[command(after_help = examples(&["ottla user create alice --generate", "ottla user delete alice --yes"]))]
    Delete {
        /// The name of the user.
        name: String,
        #[command(flatten)]
        confirm: Confirm,
    },
}

#[derive(Debug, Args)]
struct CredentialArgs {
    /// The name of the user.
    name: String,
    #[command(flatten)]
    password: PasswordArgs,
    /// SCRAM-SHA-256 or SCRAM-SHA-512 [default: both for a new user, otherwise those that the user has].
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = parse_mechanism)]
    mechanism: Vec<ScramMechanism>,
    /// How often the password is hashed, from 4096 to 16384 [default: 4096, or the user's current count].
    #[arg(long, value_name = "N", value_parser = parse_iterations)]
    iterations: Option<u32>,
}

#[derive(Debug, Serialize)]
struct Item<'a> {
    name: &'a str,
    credentials: Vec<Credential>,
    /// Set only if the command generated the password.
    #[serde(skip_serializing_if = "Option::is_none")]
    password: Option<&'a str>,
}

#[derive(Debug, Serialize)]
struct Credential {
    mechanism: &'static str,
    iterations: u32,
}

pub(crate) async fn run(args: UserArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::List { watch } => {
            let hint = "No users. Create one with `ottla user create NAME`.";
            watch.run(cx, async || Ok(report(&load(cx).await?).if_empty(hint))).await
        }
        Command::Create(args) => create(&args, cx).await,
        Command::Password(args) => change_password(&args, cx).await,
        Command::Delete { name, confirm } => delete(&name, confirm, cx).await,
    }
}

async fn create(args: &CredentialArgs, cx: &Context) -> Result<()> {
    let name = &args.name;
    if load(cx).await?.iter().any(|user| user.name == *name) {
        let change = cx.command_line(&shell::Command::new("user password").arg(name));
        return Err(Error::new(Exit::Conflict, format!("user \"{name}\" already exists"))
            .hint(format!("`{change}` changes its password")));
    }

    check_new_user(name)?;
    if name.contains(':') {
        cx.warn("a name with a colon cannot log in to the console or the schema registry");
    }

    let user = ScramUser { name: name.clone(), credentials: Vec::new() };
    let files = admin_files(name, cx).await?;
    set_password(args, user, format!("Created user \"{name}\"."), files, cx).await
}

async fn change_password(args: &CredentialArgs, cx: &Context) -> Result<()> {
    let create = cx.command_line(&shell::Command::new("user create").arg(&args.name).flag("--generate"));
    let user = match find(cx, &args.name).await {
        Err(error) if error.exit() == Exit::NotFound => return Err(error.hint(format!("`{create}` creates it"))),
        result => result?,
    };

    let is_kept = |mechanism: &ScramMechanism| !args.mechanism.is_empty() && !args.mechanism.contains(mechanism);

    // The generated settings use only this mechanism.
    let files = if is_kept(&ScramMechanism::Sha512) { None } else { admin_files(&user.name, cx).await? };
    let is_own_unsaved = files.is_none() && logs_in_with_password_of(&cx.admin().await?, &user.name);
    set_password(args, user.clone(), format!("Changed the password of \"{}\".", user.name), files, cx).await?;

    if is_own_unsaved {
        cx.warn("this command logs in as that user, so put the new password into its profile or its --config file");
    }
    for (mechanism, _) in user.credentials.iter().filter(|(mechanism, _)| is_kept(mechanism)) {
        cx.warn(format!("the previous password still works with {mechanism}"));
    }
    Ok(())
}

/// Returns the generated files that have the password of `user`, if it is the admin of a cluster with `--secure`.
pub(crate) async fn admin_files(user: &str, cx: &Context) -> Result<Option<AdminFiles>> {
    let properties = cx.connection()?.effective();
    let truststore = properties.get("ssl.truststore.location").or_else(|| properties.get("ssl.ca.location"));
    Ok(AdminFiles::find(&cx.admin().await?, user, truststore.map(String::as_str)).await)
}

/// Sets the password, also in `files`. The mechanisms and the iterations come from `args`, or else from `user`.
async fn set_password(
    args: &CredentialArgs,
    user: ScramUser,
    summary: String,
    files: Option<AdminFiles>,
    cx: &Context,
) -> Result<()> {
    let name = &args.name;
    let mut mechanisms = args.mechanism.clone();
    if mechanisms.is_empty() {
        mechanisms.extend(user.credentials.iter().map(|(mechanism, _)| *mechanism));
    }
    if mechanisms.is_empty() {
        mechanisms.extend(ScramMechanism::ALL);
    }

    let iterations = args.iterations.or_else(|| user.credentials.iter().map(|(_, iterations)| *iterations).max());
    let iterations = iterations.unwrap_or_else(|| *ITERATIONS.start());
    let password = args.password.obtain(cx).await?;
    let plan = Approved::without_review(PasswordChange { user, mechanisms: mechanisms.clone(), iterations });
    let result = plan.apply(&cx.admin().await?, &password).await;
    result.map_err(|error| Error::from(error).context(format!("cannot set the password of \"{name}\"")))?;
    for message in files.map(|files| files.update(&password)).unwrap_or_default() {
        cx.warn(message);
    }

    let credentials = mechanisms.iter().map(|it| Credential { mechanism: it.name(), iterations }).collect();
    let generated = args.password.generate.then_some(password.as_str());
    let report = Report::new("User", [Item { name, credentials, password: generated }]).text(summary);
    let Some(generated) = generated else { return cx.print(&report) };
    cx.print(&report.fields([("Password", generated.into())]))?;
    cx.note("Save the password now. The cluster stores only a hash of it.");
    Ok(())
}

async fn delete(name: &str, confirm: Confirm, cx: &Context) -> Result<()> {
    let user = find(cx, name).await?;
    let principal = Principal::user(name);
    let caller = crate::lockout::caller(cx).await?;
    let mut admin = cx.admin().await?;
    check_user_deletion(&admin, &caller, name).map_err(Error::lockout)?;

    let mut acls = caller.acls().unwrap_or_default();
    acls.retain(|acl| acl.principal == principal.as_str());
    // The ACLs of `User:*` are everyone's.
    let remaining = (!acls.is_empty() && name != "*").then(|| {
        let count = plural(acls.len(), "ACL");
        let remove = cx.command_line(&shell::Command::new("acl remove").option("--principal", &principal));
        format!("a new user with this name would inherit {count}; to remove them: {remove}")
    });
    cx.print(&report(std::slice::from_ref(&user)).with_warnings(remaining))?;

    let question = format!("Delete user {name}?");
    let Some(plan) = confirm.approve(cx, UserDeletion(user), &mut admin, question).await? else { return Ok(()) };
    plan.apply(&admin).await.map_err(|error| Error::from(error).context(format!("cannot delete user \"{name}\"")))?;
    cx.note(format!("Deleted user \"{name}\"."));
    Ok(())
}

async fn load(cx: &Context) -> Result<Vec<ScramUser>> {
    let users = cx.admin().await?.describe_users(&[]).await;
    let mut users = users.map_err(|error| Error::from(error).context("cannot list the users"))?;
    users.order_by(|a, b| a.name.cmp(&b.name));
    Ok(users)
}

async fn find(cx: &Context, name: &str) -> Result<ScramUser> {
    let mut users = load(cx).await?;
    match users.iter().position(|user| user.name == name) {
        Some(index) => Ok(users.swap_remove(index)),
        None => Err(Error::not_found("user", name, users.iter().map(|user| &user.name))),
    }
}

fn report(users: &[ScramUser]) -> Report {
    let credential =
        |&(mechanism, iterations): &(ScramMechanism, u32)| Credential { mechanism: mechanism.name(), iterations };
    let items = users.iter().map(|user| Item {
        name: &user.name,
        credentials: user.credentials.iter().map(credential).collect(),
        password: None,
    });

    let rows = users.iter().map(|ScramUser { name, credentials, .. }| {
        [name.into(), Cell::list(credentials.iter().map(|it| it.0)), Cell::list(credentials.iter().map(|it| it.1))]
    });
    Report::new("User", items).table(Table::new(["NAME", "MECHANISMS", "ITERATIONS"], rows))
}

fn parse_mechanism(text: &str) -> Result<ScramMechanism, String> {
    ScramMechanism::from_name(text).ok_or_else(|| "expected SCRAM-SHA-256 or SCRAM-SHA-512".to_owned())
}

fn parse_iterations(text: &str) -> Result<u32, String> {
    let invalid = || format!("expected a number from {} to {}", ITERATIONS.start(), ITERATIONS.end());
    text.parse().ok().filter(|count| ITERATIONS.contains(count)).ok_or_else(invalid)
}
