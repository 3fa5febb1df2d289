//! `ottla acl`.

mod check;
mod selection;

use clap::{Args, Subcommand};
use ottla_access::Principal;
use ottla_access::acl::{Acl, AclFilter, PatternType, Permission, ResourceType, WILDCARD};
use ottla_operations::access::check_new_acl;
use ottla_operations::acls::{self, command, parse_host, parse_principal, pattern_filter, spelling};
use ottla_operations::changes::AclEdit;
use ottla_operations::plan::Approved;
use serde::Serialize;

use self::selection::{Operations, Resources};
use crate::confirm::{Confirm, DryRun};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::lockout;
use crate::output::{Cell, Report, Table};
use crate::units::plural;
use crate::watch::Watch;

#[derive(Debug, Args)]
pub(crate) struct AclArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the ACLs, or those that apply to a resource.
    #[command(alias = "ls")]
    List(ListArgs),
    /// Allow or deny operations to a principal.
    Add(AddArgs),
    /// Remove ACLs.
    Remove(RemoveArgs),
    /// Explain whether a principal may perform an operation.
    Check(check::CheckArgs),
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla acl list", "ottla acl list --principal alice --topic orders"]))]
struct ListArgs {
    /// List only the ACLs that name this principal.
    #[arg(long, value_parser = parse_principal)]
    principal: Option<Principal>,
    #[command(flatten)]
    resources: Resources,
    /// List only the ACLs that deny.
    #[arg(long)]
    deny: bool,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla acl add --principal alice --producer --topic orders",
    "ottla acl add --principal alice --consumer --topic orders --group billing",
    "ottla acl add --principal bob --topic shop. --prefix --operation read,write",
    "ottla acl add --principal '*' --topic orders --operation delete --deny",
]))]
struct AddArgs {
    /// The principal: NAME for User:NAME, TYPE:NAME, or '*' for everyone.
    #[arg(long, value_parser = parse_principal)]
    principal: Principal,
    #[command(flatten)]
    resources: Resources,
    #[command(flatten)]
    operations: Operations,
    /// Treat the names of the resources as prefixes.
    #[arg(long)]
    prefix: bool,
    /// Deny the operations, even if another ACL allows them.
    #[arg(long)]
    deny: bool,
    /// Apply only to clients at this IP address or in this CIDR range.
    #[arg(long, value_name = "ADDRESS", default_value = WILDCARD, value_parser = parse_host)]
    host: String,
    #[command(flatten)]
    dry_run: DryRun,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla acl add --principal alice --producer --topic orders",
    "ottla acl remove --principal alice --topic orders --operation create --dry-run",
    "ottla acl remove --principal alice --topic orders --yes",
]))]
struct RemoveArgs {
    /// Remove only the ACLs that name this principal.
    #[arg(long, value_parser = parse_principal)]
    principal: Option<Principal>,
    #[command(flatten)]
    resources: Resources,
    #[command(flatten)]
    operations: Operations,
    /// Remove the ACLs that have the names of the resources as prefixes.
    #[arg(long)]
    prefix: bool,
    /// Remove ACLs that deny, instead of ACLs that allow.
    #[arg(long)]
    deny: bool,
    /// Remove only the ACLs with exactly this host.
    #[arg(long, value_name = "ADDRESS")]
    host: Option<String>,
    #[command(flatten)]
    confirm: Confirm,
}

#[derive(Debug, Serialize)]
struct Item<'a> {
    principal: &'a str,
    permission: &'static str,
    operation: &'static str,
    resource_type: &'static str,
    resource_name: &'a str,
    pattern_type: &'static str,
    host: &'a str,
}

pub(crate) async fn run(args: AclArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::List(args) => args.watch.run(cx, async || list(&args, cx).await).await,
        Command::Add(args) => add(&args, cx).await,
        Command::Remove(args) => remove(&args, cx).await,
        Command::Check(args) => check::run(&args, cx).await,
    }
}

/// Returns the ACLs that name `principal`, or all ACLs if it is `None`. The result is sorted.
pub(crate) async fn load(cx: &Context, principal: Option<&Principal>) -> Result<Vec<Acl>> {
    let acls = acls::list(&cx.admin().await?, principal).await;
    acls.map_err(|error| Error::from(error).context("cannot list the ACLs"))
}

async fn list(args: &ListArgs, cx: &Context) -> Result<Report> {
    let mut acls = load(cx, args.principal.as_ref()).await?;
    let resources = args.resources.all();
    acls.retain(|acl| {
        let applies = |(kind, name): &(ResourceType, &str)| acl.resource_type == *kind && acl.matches_name(name);
        (resources.is_empty() || resources.iter().any(applies)) && (!args.deny || acl.permission == Permission::Deny)
    });

    Ok(report(&acls).if_empty("No ACLs."))
}

async fn add(args: &AddArgs, cx: &Context) -> Result<()> {
    let acls = args.acls()?;
    acls.iter().try_for_each(check_new_acl)?;
    let plan = plan(acls.clone(), Vec::new(), cx).await?;

    if !args.dry_run.is_set() {
        let result = Approved::without_review(plan).apply(&cx.admin().await?).await;
        result.map_err(|error| Error::from(error).context("cannot add the ACLs"))?;
    }
    cx.print(&report(&acls))?;
    if !args.dry_run.stops(cx) {
        cx.note(format!("Added {}.", plural(acls.len(), "ACL")));
    }
    Ok(())
}

async fn remove(args: &RemoveArgs, cx: &Context) -> Result<()> {
    let filters = args.filters()?;
    let mut acls = load(cx, args.principal.as_ref()).await?;
    acls.retain(|acl| filters.iter().any(|filter| filter.matches(acl)));
    if acls.is_empty() {
        return Err(Error::new(Exit::NotFound, "no ACL matches")
            .hint("`ottla acl list` shows all ACLs; add --deny to match a deny ACL, or --prefix for a prefixed ACL"));
    }
    cx.print(&report(&acls))?;
    let plan = plan(Vec::new(), acls.clone(), cx).await?;

    let mut admin = cx.admin().await?;
    let question = format!("Remove {}?", plural(acls.len(), "ACL"));
    let Some(plan) = args.confirm.approve(cx, plan, &mut admin, question).await? else { return Ok(()) };

    let removed = plan.apply(&admin).await;
    let removed = removed.map_err(|error| Error::from(error).context("cannot remove the ACLs"))?;
    cx.note(format!("Removed {}.", plural(removed.len(), "ACL")));
    if let [acl] = acls.as_slice() {
        command("add", acl).into_iter().for_each(|command| cx.note_undo(&command));
    }
    Ok(())
}

/// Rejects a change that the caller could not undo, and warns of any other loss of access.
async fn plan(added: Vec<Acl>, removed: Vec<Acl>, cx: &Context) -> Result<AclEdit> {
    let plan = AclEdit::plan(&lockout::caller(cx).await?, added, removed).map_err(Error::lockout)?;
    plan.warnings.iter().for_each(|warning| cx.warn(warning));
    Ok(plan)
}

impl AddArgs {
    fn acls(&self) -> Result<Vec<Acl>> {
        let acls = self.operations.on(&self.resources)?.into_iter().map(|(resource_type, name, operation)| Acl {
            resource_type,
            resource_name: name.to_owned(),
            pattern_type: pattern_type(resource_type, self.prefix),
            principal: self.principal.to_string(),
            host: self.host.clone(),
            operation,
            permission: if self.deny { Permission::Deny } else { Permission::Allow },
        });
        Ok(acls.collect())
    }
}

impl RemoveArgs {
    /// Returns the filters for all flags except `--principal`. They match DENY ACLs only with `--deny`, because
    /// removing a DENY ACL can grant access.
    fn filters(&self) -> Result<Vec<AclFilter>> {
        let permission = Some(if self.deny { Permission::Deny } else { Permission::Allow });
        let any = AclFilter { host: self.host.clone(), permission, ..AclFilter::ALL };
        let on = |kind, name: &str, operation| AclFilter {
            resource_type: Some(kind),
            resource_name: Some(name.to_owned()),
            pattern: pattern_filter(pattern_type(kind, self.prefix)),
            operation,
            ..any.clone()
        };

        let resources = self.resources.all();
        if !self.operations.is_empty() {
            let selected = self.operations.on(&self.resources)?;
            Ok(selected.into_iter().map(|(kind, name, operation)| on(kind, name, Some(operation))).collect())
        } else if !resources.is_empty() {
            Ok(resources.into_iter().map(|(kind, name)| on(kind, name, None)).collect())
        } else if self.principal.is_some() && !self.prefix {
            Ok(vec![any])
        } else {
            Err(Error::usage("name a principal or a resource").hint("--prefix needs a resource, such as --topic NAME"))
        }
    }
}

/// The cluster has a fixed name, so `--prefix` does not apply to it.
fn pattern_type(resource_type: ResourceType, is_prefix: bool) -> PatternType {
    if is_prefix && resource_type != ResourceType::Cluster { PatternType::Prefixed } else { PatternType::Literal }
}

fn report(acls: &[Acl]) -> Report {
    let items = acls.iter().map(|acl| Item {
        principal: &acl.principal,
        permission: acl.permission.name(),
        operation: acl.operation.name(),
        resource_type: acl.resource_type.name(),
        resource_name: &acl.resource_name,
        pattern_type: acl.pattern_type.name(),
        host: &acl.host,
    });

    let row = |acl: &Acl| {
        let names = [acl.permission.name(), acl.operation.name(), acl.resource_type.name(), acl.pattern_type.name()];
        let [permission, operation, kind, pattern] = names.map(|name| Cell::from(spelling(name)));
        let permission = if acl.permission == Permission::Deny { permission.bad() } else { permission };
        [(&acl.principal).into(), permission, operation, kind, (&acl.resource_name).into(), pattern, (&acl.host).into()]
    };

    let header = ["PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "PATTERN", "HOST"];
    Report::new("Acl", items).table(Table::new(header, acls.iter().map(row)))
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches;

    use super::*;

    fn parse<T: Args + FromArgMatches>(line: &str) -> T {
        let matches = T::augment_args(clap::Command::new("acl").no_binary_name(true)).get_matches_from(line.split(' '));
        T::from_arg_matches(&matches).unwrap()
    }

    pub(super) fn added(line: &str) -> Vec<Acl> {
        parse::<AddArgs>(line).acls().unwrap()
    }

    #[test]
    fn acls_that_cannot_match_or_that_hide_a_character_are_rejected() {
        let is_valid = |flags| check_new_acl(&added(&format!("--operation read --principal {flags}"))[0]).is_ok();
        let invalid =
            ["user:a --topic t", "a --topic shop.*", "a --topic * --prefix", "a\t --topic t", "a --group g\t"];
        assert!(!invalid.into_iter().any(is_valid));
        assert!(["* --topic *", "User:a --topic shop. --prefix", "Group:a --group g*"].into_iter().all(is_valid));
    }

    #[test]
    fn roles_grant_what_kafka_acls_grants() {
        let granted = |flags: &str| {
            let acls = added(&format!("--principal a --topic t {flags}"));
            Vec::from_iter(acls.iter().map(|acl| format!("{} {}", acl.resource_name, acl.operation))).join(",")
        };
        assert_eq!(granted("--consumer --group g"), "t READ,t DESCRIBE,g READ");
        assert_eq!(granted("--producer --transactional-id x"), "t WRITE,t CREATE,t DESCRIBE,x WRITE,x DESCRIBE");
    }

    #[test]
    fn incomplete_or_meaningless_acls_are_rejected() {
        for flags in [
            "--topic t",
            "--operation read",
            "--group g --operation write",
            "--consumer --topic t",
            "--producer --topic t --group g",
        ] {
            assert!(parse::<AddArgs>(&format!("--principal a {flags}")).acls().is_err(), "{flags}");
        }
    }

    #[test]
    fn removal_keeps_denials_and_prefixes_unless_they_are_named() {
        let variants = ["read", "write", "read --deny", "read --prefix"];
        let acls = variants.map(|flags| added(&format!("--principal a --topic t --operation {flags}")).remove(0));
        let removed = |line: &str| {
            let filters = parse::<RemoveArgs>(line).filters().unwrap();
            acls.each_ref().map(|acl| filters.iter().any(|filter| filter.matches(acl)))
        };
        assert_eq!(removed("--topic t"), [true, true, false, false]);
        assert_eq!(removed("--principal a"), [true, true, false, true]);
        for (index, acl) in acls.iter().enumerate() {
            let line = command("remove", acl).unwrap().to_string().replace("ottla acl remove ", "").replace('\'', "");
            assert_eq!(removed(&line), [0, 1, 2, 3].map(|other| other == index), "{line}");
        }
        assert!(parse::<RemoveArgs>("--yes").filters().is_err());
    }
}
