//! `ottla acl check`: evaluates the ACLs as a broker would, and explains the decision.

use std::net::{IpAddr, Ipv4Addr};

use clap::Args;
use ottla_access::Principal;
use ottla_access::acl::{
    Acl, Acls, Action, Authorizer, Decision, HostPattern, Operation, PatternType, Permission, WILDCARD,
    WILDCARD_PRINCIPAL,
};
use ottla_client::ErrorCode;
use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_collections::OrdSet;
use ottla_config::broker;
use ottla_operations::access::{confirm_access_command, is_access_on_hold};
use ottla_operations::acls::{command, parse_principal, spelling};
use ottla_operations::shell::Command;
use serde::Serialize;

use super::selection::{Operations, Resources};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};

const SUPER_USERS: &str = broker::SUPER_USERS.name;
const ALLOW_EVERYONE: &str = broker::ALLOW_EVERYONE_IF_NO_ACL_FOUND.name;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla acl check --principal alice --topic orders --operation write  # exits with 10 if it is denied",
    "ottla acl check --principal bob --consumer --topic orders --group billing  # exits with 10 if any is denied",
]))]
pub(super) struct CheckArgs {
    /// The principal: NAME for User:NAME, or TYPE:NAME.
    #[arg(long, value_parser = parse_principal)]
    principal: Principal,
    #[command(flatten)]
    resources: Resources,
    #[command(flatten)]
    operations: Operations,
    /// The client's IP address [default: any address that no ACL names].
    #[arg(long, value_name = "ADDRESS")]
    host: Option<IpAddr>,
}

/// The decision on one action.
#[derive(Debug, Serialize)]
struct Verdict {
    principal: String,
    operation: &'static str,
    resource_type: &'static str,
    resource_name: String,
    is_allowed: bool,
    reason: String,
    /// The commands that together would allow the action, and nothing else.
    fixes: Vec<String>,
}

pub(super) async fn run(args: &CheckArgs, cx: &Context) -> Result<()> {
    let actions = args.actions()?;
    let acls = super::load(cx, None).await?;

    let (authorizer, mut warnings) = match describe_settings(cx).await {
        Ok(entries) => authorizer(&entries),
        Err(error) => {
            let assumed = format!("assuming that the principal is not in {SUPER_USERS}, and {ALLOW_EVERYONE}=false");
            (Authorizer::default(), vec![format!("cannot read a broker's settings ({error}); {assumed}")])
        }
    };

    let effective = if args.host.is_some() { acls.iter().cloned().collect() } else { for_other_hosts(&acls) };
    let mut verdicts: Vec<_> = actions.iter().map(|action| verdict(&authorizer, &effective, action, cx)).collect();
    if is_access_on_hold(&cx.admin().await?).await {
        apply_hold(&mut verdicts, &actions, &authorizer, &effective, cx);
    }

    if args.host.is_none() {
        for action in &actions {
            let exceptions = host_exceptions(&acls, action, authorizer.decide(&effective, action));
            warnings
                .extend(exceptions.map(|acl| format!("the result depends on --host, because of the ACL \"{acl}\"")));
        }
    }

    cx.print(&report(&verdicts).with_warnings(distinct(&warnings)))?;
    let Some(denied) = verdicts.iter().find(|verdict| !verdict.is_allowed) else { return Ok(()) };
    let operation = spelling(denied.operation);
    let kind = spelling(denied.resource_type);
    let message = format!("{} may not {operation} {kind} \"{}\"", denied.principal, denied.resource_name);
    Err(Error::new(Exit::CheckFailed, message).why(&denied.reason))
}

impl CheckArgs {
    fn actions(&self) -> Result<Vec<Action<'_>>> {
        // Without `--host`, host-specific ACLs are made to match no client, so any placeholder address works.
        let principal = &self.principal;
        let host = self.host.unwrap_or_else(|| Ipv4Addr::UNSPECIFIED.into());
        let mut actions = Vec::new();
        for (resource_type, resource_name, operation) in self.operations.on(&self.resources)? {
            let operations = if operation == Operation::All { resource_type.operations() } else { &[operation][..] };
            let action = |&operation| Action { principal, host, operation, resource_type, resource_name };
            actions.extend(operations.iter().map(action));
        }

        Ok(actions)
    }
}

async fn describe_settings(cx: &Context) -> Result<Vec<ConfigEntry>> {
    let admin = cx.admin().await?;
    let broker = admin.metadata().await?.brokers.first().map(|broker| ConfigResource::Broker(broker.id));
    let names = [SUPER_USERS, ALLOW_EVERYONE].map(str::to_owned);
    let described = admin.describe_named_configs(broker, &names).await.into_values().next();
    Ok(described.ok_or(ErrorCode::BrokerNotAvailable)??)
}

/// Returns the broker's authorizer settings, together with a note for each value that had to be assumed. Apache Kafka
/// hides the values of these settings if they are set, and omits the settings otherwise.
fn authorizer(entries: &[ConfigEntry]) -> (Authorizer, Vec<String>) {
    let mut authorizer = Authorizer::default();
    let mut assumptions = Vec::new();
    let mut assume = |name, what| assumptions.push(format!("the broker does not reveal {name}; assuming that {what}"));
    for entry in entries.iter().filter(|entry| entry.value.is_some() || entry.is_sensitive) {
        match (entry.name.as_str(), entry.value.as_deref()) {
            (SUPER_USERS, list) => match list.and_then(|list| Authorizer::parse_super_users(list).ok()) {
                Some(super_users) => authorizer.super_users = super_users,
                None => assume(SUPER_USERS, "the principal is not a super user"),
            },
            (ALLOW_EVERYONE, Some(it)) => authorizer.allows_if_no_acl_found = it.trim().eq_ignore_ascii_case("true"),
            (ALLOW_EVERYONE, None) => assume(ALLOW_EVERYONE, "it is false"),
            _ => {}
        }
    }

    (authorizer, assumptions)
}

/// Rewrites the host-specific ACLs so that they match no client. They cannot simply be removed, because they still
/// count as ACLs of their resource for `allow.everyone.if.no.acl.found`.
fn for_other_hosts(acls: &[Acl]) -> Acls {
    let host = |acl: &Acl| if acl.host == WILDCARD { WILDCARD.to_owned() } else { String::new() };
    acls.iter().map(|acl| Acl { host: host(acl), ..acl.clone() }).collect()
}

/// Returns the host-specific ACLs that would lead to the opposite of `decision` for a client on a matching host.
fn host_exceptions<'a>(acls: &'a [Acl], action: &Action<'_>, decision: Decision<'_>) -> impl Iterator<Item = &'a Acl> {
    let reversing = match decision {
        Decision::NotAllowed => Some(Permission::Allow),
        Decision::ByAcl(acl) if acl.permission == Permission::Allow => Some(Permission::Deny),
        Decision::ByAcl(_) | Decision::SuperUser | Decision::NoAclFound | Decision::OnHold => None,
    };
    acls.iter().filter(move |acl| {
        Some(acl.permission) == reversing
            && matches!(HostPattern::parse(&acl.host), HostPattern::Range { .. })
            && [action.principal.as_str(), WILDCARD_PRINCIPAL].contains(&acl.principal.as_str())
            && acl.resource_type == action.resource_type
            && acl.matches_name(action.resource_name)
            && acl.covers(action.operation)
    })
}

fn verdict(authorizer: &Authorizer, acls: &Acls, action: &Action<'_>, cx: &Context) -> Verdict {
    let decision = authorizer.decide(acls, action);
    Verdict {
        principal: action.principal.to_string(),
        operation: action.operation.name(),
        resource_type: action.resource_type.name(),
        resource_name: action.resource_name.to_owned(),
        is_allowed: decision.is_allowed(),
        reason: decision.to_string(),
        fixes: fixes(authorizer, acls.clone(), action).iter().map(|fix| cx.command_line(fix)).collect(),
    }
}

/// Denies the actions that the hold on access denies. A reviewer still learns what the ACLs will decide.
fn apply_hold(verdicts: &mut [Verdict], actions: &[Action<'_>], authorizer: &Authorizer, acls: &Acls, cx: &Context) {
    let authorizer = Authorizer { has_logins: true, ..authorizer.clone() };
    let mut acls = acls.clone();
    acls.set_on_hold(true);

    for (verdict, action) in verdicts.iter_mut().zip(actions) {
        if authorizer.decide(&acls, action) == Decision::OnHold {
            let afterwards = if verdict.is_allowed { "allowed" } else { "denied" };
            verdict.reason = format!("{}; then it is {afterwards}: {}", Decision::OnHold, verdict.reason);
            verdict.is_allowed = false;
            verdict.fixes = vec![cx.command_line(&confirm_access_command())];
        }
    }
}

/// Returns the commands that would allow the action: one to remove each matching DENY ACL and, if still needed, one to
/// add an ALLOW ACL. Returns none if they would also allow something else.
fn fixes(authorizer: &Authorizer, mut acls: Acls, action: &Action<'_>) -> Vec<Command> {
    let grant = Acl {
        resource_type: action.resource_type,
        resource_name: action.resource_name.to_owned(),
        pattern_type: PatternType::Literal,
        principal: action.principal.to_string(),
        host: if action.host.is_unspecified() { WILDCARD.to_owned() } else { action.host.to_string() },
        operation: action.operation,
        permission: Permission::Allow,
    };
    if grant.resource_name == WILDCARD || grant.principal == WILDCARD_PRINCIPAL {
        return Vec::new();
    }

    let mut commands = Vec::new();
    while let Decision::ByAcl(acl) = authorizer.decide(&acls, action)
        && acl.permission == Permission::Deny
    {
        let denies_only_this = grant == Acl { permission: Permission::Allow, ..acl.clone() };
        if !denies_only_this {
            return Vec::new();
        }

        commands.extend(command("remove", acl));
        acls = acls.iter().map(|(_, other)| other).filter(|other| *other != acl).cloned().collect();
    }

    if !authorizer.decide(&acls, action).is_allowed() {
        commands.extend(command("add", &grant));
    }
    commands
}

fn report(verdicts: &[Verdict]) -> Report {
    let row = |verdict: &Verdict| {
        let result = if verdict.is_allowed { Cell::from("allowed").good() } else { Cell::from("denied").bad() };
        let [operation, kind] = [verdict.operation, verdict.resource_type].map(|name| spelling(name).into());
        [result, operation, kind, (&verdict.resource_name).into(), (&verdict.reason).into()]
    };

    let table = Table::new(["RESULT", "OPERATION", "RESOURCE", "NAME", "REASON"], verdicts.iter().map(row));
    let report = Report::new("AclCheck", verdicts).table(table);
    let fixes = distinct(verdicts.iter().flat_map(|verdict| &verdict.fixes));
    if fixes.is_empty() {
        return report;
    }
    report.lines(["To allow it:".to_owned()].into_iter().chain(fixes.iter().map(|fix| format!("  {fix}"))))
}

/// Drops repeated lines, and keeps the order.
fn distinct<'a>(lines: impl IntoIterator<Item = &'a String>) -> Vec<&'a str> {
    let mut seen = OrdSet::new();
    lines.into_iter().map(String::as_str).filter(|line| seen.insert(*line)).collect()
}

#[cfg(test)]
mod tests {
    use ottla_access::acl::ResourceType;

    use super::super::tests::added;
    use super::*;

    fn write<'a>(principal: &'a Principal, resource_name: &'a str) -> Action<'a> {
        let host = Ipv4Addr::UNSPECIFIED.into();
        let resource_type = ResourceType::Topic;
        Action { principal, host, operation: Operation::Write, resource_type, resource_name }
    }

    fn fix_lines(acls: &[Acl], action: &Action<'_>) -> Vec<String> {
        fixes(&Authorizer::default(), acls.iter().cloned().collect(), action).iter().map(Command::to_string).collect()
    }

    #[test]
    fn suggested_fixes_remove_the_deny_acl_and_then_grant_access() {
        let acls = added("--principal User:a:c --topic orders --operation write --deny");
        let expected = [
            "ottla acl remove --principal User:a:c --topic orders --operation write --deny --host '*'",
            "ottla acl add --principal User:a:c --topic orders --operation write",
        ];
        assert_eq!(fix_lines(&acls, &write(&Principal::user("a:c"), "orders")), expected);
    }

    #[test]
    fn suggested_fixes_allow_no_other_action() {
        let ann = Principal::user("ann");
        assert!(fix_lines(&[], &write(&ann, "*")).is_empty());
        assert!(fix_lines(&[], &write(&Principal::user("*"), "orders")).is_empty());

        for wider in ["--principal * --topic orders", "--principal ann --topic or --prefix"] {
            let acls = added(&format!("{wider} --operation write --deny"));
            assert!(fix_lines(&acls, &write(&ann, "orders")).is_empty(), "{wider}");
        }

        let from_one_host = Action { host: Ipv4Addr::new(10, 0, 0, 7).into(), ..write(&ann, "orders") };
        assert!(fix_lines(&[], &from_one_host)[0].ends_with("--host 10.0.0.7"));
    }

    #[test]
    fn host_specific_acls_are_listed_as_exceptions_and_still_exclude_other_hosts() {
        let acls = added("--principal a --topic t --operation read,write --host 0.0.0.0/0");
        let principal = Principal::user("a");
        let effective = for_other_hosts(&acls);
        let action = write(&principal, "t");
        let decision = Authorizer { allows_if_no_acl_found: true, ..Authorizer::default() }.decide(&effective, &action);
        assert_eq!(decision, Decision::NotAllowed);
        assert_eq!(Vec::from_iter(host_exceptions(&acls, &action, decision)), [&acls[1]]);
    }
}
