//! `ottla apply`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use ottla_access::Principal;
use ottla_access::acl::Authorizer;
use ottla_access::scram::ScramMechanism;
use ottla_client::Producer;
use ottla_config::topic::hold::HOLD_GROUPS;
use ottla_operations::access::{AdminFiles, Caller};
use ottla_operations::contents::{Contents, Difference, Passwords, Plan, Scope, Scopes};
use ottla_operations::hold;

use crate::confirm::Confirm;
use crate::connection::{ClientKind, connector};
use crate::context::Context;
use crate::endpoints::{Endpoints, RegistryArgs};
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
    /// KIND is topics, topic-configs, group-configs, cluster-configs, schemas, users, acls or quotas. PATTERN is a
    /// name, or a prefix followed by *. It matches the topic or group for their configs, and the user or TYPE:NAME for
    /// acls.
    #[arg(long, value_name = "KIND=PATTERN")]
    prune: Vec<Scope>,
    /// Set the passwords of existing users too, without comparing them, even your own and those of super users.
    #[arg(long)]
    reset_passwords: bool,
    /// The brokers' super.users, which Apache Kafka does not reveal, such as 'User:admin;User:broker'.
    #[arg(long, value_name = "PRINCIPALS", value_parser = parse_super_users)]
    super_users: Option<BTreeSet<Principal>>,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    confirm: Confirm,
}

pub(crate) async fn run(args: ApplyArgs, cx: &Context) -> Result<()> {
    let contents = Contents::read(&args.file)?;
    if contents.is_empty() {
        // It would match any cluster, and is usually the output of a command that has failed.
        let error = Error::new(Exit::Usage, "the file declares nothing");
        return Err(error.hint("if that is intended, write an empty section, such as `topics: []`"));
    }
    let scopes = Scopes { list: args.prune };

    let mut endpoints = Endpoints::of_cluster(cx).await?;
    let mut registry = None;
    if contents.needs_registry(&scopes) {
        registry = Some(endpoints.add_registry(args.registry, cx).await?);
    }
    let caller = read_caller(args.super_users.as_ref(), cx).await?;
    cx.note(format!("Comparing the file with {endpoints}, as {}.", caller.principal));

    let passwords = if args.reset_passwords { Passwords::Replace } else { compare_passwords(cx)? };
    let producer = Producer::builder("").set_all(cx.properties(ClientKind::Producer)?);
    let mut target = contents.target(caller, cx.admin().await?, registry, producer)?;
    let plan = {
        let _progress = cx.progress("Comparing", None);
        contents.plan(&mut target, &scopes, &passwords).await?
    };
    cx.print(&report(&plan, cx).await?)?;
    let changes = plural(plan.differences.len(), "change");
    if plan.step_count() == 0 {
        return Ok(());
    }
    if args.check {
        let message = format!("the cluster needs {changes} to match {}", args.file.display());
        return Err(Error::new(Exit::CheckFailed, message).code("DRIFT"));
    }

    plan.check_access()?;
    let question = format!("Make {changes} to {endpoints}? Not all of them can be undone.");
    let approved = if plan.is_destructive() || !plan.risks.is_empty() {
        let plan_again = async {
            target.set_caller(read_caller(args.super_users.as_ref(), cx).await?);
            Ok(contents.plan(&mut target, &scopes, &passwords).await?)
        };
        args.confirm.approve_against(cx, plan, plan_again, question).await?
    } else {
        args.confirm.dry_run.approve(cx, plan)
    };
    let Some(plan) = approved else { return Ok(()) };

    let mut admin_login = None;
    if let Some(password) = plan.new_password_of(AdminFiles::USER) {
        admin_login = crate::user::admin_files(AdminFiles::USER, cx).await?.map(|files| (files, password));
    }

    let progress = cx.progress("Applying", Some(plan.step_count() as u64));
    plan.apply(&mut target, |done| progress.set_position(done)).await?;
    drop(progress);
    cx.note(format!("Made {changes}."));

    if let Some((files, password)) = admin_login {
        files.update(&password).iter().for_each(|message| cx.warn(message));
    }
    Ok(())
}

async fn read_caller(super_users: Option<&BTreeSet<Principal>>, cx: &Context) -> Result<Caller> {
    let mut caller = crate::lockout::caller(cx).await?;
    if let Some(super_users) = super_users {
        caller.add_super_users(super_users.clone());
    }
    Ok(caller)
}

/// Passwords can be compared only if the command itself logs in with SCRAM.
fn compare_passwords(cx: &Context) -> Result<Passwords> {
    let connector = connector(&cx.connection()?.effective())?;
    match connector.sasl().and_then(|sasl| ScramMechanism::from_name(sasl.mechanism.name())) {
        Some(mechanism) => Ok(Passwords::Verify(cx.properties(ClientKind::Admin)?, mechanism)),
        None => Ok(Passwords::Keep),
    }
}

fn parse_super_users(list: &str) -> Result<BTreeSet<Principal>, String> {
    Authorizer::parse_super_users(list).map_err(|entry| format!("\"{entry}\" is not TYPE:NAME, such as User:admin"))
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
        .with_warnings(&plan.risks)
        .if_empty("The cluster matches the file.")
        .with_warnings(&plan.warnings);

    let holds = plan.differences.iter().filter(|it| it.field.as_deref() == Some(HOLD_GROUPS));
    let held = holds.flat_map(|it| hold::added_groups(it.old_value.as_deref(), it.new_value.as_deref())).collect();
    report = report.with_warnings(hold::warn_of_missing_groups(&cx.admin().await?, held).await);
    if !plan.is_destructive() {
        return Ok(report);
    }

    for impact in plan.impacts(&cx.responsive_admin().await?).await? {
        report = with_impact(report, &impact);
    }
    Ok(report)
}
