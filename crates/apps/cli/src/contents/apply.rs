//! `ottla apply`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use ottla_access::scram::ScramMechanism;
use ottla_client::{Connector, Producer};
use ottla_operations::impact::Impact;
use ottla_sasl::client::Login;

use super::Contents;
use super::access::Passwords;
use super::plan::{Action, Difference, Plan, Target};
use super::scope::{Scope, Scopes};
use super::topics::ExistingTopics;
use crate::confirm::Confirm;
use crate::connection::ClientKind;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::impact::with_impact;
use crate::output::{Cell, Report, Table};
use crate::units::plural;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "echo 'topics: [{name: payments, partitions: 6, configs: {retention.ms: 30d}}]' > cluster.yaml",
    "ottla apply cluster.yaml --check  # exits with 10 if the cluster differs",
    "ottla apply cluster.yaml",
    "ottla apply cluster.yaml --prune 'topics=payments*' --dry-run",
]))]
pub(crate) struct ApplyArgs {
    /// A YAML or JSON file, or - for standard input.
    file: PathBuf,
    /// Only print the differences, and exit with 10 if there are any.
    #[arg(long, conflicts_with_all = ["yes", "reset_passwords"])]
    check: bool,
    /// Also delete what matches PATTERN but is not in the file; may be repeated.
    ///
    /// KIND is topics, topic-configs, cluster-configs, schemas, users, acls or quotas. PATTERN is a name, or a prefix
    /// followed by *. It matches the topic for topic-configs, and the user for acls.
    #[arg(long, value_name = "KIND=PATTERN")]
    prune: Vec<Scope>,
    /// Set the passwords of existing users too, without comparing them.
    #[arg(long)]
    reset_passwords: bool,
    #[command(flatten)]
    confirm: Confirm,
}

pub(crate) async fn run(args: ApplyArgs, cx: &Context) -> Result<()> {
    let contents = Contents::try_read(&args.file)?;
    let (own_user, mechanism) = own_login(cx)?.unzip();
    let passwords = match mechanism.flatten() {
        _ if args.reset_passwords => Passwords::Replace,
        Some(mechanism) => Passwords::Verify(cx.properties(ClientKind::Admin)?, mechanism),
        None => Passwords::Keep,
    };
    let scopes = Scopes { list: args.prune, own_user };
    let connection = cx.connection()?;
    let registry = contents.file.schemas.is_some().then(|| crate::registry::locate(connection, cx.timeout()));
    let producer = Producer::builder("").set_all(cx.properties(ClientKind::Producer)?);
    let mut target = Target::new(&contents.file, cx.admin().await?, registry.transpose()?, producer)?;
    let plan = {
        let _progress = cx.progress("Comparing", None);
        contents.plan(&mut target, &scopes, &passwords, ExistingTopics::Compare).await?
    };
    cx.print(&report(&plan, cx).await?)?;
    let changes = plural(plan.differences.len(), "change");
    if plan.steps.is_empty() {
        return Ok(());
    }
    if args.check {
        let message = format!("the cluster needs {changes} to match {}", args.file.display());
        return Err(Error::new(Exit::CheckFailed, message).code("DRIFT"));
    }
    let question = format!("Make {changes}? Not all of them can be undone.");
    if args.confirm.dry_run.stops(cx) || (plan.is_destructive() && !args.confirm.ask(cx, question)?) {
        return Ok(());
    }
    let progress = cx.progress("Applying", Some(plan.steps.len() as u64));
    plan.execute(&mut target, |done| progress.set_position(done)).await?;
    drop(progress);
    cx.note(format!("Made {changes}."));
    Ok(())
}

/// Returns the user as whom the command logs in with a password, and the mechanism if it is SCRAM.
fn own_login(cx: &Context) -> Result<Option<(String, Option<ScramMechanism>)>> {
    let properties = BTreeMap::from_iter(cx.properties(ClientKind::Admin)?);
    // Invalid settings are reported when the command connects.
    let connector = Connector::from_properties(&properties).ok();
    Ok(connector.as_ref().and_then(Connector::sasl).and_then(|sasl| match &sasl.login {
        Login::Password { username, .. } => Some((username.clone(), ScramMechanism::from_name(sasl.mechanism.name()))),
        Login::Token(_) => None,
    }))
}

async fn report(plan: &Plan<'_>, cx: &Context) -> Result<Report> {
    let rows = plan.differences.iter().map(|Difference { kind, name, field, old_value, new_value }| {
        let change = match (old_value, new_value) {
            (None, _) => "add",
            (_, None) if field.is_some() && *kind != "acl" => "unset",
            (_, None) => "delete",
            (Some(_), Some(_)) => "change",
        };
        let [field, old, new] = [field, old_value, new_value].map(|it| Cell::from(it.as_ref()));
        [change.into(), (*kind).into(), name.into(), field, old, new]
    });
    let mut report = Report::new("Difference", &plan.differences)
        .table(Table::new(["CHANGE", "KIND", "NAME", "FIELD", "OLD", "NEW"], rows))
        .if_empty("The cluster matches the file.")
        .with_warnings(&plan.warnings);
    if !plan.is_destructive() {
        return Ok(report);
    }
    let admin = cx.responsive_admin().await?;
    let mut deleted = Vec::new();
    for step in &plan.steps {
        if let Action::DeleteTopic(name) = &step.action {
            deleted.push(name.as_str());
        } else if let Action::AlterConfigs { resource, effects, .. } = &step.action
            && let Some(mut impact) = Impact::of_configs(&admin, resource, effects).await?
        {
            impact.summary.insert(0, format!("For {resource}:"));
            report = with_impact(report, &impact);
        }
    }
    if !deleted.is_empty() {
        report = with_impact(report, &Impact::of_deletion(&admin, &deleted).await?);
    }
    Ok(report)
}
